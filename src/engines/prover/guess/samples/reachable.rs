//! Collects reachable states from random runs, with the same tables as the [transition
//! system](crate::system). A guessed invariant that one of these states violates is
//! discarded.

use super::recorder::Recorder;
use super::{MAX_WORK, STEPS_PER_NODE};
use crate::context::Context;
use crate::cubes::{self, Aspect, Cube, CubeMatcher, NumericFacts, RelationAspect};
use crate::instances::generate::ORIGINAL_SEED;
use crate::instances::trace::random_steps;
use crate::instances::{GeneratedInstance, InstanceGenerator};
use crate::rations;
use crate::translate::ClausalProgram;
use dedalus::program::Program;
use dedalus::schedule::{Schedule, ScheduledStep};
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom as _;
use semantics::StepRecord;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

const MAX_RUNS: u64 = 512;

/// No further run starts after this many distinct states.
const MAX_STATES: usize = 12_000;

/// The same for sampled steps.
const MAX_STEPS: usize = 3_000;

/// A run ends when a state has this many rows, because matching would take too long.
pub(super) const MAX_ROWS: usize = 200;

/// Leaving out steps finds only a local minimum, so this many runs are shortened and compared.
const MAX_VIOLATIONS: usize = 8;

const MAX_FACTS_PER_STEP: usize = 1024;

/// The prover's units of work that each row of a state is charged.
const WORK_PER_ROW: u64 = 2;

pub(super) fn with_small_steps(budget: &Budget) -> Budget {
    Budget { max_facts: budget.max_facts.min(MAX_FACTS_PER_STEP), ..budget.clone() }
}

/// One of two sets of sampled states.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SampleSet {
    /// The states to which guesses are fitted.
    Training,
    /// States of other and longer runs, which test a guess before it is suggested to the user.
    HeldOut,
}

/// Returns distinct states of random runs in a random order, and the work that they took.
pub(crate) fn sample_states(context: &Context<'_>, set: SampleSet) -> (Vec<NumericFacts>, u64) {
    let Context { program, rules, limits, .. } = context;
    let generator = InstanceGenerator::with_rules(program, rules);
    let random = &mut ChaCha8Rng::seed_from_u64(set as u64);
    let largest_limit = limits.work.max(limits.commuting).max(limits.quiescence);
    let max_work = rations::SAMPLED_STATES.of(largest_limit).min(MAX_WORK);
    let budget = with_small_steps(context.budget);

    let mut states = BTreeSet::new();
    let mut work = 0;
    for seed in 0..MAX_RUNS {
        if states.len() >= MAX_STATES || work >= max_work || budget.check().is_err() {
            break;
        }
        let Some(instance) = instance_for_run(&generator, seed, random) else { continue };
        let instance = instance.program;
        let schedule = steps_of_run(&instance, set, seed, &budget);
        if let Some(recorder) = Recorder::new(&instance, rules, schedule, &budget) {
            work += add_states_of_run(&mut states, recorder);
        }
    }
    tracing::debug!(states = states.len(), work, "sampled reachable states");

    let mut states = Vec::from_iter(states);
    states.shuffle(random);
    (states, work)
}

/// Returns the instance for the run with this seed. As in the transition system, `may` rules have
/// no limit.
fn instance_for_run(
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
    for rule in &mut instance.program.environment.inputs {
        rule.limit = None;
    }
    Some(instance)
}

pub(super) fn steps_of_run(
    instance: &Program,
    set: SampleSet,
    seed: u64,
    budget: &Budget,
) -> Vec<ScheduledStep> {
    let extra_steps = 4 * (seed as u32 % 7);
    let steps_per_node = STEPS_PER_NODE + extra_steps;
    let random = match set {
        SampleSet::Training => random_steps(instance, steps_per_node, seed),
        SampleSet::HeldOut => random_steps(instance, 2 * steps_per_node, MAX_RUNS + seed),
    };
    random.schedule(instance, budget)
}

/// Adds the first state of a run and the one after each step. Returns the work that this took.
fn add_states_of_run(states: &mut BTreeSet<NumericFacts>, mut recorder: Recorder<'_>) -> u64 {
    states.insert(recorder.current_state());
    let mut work = 0;
    while recorder.take_step().is_some() {
        let state = recorder.current_state();
        let rows = state.row_count();
        work += WORK_PER_ROW * rows as u64;
        states.insert(state);
        if rows >= MAX_ROWS {
            break;
        }
    }
    work
}

/// A simulated step without a fault.
pub(crate) struct SampledStep {
    pub before: Rc<NumericFacts>,
    pub after: Rc<NumericFacts>,
    pub record: StepRecord,
}

