//! What each step of a run receives, writes and sends. A write belongs to the step that makes it,
//! and not to the next one.
//!
//! A *stored* fact is one that a node carries from step to step. The *claim* is the violation or
//! divergence that the trace shows.

use super::RecordedRun;
use super::clauses::{Clause, Clauses};
use super::connections::{self, ConnectionTracker, Ending};
use super::facts::{Facts, Located};
use super::preference::last_preferring;
use super::support::Scope;
use crate::provenance::rules::firings;
use crate::senders::received_by_step;
use dedalus::program::{Fact, NodeId, Program, RelationKind, RuleKind, Value, When};
use semantics::facts::FactSet;
use semantics::snapshot::{VisibleNodes, located};
use semantics::{Simulation, StepRecord};
use std::cell::OnceCell;

/// A message that a step receives, or a timer that fires in it.
pub(crate) struct Received {
    pub message: Fact,
    /// The index of the step that sent or set it.
    pub sending_step: usize,
}

/// A message that a step sends.
#[derive(PartialEq)]
pub(crate) struct Sent {
    pub message: Fact,
    /// The copies that the faults of the step leave: 0 if it is lost, and more than 1 if it is
    /// duplicated.
    pub copies: u64,
}

/// A recorded step, in the user's terms.
pub(crate) struct Step<'a> {
    /// Its position among the steps of all nodes.
    pub index: usize,
    pub record: &'a StepRecord,
    pub node: Value,
    /// Whether it belongs to the part of a lasso that repeats forever.
    pub in_loop: bool,
    pub received: Vec<Received>,
    /// The messages and timers of `received`, followed by the inputs.
    pub triggers: Vec<Fact>,
    /// The stored facts of the node before the step.
    pub before: Facts,
    /// All its stored facts after the writes of the step, and the new facts of history.
    pub after_writes: Facts,
    /// The stored facts with which the step leaves the node, after its restart if it has one. This
    /// excludes history.
    pub after: Facts,
    /// The messages, without timers.
    pub sent: Vec<Sent>,
    /// The timers that it sets, even if a restart erases them at once.
    pub timers: Vec<Fact>,
    /// The timers that a `delete` rule cancels.
    pub cancelled_timers: Vec<Fact>,
    /// The timers that a restart erases.
    pub erased_timers: Vec<Fact>,
    /// The connections that it stops reading.
    pub endings: Vec<Ending>,
    /// The offer that it takes, if a written rule has made it.
    input: Option<&'a Fact>,
    /// A cache for [`Run::scope`].
    facts: OnceCell<Facts>,
}

impl<'a> Step<'a> {
    fn new(
        clauses: &Clauses<'_>,
        index: usize,
        record: &'a StepRecord,
        received: Vec<Received>,
        before: Facts,
        next: NextState,
    ) -> Self {
        let program = clauses.program;
        let (sent, timers) = messages_and_timers(clauses, record);
        let stopped_timers =
            record.cancelled.iter().map(|timer| located(program, record.node, timer));
        let (erased_timers, cancelled_timers) =
            stopped_timers.partition(|timer| is_erased(clauses, record, timer));
        Step {
            index,
            record,
            node: program.node_value(record.node),
            in_loop: false,
            triggers: collect_triggers(clauses, record, &received),
            received,
            before,
            after_writes: next.after_writes.with(&record.recorded),
            after: next.after,
            sent,
            timers,
            cancelled_timers,
            erased_timers,
            endings: Vec::new(),
            input: written_input(program, record),
            facts: OnceCell::new(),
        }
    }

    /// Iterates over the stored facts that its rules add or remove.
    pub(super) fn changes(&self) -> impl Iterator<Item = &Fact> {
        self.before.symmetric_difference(&self.after_writes)
    }

    /// Whether its rules remove a stored fact.
    pub(super) fn removes(&self, fact: &Fact) -> bool {
        self.before.contains(fact) && !self.after_writes.contains(fact)
    }

    pub(crate) fn changes_state(&self) -> bool {
        self.before != self.after_writes
    }

    pub(super) fn has_effect(&self) -> bool {
        let stops_timer = !self.cancelled_timers.is_empty() || !self.erased_timers.is_empty();
        self.changes_state() || !self.sent.is_empty() || stops_timer || !self.endings.is_empty()
    }

    pub(super) fn is_first_of_node(&self) -> bool {
        self.record.step == 1
    }

    /// Whether it takes the offer of a `may` or `must` rule.
    pub(super) fn takes_input(&self) -> bool {
        self.input.is_some()
    }

