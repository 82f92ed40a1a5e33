//! Compares the [transition system](SymbolicSystem) that inductive invariants are about with the
//! first state and the steps of a run.
//!
//! The system leaves open what a node has before a step and what it receives. The audit fills that
//! in from the run, and the system must then derive, store, send and record exactly what the
//! reference evaluator did, and its constraints, such as those for `fifo`, must allow the step.
//!
//! The system has a *copy* of a predicate for each [`Aspect`] of a state, such as what nodes keep
//! or what is in flight, in three versions: at the start, before the step and after it. The *actor*
//! is the node that takes the step.

use super::evaluate::{ClauseEvaluator, Rows};
use super::model::{EncodingModel, IndexedEncoding};
use crate::axioms::now;
use crate::instances::trace::RandomRun;
use crate::system::SymbolicSystem;
use crate::system::Version::{self, After, Before, Start};
use crate::translate::{
    ArrivalKind, ClausalProgram, PredicateId, PredicateKind, TimeDomain, predicate_of,
};
use dedalus::program::cube::Aspect::{self, Ever, Flying, Kept, Latest, Plain};
use dedalus::program::cube::RelationAspect;
use dedalus::program::{Fact, Fault, NodeId, Program, RelationId, Value, When};
use semantics::StepRecord;
use semantics::snapshot::located;
use std::collections::{BTreeMap, BTreeSet};

/// The rows that a run gives to the copies that the system leaves open, by the number of the copy.
pub(super) type GivenRows = BTreeMap<PredicateId, Rows>;

/// The transition system for all relations that can have one.
pub(super) struct TransitionChecker {
    pub system: SymbolicSystem,
    definitions: IndexedEncoding,
}

impl TransitionChecker {
    pub(super) fn new(program: &Program, rules: &ClausalProgram) -> Self {
        let mut tables: Vec<RelationAspect> =
            PredicateId::range(program.relations.len()).map(|relation| (Plain, relation)).collect();
        let describe =
            |tables: &[RelationAspect]| SymbolicSystem::new(program, rules, tables, true);
        let system = describe(&tables).or_else(|| {
            // Some observers have no transition system, such as one that reads `crashed`. No proof
            // can have used a system for them, so try again without them.
            let is_global =
                |&(_, predicate): &RelationAspect| rules[predicate].time == TimeDomain::Global;
            tables.retain(|table| !is_global(table) || describe(&[*table]).is_some());
            describe(&tables)
        });
        let system = system.expect("internal error: the rules of nodes have no transition system");
        TransitionChecker {
            definitions: IndexedEncoding::new(system.encoding.rules.clone()),
            system,
        }
    }

    /// Returns what the system describes wrongly, if a run shows it in its first state or in the
    /// first `max_steps` steps that are [worth comparing](is_worth_comparing).
    pub(super) fn find_mistranslation(
        &self,
        instance: &Program,
        trace: &RandomRun,
        max_steps: usize,
    ) -> Option<String> {
        let evaluator = ClauseEvaluator { program: instance, rules: &self.system.encoding.program };
        if let Some(relation) = self.wrong_at_start(evaluator, trace) {
            return Some(format!("`{}` in the first state", instance.relation(relation).name));
        }

        (0..trace.steps.len())
            .filter(|&index| is_worth_comparing(instance, &trace.steps[index]))
            .take(max_steps)
            .find_map(|index| self.wrong_in_step(evaluator, trace, index))
    }

    /// Returns `None` if the table is empty in this version, or the system lacks it.
    fn copy(&self, table: RelationAspect, version: Version) -> Option<PredicateId> {
        self.system.tables.get(&table)?[version]
    }

    /// Iterates over the relations that change, and whose facts both the system and a run describe.
    fn compared_relations(
        &self,
        ClauseEvaluator { program, rules }: ClauseEvaluator<'_>,
    ) -> impl Iterator<Item = RelationId> {
        (0..program.relations.len() as u32).map(RelationId).filter(move |&relation| {
            let head_predicate = rules.head_predicate(predicate_of(relation));
            let declaration = &rules[head_predicate];
            let is_described =
                declaration.is_local() || self.system.tables.contains_key(&(Plain, head_predicate));
            let is_lemma = rules.lemmas.iter().any(|(lemma, _)| *lemma == relation);
            let is_recorded = !is_lemma
                && !program.is_built_in(relation)
                && program.cancellation(relation).is_none();
            let changes = declaration.is_derived() && !declaration.is_static();
            changes && is_described && is_recorded
        })
    }

