//! Finds out which guarantees exclude a counterexample, by replaying it under each of them.
//!
//! The result is a [`Demand`], which must be *sound*: under every selection that does not meet it,
//! the same runs refute the same goal. A guarantee that we list without need only costs a further
//! check, so each replay that fails, for whatever reason, adds its guarantee.
//!
//! - `serial`, `fifo` and durations are conditions on single nodes, or on pairs of relations, so a
//!   run obeys a set of them if it obeys each. For that, all tests must agree on who has sent each
//!   copy, and so we name the senders first.
//! - If the run is `timely`, all tests include that, because its waiting loops must obey them too.
//! - Causal order passes through all listed messages, so pairs do not suffice. We grow a maximal
//!   list under which the run is possible, and demand a message beyond it.
//! - `durable` changes what a node does after a restart, so it can both end a counterexample and
//!   cause one. We demand a change in either direction, except for relations that no restart
//!   affects, and for a few of which we replay all combinations.

use super::candidates::{Candidates, Demand};
use dedalus::program::guarantee::{Guarantee, Guarantees, causal_messages};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use itertools::Itertools;
use questions::series::Counterexample;
use semantics::budget::Budget;
use semantics::replay::check_lasso_in;
use semantics::simulate::{Simulation, Simulator};
use std::collections::{BTreeMap, BTreeSet};
use stepper::eval::fast_simulator;
use verify::Goal;

/// We replay all combinations of at most this many durable relations.
const MAX_COMBINED: usize = 6;

/// Returns what any selection has to meet to escape a counterexample of `selection`.
pub(super) fn demands_of(
    counterexample: &Counterexample,
    selection: &Guarantees,
    candidates: &Candidates,
    budget: &Budget,
) -> BTreeSet<Demand> {
    let mut replayer = Replayer::new(counterexample, selection, budget);
    let mut demand = Demand::default();
    for guarantee in candidates.optional.difference(selection) {
        if replayer.breaks(guarantee) {
            demand.has_any.insert(guarantee.clone());
        }
    }

    // A pair comes with the order of each of its relations, so it is redundant beside that.
    let broken = demand.has_any.clone();
    let is_demanded = |name: &String| broken.contains(&Guarantee::Fifo(name.clone(), name.clone()));
    demand.has_any.retain(|guarantee| match guarantee {
        Guarantee::Fifo(a, b) => a == b || !(is_demanded(a) || is_demanded(b)),
        _ => true,
    });

    // Whether a fault changes the outcome can depend on the runs without faults (semantics §5). A
    // weaker selection may add one with the same outcome, and a stronger one may remove the last
    // with the same inputs.
    let program = &counterexample.program;
    let restrictions = || candidates.optional.iter().filter(|one| one.is_restriction());
    let mut can_vary_runs = true;
    match (counterexample.goal, counterexample.runs.faulty_runs(&counterexample.program)) {
        (Goal::Outcome, 1) if !program.choices.is_empty() => {
            demand.allow_changes(restrictions().filter(|one| selection.contains(one)), selection);
            can_vary_runs = false;
        }
        (Goal::Outcome, 2) if program.compares_inputs() => {
            demand.allow_changes(restrictions().filter(|one| !selection.contains(one)), selection);
        }
        _ => {}
    }

    let obeyed = &(&candidates.optional | selection) - &demand.has_any;
    let durable = replayer.relevant_durability(candidates, &obeyed, can_vary_runs);
    demand.allow_changes(&durable, selection);

    let with_causal = |beyond| Demand { has_any: &demand.has_any | &beyond, ..demand.clone() };
    replayer.causal_remedies(selection, &candidates.messages).into_iter().map(with_causal).collect()
}

struct Replayer<'a> {
    counterexample: &'a Counterexample,
    /// The runs, with their senders.
    schedules: Vec<Schedule>,
    /// The guarantees of all tests: what is durable, and `timely` if the runs obey it.
    common: Guarantees,
    /// The program with the guarantees of the latest test.
    program: Program,
    /// Guarantees do not change local steps, so all tests can share their results.
    simulator: Simulator,
    budget: &'a Budget,
}

