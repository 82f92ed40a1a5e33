//! Evaluates the translation of a program on a run, to see whether the run is a model of it.
//!
//! The axioms about a predicate say that its facts are exactly those that its clauses derive, that it keeps, and that arrive.
//! So a relation gets its facts from the run, a helper predicate gets them from its definition, and in each step the definition
//! of each relation must give the facts of the run. Terms are evaluated as the solver reads them. What cannot be evaluated,
//! such as a predicate about which the axioms know nothing, is `None`, and whatever reads it is not compared.

use crate::runs::claims::Prover;
use crate::runs::rules::{Arrival, Atom, Clause, Literal, Role, Rules, Statement, Structure, Summary, Time};
use crate::runs::snapshots::ReadAt;
use crate::runs::trace::{Trace, facts_of};
use crate::terms::{Head, Operator, Term};
use dedalus::function::members;
use dedalus::program::{Fact, Fault, NodeId, Program, RelationId, RuleKind, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Only this many steps of a run are compared.
const MAX_STEPS: usize = 24;

/// A body with more matches is not evaluated.
const MAX_BINDINGS: usize = 1 << 10;

type Rows = BTreeSet<Vec<Value>>;
type Binding = Vec<(Term, Value)>;

/// Returns the name of what the translation describes wrongly, if the run shows such a mistake.
pub fn mistranslated(program: &Program, prover: &Prover<'_>, trace: &Trace) -> Option<String> {
    let rules = &prover.rules;
    let mut model = Model { program, rules, trace, known: BTreeMap::new() };
    for at in 0..trace.steps.len().min(MAX_STEPS) {
        let is_wrong = |&predicate: &usize| {
            model.has_right_facts(predicate, at) == Some(false)
                || model.sends_right_facts(predicate, at) == Some(false)
                || model.shows_right_facts(&prover.structure, predicate, at) == Some(false)
        };
        if let Some(predicate) = (0..program.relations.len()).find(is_wrong) {
            return Some(format!("`{}`", program.relations[predicate].name));
        }
    }
    let is_false = |(_, statement): &(_, Statement)| match statement {
        Statement::Never(body) => model.matches(body, Time::Static, 0).is_some_and(|found| !found.is_empty()),
        Statement::Some(body) => model.matches(body, Time::Static, 0).is_some_and(|found| found.is_empty()),
        _ => false,
    };
    rules.assumptions.iter().any(is_false).then(|| "the assumptions".to_string())
}

struct Model<'m> {
    program: &'m Program,
    rules: &'m Rules,
    trace: &'m Trace,
    /// The rows of a predicate by the index of a step.
    known: BTreeMap<(usize, usize), Option<Rc<Rows>>>,
}