/// Returns the steps of random runs in which the `may` rules with a limit soon stop.
pub(crate) fn sample_steps(context: &Context<'_>) -> Vec<Rc<SampledStep>> {
    let Context { program, rules, .. } = context;
    let generator = InstanceGenerator::with_rules(program, rules);
    let random = &mut ChaCha8Rng::seed_from_u64(0);
    let budget = with_small_steps(context.budget);

    let mut steps = Vec::new();
    for seed in (0..MAX_RUNS).take_while(|_| budget.check().is_ok()) {
        if steps.len() >= MAX_STEPS {
            break;
        }
        let Some(GeneratedInstance { program: mut instance, .. }) =
            instance_for_run(&generator, seed, random)
        else {
            continue;
        };
        for (rule, original) in
            instance.environment.inputs.iter_mut().zip(&program.environment.inputs)
        {
            rule.limit = original.limit.map(|_| 1 + seed as u32 % 3);
        }

        let schedule = steps_of_run(&instance, SampleSet::Training, seed, &budget);
        let Some(mut recorder) = Recorder::new(&instance, rules, schedule, &budget) else {
            continue;
        };
        let mut before = Rc::new(recorder.current_state());
        while before.row_count() < MAX_ROWS
            && let Some(record) = recorder.take_step()
        {
            let after = Rc::new(recorder.current_state());
            if record.faults.is_empty() {
                steps.push(Rc::new(SampledStep { before, after: after.clone(), record }));
            }
            before = after;
        }
    }
    steps
}

/// A run that ends in a state which a lemma forbids.
#[derive(Debug, Clone)]
pub struct SimulatedViolation {
    /// The instance of the run. Its `may` rules may lack their limits, which proofs do not assume.
    pub program: Program,
    /// That instance as `--instance` reads it, unless it is the program's own.
    pub instance: Option<String>,
    /// The steps of the run.
    pub records: Vec<StepRecord>,
}

impl SimulatedViolation {
    /// Returns the schedule of the run.
    pub fn schedule(&self) -> Schedule {
        Schedule::without_loop(self.records.iter().map(StepRecord::scheduled).collect())
    }
}

/// Returns whether the states of a run have all that a cube reads. They have only the join of the
/// lattice values that a step sends.
pub(super) fn is_recorded(rules: &ClausalProgram, cube: &Cube) -> bool {
    let reads_sent_parts = |(aspect, predicate): RelationAspect| {
        matches!(aspect, Aspect::Flying | Aspect::Sent) && rules[predicate].is_part
    };
    !cubes::tables(cube).any(reads_sent_parts)
}

/// Repeats the runs of [`SampleSet::Training`], and returns a short one in which a state matches a
/// cube. It prefers the program's own instance.
pub(crate) fn find_violation(context: &Context<'_>, cube: &Cube) -> Option<SimulatedViolation> {
    let Context { program, rules, .. } = context;
    if !is_recorded(rules, cube) {
        return None;
    }

    let generator = InstanceGenerator::with_rules(program, rules);
    let own_text = generator.instance(ORIGINAL_SEED).map(|own| generator.text(&own));
    let random = &mut ChaCha8Rng::seed_from_u64(SampleSet::Training as u64);
    let budget = with_small_steps(context.budget);
    let instances = (0..MAX_RUNS).filter_map(|seed| {
        let instance = instance_for_run(&generator, seed, random)?;
        let text = Some(instance.text_with(&BTreeMap::new()))
            .filter(|text| Some(text) != own_text.as_ref());
        Some((seed, instance.program, text))
    });

    let mut instances = Vec::from_iter(instances.take_while(|_| budget.check().is_ok()));
    instances.sort_by_key(|(_, _, text)| text.is_some());
    let violations = instances.into_iter().filter_map(|(seed, program, instance)| {
        let schedule = steps_of_run(&program, SampleSet::Training, seed, &budget);
        let records = shortened(schedule, |steps| {
            run_until_match(Recorder::new(&program, rules, steps, &budget)?, cube)
        })?;
        Some(SimulatedViolation { program, instance, records })
    });
    violations.take(MAX_VIOLATIONS).min_by_key(|run| (run.instance.is_some(), run.records.len()))
}

pub(super) fn run_until_match(mut recorder: Recorder<'_>, cube: &Cube) -> Option<Vec<StepRecord>> {
    let mut matcher = CubeMatcher::new(cube);
    let mut records = Vec::new();
    loop {
        let state = recorder.current_state();
        if matcher.matches(&state) {
            return (!state.has_huge_integer()).then_some(records);
        }
        if state.row_count() >= MAX_ROWS {
            return None;
        }
        records.push(recorder.take_step()?);
    }
}

/// If `replay` finds a violation, leaves out one step after the other, as long as it still does.
pub(super) fn shortened(
    steps: Vec<ScheduledStep>,
    replay: impl Fn(Vec<ScheduledStep>) -> Option<Vec<StepRecord>>,
) -> Option<Vec<StepRecord>> {
    let mut records = replay(steps)?;
    for index in (0..records.len()).rev() {
        let others = records.iter().enumerate().filter(|&(position, _)| position != index);
        if let Some(shorter) = replay(others.map(|(_, record)| record.scheduled()).collect()) {
            records = shorter;
        }
    }
    Some(records)
}