/// What the runs of a counterexample do with some relations on disk.
#[derive(Default)]
struct RunEffects {
    /// The messages that each step sends.
    messages: Vec<Vec<LocatedFact>>,
    /// The relations for which `durable` makes a difference at some restart.
    affected: BTreeSet<RelationId>,
}

impl<'a> Replayer<'a> {
    fn new(counterexample: &'a Counterexample, selection: &Guarantees, budget: &'a Budget) -> Self {
        let simulator = fast_simulator();
        let mut simulation = simulator.start(&counterexample.program, budget);
        let prepare = |run| with_senders(&mut simulation, run).unwrap_or_else(|| run.clone());
        let schedules = counterexample.runs.schedules().iter().map(prepare).collect();

        // Every selection has the sorted sends, so the runs obey them, and no test needs them.
        let mut program = counterexample.program.clone();
        program.delivery.sorted_sends.clear();

        let common = selection.iter().filter(|one| !one.is_restriction()).cloned().collect();
        let mut replayer =
            Replayer { counterexample, schedules, common, program, simulator, budget };
        if selection.contains(&Guarantee::Timely) || !replayer.breaks(&Guarantee::Timely) {
            replayer.common.insert(Guarantee::Timely);
        }
        replayer
    }

    /// Returns whether the runs may break a restriction other than `causal`.
    fn breaks(&mut self, guarantee: &Guarantee) -> bool {
        match guarantee {
            Guarantee::Fifo(a, b) => !self.obeys(&Guarantee::among(Guarantee::Fifo, [a, b])),
            Guarantee::Causal(..) | Guarantee::Durable(_) => false,
            _ => !self.obeys(&[guarantee.clone()].into()),
        }
    }

    fn obeys(&mut self, restrictions: &Guarantees) -> bool {
        self.program.set_guarantees(&(&self.common | restrictions));
        let mut simulation = self.simulator.start(&self.program, self.budget);
        self.schedules.iter().all(|run| {
            simulation.reset();
            if run.cycle.is_empty() {
                run.steps().all(|step| simulation.deliver(step).is_ok())
            } else {
                check_lasso_in(&mut simulation, run).is_ok()
            }
        })
    }

    /// Returns sets of messages, as guarantees. A `causal` declaration that excludes the runs lists
    /// a message from each set.
    fn causal_remedies(
        &mut self,
        selection: &Guarantees,
        all: &BTreeSet<String>,
    ) -> Vec<Guarantees> {
        let mut obeys = |names: &BTreeSet<&str>| {
            self.obeys(&Guarantee::among(Guarantee::Causal, names.iter().copied()))
        };
        let all = BTreeSet::from_iter(all.iter().map(String::as_str));
        if obeys(&all) {
            return vec![Guarantees::new()];
        }

        // Each order of growth can end with another maximal list.
        let listed = causal_messages(selection);
        let mut unlisted = Vec::from_iter(&all - &listed);
        let mut remedies = Vec::new();
        for _ in 0..unlisted.len().max(1) {
            let mut list = listed.clone();
            for &name in &unlisted {
                list.insert(name);
                if !obeys(&list) {
                    list.remove(name);
                }
            }

            let beyond = all.difference(&list);
            remedies.push(
                beyond.flat_map(|&name| Guarantee::among(Guarantee::Causal, [name])).collect(),
            );
            if !unlisted.is_empty() {
                unlisted.rotate_left(1);
            }
        }
        remedies
    }

