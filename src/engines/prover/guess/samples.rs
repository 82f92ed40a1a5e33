//! Simulates random runs of random instances, so that the prover wastes no work on false guesses.
//! Samples only discard guesses, so no proof depends on them.
//!
//! [`SampledRuns`] has the facts of whole runs, for lemmas. [`reachable`] collects single states,
//! for inductive invariants, [`steps`] collects steps, for measures of progress, and [`fair_runs`]
//! compares runs with each other, for confluence.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "these modules run single instances"
)]

mod encoder;
mod fair_runs;
mod hints;
mod index;
mod reachable;
mod recorder;
mod steps;
mod violations;

pub(crate) use encoder::{Encoder, Storage};
pub(crate) use fair_runs::RefutedClaims;
pub use hints::refute_hints;
pub(crate) use index::{StateIndex, StateScope};
pub(crate) use reachable::{StateSamples, with_small_steps, without_limits};
pub(crate) use steps::{SampledStep, sample_steps};
pub use violations::SimulatedViolation;

use crate::context::Context;
use crate::cubes::{Aspect, NumericFacts};
use crate::instances::InstanceGenerator;
use crate::instances::generate::ORIGINAL_SEED;
use crate::instances::trace::random_steps;
use crate::translate::{ClausalProgram, PredicateId, predicate_of};
use dedalus::program::{Fact, NodeId, Program, PropertyKind};
use dedalus::schedule::ScheduledStep;
use semantics::Simulation;
use semantics::budget::Budget;
use semantics::snapshot::VisibleNodes;
use std::collections::BTreeSet;

/// The number of steps of an ordinary run, for each node.
const STEPS_PER_NODE: u32 = 14;

const INSTANCES: u64 = 64;
const RUNS_PER_INSTANCE: u64 = 4;

/// The program's own instance gets more runs.
const RUNS_OF_ORIGINAL: u64 = 16;

/// No further run starts after this much work, whatever the caller allows.
const MAX_WORK: u64 = 1 << 21;

/// The prover's units of work that deriving one fact is charged.
const WORK_PER_FACT: u64 = 4;

const MAX_FACTS_PER_STEP: usize = 4096;

/// What some random runs have derived.
#[derive(Debug, Default)]
pub(crate) struct SampledRuns {
    /// All facts of each run.
    pub runs: Vec<NumericFacts>,
    /// The indices of the `never` properties that some run violates.
    pub violated: BTreeSet<usize>,
    /// The work that the runs took.
    pub work: u64,
}

impl SampledRuns {
    /// Simulates a few hundred runs, or as many as start within `max_work`.
    pub(crate) fn simulate(context: &Context<'_>, max_work: u64) -> SampledRuns {
        let Context { program, rules, budget, .. } = context;
        let generator = InstanceGenerator::with_rules(program, rules);
        let max_work = max_work.min(MAX_WORK);
        let budget =
            Budget { max_facts: budget.max_facts.min(MAX_FACTS_PER_STEP), ..Budget::clone(budget) };

        let mut samples = SampledRuns::default();
        for seed in 0..INSTANCES {
            if samples.work >= max_work || budget.check().is_err() {
                break;
            }
            let Some(instance) = generator.instance(seed) else { continue };
            let mut simulation = Simulation::memoizing(&instance.program, &budget);
            let runs = if seed == ORIGINAL_SEED { RUNS_OF_ORIGINAL } else { RUNS_PER_INSTANCE };
            for run in 0..runs {
                if samples.work >= max_work {
                    break;
                }
                let unique_seed = 256 * seed + run;
                simulation.reset();
                let random = random_steps(&instance.program, STEPS_PER_NODE, unique_seed);
                samples.add_run(
                    &mut simulation,
                    rules,
                    &random.schedule(&instance.program, &budget),
                );
            }
        }
        tracing::debug!(runs = samples.runs.len(), work = samples.work, "sampled runs");
        samples
    }

    fn add_run(
        &mut self,
        simulation: &mut Simulation<'_>,
        rules: &ClausalProgram,
        steps: &[ScheduledStep],
    ) {
        let program = simulation.program();
        let mut facts = NumericFacts::default();
        for record in steps.iter().map_while(|step| simulation.deliver(step).ok()) {
            self.work += WORK_PER_FACT * record.derived.len() as u64;
            for fact in &record.derived {
                let (predicate, values) = encode_fact(program, rules, Some(record.node), fact);
                facts.add_in_step((Aspect::Plain, predicate), values, record.step);
            }
            for fact in &record.recorded {
                let (predicate, values) = encode_fact(program, rules, None, fact);
                facts.add((Aspect::Plain, predicate), values);
            }
        }

        // Observers are evaluated only at the end of the run.
        let snapshot =
            simulation.whole_snapshot(VisibleNodes::All).ok().flatten().unwrap_or_default();
        for (index, property) in program.properties.iter().enumerate() {
            let is_derived =
                !facts.rows_of((Aspect::Plain, predicate_of(property.relation))).is_empty();
            let is_observed = snapshot.iter().any(|fact| fact.relation == property.relation);
            if property.kind == PropertyKind::Never && (is_derived || is_observed) {
                self.violated.insert(index);
            }
        }
        self.runs.push(facts);
    }
}

/// Returns the predicate of a fact, and its columns as integers. `node` is the location of the
/// fact, or `None` for history, whose values already include it.
fn encode_fact(
    program: &Program,
    rules: &ClausalProgram,
    node: Option<NodeId>,
    fact: &Fact,
) -> (PredicateId, Vec<i64>) {
    let location = node.map(|node| program.node_value(node));
    let mut values: Vec<i64> =
        location.iter().chain(&fact.values).copied().map(NumericFacts::encode).collect();

    // Drop the location if the predicate has none.
    let predicate = predicate_of(fact.relation);
    let width = rules[predicate].classes.len();
    values.drain(..values.len() - width);
    (predicate, values)
}