    /// Whether it takes the offer of a `must` rule.
    pub(crate) fn takes_obligation(&self, program: &Program) -> bool {
        self.input.is_some_and(|offer| program.is_obligation(offer.relation))
    }

    /// Iterates over the messages that it sends, including lost ones.
    pub(super) fn messages(&self) -> impl Iterator<Item = &Fact> {
        self.sent.iter().map(|sent| &sent.message)
    }

    pub(super) fn has_fault(&self) -> bool {
        self.record.has_faults()
    }

    /// Whether messages are lost with a connection that it stops reading.
    pub(super) fn loses_arrivals(&self) -> bool {
        self.endings.iter().any(|ending| !ending.lost.is_empty())
    }

    pub(super) fn restarts(&self) -> bool {
        self.record.restarts()
    }

    /// Iterates over the timers that it sets, apart from one that triggers it.
    pub(crate) fn new_timers(&self) -> impl Iterator<Item = &Fact> {
        self.timers.iter().filter(|timer| !self.triggers.contains(timer))
    }

    pub(crate) fn sets_new_timer(&self) -> bool {
        self.new_timers().next().is_some()
    }

    /// Iterates over the messages that it sends and the timers that it sets.
    pub(super) fn outgoing(&self) -> impl Iterator<Item = &Fact> {
        self.messages().chain(&self.timers)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.triggers.is_empty() && !self.has_effect() && !self.has_fault()
    }

    /// Iterates over the new facts and the messages.
    pub(super) fn results(&self) -> impl Iterator<Item = &Fact> {
        self.after_writes.difference(&self.before).chain(self.messages())
    }

    pub(super) fn lost_messages(&self) -> impl Iterator<Item = &Fact> {
        self.sent.iter().filter(|sent| sent.copies == 0).map(|sent| &sent.message)
    }

    pub(crate) fn duplicated_messages(&self) -> impl Iterator<Item = &Fact> {
        self.sent.iter().filter(|sent| sent.copies > 1).map(|sent| &sent.message)
    }

    /// Iterates over what a restart erases.
    pub(super) fn forgotten(&self) -> impl Iterator<Item = &Fact> {
        self.after_writes
            .difference(&self.after)
            .filter(|fact| !self.record.recorded.contains(fact))
    }
}

/// A recorded run, with the state between its steps.
pub(crate) struct Run<'a> {
    program: &'a Program,
    pub recorded: &'a RecordedRun<'a>,
    pub steps: Vec<Step<'a>>,
    /// The stored facts of each node at the start.
    pub initial: Vec<Facts>,
    /// The facts of all nodes and observers at the moment that the claim is about.
    pub final_facts: Facts,
    connections: ConnectionTracker,
}

impl<'a> Run<'a> {
    /// Replays a recorded run.
    pub(super) fn new(clauses: &Clauses<'a>, recorded: &'a RecordedRun<'a>) -> Self {
        let program = clauses.program;
        let mut simulation = recorded.simulation(program);
        let initial = initial_states(clauses, &mut simulation);
        let mut states = initial.clone();
        let mut carried = vec![CarriedFacts::default(); program.nodes.len()];

        let mut steps = Vec::new();
        let mut connections = ConnectionTracker::default();
        let records = recorded.records.iter().zip(received_by_step(recorded.records));
        for (index, (record, copies)) in records.enumerate() {
            let received = copies.into_iter().filter_map(|copy| {
                let message = record.as_read(program, copy.message)?;
                let message = located(program, record.node, &message);
                Some(Received { message, sending_step: copy.sending_step })
            });
            let before = states[record.node].clone();
            let mut next = carried_state(clauses, record, &mut carried[record.node]);
            if simulation.deliver(&record.scheduled()).is_ok() {
                next = with_rederived(clauses, &mut simulation, record, &before, next);
            }

            states[record.node] = next.after.clone();
            let mut step = Step::new(clauses, index, record, received.collect(), before, next);
            connections.follow(program, &mut step);
            steps.push(Step { in_loop: index >= recorded.stem, ..step });
        }
        let final_facts = final_facts(program, recorded);
        Run { program, recorded, steps, initial, final_facts, connections }
    }

    /// Lets the steps from this index on say which of their messages are lost with a connection.
    pub(super) fn mark_losses_from(&mut self, first: usize) {
        for (index, message) in self.connections.lost.iter().filter(|(index, _)| *index >= first) {
            connections::mark_lost(&mut self.steps[*index].sent, message);
        }
    }

