//! Evaluates the translation of a program on a run, to see whether the run is a model of it.
//!
//! The axioms about a predicate say that its facts are exactly those that its clauses derive, that
//! it keeps, and that arrive. So a relation gets its facts from the run, a helper predicate gets
//! them from its definition, and in each step the definition of each relation must give the facts
//! of the run. Terms are evaluated as the solver reads them. What cannot be evaluated, such as a
//! predicate about which the axioms know nothing, is `None`, and whatever reads it is not compared.

use super::evaluate::{Binding, Evaluator, Rows};
use crate::axioms::snapshots::ReadAt;
use crate::instances::trace::{Trace, facts_of};
use crate::translate::rules::{
    Arrival, Atom, Clause, Literal, Role, Rules, Statement, Structure, Time,
};
use dedalus::program::{Fact, Fault, NodeId, Program, RelationId, RuleKind, Value};
use std::collections::BTreeMap;
use std::rc::Rc;

/// Only this many steps of a run are compared.
const MAX_STEPS: usize = 24;

/// Returns the name of what the translation describes wrongly, if the run shows such a mistake.
pub fn mistranslated(
    program: &Program,
    rules: &Rules,
    structure: &Structure,
    trace: &Trace,
) -> Option<String> {
    let mut model = Model { program, rules, trace, known: BTreeMap::new() };
    for at in 0..trace.steps.len().min(MAX_STEPS) {
        let is_wrong = |&predicate: &usize| {
            model.has_right_facts(predicate, at) == Some(false)
                || model.sends_right_facts(predicate, at) == Some(false)
                || model.shows_right_facts(structure, predicate, at) == Some(false)
        };
        if let Some(predicate) = (0..program.relations.len()).find(is_wrong) {
            return Some(format!("`{}`", program.relations[predicate].name));
        }
    }
    let is_false = |(_, statement): &(_, Statement)| model.satisfies(statement) == Some(false);
    rules.assumptions.iter().any(is_false).then(|| "the assumptions".to_string())
}

/// Returns an input whose clause reads something that taking an input can change.
///
/// The axioms evaluate this clause in the step that takes the input, whereas its rule is about the
/// idle step.
pub fn unstable_offer(rules: &Rules, structure: &Structure) -> Option<RelationId> {
    let is_offer = |predicate: usize| rules.predicates[predicate].arrival == Some(Arrival::Offer);
    let is_unstable = |atom: &Atom| {
        structure.disturbances(rules, atom.predicate, false).into_iter().any(is_offer)
    };
    let mut offering = rules.clauses.iter().filter(|clause| is_offer(clause.head.predicate));
    let clause =
        offering.find(|clause| clause.body.iter().filter_map(Literal::atom).any(is_unstable))?;
    Some(RelationId(clause.head.predicate as u32))
}

struct Model<'m> {
    program: &'m Program,
    rules: &'m Rules,
    trace: &'m Trace,
    /// The rows of a predicate by the index of a step.
    known: BTreeMap<(usize, usize), Option<Rc<Rows>>>,
}

