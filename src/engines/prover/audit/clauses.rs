//! Evaluates the translation of a program on a run, to see whether the run is a model of it.
//!
//! The axioms about a predicate say that its facts are exactly those that its clauses (the
//! translated rules) derive, those that it keeps from the previous step, and those that arrive. So
//! in each step, the rows that are *defined* in this way must equal the rows that the run has
//! *recorded*. A clause reads the recorded rows of other relations, and the defined rows of helper
//! predicates, of which the run knows nothing.
//!
//! What cannot be evaluated, such as a predicate that the axioms leave arbitrary, is `None`, and
//! whatever reads it is not compared. Steps are identified by their `index` in
//! [`RandomRun::steps`].

use super::evaluate::{ClauseEvaluator, Rows, TermValues};
use crate::axioms::snapshots::SnapshotStep;
use crate::instances::trace::{RandomRun, facts_of};
use crate::translate::{
    ArrivalKind, ClausalProgram, ClauseAtom, ClauseLiteral, NormalClause, PredicateId,
    PredicateKind, PredicateStructure, Statement, TimeDomain, predicate_of,
};
use dedalus::program::{Fact, Fault, NodeId, Program, RelationId, RuleKind, Value};
use itertools::Itertools as _;
use semantics::StepRecord;
use smt::terms::SmtTerm;
use std::collections::BTreeMap;
use std::rc::Rc;

/// Only this many steps of a run are compared.
const MAX_STEPS: usize = 24;

/// The index of the step in which static predicates are evaluated. They are the same in all steps.
const ANY_STEP: usize = 0;

/// Returns the name of what the translation describes wrongly, if the run shows such a mistake.
pub(super) fn find_mistranslation(
    program: &Program,
    rules: &ClausalProgram,
    structure: &PredicateStructure,
    trace: &RandomRun,
) -> Option<String> {
    let mut model = RunModel { program, rules, structure, trace, cache: BTreeMap::new() };
    for index in 0..model.compared_steps().len() {
        for (predicate, relation) in PredicateId::enumerate(&program.relations) {
            if model.derives_right_facts(predicate, index) == Some(false)
                || model.sends_right_facts(predicate, index) == Some(false)
                || model.has_right_snapshot(predicate, index) == Some(false)
            {
                return Some(format!("`{}`", relation.name));
            }
        }
    }

    for (_, statement) in &rules.assumptions {
        if model.satisfies(statement) == Some(false) {
            return Some("the assumptions".to_string());
        }
    }
    None
}

/// Returns an input whose clause reads something that taking an input can change.
///
/// The axioms evaluate this clause in the step that takes the input, whereas its rule is about the
/// idle step, in which the node has the same state but nothing arrives. So the clause for
/// `may go() :- notin go();` must leave out `notin go()`.
pub(super) fn unstable_offer(
    rules: &ClausalProgram,
    structure: &PredicateStructure,
) -> Option<RelationId> {
    let is_offer = |predicate: PredicateId| rules[predicate].is_offer();
    let is_late = false;
    let depends_on_input = |atom: &ClauseAtom| {
        structure.disturbances(rules, atom.predicate, is_late).into_iter().any(is_offer)
    };

    for clause in &rules.clauses {
        if is_offer(clause.head.predicate) && clause.atoms().any(depends_on_input) {
            return Some(RelationId(clause.head.predicate.0));
        }
    }
    None
}

/// A run as an interpretation of the predicates.
struct RunModel<'m> {
    program: &'m Program,
    rules: &'m ClausalProgram,
    structure: &'m PredicateStructure,
    trace: &'m RandomRun,
    /// The results of [`Self::rows`], by the predicate and the index of the step.
    cache: BTreeMap<(PredicateId, usize), Option<Rc<Rows>>>,
}

