//! Random runs that end in a fair cycle, so that their outcome is known.
//!
//! After a random prefix, the nodes take turns in *rounds*, in which each receives all its
//! messages. If two rounds start in the same state, the run is a lasso: the steps between them can
//! repeat forever, and doing so is fair.

use dedalus::program::{Fact, Fault, Feature, NodeId, Program, RelationId, Value};
use dedalus::schedule::{Delivered, ScheduledStep};
use itertools::Itertools as _;
use machine::sampling::{deliverable, random_node, random_step};
use rand::rngs::ChaCha8Rng;
use semantics::budget::Budget;
use semantics::facts::SortedFacts as _;
use semantics::snapshot::VisibleNodes;
use semantics::{Simulation, StepRecord};
use std::collections::{BTreeMap, BTreeSet};

/// The length of the random prefix, in steps for each node.
pub(crate) const RANDOM_STEPS: usize = 4;

/// A relation that still gets new values after this many rounds counts as infinite.
pub(crate) const MAX_ROUNDS: usize = 200;

/// A relation that got no new value in this many rounds has stopped growing.
const QUIET_ROUNDS: usize = 6;

/// A run may evaluate this many rules and facts while a *watched* relation is growing, which is one
/// whose finiteness the caller wants to test.
const MAX_WORK_WHILE_GROWING: usize = 1 << 17;

const MAX_FACTS_PER_STEP: usize = 800;

/// Facts with their nodes.
pub(crate) type FactsAtNodes<'t> = BTreeSet<(NodeId, &'t Fact)>;

/// A simulated run of an instance.
#[derive(Default)]
pub(crate) struct RandomRun {
    pub steps: Vec<StepRecord>,
    /// The initial snapshot and the one after each step, if the program has properties.
    pub snapshots: Vec<Option<BTreeSet<Fact>>>,
    /// The index from which the steps can repeat forever, if the run is a fair lasso.
    pub cycle_start: Option<usize>,
    /// A watched relation that still gets new values after [`MAX_ROUNDS`].
    pub growing: Option<RelationId>,
    /// The number of rules and facts that its steps have evaluated.
    pub work: usize,
}

#[derive(PartialEq, Eq)]
enum RoundEnd {
    Complete,
    OutOfWork,
}

/// Watches whether some relations keep getting new values. If they do not, they are finite, because
/// finitely many values make finitely many facts.
#[derive(Default)]
struct Growth {
    values: BTreeSet<Value>,
    /// The latest round with a new value, and the relation that got it.
    latest: Option<(usize, RelationId)>,
}

impl Growth {
    fn record(&mut self, round: usize, fact: &Fact) {
        for &value in &fact.values {
            let is_new = self.values.insert(value);
            // The first round meets the values of the instance, which are no sign of growth.
            if is_new && round > 0 {
                self.latest = Some((round, fact.relation));
            }
        }
    }

    /// Returns a relation that got a new value shortly before this round.
    fn growing_relation(&self, round: usize) -> Option<RelationId> {
        let (latest_round, relation) = self.latest?;
        if round <= latest_round + QUIET_ROUNDS { Some(relation) } else { None }
    }
}

impl RandomRun {
    /// Takes random steps, in which a message arrives with the probability `delivery_rate`, and
    /// then rounds, until the run repeats itself or has evaluated `max_work` rules and facts. It
    /// may go on for longer while a relation that `is_watched` grows. Returns `None` if a rule
    /// fails or a limit of the budget is reached.
    pub(crate) fn simulate(
        program: &Program,
        delivery_rate: f64,
        max_work: usize,
        is_watched: &dyn Fn(RelationId) -> bool,
        random: &mut ChaCha8Rng,
        budget: &Budget,
    ) -> Option<RandomRun> {
        let budget = Budget { max_facts: MAX_FACTS_PER_STEP, ..budget.clone() };
        let mut simulation = Simulation::memoizing(program, &budget);
        let mut trace = RandomRun::default();
        trace.record_snapshot(&mut simulation)?;

        while trace.steps.len() < RANDOM_STEPS * program.nodes.len() && trace.work < max_work / 2 {
            let node = random_node(program, random);
            let step = random_step(&mut simulation, node, delivery_rate, random);
            trace.take_step(&mut simulation, &step)?;
        }
        trace.continue_fairly(&mut simulation, max_work, is_watched)
    }

