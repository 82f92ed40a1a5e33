//! Collects reachable states from random runs, with the same tables as the [transition
//! system](crate::system). A guessed invariant that one of these states violates is discarded.
//!
//! A guess is only as good as these states are varied. So some of the instances come from a random
//! walk away from the program's own, and each counterexample of the solver adds its inputs.

use super::index::StateIndex;
use super::recorder::Recorder;
use super::{MAX_WORK, STEPS_PER_NODE};
use crate::context::Context;
use crate::cubes::{Aspect, NumericFacts};
use crate::instances::generate::ORIGINAL_SEED;
use crate::instances::trace::random_steps;
use crate::instances::{GeneratedInstance, InstanceGenerator};
use crate::meter::Meter;
use crate::rations;
use dedalus::program::Program;
use dedalus::schedule::ScheduledStep;
use machine::{RandomSteps, RunPlan, SimulationEnd};
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use rustc_hash::{FxBuildHasher, FxHashSet, FxHasher};
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};
use std::hash::{BuildHasher as _, Hash as _, Hasher as _};
use std::rc::Rc;

/// A run ends when a state has this many rows, because matching would take too long.
pub(super) const MAX_ROWS: usize = 200;

/// After its random steps, a run has this many rounds in which to come to rest.
const MAX_ROUNDS: usize = 48;

/// Unless guesses are about an outcome, only one in this many runs gets these rounds.
const REST_PERIOD: u64 = 7;

/// The maximum number of runs in one portion.
const MAX_RUNS: u64 = 640;

/// One in this many runs has an instance with an unusually low integer.
const LOW_INTEGER_PERIOD: u64 = 9;

const MAX_FACTS_PER_STEP: usize = 1024;

/// The random walk through instances starts over after this many runs.
const WALK_LENGTH: u64 = 24;

/// The number of runs on the inputs of a counterexample, and on inputs near them.
const RUNS_PER_COUNTEREXAMPLE: u64 = 6;

// The prover's units of work that sampling is charged.
const WORK_PER_RUN: u64 = 1000;
const WORK_PER_STEP: u64 = 40;
const WORK_PER_FACT: u64 = 3;

pub(crate) fn with_small_steps(budget: &Budget) -> Budget {
    Budget { max_facts: budget.max_facts.min(MAX_FACTS_PER_STEP), ..budget.clone() }
}

pub(super) struct SampledRun {
    pub instance: Rc<GeneratedInstance>,
    /// Whether that is the program's own instance.
    pub is_own: bool,
    pub steps: Vec<ScheduledStep>,
    /// The index of the first state that this run has added.
    pub first_state: usize,
}

/// States of random runs.
pub(crate) struct StateSamples<'p> {
    pub(super) context: &'p Context<'p>,
    pub(super) budget: Budget,
    generator: InstanceGenerator,
    random: ChaCha8Rng,
    /// The number of seeds that have been used.
    seed: u64,
    /// The work that they have taken.
    work: u64,
    /// Where the random walk through instances is.
    wandering: Option<Rc<GeneratedInstance>>,
    pub(super) runs: Vec<SampledRun>,
    pub index: StateIndex,
    /// The hashes of the states, and of the inputs of counterexamples.
    known: FxHashSet<u64>,
}

impl<'p> StateSamples<'p> {
    pub(crate) fn new(context: &'p Context<'p>) -> Self {
        StateSamples {
            context,
            budget: with_small_steps(context.budget),
            generator: InstanceGenerator::with_rules(context.program, &context.rules),
            random: ChaCha8Rng::seed_from_u64(0),
            seed: 0,
            work: 0,
            wandering: None,
            runs: Vec::new(),
            index: StateIndex::default(),
            known: FxHashSet::default(),
        }
    }

    /// Adds the first runs, unless that has happened.
    pub(crate) fn fill(&mut self, meter: &mut Meter) {
        self.fill_to(1, meter);
    }

    /// Adds as many runs again, to which no guess has been fitted.
    pub(crate) fn add_fresh_runs(&mut self, meter: &mut Meter) {
        self.fill_to(2, meter);
    }

    fn drafts_outcome(&self) -> bool {
        self.context.limits.guesses && !self.context.program.outcomes.is_empty()
    }

    /// Adds runs until they have taken this many portions of work.
    fn fill_to(&mut self, portions: u64, meter: &mut Meter) {
        let limits = self.context.limits;
        let largest_limit = limits.work.max(limits.commuting).max(limits.quiescence);
        let mut portion = rations::SAMPLED_STATES.of(largest_limit).min(MAX_WORK);
        if !limits.guesses {
            portion = rations::SAMPLED_WITHOUT_GUESSES.of(portion);
        }

        let work_before = self.work;
        while self.work < portions * portion
            && self.seed < portions * MAX_RUNS
            && self.budget.check().is_ok()
        {
            let seed = self.seed;
            self.seed += 1;
            self.work += WORK_PER_RUN;
            if let Some(instance) = self.next_instance(seed) {
                self.work += self.add_run(instance, seed);
            }
        }
        if self.work > work_before {
            let (runs, states) = (self.runs.len(), self.index.states.len());
            tracing::debug!(runs, states, "sampled states");
        }
        meter.spend(self.work - work_before);
    }

