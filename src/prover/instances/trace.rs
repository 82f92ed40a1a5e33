//! A random run that continues fairly, until it repeats itself.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "this module runs single instances"
)]

use super::samples::{deliverable, random_step};
use dedalus::program::{Fact, Fault, Feature, NodeId, Program, RelationId};
use dedalus::schedule::{Delivered, ScheduledStep};
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};
use std::collections::{BTreeMap, BTreeSet};

/// The number of random steps for each node.
pub const RANDOM_STEPS: usize = 4;

/// A relation that still gets new values after this many rounds counts as infinite.
pub const MAX_ROUNDS: usize = 200;

/// A relation that got no new value in this many rounds has stopped growing.
const QUIET_ROUNDS: usize = 6;

/// As long as a watched relation is growing, a run may evaluate this many rules and facts.
const MAX_WORK_WHILE_GROWING: usize = 1 << 17;

/// The maximum number of facts in a step.
const MAX_FACTS: usize = 800;

/// Facts with their nodes.
pub type Located<'t> = BTreeSet<(NodeId, &'t Fact)>;

#[derive(Default)]
pub struct Trace {
    pub steps: Vec<StepRecord>,
    /// The initial snapshot and the one after each step, if the program has properties.
    pub snapshots: Vec<Option<BTreeSet<Fact>>>,
    /// The index from which the steps can repeat forever. The run is then fair.
    pub cycle: Option<usize>,
    /// A watched relation that still gets new values after [`MAX_ROUNDS`].
    pub growing: Option<RelationId>,
    /// The number of rules and facts that its steps have evaluated.
    pub work: usize,
}

impl Trace {
    /// Takes random steps, in which a message arrives with the probability `haste`, and then rounds
    /// in which each node receives all its messages, until the run repeats itself or has evaluated
    /// `max_work` rules and facts. Returns `None` if a rule fails or a limit is reached.
    pub fn simulate(
        program: &Program,
        haste: f64,
        max_work: usize,
        is_watched: &dyn Fn(RelationId) -> bool,
        random: &mut ChaCha8Rng,
        budget: &Budget,
    ) -> Option<Trace> {
        let mut simulation =
            Simulation::remembering(program, &Budget { max_facts: MAX_FACTS, ..budget.clone() });
        let mut trace = Trace::default();
        trace.observe(&mut simulation)?;
        while trace.steps.len() < RANDOM_STEPS * program.nodes.len() && trace.work < max_work / 2 {
            let node = NodeId(random.random_range(..program.nodes.len() as u32));
            let step = random_step(&mut simulation, node, haste, random);
            trace.take(&mut simulation, &step)?;
        }
        let mut states = BTreeMap::new();
        let mut values = BTreeSet::new();
        let mut latest_growth = None;
        for round in 0..MAX_ROUNDS {
            let start = trace.steps.len();
            trace.cycle = simulation.settled().and_then(|state| states.insert(state, start));
            let is_growing = latest_growth.is_some_and(|(at, _)| round <= at + QUIET_ROUNDS);
            let max_work = if is_growing { MAX_WORK_WHILE_GROWING } else { max_work };
            if trace.cycle.is_some() || trace.work > max_work {
                return Some(trace);
            }
            if !trace.take_round(&mut simulation, max_work)? {
                return Some(trace);
            }
            // Finitely many values make finitely many facts. Those of the instance appear early,
            // and are no sign of growth.
            let facts = trace.steps[start..].iter().flat_map(|record| &record.derived);
            for fact in facts.filter(|fact| is_watched(fact.relation)) {
                for &value in &fact.values {
                    if values.insert(value) && round > 0 {
                        latest_growth = Some((round, fact.relation));
                    }
                }
            }
        }
        trace.growing = latest_growth
            .filter(|(at, _)| MAX_ROUNDS <= at + QUIET_ROUNDS)
            .map(|(_, relation)| relation);
        Some(trace)
    }

    /// Takes this many random steps. Messages are slow but never lost or duplicated, and if the
    /// program has restarts, every fifth step ends with one. Returns `None` if a rule fails or a
    /// limit is reached.
    pub fn with_many_restarts(
        program: &Program,
        steps: usize,
        random: &mut ChaCha8Rng,
        budget: &Budget,
    ) -> Option<Trace> {
        let mut simulation = Simulation::new(program, budget);
        let mut trace = Trace::default();
        trace.observe(&mut simulation)?;
        for index in 1..=steps {
            let node = NodeId(random.random_range(..program.nodes.len() as u32));
            let mut step = random_step(&mut simulation, node, 0.4, random);
            step.faults.clear();
            if program.has(Feature::Restarts) && index.is_multiple_of(5) {
                step.faults.push(Fault::Restart);
            }
            trace.take(&mut simulation, &step)?;
        }
        Some(trace)
    }