    /// Takes rounds until two start in the same state, or the work or the rounds run out.
    fn continue_fairly(
        mut self,
        simulation: &mut Simulation<'_>,
        max_work: usize,
        is_watched: &dyn Fn(RelationId) -> bool,
    ) -> Option<RandomRun> {
        let mut round_starts = BTreeMap::new();
        let mut growth = Growth::default();
        for round in 0..MAX_ROUNDS {
            let start = self.steps.len();
            if let Some(state) = simulation.settled() {
                if let Some(&earlier_start) = round_starts.get(&state) {
                    self.cycle_start = Some(earlier_start);
                    return Some(self);
                }
                round_starts.insert(state, start);
            }

            let is_growing = growth.growing_relation(round).is_some();
            let max_work = if is_growing { MAX_WORK_WHILE_GROWING } else { max_work };
            if self.work > max_work {
                return Some(self);
            }
            if self.take_round(simulation, max_work)? == RoundEnd::OutOfWork {
                return Some(self);
            }

            let facts = self.steps[start..].iter().flat_map(|record| &record.derived);
            for fact in facts.filter(|fact| is_watched(fact.relation)) {
                growth.record(round, fact);
            }
        }
        self.growing = growth.growing_relation(MAX_ROUNDS);
        Some(self)
    }

    /// Takes this many random steps. Messages are slow but never lost or duplicated, and if the
    /// program has restarts, every fifth step ends with one. Returns `None` if a rule fails or a
    /// limit is reached.
    pub(crate) fn with_many_restarts(
        program: &Program,
        steps: usize,
        random: &mut ChaCha8Rng,
        budget: &Budget,
    ) -> Option<RandomRun> {
        const DELIVERY_RATE: f64 = 0.4;
        let mut simulation = Simulation::new(program, budget);
        let mut trace = RandomRun::default();
        trace.record_snapshot(&mut simulation)?;

        for index in 1..=steps {
            let node = random_node(program, random);
            let mut step = random_step(&mut simulation, node, DELIVERY_RATE, random);
            step.faults.clear();
            if program.has(Feature::Restarts)
                && program.faults.allow_at(node)
                && index.is_multiple_of(5)
            {
                step.faults.push(Fault::Restart);
            }
            trace.take_step(&mut simulation, &step)?;
        }
        Some(trace)
    }

    fn take_step(&mut self, simulation: &mut Simulation<'_>, step: &ScheduledStep) -> Option<()> {
        let program = simulation.program();
        let record = simulation.deliver(step).ok()?;
        self.work += program.rules.len() + record.derived.len();
        self.steps.push(record);
        self.record_snapshot(simulation)
    }

    fn record_snapshot(&mut self, simulation: &mut Simulation<'_>) -> Option<()> {
        if simulation.program().properties.is_empty() {
            self.snapshots.push(None);
        } else {
            // A snapshot is undefined only if a rule fails.
            let Ok(Some(snapshot)) = simulation.whole_snapshot(VisibleNodes::All) else {
                return None;
            };
            self.snapshots.push(Some(snapshot));
        }
        Some(())
    }

    /// Lets each node take its `must` steps and receive all messages that are in flight to it, one
    /// at a time if it is serial. Returns `None` if a step fails.
    fn take_round(&mut self, simulation: &mut Simulation<'_>, max_work: usize) -> Option<RoundEnd> {
        for node in simulation.program().node_ids() {
            if simulation.is_recovering(node) {
                self.take_step(simulation, &ScheduledStep::new(node, []))?;
            }
            self.take_must_steps(simulation, node)?;

            let waiting = simulation.receivable(node);
            if waiting.is_empty() || !simulation.program().is_serial(node) {
                self.take_step(simulation, &ScheduledStep::new(node, waiting))?;
                continue;
            }
            for message in &waiting {
                for _ in 0..message.copies {
                    if self.work > max_work {
                        return Some(RoundEnd::OutOfWork);
                    }
                    let batch = Vec::from_iter(next_in_place_of(simulation, node, message));
                    self.take_step(simulation, &ScheduledStep::new(node, batch))?;
                }
            }
        }
        Some(RoundEnd::Complete)
    }