impl<'m> Model<'m> {
    fn evaluator(&self) -> Evaluator<'m> {
        Evaluator { program: self.program, rules: self.rules }
    }

    /// Whether runs list the facts of a predicate. They do not for helpers, including those of
    /// `delete` rules.
    fn is_listed(&self, predicate: usize) -> bool {
        let relation = self.program.relations.get(predicate);
        relation.is_some_and(|relation| !relation.builtin)
            && self.program.cancellation(RelationId(predicate as u32)).is_none()
            && self.rules.lemmas.iter().all(|(lemma, _)| lemma.0 as usize != predicate)
            && !matches!(self.rules.predicates[predicate].role, Role::BuiltIn(_))
    }

    /// Whether the run satisfies what the translation has made of an assumption.
    fn satisfies(&mut self, statement: &Statement) -> Option<bool> {
        let steps = &self.trace.steps[..self.trace.steps.len().min(MAX_STEPS)];
        match statement {
            Statement::Never(body) => Some(self.matches(body, Time::Static, 0)?.is_empty()),
            Statement::Some(body) => Some(!self.matches(body, Time::Static, 0)?.is_empty()),
            Statement::Once(predicate) => {
                let mut seen = Rows::new();
                let mut rows =
                    (0..steps.len()).filter_map(|at| self.listed(*predicate, at)).flatten();
                Some(rows.all(|row| seen.insert(row)))
            }
            Statement::Key(predicate, columns) => {
                let mut by_key = BTreeMap::new();
                for (at, record) in steps.iter().enumerate() {
                    for row in self.listed(*predicate, at)? {
                        let key: Vec<Value> = columns.iter().map(|&column| row[column]).collect();
                        if *by_key.entry((record.step, key)).or_insert(row.clone()) != row {
                            return Some(false);
                        }
                    }
                }
                Some(true)
            }
            Statement::OneInput(offer) => {
                let inputs = steps.iter().filter_map(|record| record.input.as_ref());
                Some(inputs.filter(|input| input.relation.0 as usize == *offer).count() <= 1)
            }
            Statement::Serial(None) => Some(steps.iter().all(|record| record.delivered.len() <= 1)),
            Statement::Serial(Some((roles, nodes))) => {
                let mut serial = self.evaluator().values(nodes, &Binding::new())?;
                for &role in roles {
                    serial.extend(self.rows(role, 0)?.iter().flatten());
                }
                let mut batches = steps.iter().filter(|record| record.delivered.len() > 1);
                Some(batches.all(|record| !serial.contains(&self.program.node_value(record.node))))
            }
            // These are compared with the facts of each step, and as constraints of the transition
            // system.
            Statement::Shared(_) | Statement::Fifo => None,
            // This only selects schemas of the theory.
            Statement::Ring(_) => None,
        }
    }

    fn has_right_facts(&mut self, predicate: usize, at: usize) -> Option<bool> {
        let own = &self.rules.predicates[predicate];
        let listed = self.is_listed(predicate).then(|| self.listed(predicate, at))??;
        let mut defined = self.defined(predicate, at)?;
        let node = self.program.node_value(self.trace.steps[at].node);
        defined.retain(|row| own.time == Time::Global || !own.is_located || row[0] == node);
        Some(listed == defined)
    }

    fn sends_right_facts(&mut self, relation: usize, at: usize) -> Option<bool> {
        let written = self.rules.written(relation);
        let arrival = self.rules.predicates[written].arrival?;
        let mut derived = Rows::new();
        for clause in self.rules.clauses_of(written).filter(|clause| clause.kind == RuleKind::Async)
        {
            derived.extend(self.derived(clause, Time::Local, at)?);
        }
        derived.retain(|row| self.program.node_of(row[0]).is_some());
        let derived = self.evaluator().summarized(relation, &derived)?;
        let record = &self.trace.steps[at];
        let sent = record.sent.iter().map(|message| (message.node, &message.fact));
        let sent = sent.chain(record.input.iter().map(|fact| (record.node, fact)));
        let sent = sent.filter(|(_, fact)| fact.relation.0 as usize == relation);
        let sent: Rows = sent.map(|(node, fact)| self.row(node, fact)).collect();
        // A step lists only the timers that were not set before, and the input that it takes.
        Some(if arrival == Arrival::Message { sent == derived } else { sent.is_subset(&derived) })
    }

    /// Compares the snapshot before a step with this step, unless it is disturbed, and with the
    /// node's previous one.
    fn shows_right_facts(
        &self,
        structure: &Structure,
        predicate: usize,
        at: usize,
    ) -> Option<bool> {
        let record = &self.trace.steps[at];
        (self.is_listed(predicate) && self.rules.predicates[predicate].time == Time::Local)
            .then_some(())?;
        let mut shown = self.shown(predicate, at)?;
        shown.retain(|row| row[0] == self.program.node_value(record.node));
        let is_idle = record.delivered.is_empty() && record.input.is_none();
        (is_idle || structure.disturbances(self.rules, predicate, false).is_empty())
            .then_some(())?;
        let goes_on = |&latest: &usize| !self.trace.steps[latest].faults.contains(&Fault::Restart);
        let during = self
            .listed(predicate, self.trace.latest(record.node, at).filter(goes_on).unwrap_or(at))?;
        let next = self.listed(predicate, at)?;
        Some(match structure.read_at(self.rules, predicate, false) {
            ReadAt::During => shown == during,
            ReadAt::Next => shown == next,
            ReadAt::Either => {
                next.difference(&shown)
                    .all(|row| !structure.is_monotonic[predicate] && !during.contains(row))
                    && (structure.shows_joins(self.rules, predicate)
                        || shown.is_subset(&(&during | &next)))
            }
        })
    }

    /// Returns the facts of a relation in the snapshot after some number of steps.
    fn shown(&self, predicate: usize, steps: usize) -> Option<Rows> {
        let facts = self.trace.snapshots[steps]
            .as_ref()?
            .iter()
            .filter(|fact| fact.relation.0 as usize == predicate);
        let width = self.rules.predicates[predicate].sorts.len();
        Some(facts.map(|fact| fact.values[fact.values.len() - width..].to_vec()).collect())
    }

    /// Returns the columns of a fact as its predicate has them. Shared relations have no location.
    fn row(&self, node: NodeId, fact: &Fact) -> Vec<Value> {
        let all = [&[self.program.node_value(node)], &fact.values[..]].concat();
        all[all.len() - self.rules.predicates[fact.relation.0 as usize].sorts.len()..].to_vec()
    }

    /// Returns the facts of a relation in a step, or in the snapshot after it.
    fn listed(&self, predicate: usize, at: usize) -> Option<Rows> {
        let relation = RelationId(predicate as u32);
        let record = &self.trace.steps[at];
        let row = |fact| self.row(record.node, fact);
        Some(match self.rules.predicates[predicate].time {
            Time::Global => self.shown(predicate, at + 1)?,
            Time::Local | Time::Static => facts_of(record, relation).map(row).collect(),
        })
    }

    /// Returns the rows of a predicate in a step. A static one has those of all nodes.
    fn rows(&mut self, predicate: usize, at: usize) -> Option<Rc<Rows>> {
        let is_static = self.rules.predicates[predicate].time == Time::Static;
        let key = (predicate, if is_static { 0 } else { at });
        if let Some(known) = self.known.get(&key) {
            return known.clone();
        }
        // This ends a recursion among helpers.
        self.known.insert(key, None);
        let rows = if !self.is_listed(predicate) {
            self.defined(predicate, at)?
        } else if is_static {
            let of_node =
                |node| self.listed(predicate, self.trace.latest(node, self.trace.steps.len())?);
            self.program
                .node_ids()
                .map(of_node)
                .collect::<Option<Vec<Rows>>>()?
                .into_iter()
                .flatten()
                .collect()
        } else {
            self.listed(predicate, at)?
        };
        let rows = Some(Rc::new(rows));
        self.known.insert(key, rows.clone());
        rows
    }

    /// Returns the rows that the axioms give a predicate in a step.
    fn defined(&mut self, predicate: usize, at: usize) -> Option<Rows> {
        let own = &self.rules.predicates[predicate];
        let record = &self.trace.steps[at];
        let here = vec![self.program.node_value(record.node)];
        match own.role {
            Role::BuiltIn("node") => {
                Some(self.program.nodes.iter().map(|&node| vec![node]).collect())
            }
            Role::BuiltIn("step") => Some(Rows::from([here])),
            Role::Aggregate(_, members) => {
                self.evaluator().summarized(predicate, &*self.rows(members, at)?)
            }
            Role::Input if own.is_part => {
                let whole = self.rows(self.evaluator().relation(predicate)?.0 as usize, at)?;
                self.evaluator().parts(predicate, Rows::clone(&whole))
            }
            Role::Input if own.time == Time::Static => self.rows(predicate, at).as_deref().cloned(),
            Role::Arbitrary if self.rules.restarts == Some(predicate) => {
                Some(record.faults.contains(&Fault::Restart).then_some(here).into_iter().collect())
            }
            Role::Derived => self.caused(predicate, at),
            Role::BuiltIn(_) | Role::Input | Role::Arbitrary | Role::Subset => None,
        }
    }

    /// Returns the rows of a derived predicate that arrive, are kept, or follow from a clause.
    fn caused(&mut self, predicate: usize, at: usize) -> Option<Rows> {
        let own = &self.rules.predicates[predicate];
        let record = &self.trace.steps[at];
        let before = if own.time == Time::Global {
            at.checked_sub(1)
        } else {
            self.trace.latest(record.node, at)
        };
        let mut rows = Rows::new();
        if own.arrival.is_some() {
            let arriving =
                record.delivered.iter().map(|message| &message.fact).chain(&record.input);
            let relation = self.evaluator().relation(predicate)?;
            let arriving = arriving.filter(|fact| fact.relation == relation);
            rows = self
                .evaluator()
                .parts(predicate, arriving.map(|fact| self.row(record.node, fact)).collect())?;
        }
        if let Some(before) = before.filter(|_| own.is_kept) {
            rows.extend(self.rows(predicate, before)?.iter().cloned());
        }
        for clause in self.rules.clauses_of(predicate) {
            let context = if own.time == Time::Global && clause.place.is_some() {
                Time::Local
            } else {
                own.time
            };
            let when = match clause.kind {
                RuleKind::Deductive => {
                    Some(at).filter(|_| clause.step.is_none_or(|step| step == record.step))
                }
                RuleKind::Inductive => before,
                RuleKind::Async => None,
            };
            if let Some(when) = when {
                rows.extend(self.derived(clause, context, when)?);
            }
        }
        Some(rows)
    }

    fn derived(&mut self, clause: &Clause, context: Time, at: usize) -> Option<Rows> {
        let predicate = if context == Time::Local { self.rules.step } else { self.rules.node };
        let place = clause
            .place
            .iter()
            .map(|place| Literal::Positive(Atom { predicate, arguments: vec![place.clone()] }));
        let body: Vec<Literal> = place.chain(clause.body.iter().cloned()).collect();
        let bindings = self.matches(&body, context, at)?;
        bindings
            .iter()
            .map(|binding| self.evaluator().values(&clause.head.arguments, binding))
            .collect()
    }

    /// Returns the rows that an atom reads in a body whose time is `context`.
    fn read(&mut self, predicate: usize, context: Time, at: usize) -> Option<Rc<Rows>> {
        match (context, self.rules.predicates[predicate].time) {
            (Time::Static, Time::Local | Time::Global) => None,
            (Time::Local, Time::Global) => self.rows(predicate, at.checked_sub(1)?),
            (Time::Global, Time::Local) if self.rules.predicates[predicate].is_projection => self
                .derived(self.rules.clauses_of(predicate).next()?, Time::Global, at)
                .map(Rc::new),
            (Time::Global, Time::Local) => self.shown(predicate, at + 1).map(Rc::new),
            _ => self.rows(predicate, at),
        }
    }

    fn matches(&mut self, body: &[Literal], context: Time, at: usize) -> Option<Vec<Binding>> {
        self.evaluator()
            .matches(body, Binding::new(), &mut |predicate| self.read(predicate, context, at))
    }
}