    /// Returns a relation on which the initial state of the system and the first snapshot differ.
    fn wrong_at_start(
        &self,
        evaluator: ClauseEvaluator<'_>,
        trace: &RandomRun,
    ) -> Option<RelationId> {
        let ClauseEvaluator { program, rules } = evaluator;
        let snapshot = trace.snapshots[0].as_ref()?;

        let mut given = static_rows(evaluator, snapshot);
        for (predicate, copy) in self.system.state(Kept, Start) {
            if rules[predicate].is_input() {
                given.insert(copy, evaluator.rows_among(predicate, snapshot).unwrap_or_default());
            }
        }
        let given = |copy| given.get(&copy).cloned();
        let mut model = EncodingModel::new(&self.definitions, program, Vec::new(), &given);

        self.compared_relations(evaluator).find(|&relation| {
            let predicate = predicate_of(relation);
            let is_local = rules[predicate].is_local();
            let table =
                if is_local { self.system.idle_table(predicate) } else { (Plain, predicate) };
            let encoded = model.rows_of_copy(self.copy(table, Start));
            are_known_to_differ(encoded, evaluator.rows_among(predicate, snapshot))
        })
    }

    /// Returns what the system describes wrongly in the step with this index.
    fn wrong_in_step(
        &self,
        evaluator: ClauseEvaluator<'_>,
        trace: &RandomRun,
        index: usize,
    ) -> Option<String> {
        let program = evaluator.program;
        let inbox = Inbox::for_step(program, trace, index);
        let expected = StateAfter::new(program, trace, index, &inbox);

        let mut given = self.given_facts(evaluator, trace, index, &expected.derived);
        self.add_restarts(evaluator, trace, index, &mut given);
        self.add_messages(&inbox, &mut given);
        // All other choices of the system, such as which messages are lost, are empty.
        let is_choice =
            |copy: PredicateId| self.system.encoding.rules[copy].kind == PredicateKind::Subset;
        let given_or_empty = |copy| match given.get(&copy) {
            None if is_choice(copy) => Some(Rows::new()),
            rows => rows.cloned(),
        };

        let actor = program.node_value(trace.steps[index].node);
        let constants = vec![(self.system.actor.clone(), actor), (now(), Value::Int(index as i64))];
        let mut model = EncodingModel::new(&self.definitions, program, constants, &given_or_empty);

        for (_, forbidden) in &self.system.encoding.forbidden {
            if model.has_match(forbidden) == Some(true) {
                return Some("the steps that the network allows".to_string());
            }
        }
        for relation in self.compared_relations(evaluator) {
            if self.is_wrong_after_step(evaluator, &mut model, relation, &expected) {
                return Some(format!("`{}` after a step", program.relation(relation).name));
            }
        }
        None
    }

    fn is_wrong_after_step(
        &self,
        evaluator: ClauseEvaluator<'_>,
        model: &mut EncodingModel<'_>,
        relation: RelationId,
        expected: &StateAfter,
    ) -> bool {
        let ClauseEvaluator { program, rules } = evaluator;
        let predicate = predicate_of(relation);
        let head_predicate = rules.head_predicate(predicate);
        let width = rules[head_predicate].sorts.len();
        let mut differs_from = |aspect: Aspect, facts: &BTreeSet<Fact>| {
            let Some(rows) = model.rows_of_copy(self.copy((aspect, head_predicate), After)) else {
                return false;
            };
            // A message in flight has further columns for its sender and its time.
            let rows = rows.iter().map(|row| row[..width].to_vec()).collect();
            are_known_to_differ(
                evaluator.aggregate(predicate, &rows),
                evaluator.rows_among(predicate, facts),
            )
        };

        if rules[head_predicate].time == TimeDomain::Global {
            return program.is_history(relation) && differs_from(Plain, &expected.history);
        }

        let carries_wrongly = if rules.has_state(head_predicate) {
            differs_from(Kept, &expected.carried)
        } else {
            expected.carried.iter().any(|fact| fact.relation == relation)
        };
        // The history before the step is given as empty.
        let has_history = self.system.tables.contains_key(&(Ever, head_predicate));
        carries_wrongly
            || (has_history
                && differs_from(
                    Ever,
                    &program
                        .join_cells(expected.derived.union(&expected.carried))
                        .into_iter()
                        .collect(),
                ))
            || differs_from(Latest, &expected.derived)
            || differs_from(Flying, &expected.in_flight)
    }