    /// Returns the facts that a node has stored after its last step.
    pub(super) fn last_state(&self, node: NodeId) -> &Facts {
        let last = self.steps.iter().rfind(|step| step.record.node == node);
        last.map_or(&self.initial[node], |step| &step.after)
    }

    /// Describes a step that could follow the run, and that the simulation has just taken.
    pub(super) fn further_step<'r>(
        &self,
        clauses: &Clauses<'_>,
        simulation: &mut Simulation<'_>,
        record: &'r StepRecord,
    ) -> Step<'r> {
        let mut received = Vec::new();
        for delivered in &record.delivered {
            let Some(read) = record.as_read(self.program, &delivered.fact) else {
                continue;
            };
            let message = located(self.program, record.node, &read);
            let sender =
                self.steps.iter().rposition(|step| step.outgoing().any(|sent| *sent == message));
            received.extend(sender.map(|sending_step| Received { message, sending_step }));
        }

        let before = self.last_state(record.node).clone();
        let carried = carried_state(clauses, record, &mut CarriedFacts::default());
        let next = with_rederived(clauses, simulation, record, &before, carried);
        let mut step = Step::new(clauses, self.steps.len(), record, received, before, next);
        self.connections.clone().follow(self.program, &mut step);
        step
    }

    /// Returns what the rules see in the step with this index.
    pub(super) fn scope(&self, index: usize) -> Scope<'_> {
        self.scope_of(&self.steps[index])
    }

    pub(super) fn scope_of<'s>(&self, step: &'s Step<'_>) -> Scope<'s> {
        let &Step { index, record, node, ref facts, ref triggers, ref before, .. } = step;
        let facts = facts.get_or_init(|| {
            let local = record.derived.iter().map(|fact| located(self.program, record.node, fact));
            let history =
                self.recorded.records[..index].iter().flat_map(|earlier| &earlier.recorded);
            local.chain(history.cloned()).collect()
        });
        Scope { facts, triggers, node: Some(node), stored_before: before }
    }

    /// Returns all facts that hold during a step.
    pub(crate) fn facts_in(&self, step: &Step<'_>) -> &Facts {
        self.scope(step.index).facts
    }

    /// Returns the facts of all nodes at the moment that the claim is about.
    pub(super) fn snapshot(&self) -> Scope<'_> {
        Scope {
            facts: &self.final_facts,
            triggers: &[],
            node: None,
            stored_before: &self.final_facts,
        }
    }

    /// Returns what the rules see in a step, or the snapshot if `moment` is the number of steps.
    pub(crate) fn scope_at(&self, moment: usize) -> Scope<'_> {
        if moment < self.steps.len() { self.scope(moment) } else { self.snapshot() }
    }

    /// Returns the index of the last step in which a node has a fact.
    pub(crate) fn latest_with(&self, fact: &Fact) -> Option<usize> {
        let local = without_location(fact);
        self.steps
            .iter()
            .rposition(|step| step.node == fact.location() && step.record.derived.contains(&local))
    }

    pub(super) fn loop_steps(&self) -> impl Iterator<Item = &Step<'a>> {
        self.steps.iter().filter(|step| step.in_loop)
    }

    pub(crate) fn loop_changes_state(&self) -> bool {
        self.loop_steps().any(Step::changes_state)
    }

    /// Returns the index of the step after the [writer](Self::writer) of a fact, or 0 if there is
    /// none.
    pub(crate) fn stored_since(&self, fact: &Fact, end: usize) -> usize {
        self.writer(fact, end).map_or(0, |step| step.index + 1)
    }

    pub(super) fn has_crashed(&self, node: Value) -> bool {
        self.steps.iter().any(|step| step.node == node && step.record.crashes())
    }

    pub(super) fn has_faults(&self) -> bool {
        self.steps.iter().any(Step::has_fault)
    }

    /// Returns the fact on which this run and another differ.
    pub(super) fn contested(&self) -> Option<Fact> {
        self.recorded.fact.map(|contested| located(self.program, contested.node, &contested.fact))
    }

    /// Returns the last step before `end` that stores a fact, by a rule or by a restart.
    pub(super) fn writer(&self, fact: &Fact, end: usize) -> Option<&Step<'a>> {
        let writes = |step: &&Step<'_>| {
            let by_rule = step.after_writes.contains(fact) && !step.before.contains(fact);
            let by_restart = step.after.contains(fact) && !step.after_writes.contains(fact);
            by_rule || by_restart
        };
        self.steps[..end].iter().rfind(writes)
    }
}

