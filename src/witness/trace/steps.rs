//! What each step of a run receives, writes and sends. A write belongs to the step that makes it,
//! and not to the next one.

use super::Recorded;
use super::clauses::{Clauses, Facts};
use super::support::Scope;
use crate::provenance::rules::firings;
use crate::reorder::senders;
use dedalus::program::{Fact, Fault, Kind, NodeId, Program, RuleKind, Value, When};
use semantics::snapshot::located;
use semantics::{Simulation, StepRecord};
use std::cell::OnceCell;

pub struct Step<'a> {
    pub index: usize,
    pub record: &'a StepRecord,
    pub node: Value,
    pub in_loop: bool,
    /// Each message or timer, with the index of the step that sent or set it.
    pub received: Vec<(Fact, usize)>,
    /// These, followed by the inputs.
    pub triggers: Vec<Fact>,
    /// The stored facts of the node before the step, after its writes, and after a restart if there
    /// is one. New facts of history are only in `written`.
    pub before: Facts,
    pub written: Facts,
    pub after: Facts,
    /// The messages, without timers, each with the number of copies that its faults leave.
    pub sent: Vec<(Fact, u64)>,
    /// The timers that it sets, even if a restart erases them at once.
    pub timers: Vec<Fact>,
    /// The timers that a `delete` rule cancels, and those that a restart erases.
    pub cancelled: Vec<Fact>,
    pub erased: Vec<Fact>,
    facts: OnceCell<Facts>,
}

impl Step<'_> {
    pub fn changes(&self) -> impl Iterator<Item = &Fact> {
        self.before.symmetric_difference(&self.written)
    }

    pub fn has_effect(&self) -> bool {
        self.before != self.written || !self.sent.is_empty() || !self.record.cancelled.is_empty()
    }

    pub fn has_fault(&self) -> bool {
        !self.record.faults.is_empty()
    }

    pub fn restarts(&self) -> bool {
        self.record.faults.contains(&Fault::Restart)
    }

    /// Iterates over the timers that it sets, apart from one that triggers it.
    pub fn new_timers(&self) -> impl Iterator<Item = &Fact> {
        self.timers.iter().filter(|timer| !self.triggers.contains(timer))
    }

    pub fn sets_timer(&self) -> bool {
        self.new_timers().next().is_some()
    }

    /// Iterates over the messages that it sends and the timers that it sets.
    pub fn outgoing(&self) -> impl Iterator<Item = &Fact> {
        self.sent.iter().map(|(message, _)| message).chain(&self.timers)
    }

    pub fn is_idle(&self) -> bool {
        self.triggers.is_empty() && !self.has_effect() && !self.has_fault()
    }

    /// Iterates over the new facts and the messages.
    pub fn results(&self) -> impl Iterator<Item = &Fact> {
        self.written.difference(&self.before).chain(self.sent.iter().map(|(message, _)| message))
    }

    pub fn lost(&self) -> impl Iterator<Item = &Fact> {
        self.sent.iter().filter(|(_, copies)| *copies == 0).map(|(message, _)| message)
    }

    /// Iterates over what a restart erases.
    pub fn forgotten(&self) -> impl Iterator<Item = &Fact> {
        self.written.difference(&self.after).filter(|fact| !self.record.recorded.contains(fact))
    }
}

pub struct Run<'a> {
    program: &'a Program,
    pub recorded: &'a Recorded<'a>,
    pub steps: Vec<Step<'a>>,
    /// The stored facts of each node at the start.
    pub initial: Vec<Facts>,
    /// The facts of all nodes and observers at the moment that the claim is about.
    pub last: Facts,
}