/// The comparisons. Each returns `None` if it does not apply or cannot be evaluated.
impl RunModel<'_> {
    fn derives_right_facts(&mut self, predicate: PredicateId, index: usize) -> Option<bool> {
        if !self.is_recorded(predicate) {
            return None;
        }
        let recorded = self.recorded_rows(predicate, index)?;
        let mut defined = self.defined_rows(predicate, index)?;

        // A step records only the facts of its own node.
        let declaration = &self.rules[predicate];
        if declaration.time != TimeDomain::Global && declaration.is_located {
            let actor = self.actor(index);
            defined.retain(|row| row[0] == actor);
        }
        Some(recorded == defined)
    }

    fn sends_right_facts(&mut self, relation: PredicateId, index: usize) -> Option<bool> {
        let written = self.rules.head_predicate(relation);
        let arrival = self.rules[written].arrival?;

        let mut defined = Rows::new();
        for clause in self.rules.clauses_of(written) {
            if clause.is_async() {
                defined.extend(self.apply_clause(clause, TimeDomain::Local, index)?);
            }
        }
        // A message is dropped if its addressee is not a node.
        defined.retain(|row| self.program.node_of(row[0]).is_some());
        let defined = self.evaluator().aggregate(relation, &defined)?;

        let record = &self.trace.steps[index];
        let messages = record.sent.iter().map(|message| (message.node, &message.fact));
        let input = record.input.iter().map(|fact| (record.node, fact));
        let recorded: Rows = messages
            .chain(input)
            .filter(|(_, fact)| predicate_of(fact.relation) == relation)
            .map(|(node, fact)| self.row(node, fact))
            .collect();

        Some(match arrival {
            ArrivalKind::Message => recorded == defined,
            // A step records only the timers that were not set before, and the input that it takes.
            ArrivalKind::Timer | ArrivalKind::Offer => recorded.is_subset(&defined),
        })
    }

    /// Checks the snapshot just before a step. The [axioms](crate::axioms::snapshots) describe what
    /// a snapshot shows of a node in terms of two steps: the node's latest step, and an idle step
    /// after that.
    fn has_right_snapshot(&self, predicate: PredicateId, index: usize) -> Option<bool> {
        let RunModel { rules, structure, trace, .. } = *self;
        if !self.is_recorded(predicate) || !rules[predicate].is_local() {
            return None;
        }
        let mut snapshot = self.snapshot_rows(predicate, index)?;
        snapshot.retain(|row| row[0] == self.actor(index));

        // This step can stand in for the idle one, unless an arrival can affect the predicate.
        let record = &trace.steps[index];
        let is_idle = record.delivered.is_empty() && record.input.is_none();
        // The snapshot is one of a finite prefix, rather than a late one of a fair run.
        let is_late = false;
        if !is_idle && !structure.disturbances(rules, predicate, is_late).is_empty() {
            return None;
        }

        // A node that has just started or restarted is read in its next step only.
        let latest = match trace.latest_step_of(record.node, index) {
            Some(latest) if !trace.steps[latest].faults.contains(&Fault::Restart) => latest,
            _ => index,
        };
        let during = self.recorded_rows(predicate, latest)?;
        let next = self.recorded_rows(predicate, index)?;

        Some(match structure.snapshot_step(rules, predicate, is_late) {
            SnapshotStep::During => snapshot == during,
            SnapshotStep::Next => snapshot == next,
            SnapshotStep::Either => {
                let in_either_step = &during | &next;
                let required =
                    if structure.is_monotonic[predicate] { next } else { &during & &next };
                let is_within_upper_bound =
                    structure.shows_joins(rules, predicate) || snapshot.is_subset(&in_either_step);
                required.is_subset(&snapshot) && is_within_upper_bound
            }
        })
    }

    /// Whether the run satisfies the translation of an assumption.
    fn satisfies(&mut self, statement: &Statement) -> Option<bool> {
        let steps = self.compared_steps();
        match statement {
            Statement::Never(body) => {
                Some(self.matches(body, TimeDomain::Static, ANY_STEP)?.is_empty())
            }
            Statement::Exists(body) => {
                Some(!self.matches(body, TimeDomain::Static, ANY_STEP)?.is_empty())
            }
            Statement::Once(predicate) => {
                let rows =
                    (0..steps.len()).filter_map(|index| self.recorded_rows(*predicate, index));
                Some(rows.flatten().all_unique())
            }
            Statement::Key(predicate, columns) => self.has_unique_key(*predicate, columns),
            Statement::OneInput(offer) => {
                let inputs = steps.iter().filter_map(|record| record.input.as_ref());
                Some(inputs.filter(|input| predicate_of(input.relation) == *offer).count() <= 1)
            }
            Statement::AllSerial => Some(steps.iter().all(|record| record.delivered.len() <= 1)),
            Statement::Serial { roles, nodes } => self.are_serial(roles, nodes),
            // This is covered by comparing the facts of each step.
            Statement::Shared(_) => None,
            // These are checked as constraints of the transition system.
            Statement::Fifo | Statement::Faulty { .. } => None,
            // The reference evaluator enforces this, and no axiom describes it.
            Statement::Causal => None,
            // This only selects schemas of the theory.
            Statement::Ring(_) => None,
        }
    }

    /// Whether rows are equal if they have the same step number and agree in the key `columns`.
    fn has_unique_key(&self, predicate: PredicateId, columns: &[usize]) -> Option<bool> {
        let mut rows_by_key = BTreeMap::new();
        for (index, record) in self.compared_steps().iter().enumerate() {
            for row in self.recorded_rows(predicate, index)? {
                let key: Vec<Value> = columns.iter().map(|&column| row[column]).collect();
                let first_row = rows_by_key.entry((record.step, key)).or_insert(row.clone());
                if *first_row != row {
                    return Some(false);
                }
            }
        }
        Some(true)
    }

    /// Whether these nodes, and those with these roles, receive at most one message in each step.
    fn are_serial(&mut self, roles: &[PredicateId], nodes: &[SmtTerm]) -> Option<bool> {
        let mut serial_nodes = self.evaluator().values(nodes, &TermValues::new())?;
        for &role in roles {
            serial_nodes.extend(self.rows(role, ANY_STEP)?.iter().flatten());
        }
        let is_serial = |node| serial_nodes.contains(&self.program.node_value(node));
        let mut serial_steps = self.compared_steps().iter().filter(|record| is_serial(record.node));
        Some(serial_steps.all(|record| record.delivered.len() <= 1))
    }
}