    /// Returns the `durable` guarantees of which one has to change to end the counterexample.
    /// `obeyed` has the restrictions that it is meant to survive.
    fn relevant_durability(
        &mut self,
        candidates: &Candidates,
        obeyed: &Guarantees,
        can_vary_runs: bool,
    ) -> Vec<Guarantee> {
        let mut relevant = Vec::from_iter(candidates.optional.iter().cloned());
        relevant.retain(|guarantee| !guarantee.is_restriction());

        // The order of messages needs no test as long as the same ones are sent.
        let mut base = obeyed.clone();
        base.retain(|one| matches!(one, Guarantee::Serial(_) | Guarantee::Shorter(..)));
        base.extend(self.common.iter().cloned());

        let Some(original) = self.effects(&self.common.clone()) else { return relevant };
        let as_guarantee = |&id| Guarantee::Durable(self.program.relation(id).name.clone());
        let affected = Guarantees::from_iter(original.affected.iter().map(as_guarantee));
        relevant.retain(|guarantee| affected.contains(guarantee));

        // Waiting loops send messages too, which `effects` does not list.
        let waits = |run: &Schedule| run.steps().any(|step| !step.waiting_loops.is_empty());
        if !can_vary_runs || self.schedules.iter().any(waits) {
            return relevant;
        }

        let mut indifferent = Vec::new();
        for guarantee in &relevant {
            let mut combinations = indifferent.iter().cloned().powerset();
            let survives = |others: Vec<Guarantee>| {
                let changes = Guarantees::from_iter(others.into_iter().chain([guarantee.clone()]));
                self.effects(&(&base ^ &changes)).is_some_and(|effects| {
                    effects.messages == original.messages
                        && effects.affected.is_subset(&original.affected)
                })
            };
            if indifferent.len() < MAX_COMBINED && combinations.all(survives) {
                indifferent.push(guarantee.clone());
            }
        }
        relevant.retain(|guarantee| !indifferent.contains(guarantee));
        relevant
    }

    /// Returns `None` unless the runs refute their goal under these guarantees.
    fn effects(&mut self, guarantees: &Guarantees) -> Option<RunEffects> {
        self.program.set_guarantees(guarantees);
        let program = &self.program;
        let mut simulation = self.simulator.start(program, self.budget);
        self.counterexample.runs.replay_in(&mut simulation)?;

        let mut effects = RunEffects::default();
        for run in self.counterexample.runs.schedules() {
            simulation.reset();
            for step in run.steps() {
                if step.restarts() {
                    effects.affected.extend(affected_by_restart(&mut simulation, step)?);
                }
                let sent = simulation.deliver(step).ok()?.sent.into_iter();
                effects
                    .messages
                    .push(sent.filter(|sent| program.is_message(sent.fact.relation)).collect());
            }
        }
        Some(effects)
    }
}

/// Returns the relations that differ between the end of the next step and a freshly started node.
/// The simulation stays as it was.
fn affected_by_restart(
    simulation: &mut Simulation<'_>,
    step: &ScheduledStep,
) -> Option<Vec<RelationId>> {
    let before = simulation.save();
    let carried = simulation.deliver(&step.clone().with_faults(Vec::new())).ok()?.carried.to_set();
    let timers = simulation.timers(step.node);
    simulation.rewind(before);

    let volatile = Program { durable: Vec::new(), ..simulation.program().clone() };
    let initial: BTreeSet<Fact> = volatile.boot_facts(step.node).into_iter().collect();
    Some(carried.symmetric_difference(&initial).chain(&timers).map(|fact| fact.relation).collect())
}

/// Returns the same run, in which each delivery names the sender of the oldest copy. Its loop is
/// unrolled once, so that ordered channels are more likely to be the same at both ends of the loop.
fn with_senders(simulation: &mut Simulation<'_>, run: &Schedule) -> Option<Schedule> {
    let unrolled = run.steps().map(|step| step.clone().with_waiting_loops(Vec::new()));
    let mut run = Schedule { stem: unrolled.collect(), cycle: run.cycle.clone() };

    simulation.reset();
    let mut senders: BTreeMap<LocatedFact, Vec<NodeId>> = BTreeMap::new();
    for step in run.stem.iter_mut().chain(&mut run.cycle) {
        let record = simulation.deliver(step).ok()?;
        let mut deliveries = Vec::new();
        for Delivered { fact, from, copies } in &record.delivered {
            let queue = senders.get_mut(&LocatedFact { node: step.node, fact: fact.clone() })?;
            for _ in 0..*copies {
                let oldest = queue.iter().position(|&node| from.is_none_or(|from| from == node))?;
                let from = Some(queue.remove(oldest));
                deliveries.push(Delivered { fact: fact.clone(), from, copies: 1 });
            }
        }
        step.deliver = ScheduledStep::new(step.node, deliveries).deliver;

        for message in &record.sent {
            let copies = (0..record.copies(message)).map(|_| step.node);
            senders.entry(message.clone()).or_default().extend(copies);
        }
    }
    Some(run)
}