impl<'a> Run<'a> {
    pub fn new(clauses: &Clauses<'a>, recorded: &'a Recorded<'a>) -> Self {
        let program = clauses.program;
        let mut simulation = recorded.simulation(program);
        let initial = initial_states(clauses, &mut simulation);
        let mut states = initial.clone();
        let mut steps = Vec::new();
        for (index, (record, senders)) in
            recorded.records.iter().zip(senders(recorded.records)).enumerate()
        {
            let here = |fact: &Fact| located(program, record.node, fact);
            let received: Vec<(Fact, usize)> =
                senders.into_iter().map(|(fact, sender)| (here(fact), sender)).collect();
            let is_given = |fact: &&Fact| {
                let is_start = record.step == 1 && fact.values.is_empty();
                program.relation(fact.relation).kind == Kind::Event && !is_start
                    || Some(fact.relation) == program.environment.restarted
            };
            let mut triggers: Vec<Fact> = received.iter().map(|(fact, _)| fact.clone()).collect();
            triggers.extend(record.input.iter().map(|offer| here(&program.input_of(offer))));
            triggers.extend(record.derived.iter().filter(is_given).map(here));
            let (posted, timers): (Vec<_>, Vec<_>) = record.sent.iter().partition(|message| {
                message.node != record.node || !clauses.is_tick(message.fact.relation)
            });
            let mut timers: Vec<Fact> = timers.iter().map(|timer| here(&timer.fact)).collect();
            timers.extend(record.cancelled.difference(&record.waiting).map(here));
            let (erased, cancelled) = record
                .cancelled
                .iter()
                .map(here)
                .partition(|timer| is_erased(clauses, record, timer));

            let [mut written, mut after] = stored_after(clauses, record);
            // A fact that no rule carries is not gone if the program gives it or derives it again.
            let dropped = &states[record.node.0 as usize] - &after;
            if simulation.deliver(&record.scheduled()).is_ok() && !dropped.is_empty() {
                let again = &dropped
                    & &stored(
                        clauses,
                        record.node,
                        &simulation.idle_facts(record.node).unwrap_or_default(),
                    );
                // After a restart, the initial state comes back too, although the step may have
                // replaced it.
                let is_constant =
                    |read| !clauses.varying.contains(&read) && !clauses.events.contains(&read);
                let stays = |fact: &&Fact| {
                    !record.faults.contains(&Fault::Restart)
                        || clauses.of(fact.relation).any(|clause| clause.reads().all(is_constant))
                };
                written.extend(again.iter().filter(stays).cloned());
                after.extend(again);
            }
            steps.push(Step {
                index,
                record,
                node: program.node_value(record.node),
                in_loop: index >= recorded.stem,
                received,
                triggers,
                before: std::mem::replace(&mut states[record.node.0 as usize], after.clone()),
                written: &written | &record.recorded,
                after,
                timers,
                cancelled,
                erased,
                sent: posted
                    .into_iter()
                    .map(|message| {
                        (located(program, message.node, &message.fact), record.copies(message))
                    })
                    .collect(),
                facts: OnceCell::new(),
            });
        }
        Run { program, recorded, steps, initial, last: last_facts(program, recorded) }
    }

    /// Returns what the rules see in a step.
    pub fn scope(&self, index: usize) -> Scope<'_> {
        let Step { record, facts, triggers, node, before, .. } = &self.steps[index];
        let history =
            self.recorded.records[..index].iter().flat_map(|earlier| &earlier.recorded).cloned();
        let own = record.derived.iter().map(|fact| located(self.program, record.node, fact));
        Scope {
            facts: facts.get_or_init(|| own.chain(history).collect()),
            triggers,
            node: Some(*node),
            old: before,
        }
    }

    pub fn snapshot(&self) -> Scope<'_> {
        Scope { facts: &self.last, triggers: &[], node: None, old: &self.last }
    }

    /// Returns what the rules see in a step, or the snapshot if `moment` is the number of steps.
    pub fn scope_at(&self, moment: usize) -> Scope<'_> {
        if moment < self.steps.len() { self.scope(moment) } else { self.snapshot() }
    }

    /// Returns the index of the last step in which a node has a fact.
    pub fn latest_with(&self, fact: &Fact) -> Option<usize> {
        let local = Fact { relation: fact.relation, values: fact.values[1..].into() };
        self.steps
            .iter()
            .rposition(|step| step.node == fact.values[0] && step.record.derived.contains(&local))
    }

    pub fn loop_changes_state(&self) -> bool {
        self.steps.iter().any(|step| step.in_loop && step.before != step.written)
    }

    pub fn has_crashed(&self, node: Value) -> bool {
        self.steps.iter().any(|step| step.node == node && step.record.crashes())
    }

    pub fn has_faults(&self) -> bool {
        self.steps.iter().any(Step::has_fault)
    }

    /// Returns the last step before `end` that stores a fact, by a rule or by a restart.
    pub fn writer(&self, fact: &Fact, end: usize) -> Option<&Step<'a>> {
        let writes = |step: &&Step<'_>| {
            if step.written.contains(fact) {
                !step.before.contains(fact)
            } else {
                step.after.contains(fact)
            }
        };
        self.steps[..end].iter().rfind(writes)
    }
}