/// What the run has recorded.
impl<'m> RunModel<'m> {
    fn compared_steps(&self) -> &'m [StepRecord] {
        let steps = &self.trace.steps;
        &steps[..steps.len().min(MAX_STEPS)]
    }

    /// Returns the node that takes a step.
    fn actor(&self, index: usize) -> Value {
        self.program.node_value(self.trace.steps[index].node)
    }

    /// Whether runs record the facts of a predicate.
    fn is_recorded(&self, predicate: PredicateId) -> bool {
        let Some(relation) = self.program.relations.get(predicate.index()) else { return false };
        let id = RelationId(predicate.0);
        let is_built_in =
            relation.builtin || matches!(self.rules[predicate].kind, PredicateKind::BuiltIn(_));
        let cancels_timer = self.program.cancellation(id).is_some();
        let is_lemma = self.rules.lemmas.iter().any(|(lemma, _)| *lemma == id);
        !is_built_in && !cancels_timer && !is_lemma
    }

    /// Returns the rows of a relation in a step, or for an observer in the snapshot after it.
    fn recorded_rows(&self, predicate: PredicateId, index: usize) -> Option<Rows> {
        if self.program.relations[predicate].observer {
            return self.snapshot_rows(predicate, index + 1);
        }
        let record = &self.trace.steps[index];
        let facts = facts_of(record, RelationId(predicate.0));
        Some(facts.map(|fact| self.row(record.node, fact)).collect())
    }

    /// Returns the rows of a static relation at all nodes, provided that each has taken a step.
    fn recorded_static_rows(&self, predicate: PredicateId) -> Option<Rows> {
        if self.program.relations[predicate].observer {
            return self.recorded_rows(predicate, ANY_STEP);
        }
        let mut rows = Rows::new();
        for node in self.program.node_ids() {
            let last_step = self.trace.latest_step_of(node, self.trace.steps.len())?;
            rows.extend(self.recorded_rows(predicate, last_step)?);
        }
        Some(rows)
    }

    /// Returns the rows of a relation in the snapshot after `step_count` steps.
    fn snapshot_rows(&self, predicate: PredicateId, step_count: usize) -> Option<Rows> {
        let snapshot = self.trace.snapshots[step_count].as_ref()?;
        let facts = snapshot.iter().filter(|fact| predicate_of(fact.relation) == predicate);
        Some(facts.map(|fact| self.evaluator().row(predicate, &fact.values)).collect())
    }

    /// Returns the rows that a step receives as messages, timers or its input.
    fn arriving_rows(&self, predicate: PredicateId, index: usize) -> Option<Rows> {
        let relation = self.evaluator().relation(predicate)?;
        let record = &self.trace.steps[index];
        let arriving = record.delivered.iter().map(|message| &message.fact).chain(&record.input);
        let rows = arriving
            .filter(|fact| fact.relation == relation)
            .map(|fact| self.row(record.node, fact))
            .collect();
        self.evaluator().split_into_parts(predicate, rows)
    }

    fn row(&self, node: NodeId, fact: &Fact) -> Vec<Value> {
        let located_values = [&[self.program.node_value(node)], &fact.values[..]].concat();
        self.evaluator().row(predicate_of(fact.relation), &located_values)
    }
}