/// Returns the number of steps with which two runs begin alike, or 0 for a single run.
pub(super) fn shared_steps(runs: &[Run<'_>]) -> usize {
    let [a, b] = runs else { return 0 };
    let pairs = a.steps.iter().zip(&b.steps);
    pairs
        .take_while(|(a, b)| {
            !a.in_loop && !b.in_loop && a.record.scheduled() == b.record.scheduled()
        })
        .count()
}

/// Whether a timer that a step cancels goes with a restart, as opposed to a `delete` rule.
fn is_erased(clauses: &Clauses<'_>, record: &StepRecord, timer: &Fact) -> bool {
    if !record.restarts() {
        return false;
    }
    let facts =
        &record.derived.iter().map(|fact| located(clauses.program, record.node, fact)).collect();
    let scope = Scope { facts, triggers: &[], node: Some(timer.location()), stored_before: facts };
    clauses.cancelling_clause(scope, timer).is_none()
}

fn written_input<'r>(program: &Program, record: &'r StepRecord) -> Option<&'r Fact> {
    record.input.as_ref().filter(|offer| !program.serves_connections(offer.relation))
}

/// Returns the received messages and timers of a step, followed by its inputs.
fn collect_triggers(
    clauses: &Clauses<'_>,
    record: &StepRecord,
    received: &[Received],
) -> Vec<Fact> {
    let program = clauses.program;
    let mut triggers: Vec<Fact> =
        received.iter().map(|received| received.message.clone()).collect();
    if let Some(offer) = written_input(program, record) {
        triggers.push(located(program, record.node, &program.input_of(offer)));
    }
    for fact in &record.derived {
        // An event such as `start()@1` only sets a node up.
        let is_setup = record.step == 1 && fact.values.is_empty();
        let is_input = program.relation(fact.relation).kind == RelationKind::Event && !is_setup;
        if is_input || clauses.is_recovery(fact) || clauses.is_disconnection(fact) {
            triggers.push(located(program, record.node, fact));
        }
    }
    triggers
}

/// Returns the messages that a step sends, and the timers that it sets.
fn messages_and_timers(clauses: &Clauses<'_>, record: &StepRecord) -> (Vec<Sent>, Vec<Fact>) {
    let mut messages = Vec::new();
    let mut timers = Vec::new();
    for sent in &record.sent {
        let Some(fact) = clauses.program.as_written(&sent.fact) else { continue };
        let message = located(clauses.program, sent.node, &fact);
        if sent.node == record.node && clauses.acts_as_timer(message.relation) {
            timers.push(message);
        } else {
            messages.push(Sent { message, copies: record.copies(sent) });
        }
    }

    // A timer that is cancelled without having waited was set in this very step.
    for timer in record.cancelled.difference(&record.waiting) {
        timers.push(located(clauses.program, record.node, timer));
    }
    (messages, timers)
}

/// Selects the facts of stored relations, and adds their location.
fn stored_facts<'f>(
    clauses: &Clauses<'_>,
    node: NodeId,
    facts: impl IntoIterator<Item = &'f Fact>,
) -> Facts {
    let facts = facts.into_iter().filter(|fact| clauses.is_stored(fact.relation));
    facts.map(|fact| located(clauses.program, node, fact)).collect()
}

/// Returns the stored facts that each node has in its first step, whatever arrives there.
fn initial_states(clauses: &Clauses<'_>, simulation: &mut Simulation<'_>) -> Vec<Facts> {
    let program = clauses.program;
    // An event such as `start()@1` only sets a node up.
    let mut arriving = clauses.arriving.clone();
    arriving.retain(|&id| {
        program.relation(id).kind != RelationKind::Event || program.relation(id).arity > 0
    });
    let reacting = clauses.with_views(arriving);

    let initial_state = |node| {
        let idle = simulation.idle_facts(node).unwrap_or_default();
        let unconditional = idle.iter().filter(|fact| !reacting.contains(&fact.relation));
        let given = program
            .facts
            .iter()
            .filter(|given| {
                given.node == node && matches!(given.when, When::Always | When::Step(1))
            })
            .map(|given| &given.fact);
        stored_facts(clauses, node, &program.join_cells(unconditional.chain(given)))
    };
    program.node_ids().map(initial_state).collect()
}

/// The stored facts with which a step leaves its node.
struct NextState {
    /// Before its faults.
    after_writes: Facts,
    /// After its faults.
    after: Facts,
}