    /// Returns the rows of the copies that say what the actor has before a step, and what it
    /// receives. `derived` has all facts of the step.
    fn given_facts(
        &self,
        evaluator: ClauseEvaluator<'_>,
        trace: &RandomRun,
        index: usize,
        derived: &BTreeSet<Fact>,
    ) -> GivenRows {
        let ClauseEvaluator { program, rules } = evaluator;
        let record = &trace.steps[index];
        let stored = stored_before(program, trace, record.node, index);
        let delivered = record.delivered.iter().map(|message| &message.fact);
        let arriving = at_node(program, record.node, delivered.clone().chain(&record.input));
        let timers = at_node(program, record.node, delivered.chain(&record.waiting));
        let history = history_after(program, &trace.steps[..index]);

        let mut given = static_rows(evaluator, derived);
        for (predicate, declaration) in rules.declarations() {
            let mut give = |copy: Option<PredicateId>, facts: &BTreeSet<Fact>| {
                if let Some(copy) = copy
                    && let Some(rows) = evaluator.rows_among(predicate, facts)
                {
                    given.insert(copy, rows);
                }
            };

            if rules.has_state(predicate) {
                if declaration.time == TimeDomain::Global {
                    give(self.copy((Plain, predicate), Before), &history);
                } else {
                    give(self.copy((Kept, predicate), Before), &stored);
                }
            }
            if declaration.arrival == Some(ArrivalKind::Timer) {
                give(self.copy((Flying, predicate), Before), &timers);
                give(self.system.delivered.get(&predicate).copied(), &arriving);
            }
            // The batch also has the events of the step, which a run records only among its facts.
            let batch = if declaration.arrival.is_some() { &arriving } else { derived };
            give(self.system.batch.get(&predicate).copied(), batch);
        }
        given
    }

    /// Adds whether the actor restarts after a step, and whether it has restarted just before it.
    fn add_restarts(
        &self,
        ClauseEvaluator { program, rules }: ClauseEvaluator<'_>,
        trace: &RandomRun,
        index: usize,
        given: &mut GivenRows,
    ) {
        let node = trace.steps[index].node;
        let only_actor = Rows::from([vec![program.node_value(node)]]);
        let ends_with_restart = |index: usize| trace.steps[index].faults.contains(&Fault::Restart);

        if let Some(restarts) = rules.restarts
            && ends_with_restart(index)
        {
            given.insert(self.system.batch[&restarts], only_actor.clone());
        }
        if let Some(restarted) = rules.restarted
            && let Some(copy) = self.copy((Kept, restarted), Before)
            && trace.latest_step_of(node, index).is_some_and(ends_with_restart)
        {
            given.insert(copy, only_actor);
        }
    }

    fn add_messages(&self, inbox: &Inbox, given: &mut GivenRows) {
        for message in inbox.waiting.iter().chain(&inbox.delivered) {
            if let Some(copy) = self.copy((Flying, message.predicate()), Before) {
                given.entry(copy).or_default().insert(message.row());
            }
        }
        for message in &inbox.delivered {
            if let Some(&copy) = self.system.delivered.get(&message.predicate()) {
                given.entry(copy).or_default().insert(message.row());
            }
        }
    }
}

/// Whether something happens in a step, and the run records all that the system needs to know.
fn is_worth_comparing(instance: &Program, record: &StepRecord) -> bool {
    if record.step <= 1 {
        return true;
    }
    let is_idle = record.delivered.is_empty() && record.input.is_none() && record.faults.is_empty();
    // The system triggers a fact such as `r()@3` by an extra event, which the run does not have.
    let has_scheduled_fact =
        instance.premises.facts.iter().any(|given| given.when == When::Step(record.step));
    !is_idle && !has_scheduled_fact
}

/// What a step of a run has left behind. The first value of each fact is its location.
struct StateAfter {
    derived: BTreeSet<Fact>,
    carried: BTreeSet<Fact>,
    /// What the step has sent, and the timers and messages that are still waiting for the actor.
    in_flight: BTreeSet<Fact>,
    history: BTreeSet<Fact>,
}

impl StateAfter {
    fn new(program: &Program, trace: &RandomRun, index: usize, inbox: &Inbox) -> Self {
        let record = &trace.steps[index];
        let pending_timers = record.waiting.difference(&record.cancelled);
        let sent = record.sent.iter().map(|message| located(program, message.node, &message.fact));
        let mut in_flight = at_node(program, record.node, pending_timers);
        in_flight.extend(sent);
        in_flight.extend(inbox.waiting.iter().map(|message| message.fact.clone()));

        StateAfter {
            derived: at_node(program, record.node, &record.derived),
            carried: at_node(program, record.node, &record.carried),
            in_flight,
            history: history_after(program, &trace.steps[..=index]),
        }
    }
}