/// Whether a timer that a step cancels goes with a restart, as opposed to a `delete` rule.
fn is_erased(clauses: &Clauses<'_>, record: &StepRecord, timer: &Fact) -> bool {
    if !record.faults.contains(&Fault::Restart) {
        return false;
    }
    let facts =
        &record.derived.iter().map(|fact| located(clauses.program, record.node, fact)).collect();
    let scope = Scope { facts, triggers: &[], node: Some(timer.values[0]), old: facts };
    clauses.cancelling(scope, timer).is_none()
}

fn stored<'f>(
    clauses: &Clauses<'_>,
    node: NodeId,
    facts: impl IntoIterator<Item = &'f Fact>,
) -> Facts {
    let facts = facts.into_iter().filter(|fact| clauses.stored.contains(&fact.relation));
    facts.map(|fact| located(clauses.program, node, fact)).collect()
}

/// Returns the stored facts that each node has in its first step, whatever arrives there.
fn initial_states(clauses: &Clauses<'_>, simulation: &mut Simulation<'_>) -> Vec<Facts> {
    let program = clauses.program;
    // An event such as `start()@1` only sets a node up.
    let mut arriving = clauses.arriving.clone();
    arriving
        .retain(|&id| program.relation(id).kind != Kind::Event || program.relation(id).arity > 0);
    let reacting = clauses.with_views(arriving);
    let state = |node| {
        let idle = simulation.idle_facts(node).unwrap_or_default();
        let given = program.facts.iter().filter(|given| {
            given.node == node && matches!(given.when, When::Always | When::Step(1))
        });
        let fixed = idle.iter().filter(|fact| !reacting.contains(&fact.relation));
        stored(clauses, node, &program.joined(fixed.chain(given.map(|given| &given.fact))))
    };
    program.node_ids().map(state).collect()
}

/// Returns what a step writes, and what is left of that after its faults.
fn stored_after(clauses: &Clauses<'_>, record: &StepRecord) -> [Facts; 2] {
    let program = clauses.program;
    if !record.faults.contains(&Fault::Restart) && !record.crashes() {
        let carried = stored(clauses, record.node, &record.carried);
        return [carried.clone(), carried];
    }
    let inductive = program.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive);
    let fired = inductive.flat_map(|rule| {
        firings(rule, Some(program.node_value(record.node)), &record.derived, &record.derived)
    });
    let written: Vec<Fact> =
        fired.map(|firing| firing.head).chain(program.static_facts(record.node)).collect();
    let booted = record.carried.iter().cloned().chain(program.boot_facts(record.node)).collect();
    [&written, if record.crashes() { &written } else { &booted }]
        .map(|facts| stored(clauses, record.node, &program.joined(facts)))
}

/// Returns the snapshot that shows the claim. If the claim is about a step, its node has the facts
/// of that step.
fn last_facts(program: &Program, recorded: &Recorded<'_>) -> Facts {
    let Recorded { records, stem, fact, property, .. } = *recorded;
    let taken = &records[..property.map_or(records.len(), |(_, at)| records.len().min(at + 1))];
    let mut simulation = recorded.simulation(program);
    taken.iter().for_each(|record| drop(simulation.deliver(&record.scheduled())));
    let running_only = property.is_none_or(|(property, _)| property.kind.is_eventual());
    let mut facts = simulation.whole_snapshot(running_only).ok().flatten().unwrap_or_default();
    let contested = fact.and_then(|fact| {
        let own = records[stem..].iter().rev().filter(|record| record.node == fact.node);
        own.min_by_key(|record| record.derived.contains(&fact.fact))
    });
    let violating = taken
        .last()
        .filter(|_| property.is_some_and(|(property, _)| !program.is_global(&property)));
    if let Some(record) = contested.or(violating) {
        facts.retain(|fact| fact.values[0] != program.node_value(record.node));
        facts.extend(record.derived.iter().map(|fact| located(program, record.node, fact)));
    }
    facts
}