/// What the translation defines.
impl<'m> RunModel<'m> {
    fn evaluator(&self) -> ClauseEvaluator<'m> {
        ClauseEvaluator { program: self.program, rules: self.rules }
    }

    /// Returns the recorded rows of a relation, or the defined rows of a helper.
    fn rows(&mut self, predicate: PredicateId, index: usize) -> Option<Rc<Rows>> {
        let is_static = self.rules[predicate].is_static();
        let key = if is_static { (predicate, ANY_STEP) } else { (predicate, index) };
        if let Some(rows) = self.cache.get(&key) {
            return rows.clone();
        }

        // A helper that depends on itself finds this entry, instead of recursing forever.
        self.cache.insert(key, None);
        let rows = if !self.is_recorded(predicate) {
            self.defined_rows(predicate, index)
        } else if is_static {
            self.recorded_static_rows(predicate)
        } else {
            self.recorded_rows(predicate, index)
        };

        let rows = rows.map(Rc::new);
        self.cache.insert(key, rows.clone());
        rows
    }

    /// Returns the rows that the axioms give a predicate in a step.
    fn defined_rows(&mut self, predicate: PredicateId, index: usize) -> Option<Rows> {
        let evaluator = self.evaluator();
        let declaration = &self.rules[predicate];
        // A run has no step at all if the first one exceeds a limit.
        let actor_row = vec![self.program.node_value(self.trace.steps.get(index)?.node)];
        match declaration.kind {
            PredicateKind::BuiltIn("node") => {
                Some(self.program.nodes.iter().map(|&node| vec![node]).collect())
            }
            PredicateKind::BuiltIn("step") => Some(Rows::from([actor_row])),
            PredicateKind::Aggregate(_, members) => {
                let members = self.rows(members, index)?;
                evaluator.aggregate(predicate, &members)
            }
            // The parts of a lattice relation are the values that it merges.
            PredicateKind::Input if declaration.is_part => {
                let relation = evaluator.relation(predicate)?;
                let merged = self.rows(predicate_of(relation), index)?;
                evaluator.split_into_parts(predicate, Rows::clone(&merged))
            }
            PredicateKind::Input if declaration.is_static() => {
                self.rows(predicate, index).as_deref().cloned()
            }
            PredicateKind::Arbitrary if self.rules.restarts == Some(predicate) => {
                let restarts = self.trace.steps[index].faults.contains(&Fault::Restart);
                Some(if restarts { Rows::from([actor_row]) } else { Rows::new() })
            }
            PredicateKind::Derived => self.derived_rows(predicate, index),
            PredicateKind::BuiltIn(_)
            | PredicateKind::Input
            | PredicateKind::Arbitrary
            | PredicateKind::Subset => None,
        }
    }

    /// Returns the rows of a derived predicate that arrive, are kept, or follow from a clause.
    fn derived_rows(&mut self, predicate: PredicateId, index: usize) -> Option<Rows> {
        let declaration = &self.rules[predicate];
        let record = &self.trace.steps[index];
        let previous = match declaration.time {
            TimeDomain::Global => index.checked_sub(1),
            TimeDomain::Local | TimeDomain::Static => self.trace.latest_step_of(record.node, index),
        };

        let mut rows = Rows::new();
        if declaration.arrival.is_some() {
            rows = self.arriving_rows(predicate, index)?;
        }
        if declaration.is_kept
            && let Some(previous) = previous
        {
            rows.extend(self.rows(predicate, previous)?.iter().cloned());
        }

        for clause in self.rules.clauses_of(predicate) {
            let is_for_this_step = clause.step.is_none_or(|step| step == record.step);
            let body_index = match (clause.kind, previous) {
                (RuleKind::Deductive, _) if is_for_this_step => index,
                (RuleKind::Inductive, Some(previous)) => previous,
                _ => continue,
            };
            let derives_history =
                declaration.time == TimeDomain::Global && clause.location.is_some();
            let body_time = if derives_history { TimeDomain::Local } else { declaration.time };
            rows.extend(self.apply_clause(clause, body_time, body_index)?);
        }
        Some(rows)
    }

    /// Returns the head of a clause for each match of its body.
    fn apply_clause(
        &mut self,
        clause: &NormalClause,
        body_time: TimeDomain,
        index: usize,
    ) -> Option<Rows> {
        let mut body = Vec::new();
        if let Some(place) = &clause.location {
            // A local body is evaluated at the node that takes the step, and others at all nodes.
            let predicate =
                if body_time == TimeDomain::Local { self.rules.step } else { self.rules.node };
            body.push(ClauseLiteral::Positive(ClauseAtom {
                predicate,
                arguments: vec![place.clone()],
            }));
        }
        body.extend_from_slice(&clause.body);

        let bindings = self.matches(&body, body_time, index)?;
        let head = &clause.head.arguments;
        bindings.iter().map(|binding| self.evaluator().values(head, binding)).collect()
    }

    fn matches(
        &mut self,
        body: &[ClauseLiteral],
        body_time: TimeDomain,
        index: usize,
    ) -> Option<Vec<TermValues>> {
        let evaluator = self.evaluator();
        let mut read = |predicate| self.rows_in_body(predicate, body_time, index);
        evaluator.matches(body, TermValues::new(), &mut read)
    }

    /// Returns the rows that an atom of a predicate reads.
    fn rows_in_body(
        &mut self,
        predicate: PredicateId,
        body_time: TimeDomain,
        index: usize,
    ) -> Option<Rc<Rows>> {
        let declaration = &self.rules[predicate];
        match (body_time, declaration.time) {
            // The atom means "at some time", which a prefix of a run does not decide.
            (TimeDomain::Static, TimeDomain::Local | TimeDomain::Global) => None,
            // A history rule reads the history from before its step.
            (TimeDomain::Local, TimeDomain::Global) => self.rows(predicate, index.checked_sub(1)?),
            // An observer reads the snapshot, from which a projection must first be computed.
            (TimeDomain::Global, TimeDomain::Local) if declaration.is_projection => {
                let clause = self.rules.clauses_of(predicate).next()?;
                self.apply_clause(clause, TimeDomain::Global, index).map(Rc::new)
            }
            (TimeDomain::Global, TimeDomain::Local) => {
                self.snapshot_rows(predicate, index + 1).map(Rc::new)
            }
            _ => self.rows(predicate, index),
        }
    }
}