impl Model<'_> {
    /// Whether runs list the facts of a predicate. They do not for helpers, including those of `delete` rules.
    fn is_listed(&self, predicate: usize) -> bool {
        let relation = self.program.relations.get(predicate);
        relation.is_some_and(|relation| !relation.builtin)
            && self.program.cancellation(RelationId(predicate as u32)).is_none()
            && self.rules.lemmas.iter().all(|(lemma, _)| lemma.0 as usize != predicate)
            && !matches!(self.rules.predicates[predicate].role, Role::BuiltIn(_))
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
        let role = self.rules.predicates[relation].role;
        let written = if let Role::Aggregate(_, parts) = role { parts } else { relation };
        let arrival = self.rules.predicates[written].arrival?;
        let mut derived = Rows::new();
        for clause in self.rules.clauses_of(written).filter(|clause| clause.kind == RuleKind::Async) {
            derived.extend(self.derived(clause, Time::Local, at)?);
        }
        derived.retain(|row| self.program.node_of(row[0]).is_some());
        let derived = self.summarized(relation, derived)?;
        let record = &self.trace.steps[at];
        let sent = record.sent.iter().map(|message| (message.node, &message.fact));
        let sent = sent.chain(record.input.iter().map(|fact| (record.node, fact)));
        let sent = sent.filter(|(_, fact)| fact.relation.0 as usize == relation);
        let sent: Rows = sent.map(|(node, fact)| self.row(node, fact)).collect();
        // A step lists only the timers that were not set before, and the input that it takes.
        Some(if arrival == Arrival::Message { sent == derived } else { sent.is_subset(&derived) })
    }

    /// Compares the snapshot before a step with this step, unless it is disturbed, and with the node's previous one.
    fn shows_right_facts(&self, structure: &Structure, predicate: usize, at: usize) -> Option<bool> {
        let record = &self.trace.steps[at];
        (self.is_listed(predicate) && self.rules.predicates[predicate].time == Time::Local).then_some(())?;
        let mut shown = self.shown(predicate, at)?;
        shown.retain(|row| row[0] == self.program.node_value(record.node));
        let is_idle = record.delivered.is_empty() && record.input.is_none();
        (is_idle || structure.disturbances(self.rules, predicate, false).is_empty()).then_some(())?;
        let goes_on = |&latest: &usize| !self.trace.steps[latest].faults.contains(&Fault::Restart);
        let during = self.listed(predicate, self.trace.latest(record.node, at).filter(goes_on).unwrap_or(at))?;
        let next = self.listed(predicate, at)?;
        Some(match structure.read_at(self.rules, predicate, false) {
            ReadAt::During => shown == during,
            ReadAt::Next => shown == next,
            ReadAt::Either => {
                next.difference(&shown).all(|row| !structure.is_monotonic[predicate] && !during.contains(row))
                    && (structure.shows_joins(self.rules, predicate) || shown.is_subset(&(&during | &next)))
            }
        })
    }

    /// Returns the facts of a relation in the snapshot after some number of steps.
    fn shown(&self, predicate: usize, steps: usize) -> Option<Rows> {
        let facts = self.trace.snapshots[steps].as_ref()?.iter().filter(|fact| fact.relation.0 as usize == predicate);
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
            let of_node = |node| self.listed(predicate, self.trace.latest(node, self.trace.steps.len())?);
            self.program.node_ids().map(of_node).collect::<Option<Vec<Rows>>>()?.into_iter().flatten().collect()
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
            Role::BuiltIn("node") => Some(self.program.nodes.iter().map(|&node| vec![node]).collect()),
            Role::BuiltIn("step") => Some(Rows::from([here])),
            Role::Aggregate(_, members) => {
                let members = Rows::clone(&*self.rows(members, at)?);
                self.summarized(predicate, members)
            }
            Role::Input if own.is_part => {
                let whole = self.rows(self.whole(predicate), at)?;
                self.parts(predicate, Rows::clone(&whole))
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
        let before = if own.time == Time::Global { at.checked_sub(1) } else { self.trace.latest(record.node, at) };
        let mut rows = Rows::new();
        if own.arrival.is_some() {
            let arriving = record.delivered.iter().map(|message| &message.fact).chain(&record.input);
            let arriving = arriving.filter(|fact| fact.relation.0 as usize == self.whole(predicate));
            rows = self.parts(predicate, arriving.map(|fact| self.row(record.node, fact)).collect())?;
        }
        if let Some(before) = before.filter(|_| own.is_kept) {
            rows.extend(self.rows(predicate, before)?.iter().cloned());
        }
        for clause in self.rules.clauses_of(predicate) {
            let context = if own.time == Time::Global && clause.place.is_some() { Time::Local } else { own.time };
            let when = match clause.kind {
                RuleKind::Deductive => Some(at).filter(|_| clause.step.is_none_or(|step| step == record.step)),
                RuleKind::Inductive => before,
                RuleKind::Async => None,
            };
            if let Some(when) = when {
                rows.extend(self.derived(clause, context, when)?);
            }
        }
        Some(rows)
    }

    /// Returns the relation that merges these parts, or else the predicate itself.
    fn whole(&self, predicate: usize) -> usize {
        let merges =
            |at: &usize| matches!(self.rules.predicates[*at].role, Role::Aggregate(_, parts) if parts == predicate);
        (0..self.program.relations.len()).find(merges).unwrap_or(predicate)
    }

    /// Turns rows of [`Self::whole`] into rows of the predicate: the parts of a set are its elements.
    fn parts(&self, predicate: usize, rows: Rows) -> Option<Rows> {
        if self.rules.predicates[self.whole(predicate)].role != Role::Aggregate(Summary::Collection, predicate) {
            return Some(rows);
        }
        let mut parts = Rows::new();
        for row in &rows {
            let (set, key) = row.split_last()?;
            parts.extend(set.elements()?.iter().map(|&element| [key, &[element]].concat()));
        }
        Some(parts)
    }

    /// Returns the rows of an aggregate for these members. Other predicates have the rows themselves.
    fn summarized(&self, predicate: usize, members: Rows) -> Option<Rows> {
        let own = &self.rules.predicates[predicate];
        let Role::Aggregate(summary, _) = own.role else { return Some(members) };
        let width = own.sorts.len() - 1;
        let mut groups: BTreeMap<&[Value], Vec<Value>> = BTreeMap::new();
        for member in &members {
            groups.entry(&member[..width]).or_default().push(member[width]);
        }
        let row = |(key, values): (&[Value], Vec<Value>)| {
            let result = match summary {
                Summary::Least => *values.first()?,
                Summary::Greatest => *values.last()?,
                Summary::Count => Value::Int(values.len() as i64),
                Summary::Sum => Value::Int(values.iter().try_fold(0i64, |sum, one| sum.checked_add(one.integer()?))?),
                Summary::Join(of) => {
                    let lattice = self.program.relations[of].lattice.as_ref()?;
                    let mut admitted = values.into_iter().map(|value| lattice.admit(value).ok()?);
                    let first = admitted.next()??;
                    admitted.try_fold(first, |all, one| lattice.join(all, one?).ok())?
                }
                Summary::Collection => Value::set(values).ok()?,
            };
            Some([key, &[result]].concat())
        };
        groups.into_iter().map(row).collect()
    }

    fn derived(&mut self, clause: &Clause, context: Time, at: usize) -> Option<Rows> {
        let predicate = if context == Time::Local { self.rules.step } else { self.rules.node };
        let place =
            clause.place.iter().map(|place| Literal::Positive(Atom { predicate, arguments: vec![place.clone()] }));
        let body: Vec<Literal> = place.chain(clause.body.iter().cloned()).collect();
        let bindings = self.matches(&body, context, at)?;
        bindings.iter().map(|binding| self.values(&clause.head.arguments, binding)).collect()
    }

    /// Returns the rows that an atom reads in a body whose time is `context`.
    fn read(&mut self, predicate: usize, context: Time, at: usize) -> Option<Rc<Rows>> {
        match (context, self.rules.predicates[predicate].time) {
            (Time::Static, Time::Local | Time::Global) => None,
            (Time::Local, Time::Global) => self.rows(predicate, at.checked_sub(1)?),
            (Time::Global, Time::Local) if self.rules.predicates[predicate].is_projection => {
                self.derived(self.rules.clauses_of(predicate).next()?, Time::Global, at).map(Rc::new)
            }
            (Time::Global, Time::Local) => self.shown(predicate, at + 1).map(Rc::new),
            _ => self.rows(predicate, at),
        }
    }

    fn matches(&mut self, body: &[Literal], context: Time, at: usize) -> Option<Vec<Binding>> {
        let is_positive = |literal: &&Literal| matches!(literal, Literal::Positive(_));
        let mut bindings = vec![Binding::new()];
        for literal in body.iter().filter(is_positive).chain(body.iter().filter(|literal| !is_positive(literal))) {
            let rows = match literal.atom() {
                Some(atom) => self.read(atom.predicate, context, at)?,
                None => Rc::default(),
            };
            for binding in std::mem::take(&mut bindings) {
                bindings.extend(self.extensions(literal, &rows, binding)?);
            }
            (bindings.len() <= MAX_BINDINGS).then_some(())?;
            if bindings.is_empty() {
                break;
            }
        }
        Some(bindings)
    }

    /// Returns the extensions of a binding that make a literal true. `rows` are those of its atom.
    fn extensions(&self, literal: &Literal, rows: &Rows, binding: Binding) -> Option<Vec<Binding>> {
        let is_true = match literal {
            Literal::Positive(atom) => return self.unifiers(&atom.arguments, rows.iter().map(Vec::as_slice), &binding),
            Literal::Match(formula, pattern) if matches!(formula.head(), Head::Operator(Operator::Equal)) => {
                let fields = self.value(&formula.parts()[0], &binding)?.fields();
                return self.unifiers(pattern.parts(), fields.into_iter(), &binding);
            }
            Literal::Match(_, membership) => {
                let elements: Vec<Value> = members(self.value(&membership.parts()[1], &binding)?).ok()?.collect();
                return self.unifiers(&membership.parts()[..1], elements.chunks(1), &binding);
            }
            Literal::Negative(atom) => !rows.contains(&self.values(&atom.arguments, &binding)?),
            Literal::Test(formula) => self.value(formula, &binding)? == truth(true),
        };
        Some(Vec::from_iter(is_true.then_some(binding)))
    }

    /// Returns the extensions of a binding under which the terms are equal to one of the rows.
    fn unifiers<'r>(
        &self,
        terms: &[Term],
        rows: impl Iterator<Item = &'r [Value]>,
        binding: &Binding,
    ) -> Option<Vec<Binding>> {
        let mut unifiers = Vec::new();
        'rows: for row in rows.filter(|row| row.len() == terms.len()) {
            let mut binding = binding.clone();
            for (term, &value) in terms.iter().zip(row) {
                match self.value(term, &binding) {
                    None if term.is_variable() => binding.push((term.clone(), value)),
                    known if known? != value => continue 'rows,
                    _ => {}
                }
            }
            unifiers.push(binding);
        }
        Some(unifiers)
    }

    fn values(&self, terms: &[Term], binding: &Binding) -> Option<Vec<Value>> {
        terms.iter().map(|term| self.value(term, binding)).collect()
    }

    /// Evaluates a term. The sort `Int` stands for all values in their order ([`crate::runs::sorts`]).
    fn value(&self, term: &Term, binding: &Binding) -> Option<Value> {
        let parts = self.values(term.parts(), binding)?;
        let integers = |operation: fn(i64, i64) -> Option<i64>| {
            operation(parts[0].integer()?, parts[1].integer()?).map(Value::Int)
        };
        match term.head() {
            Head::Variable(..) => binding.iter().find(|(variable, _)| variable == term).map(|(_, value)| *value),
            Head::Integer(integer) => Some(Value::Int(*integer)),
            Head::Operator(Operator::And) => Some(truth(!parts.contains(&truth(false)))),
            Head::Operator(Operator::Or) => Some(truth(parts.contains(&truth(true)))),
            Head::Operator(Operator::Not) => Some(truth(parts[0] == truth(false))),
            Head::Operator(Operator::Equal) => Some(truth(parts[0] == parts[1])),
            Head::Operator(Operator::AtMost) => Some(truth(parts[0] <= parts[1])),
            Head::Operator(Operator::Add) => integers(i64::checked_add),
            Head::Operator(Operator::Subtract) => integers(i64::checked_sub),
            Head::Operator(Operator::Multiply) => integers(i64::checked_mul),
            Head::Operator(Operator::Divide) => integers(i64::checked_div_euclid),
            Head::Operator(Operator::IfThenElse) => Some(if parts[0] == truth(true) { parts[1] } else { parts[2] }),
            Head::Function(function) => match function.name.split('/').next()? {
                "tuple" => Value::tuple(parts).ok(),
                "set" | "bottom" => Value::set(parts).ok(),
                "size" => Some(Value::Int(members(parts[0]).ok()?.len() as i64)),
                "product" => integers(i64::checked_mul),
                "quotient" => integers(i64::checked_div),
                "remainder" => integers(i64::checked_rem),
                _ => self.rules.constants.iter().find(|constant| constant.term == *term).map(|constant| constant.value),
            },
            Head::Operator(Operator::Ask(_)) | Head::Exists => None,
        }
    }
}

fn truth(is_true: bool) -> Value {
    Value::Int(is_true.into())
}