/// A message with its *stamp*, by which the system tells equal messages apart: who sent it and
/// when.
pub(super) struct StampedMessage {
    /// The message, with its addressee as the first value.
    pub fact: Fact,
    sender: Value,
    /// The index of the step that sent it.
    pub sent_at: usize,
}

impl StampedMessage {
    pub(super) fn predicate(&self) -> PredicateId {
        predicate_of(self.fact.relation)
    }

    fn row(&self) -> Vec<Value> {
        let stamp = [self.sender, Value::Int(self.sent_at as i64)];
        [&self.fact.values[..], &stamp].concat()
    }
}

/// The messages in flight to a node before its step, apart from those with a lattice column.
#[derive(Default)]
pub(super) struct Inbox {
    /// Those that the step receives.
    pub delivered: Vec<StampedMessage>,
    /// The others, oldest first.
    waiting: Vec<StampedMessage>,
}

impl Inbox {
    /// Replays the traffic to a node up to its step with this index. The result is empty if one of
    /// its messages was duplicated, because stamps cannot tell the duplicates apart.
    pub(super) fn for_step(program: &Program, trace: &RandomRun, index: usize) -> Inbox {
        let node = trace.steps[index].node;
        let mut inbox = Inbox::default();
        for (sent_at, record) in trace.steps[..index].iter().enumerate() {
            if record.node == node {
                inbox.deliver(program, record);
            }

            for message in record.sent.iter().filter(|message| message.node == node) {
                let count = record.copies(message);
                if count > 1 {
                    return Inbox::default();
                }
                let relation = message.fact.relation;
                let is_tracked =
                    program.is_message(relation) && program.relation(relation).lattice.is_none();
                if count == 1 && is_tracked {
                    let fact = located(program, node, &message.fact);
                    let sender = program.node_value(record.node);
                    inbox.waiting.push(StampedMessage { fact, sender, sent_at });
                }
            }
        }
        inbox.deliver(program, &trace.steps[index]);
        inbox
    }

    /// Replaces `delivered` by what a step receives, taking the oldest of several equal messages.
    fn deliver(&mut self, program: &Program, record: &StepRecord) {
        self.delivered.clear();
        for message in &record.delivered {
            let fact = located(program, record.node, &message.fact);
            let sender = message.from.map(|node| program.node_value(node));
            let matching = self.waiting.extract_if(.., |waiting| {
                waiting.fact == fact && sender.is_none_or(|sender| sender == waiting.sender)
            });
            self.delivered.extend(matching.take(message.copies as usize));
        }
    }
}

pub(super) fn are_known_to_differ(left: Option<Rows>, right: Option<Rows>) -> bool {
    matches!((left, right), (Some(left), Some(right)) if left != right)
}

/// Returns the facts that a node carries before the step with this index, or its initial facts if
/// it has not taken a step by then.
pub(super) fn stored_before(
    program: &Program,
    trace: &RandomRun,
    node: NodeId,
    index: usize,
) -> BTreeSet<Fact> {
    if let Some(previous) = trace.latest_step_of(node, index) {
        return at_node(program, node, &trace.steps[previous].carried);
    }
    let initial =
        program.facts.iter().filter(|given| given.node == node && given.when == When::Step(1));
    at_node(program, node, initial.map(|given| &given.fact))
}

/// Returns the facts with `node` prepended as their location.
pub(super) fn at_node<'f>(
    program: &Program,
    node: NodeId,
    facts: impl IntoIterator<Item = &'f Fact>,
) -> BTreeSet<Fact> {
    facts.into_iter().map(|fact| located(program, node, fact)).collect()
}

fn history_after(program: &Program, steps: &[StepRecord]) -> BTreeSet<Fact> {
    program.join_cells(steps.iter().flat_map(|record| &record.recorded)).into_iter().collect()
}

/// Returns the rows of the static relations among some facts, by their predicates.
pub(super) fn static_rows(evaluator: ClauseEvaluator<'_>, facts: &BTreeSet<Fact>) -> GivenRows {
    let mut given = GivenRows::new();
    for (predicate, declaration) in evaluator.rules.declarations() {
        if declaration.is_static()
            && let Some(rows) = evaluator.rows_among(predicate, facts)
        {
            given.insert(predicate, rows);
        }
    }
    given
}
