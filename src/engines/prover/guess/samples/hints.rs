//! Tests the lemmas that only proofs read on random runs, so that a false one fails `prove`.
//!
//! A verdict rests on such a run. So unlike the samples for guesses, it keeps the limits of `may`
//! rules and `drift`, and all its facts come from the reference evaluator.

use super::encode_fact;
use super::reachable::{MAX_ROWS, steps_of_run, with_small_steps};
use super::recorder::Replay;
use super::violations::{SimulatedViolation, is_recorded, run_until_match, shortened};
use crate::cubes::{Aspect, Cube, CubeMatcher, NumericFacts};
use crate::instances::InstanceGenerator;
use crate::instances::generate::ORIGINAL_SEED;
use crate::instances::trace::RandomRun;
use crate::translate::{ClausalProgram, translate};
use dedalus::program::{HintKind, Program};
use dedalus::schedule::ScheduledStep;
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};
use std::collections::BTreeMap;

/// The number of runs of the program's own instance, and the number of other instances, each of
/// which gets one run.
const RUNS: u64 = 96;

/// A fair run must repeat itself before it has evaluated this many rules and facts.
const MAX_RUN_WORK: usize = 1 << 13;

/// Returns those of some [hints](dedalus::program::Premises::hints), given by their indices, that a
/// run violates, each with a short one. It prefers the program's own instance.
pub fn refute_hints(
    program: &Program,
    hints: &[usize],
    budget: &Budget,
) -> BTreeMap<usize, SimulatedViolation> {
    let mut violations = BTreeMap::new();
    if hints.is_empty() {
        return violations;
    }
    let rules = &translate(program);
    let generator = InstanceGenerator::with_rules(program, rules);
    let budget = &with_small_steps(budget);
    let mut hints = hints.to_vec();
    hints.retain(|&hint| is_recorded(rules, &rules.hints[hint].cube));

    // Rules that have the size of a role as a number are right for one network only.
    let runs = if program.first_frozen_size().is_some() { RUNS } else { 2 * RUNS };
    for seed in (0..runs).take_while(|_| budget.check().is_ok()) {
        let is_own = seed < RUNS;
        let instance_seed = if is_own { ORIGINAL_SEED } else { 1 + seed - RUNS };
        let Some(mut instance) = generator.instance(instance_seed) else { continue };
        instance.program.delivery.drift = program.delivery.drift;

        let tester = Tester { program: &instance.program, rules, budget };
        for (hint, records) in tester.refute(&hints, seed) {
            violations.insert(hint, SimulatedViolation::new(&instance, is_own, records));
        }
        hints.retain(|hint| !violations.contains_key(hint));
        if hints.is_empty() {
            break;
        }
    }
    violations
}

/// Runs one instance.
struct Tester<'t> {
    program: &'t Program,
    rules: &'t ClausalProgram,
    budget: &'t Budget,
}

impl<'t> Tester<'t> {
    /// Returns the hints that the runs for a seed violate, each with the steps of such a run.
    fn refute(&self, hints: &[usize], seed: u64) -> Vec<(usize, Vec<StepRecord>)> {
        let steps = steps_of_run(self.program, seed).schedule(self.program, self.budget);
        let states = self.states(steps.clone());
        let needs_fair_run = hints.iter().any(|&it| self.rules.hints[it].kind == HintKind::Rest);
        let fair_run = if needs_fair_run { self.fair_run(seed) } else { None };

        let violation = |&hint: &usize| {
            let cube = &self.rules.hints[hint].cube;
            let records = match self.rules.hints[hint].kind {
                HintKind::States if has_match(cube, &states) => {
                    let replay = |steps| run_until_match(self.replay(steps)?, cube);
                    shortened(steps.clone(), replay)?
                }
                HintKind::States => return None,
                HintKind::Runs => {
                    let replay = |steps| self.whole_run_with_match(steps, cube);
                    shortened(steps.clone(), replay)?
                }
                HintKind::Rest => {
                    let FairRun { records, late_states } = fair_run.as_ref()?;
                    if !late_states.iter().all(|states| has_match(cube, states)) {
                        return None;
                    }
                    records.clone()
                }
            };
            Some((hint, records))
        };
        hints.iter().filter_map(violation).collect()
    }

    fn replay(&self, steps: Vec<ScheduledStep>) -> Option<Replay<'t>> {
        Replay::new(self.program, self.rules, steps, self.budget)
    }

    /// Returns the first state of a run and the one after each step, until they get too large.
    fn states(&self, steps: Vec<ScheduledStep>) -> Vec<NumericFacts> {
        let Some(mut replay) = self.replay(steps) else { return Vec::new() };
        let mut states = vec![replay.state().clone()];
        while replay.state().row_count() < MAX_ROWS && replay.take_step().is_some() {
            states.push(replay.state().clone());
        }
        states
    }

    /// Returns the steps of a run if its facts match a cube with `earlier`, which has no negation.
    fn whole_run_with_match(
        &self,
        steps: Vec<ScheduledStep>,
        cube: &Cube,
    ) -> Option<Vec<StepRecord>> {
        let mut simulation = Simulation::memoizing(self.program, self.budget);
        let records = Vec::from_iter(steps.iter().map_while(|step| simulation.deliver(step).ok()));
        let mut facts = NumericFacts::default();
        for record in &records {
            for fact in &record.derived {
                let (predicate, values) =
                    encode_fact(self.program, self.rules, Some(record.node), fact);
                facts.add_in_step((Aspect::Plain, predicate), values, record.step);
                fact.values.iter().for_each(|&value| facts.add_value(value));
            }
        }
        if has_match(cube, &[facts]) { Some(records) } else { None }
    }

    fn fair_run(&self, seed: u64) -> Option<FairRun> {
        // The random runs need not be timely.
        if self.program.environment.timely {
            return None;
        }
        let run = RandomRun::simulate(self.program, seed, MAX_RUN_WORK, &|_| false, self.budget)?;
        let cycle = &run.steps[run.cycle_start?..];
        let steps = run.steps.iter().chain(cycle).chain(cycle).map(StepRecord::scheduled);
        let states = self.states(steps.collect());
        let late = states.get(1 + run.steps.len()..)?;
        if cycle.is_empty() || late.len() < 2 * cycle.len() {
            return None;
        }
        let late_states = late.chunks(cycle.len()).map(<[_]>::to_vec).collect();
        Some(FairRun { records: run.steps, late_states })
    }
}

/// A run whose last steps can repeat forever.
struct FairRun {
    records: Vec<StepRecord>,
    /// The states of the second and of the third pass through these steps. The first pass can still
    /// add to `ever` and `sent`.
    late_states: Vec<Vec<NumericFacts>>,
}

fn has_match(cube: &Cube, states: &[NumericFacts]) -> bool {
    let mut matcher = CubeMatcher::new(cube);
    states.iter().any(|state| matcher.matches(state) && !state.has_huge_integer())
}