    /// Adds runs on the inputs of a model of the solver. These refute the guesses that are true
    /// only because no instance so far had such inputs.
    pub(crate) fn add_runs_like(&mut self, model: &NumericFacts, meter: &mut Meter) {
        let Some(instance) = self.generator.like_model(model, &mut self.random) else { return };
        meter.spend(WORK_PER_RUN);
        if !self.known.insert(FxBuildHasher.hash_one(self.generator.text(&instance))) {
            return;
        }

        let mut instance = Rc::new(without_limits(instance));
        for run in 0..RUNS_PER_COUNTEREXAMPLE {
            if 2 * run >= RUNS_PER_COUNTEREXAMPLE
                && let Some(near) = self.generator.neighbor(&instance, &mut self.random)
            {
                instance = Rc::new(without_limits(near));
            }
            let work = self.add_run(instance.clone(), self.runs.len() as u64);
            meter.spend(WORK_PER_RUN + work);
        }
    }

    fn next_instance(&mut self, seed: u64) -> Option<Rc<GeneratedInstance>> {
        let period = if self.drafts_outcome() { 2 } else { 5 };
        let (generator, random) = (&self.generator, &mut self.random);
        let turn = seed / period;
        if !(seed + 1).is_multiple_of(period) {
            let low = (seed + 1).is_multiple_of(LOW_INTEGER_PERIOD);
            let low = low.then(|| generator.with_low_integer(seed)).flatten().map(without_limits);
            return low.or_else(|| instance_for_run(generator, seed - turn, random)).map(Rc::new);
        }

        if turn.is_multiple_of(WALK_LENGTH) || self.wandering.is_none() {
            self.wandering = generator.original_or_random(1 + turn).map(Rc::new);
        }
        let next = generator.neighbor(self.wandering.as_ref()?, random)?;
        Some(self.wandering.insert(Rc::new(without_limits(next))).clone())
    }

    /// Adds the states of some random steps, and of the rounds after them. Returns the work.
    fn add_run(&mut self, instance: Rc<GeneratedInstance>, seed: u64) -> u64 {
        let (program, budget) = (&instance.program, self.budget.clone());
        let simulation = &mut Simulation::memoizing(program, &budget);
        let Some(mut recorder) = Recorder::new(simulation, &self.context.rules) else { return 0 };
        let first_state = self.index.states.len();
        self.add_if_new(&recorder.state);

        let may_rest = self.drafts_outcome() || seed.is_multiple_of(REST_PERIOD);
        let max_rounds = if may_rest { MAX_ROUNDS } else { 0 };
        let mut work = 0;
        let watcher = &mut |simulation: &mut Simulation<'_>, record: &StepRecord, round| {
            work += WORK_PER_STEP + WORK_PER_FACT * record.derived.len() as u64;
            if recorder.record(simulation, record).is_none() {
                return false;
            }
            self.add_if_new(&recorder.state);
            round <= max_rounds && recorder.state.row_count() < MAX_ROWS
        };
        let plan = RunPlan { random: Some(steps_of_run(program, seed)), ..RunPlan::default() };
        let run = machine::execute(simulation, &plan, &budget, watcher);
        if matches!(run.end, SimulationEnd::Closed(_)) {
            self.index.add_at_rest(recorder.state.clone());
        }

        let steps = run.records.iter().map(StepRecord::scheduled).collect();
        let is_own = self.generator.is_own(&instance);
        self.runs.push(SampledRun { instance: instance.clone(), is_own, steps, first_state });
        work
    }

    fn add_if_new(&mut self, state: &NumericFacts) {
        let mut hasher = FxHasher::default();
        for (&(aspect, predicate), rows) in &state.rows {
            if aspect != Aspect::Sent && !rows.is_empty() {
                (aspect as u8, predicate, rows).hash(&mut hasher);
            }
        }
        if self.known.insert(hasher.finish()) {
            self.index.add(state.clone());
        }
    }
}

/// Returns the instance for the run with this seed.
pub(super) fn instance_for_run(
    generator: &InstanceGenerator,
    seed: u64,
    random: &mut ChaCha8Rng,
) -> Option<GeneratedInstance> {
    // The seeds cycle through all combinations of these choices.
    let is_original = seed % 4 < 2;
    let is_enriched = seed % 2 == 1;

    let mut instance = generator.instance(if is_original { ORIGINAL_SEED } else { seed })?;
    if is_enriched {
        instance = generator.enrich(&instance, random).unwrap_or(instance);
    }
    Some(without_limits(instance))
}

/// As in the transition system, `may` rules have no limit.
pub(crate) fn without_limits(mut instance: GeneratedInstance) -> GeneratedInstance {
    for rule in &mut instance.program.environment.inputs {
        rule.limit = None;
    }
    instance
}

pub(super) fn steps_of_run(instance: &Program, seed: u64) -> RandomSteps {
    let extra_steps = 4 * (seed as u32 % 7);
    random_steps(instance, STEPS_PER_NODE + extra_steps, seed)
}