/// Completes what a step carries, whose node had stored the facts `before`. The simulation has just
/// taken the step.
fn with_rederived(
    clauses: &Clauses<'_>,
    simulation: &mut Simulation<'_>,
    record: &StepRecord,
    before: &Facts,
    carried: NextState,
) -> NextState {
    let dropped: Vec<&Fact> = before.difference(&carried.after).collect();
    if dropped.is_empty() {
        return carried;
    }

    // A fact that no rule carries is not gone if the program gives it or derives it again.
    let idle = simulation.idle_facts(record.node).unwrap_or_default();
    let rederived = dropped.into_iter().filter(|fact| idle.contains(&without_location(fact)));

    let restarts = record.restarts();
    let reads_only_constants =
        |clause: &Clause| clause.reads().all(|read| clauses.is_constant(read));
    // A restart also brings back the initial state, which the step itself may have replaced.
    let survives_writes =
        |fact: &&Fact| !restarts || clauses.with_head(fact.relation).any(reads_only_constants);
    NextState {
        after_writes: carried.after_writes.with(rederived.clone().filter(survives_writes)),
        after: carried.after.with(rederived),
    }
}

fn without_location(fact: &Fact) -> Fact {
    Fact { relation: fact.relation, values: fact.arguments().into() }
}

/// What a node has last carried, as a record has it and as [`stored_facts`] returns it.
#[derive(Clone, Default)]
struct CarriedFacts {
    recorded: FactSet,
    stored: Facts,
}

impl CarriedFacts {
    /// Returns the stored facts that a step carries. Only those that have changed are copied.
    fn update(&mut self, clauses: &Clauses<'_>, record: &StepRecord) -> Facts {
        let changes = self.recorded.symmetric_difference(&record.carried);
        self.stored = self.stored.toggled(&stored_facts(clauses, record.node, changes));
        self.recorded = record.carried.clone();
        self.stored.clone()
    }
}

/// Returns what the `@next` rules of a step write, and what is left of that after its faults.
fn carried_state(
    clauses: &Clauses<'_>,
    record: &StepRecord,
    latest: &mut CarriedFacts,
) -> NextState {
    let program = clauses.program;
    let node = record.node;
    if !record.restarts() && !record.crashes() {
        let carried = latest.update(clauses, record);
        return NextState { after_writes: carried.clone(), after: carried };
    }

    // The record has only what survives the fault, so evaluate the rules again.
    let inductive = program.rules_of_kind(RuleKind::Inductive);
    let fired = inductive.flat_map(|rule| {
        firings(rule, Some(program.node_value(node)), &record.derived, &record.derived)
    });
    let written: Vec<Fact> =
        fired.map(|firing| firing.head).chain(program.static_facts(node)).collect();
    let rebooted: Vec<Fact> =
        record.carried.iter().cloned().chain(program.boot_facts(node)).collect();
    let after = if record.crashes() { &written } else { &rebooted };
    NextState {
        after_writes: stored_facts(clauses, node, &program.join_cells(&written)),
        after: stored_facts(clauses, node, &program.join_cells(after)),
    }
}

/// Returns the snapshot that shows the claim. If the claim is about a step, its node has the facts
/// of that step.
fn final_facts(program: &Program, recorded: &RecordedRun<'_>) -> Facts {
    let RecordedRun { records, property, .. } = *recorded;
    let taken = match property {
        Some((_, last_step)) => &records[..records.len().min(last_step + 1)],
        None => records,
    };
    let mut simulation = recorded.simulation(program);
    for record in taken {
        // These steps have been replayed before, so an error is not ours to report.
        let _ = simulation.deliver(&record.scheduled());
    }
    let nodes = match property {
        Some((property, _)) => VisibleNodes::for_property(program, &property),
        None => VisibleNodes::Running,
    };
    let mut facts = simulation.whole_snapshot(nodes).ok().flatten().unwrap_or_default();

    let is_local = property.is_some_and(|(property, _)| !program.is_global(&property));
    let violating_step = if is_local { taken.last() } else { None };
    if let Some(record) = contested_step(recorded).or(violating_step) {
        facts.retain(|fact| fact.location() != program.node_value(record.node));
        facts.extend(record.derived.iter().map(|fact| located(program, record.node, fact)));
    }
    facts.into()
}

/// Returns the step that shows whether the fact on which two runs differ is permanent. That is
/// the last step of the loop in which the fact's node lacks it, or else the node's last step.
fn contested_step<'r>(recorded: &RecordedRun<'r>) -> Option<&'r StepRecord> {
    let contested = recorded.fact?;
    let cycle = &recorded.records[recorded.stem..];
    let steps_of_node = cycle.iter().filter(|record| record.node == contested.node);
    last_preferring(steps_of_node, |record| !record.derived.contains(&contested.fact))
}