    fn take(&mut self, simulation: &mut Simulation<'_>, step: &ScheduledStep) -> Option<()> {
        let program = simulation.program();
        let record = simulation.deliver(step).ok()?;
        self.work += program.rules.len() + record.derived.len();
        self.steps.push(record);
        self.observe(simulation)
    }

    fn observe(&mut self, simulation: &mut Simulation<'_>) -> Option<()> {
        let is_read = !simulation.program().properties.is_empty();
        // A snapshot is undefined only if a rule fails.
        self.snapshots.push(if is_read {
            Some(simulation.whole_snapshot(false).ok()??)
        } else {
            None
        });
        Some(())
    }

    /// Lets each node take its `must` steps and receive all messages that are in flight to it, one
    /// at a time if it is serial. Returns whether the round was completed within `max_work`.
    fn take_round(&mut self, simulation: &mut Simulation<'_>, max_work: usize) -> Option<bool> {
        for node in simulation.program().node_ids() {
            for offer in simulation.obligations(node).ok()? {
                // An earlier `must` step may have disabled this one.
                if simulation.obligations(node).ok()?.contains(&offer) {
                    self.take(
                        simulation,
                        &ScheduledStep {
                            input: Some(offer),
                            ..ScheduledStep::of(node, Vec::new())
                        },
                    )?;
                }
            }
            let waiting = simulation.in_flight_to(node);
            if waiting.is_empty() || !simulation.program().is_serial(node) {
                self.take(simulation, &ScheduledStep::of(node, waiting))?;
                continue;
            }
            for message in
                waiting.iter().flat_map(|message| (0..message.copies).map(move |_| message))
            {
                if self.work > max_work {
                    return Some(false);
                }
                // An earlier step of this round may have cancelled a timer. On an ordered channel,
                // the oldest message goes first.
                let connection =
                    |message: &Delivered| simulation.program().connection(message.fact.relation);
                let is_next = |next: &Delivered| {
                    next.from == message.from
                        && connection(next) == connection(message)
                        && (next.from.is_some() || next.fact == message.fact)
                };
                let one = deliverable(simulation, node)
                    .into_iter()
                    .find(is_next)
                    .map(|next| Delivered { copies: 1, ..next });
                self.take(simulation, &ScheduledStep::of(node, Vec::from_iter(one)))?;
            }
        }
        Some(true)
    }

    pub fn steps_of(&self, node: NodeId) -> impl Iterator<Item = &StepRecord> {
        self.steps.iter().filter(move |record| record.node == node)
    }

    /// Returns the index of the latest step of a node among the first `count` steps.
    pub fn latest(&self, node: NodeId, count: usize) -> Option<usize> {
        self.steps[..count].iter().rposition(|record| record.node == node)
    }

    /// Iterates over the pairs of a step and the next one of the same node.
    pub fn successive_steps(&self) -> impl Iterator<Item = (&StepRecord, &StepRecord)> {
        let steps = self.steps.iter().enumerate();
        steps.filter_map(|(at, later)| Some((&self.steps[self.latest(later.node, at)?], later)))
    }

    /// Returns the steps that repeat forever, if the run is fair.
    pub fn repeated(&self) -> Option<&[StepRecord]> {
        Some(&self.steps[self.cycle?..])
    }

    /// Returns the facts of a relation that hold at some time, if the run is fair.
    pub fn occurring(&self, relation: RelationId) -> Option<Located<'_>> {
        self.cycle.map(|_| located(&self.steps, relation).collect())
    }

    /// Returns the facts of a relation that become permanently true, if the run is fair.
    pub fn ultimate(&self, relation: RelationId) -> Option<Located<'_>> {
        let repeated = self.repeated()?;
        let stays = |(node, fact): &(NodeId, &Fact)| {
            repeated.iter().all(|record| record.node != *node || record.derived.contains(fact))
        };
        Some(located(repeated, relation).filter(stays).collect())
    }
}

/// Whether all fair runs among `traces` have the same `summary` of a relation.
pub fn agree(
    traces: &[Trace],
    relation: RelationId,
    summary: fn(&Trace, RelationId) -> Option<Located<'_>>,
) -> bool {
    let summaries: Vec<_> = traces.iter().filter_map(|trace| summary(trace, relation)).collect();
    summaries.windows(2).all(|pair| pair[0] == pair[1])
}

/// Iterates over the facts of a relation in a step.
pub fn facts_of(record: &StepRecord, relation: RelationId) -> impl Iterator<Item = &Fact> {
    let least = Fact { relation, values: Box::default() };
    record.derived.range(least..).take_while(move |fact| fact.relation == relation)
}

fn located(steps: &[StepRecord], relation: RelationId) -> impl Iterator<Item = (NodeId, &Fact)> {
    steps.iter().flat_map(move |record| facts_of(record, relation).map(|fact| (record.node, fact)))
}