    fn take_must_steps(&mut self, simulation: &mut Simulation<'_>, node: NodeId) -> Option<()> {
        for offer in simulation.obligations(node).ok()? {
            // An earlier `must` step may have disabled this one.
            if simulation.obligations(node).ok()?.contains(&offer) {
                let step = ScheduledStep { input: Some(offer), ..ScheduledStep::new(node, []) };
                self.take_step(simulation, &step)?;
            }
        }
        Some(())
    }

    /// Iterates over the steps that a node takes.
    pub(crate) fn steps_of(&self, node: NodeId) -> impl Iterator<Item = &StepRecord> {
        self.steps.iter().filter(move |record| record.node == node)
    }

    /// Returns the index of the latest step of a node among the first `count` steps.
    pub(crate) fn latest_step_of(&self, node: NodeId, count: usize) -> Option<usize> {
        self.steps[..count].iter().rposition(|record| record.node == node)
    }

    /// Iterates over the pairs of a step and the next one of the same node.
    pub(crate) fn successive_steps(&self) -> impl Iterator<Item = (&StepRecord, &StepRecord)> {
        self.steps.iter().enumerate().filter_map(|(index, record)| {
            let previous = self.latest_step_of(record.node, index)?;
            Some((&self.steps[previous], record))
        })
    }

    /// Returns the steps that repeat forever, if the run is fair.
    pub(crate) fn repeated(&self) -> Option<&[StepRecord]> {
        Some(&self.steps[self.cycle_start?..])
    }

    /// Returns the facts of a relation that hold at some time, if the run is fair.
    pub(crate) fn occurring(&self, relation: RelationId) -> Option<FactsAtNodes<'_>> {
        let is_fair = self.cycle_start.is_some();
        if is_fair { Some(located(&self.steps, relation).collect()) } else { None }
    }

    /// Returns the facts of a relation that become permanently true, if the run is fair.
    pub(crate) fn ultimate(&self, relation: RelationId) -> Option<FactsAtNodes<'_>> {
        let repeated = self.repeated()?;
        let stays = |(node, fact): &(NodeId, &Fact)| {
            let mut its_steps = repeated.iter().filter(|record| record.node == *node);
            its_steps.all(|record| record.derived.contains(fact))
        };
        Some(located(repeated, relation).filter(stays).collect())
    }
}

/// Returns one copy of the message to deliver next. That is `message` itself, unless it is ordered,
/// in which case it is the oldest ordered message. Returns `None` if `message` is a timer that an
/// earlier step of the round has cancelled.
fn next_in_place_of(
    simulation: &Simulation<'_>,
    node: NodeId,
    message: &Delivered,
) -> Option<Delivered> {
    if message.from.is_some() {
        return simulation.queue(node).first().map(|oldest| oldest.delivery());
    }
    let next = deliverable(simulation, node).into_iter().find(|next| next.fact == message.fact)?;
    Some(Delivered { copies: 1, ..next })
}

/// Whether all fair runs among `traces` have the same `summary` of a relation, which is
/// [`RandomRun::occurring`] or [`RandomRun::ultimate`].
pub(crate) fn agree(
    traces: &[RandomRun],
    relation: RelationId,
    summary: fn(&RandomRun, RelationId) -> Option<FactsAtNodes<'_>>,
) -> bool {
    traces.iter().filter_map(|trace| summary(trace, relation)).all_equal()
}

/// Iterates over the facts of a relation in a step.
pub(crate) fn facts_of(record: &StepRecord, relation: RelationId) -> impl Iterator<Item = &Fact> {
    record.derived.of_relation(relation)
}

fn located(steps: &[StepRecord], relation: RelationId) -> impl Iterator<Item = (NodeId, &Fact)> {
    steps.iter().flat_map(move |record| facts_of(record, relation).map(|fact| (record.node, fact)))
}
