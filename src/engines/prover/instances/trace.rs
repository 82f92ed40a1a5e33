//! Random runs that end in a fair cycle, so that their outcome is known.
//!
//! The [`machine`] schedules a random prefix and then *rounds*, until the run is a lasso. The facts
//! of its steps come from the reference evaluator.

use dedalus::program::{Fact, FaultLimits, NodeId, Program, RelationId, Value};
use itertools::Itertools as _;
use machine::{RandomSteps, RunPlan, SimulationEnd};
use semantics::budget::{Bound, Budget};
use semantics::facts::SortedFacts as _;
use semantics::snapshot::VisibleNodes;
use semantics::{Simulation, StepRecord};
use std::collections::BTreeSet;

/// The length of the random prefix, in steps for each node.
pub(crate) const RANDOM_STEPS: u32 = 4;

/// A relation that still gets new values after this many rounds counts as infinite.
pub(crate) const MAX_ROUNDS: usize = 200;

/// A relation that got no new value in this many rounds has stopped growing.
const QUIET_ROUNDS: usize = 6;

/// A run may evaluate this many rules and facts while a *watched* relation is growing, which is one
/// whose finiteness the caller wants to test.
const MAX_WORK_WHILE_GROWING: usize = 1 << 17;

const MAX_FACTS_PER_STEP: usize = 800;

/// Each fault that is possible in a step happens once in this many times.
const FAULT_ODDS: u32 = 16;

/// Returns random steps of the runs that proofs cover. These have any number of the faults that the
/// program allows at all, but crashes only shorten a run.
pub(crate) fn random_steps(program: &Program, steps_per_node: u32, seed: u64) -> RandomSteps {
    let limits = &program.faults;
    let unlimited = |count| if count > 0 { steps_per_node * program.nodes.len() as u32 } else { 0 };
    let faults = FaultLimits {
        omissions: unlimited(limits.omissions),
        duplications: unlimited(limits.duplications),
        restarts: unlimited(limits.restarts),
        crashes: 0,
        ..limits.clone()
    };
    RandomSteps { seed, steps_per_node, faults, fault_odds: FAULT_ODDS, takes_no_ops: true }
}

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
            // Until the end of the first round, the run meets the values of the instance, which are
            // no sign of growth.
            if is_new && round > 1 {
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
    /// Takes random steps and then rounds, until the run repeats itself or has evaluated `max_work`
    /// rules and facts. It may go on for longer while a relation that `is_watched` grows. Returns
    /// `None` if a rule fails or a limit of the budget is reached.
    pub(crate) fn simulate(
        program: &Program,
        seed: u64,
        max_work: usize,
        is_watched: &dyn Fn(RelationId) -> bool,
        budget: &Budget,
    ) -> Option<RandomRun> {
        let budget = Budget {
            max_facts: MAX_FACTS_PER_STEP,
            max_states: usize::MAX,
            max_transitions: usize::MAX,
            ..budget.clone()
        };
        // Proofs do not use `timely`, under which a round would fire at most one timer.
        let mut program = program.clone();
        program.environment.timely = false;
        let program = &program;
        let simulation = &mut Simulation::memoizing(program, &budget);
        let mut trace = RandomRun::default();
        trace.record_snapshot(simulation)?;

        let mut growth = Growth::default();
        let mut has_failed = false;
        let watcher = &mut |simulation: &mut Simulation<'_>, record: &StepRecord, round| {
            has_failed = trace.record_step(simulation, record.clone()).is_none();
            for fact in record.derived.iter().filter(|fact| is_watched(fact.relation)) {
                growth.record(round, fact);
            }

            let growing = growth.growing_relation(round);
            if round > MAX_ROUNDS {
                trace.growing = growing;
                return false;
            }
            let max_work = if growing.is_some() { MAX_WORK_WHILE_GROWING } else { max_work };
            !has_failed && trace.work <= max_work
        };

        // The rounds should get at least half of the work.
        let affordable = max_work / (2 * program.rules.len() * program.nodes.len()).max(1);
        let steps_per_node = affordable.clamp(1, RANDOM_STEPS as usize) as u32;
        let random = Some(random_steps(program, steps_per_node, seed));
        let plan = RunPlan { random, ..RunPlan::default() };
        match machine::execute(simulation, &plan, &budget, watcher).end {
            SimulationEnd::Closed(lasso) => trace.cycle_start = Some(lasso.stem),
            SimulationEnd::Left | SimulationEnd::Stopped(Bound::Timely) if !has_failed => {}
            _ => return None,
        }
        Some(trace)
    }

    /// Takes up to this many random steps. Messages are never lost or duplicated, and if the
    /// program has restarts, many steps end with one. Returns `None` if a rule fails or a limit is
    /// reached.
    pub(crate) fn with_many_restarts(
        program: &Program,
        steps: usize,
        seed: u64,
        budget: &Budget,
    ) -> Option<RandomRun> {
        let steps_per_node = steps.div_ceil(program.nodes.len().max(1)) as u32;
        let mut random =
            RandomSteps { fault_odds: 5, ..random_steps(program, steps_per_node, seed) };
        random.faults.omissions = 0;
        random.faults.duplications = 0;

        let simulation = &mut Simulation::new(program, budget);
        let mut trace = RandomRun::default();
        trace.record_snapshot(simulation)?;
        for step in random.schedule(program, budget) {
            let record = simulation.deliver(&step).ok()?;
            trace.record_step(simulation, record)?;
        }
        Some(trace)
    }

    fn record_step(&mut self, simulation: &mut Simulation<'_>, record: StepRecord) -> Option<()> {
        self.work += simulation.program().rules.len() + record.derived.len();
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
