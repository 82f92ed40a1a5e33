//! Collects steps of random runs, which discard false measures of progress.

use super::reachable::{MAX_ROWS, instance_for_run, steps_of_run, with_small_steps};
use super::recorder::Replay;
use crate::context::Context;
use crate::cubes::NumericFacts;
use crate::instances::{GeneratedInstance, InstanceGenerator};
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use semantics::StepRecord;
use std::rc::Rc;

const MAX_RUNS: u64 = 512;

/// No further run starts after this many steps.
const MAX_STEPS: usize = 3_000;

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

        let schedule = steps_of_run(&instance, seed).schedule(&instance, &budget);
        let Some(mut replay) = Replay::new(&instance, rules, schedule, &budget) else {
            continue;
        };
        let mut before = Rc::new(replay.state().clone());
        while before.row_count() < MAX_ROWS
            && let Some(record) = replay.take_step()
        {
            let after = Rc::new(replay.state().clone());
            if record.faults.is_empty() {
                steps.push(Rc::new(SampledStep { before, after: after.clone(), record }));
            }
            before = after;
        }
    }
    steps
}
