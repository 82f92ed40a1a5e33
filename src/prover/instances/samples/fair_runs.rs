//! Compares simulated fair runs, so that a proof of confluence skips the claims that they refute.

use super::WORK_PER_FACT;
use crate::instances::InstanceGenerator;
use crate::instances::trace::{RandomRun, agree};
use crate::translate::rules::{ClausalProgram, PredicateId, predicate_of};
use dedalus::program::{Program, RelationId};
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use semantics::budget::Budget;
use std::collections::BTreeSet;

const INSTANCES: u64 = 16;

/// Each instance gets a run with each of these probabilities that a message arrives in a step.
const DELIVERY_RATES: [f64; 4] = [0.9, 0.2, 0.5, 0.5];

/// No further instance starts after this much work.
const MAX_WORK: u64 = 1 << 17;

/// A run must repeat itself before it has evaluated this many rules and facts.
const MAX_RUN_WORK: usize = 1 << 13;

/// For the claims `Ever`, `Late` and `Stays`, the numbers of the relations for which simulated fair
/// runs refute them.
#[derive(Debug, Default)]
pub(crate) struct RefutedClaims {
    /// Two runs differ in the facts that hold at some time.
    pub ever: BTreeSet<PredicateId>,
    /// Two runs differ in the facts that become permanently true.
    pub late: BTreeSet<PredicateId>,
    /// A run has a fact that does not become permanently true.
    pub stays: BTreeSet<PredicateId>,
    /// The work that the runs took.
    pub work: u64,
}

impl RefutedClaims {
    /// Simulates a few fair runs of some random instances.
    pub(crate) fn simulate(
        program: &Program,
        rules: &ClausalProgram,
        budget: &Budget,
    ) -> RefutedClaims {
        let generator = InstanceGenerator::with_rules(program, rules);
        let mut refuted = RefutedClaims::default();
        for seed in 0..INSTANCES {
            if refuted.work >= MAX_WORK || budget.check().is_err() {
                break;
            }
            let Some(instance) = generator.instance(seed) else { continue };
            let instance = &instance.program;

            let random = &mut ChaCha8Rng::seed_from_u64(seed);
            let is_watched = &|_| false;
            let simulate = |rate| {
                RandomRun::simulate(instance, rate, MAX_RUN_WORK, is_watched, random, budget)
            };
            let runs: Vec<RandomRun> = DELIVERY_RATES.into_iter().map_while(simulate).collect();
            refuted.work += WORK_PER_FACT * runs.iter().map(|run| run.work as u64).sum::<u64>();
            refuted.compare(instance, &runs);
        }
        refuted
    }

    fn compare(&mut self, instance: &Program, runs: &[RandomRun]) {
        // Runs with other inputs or choices may differ.
        let are_comparable = instance.choices.is_empty() && !instance.compares_inputs();
        for relation in RelationId::range(instance.relations.len()) {
            if runs.iter().any(|run| run.occurring(relation) != run.ultimate(relation)) {
                self.stays.insert(predicate_of(relation));
            }
            if are_comparable && !agree(runs, relation, RandomRun::occurring) {
                self.ever.insert(predicate_of(relation));
            }
            if are_comparable && !agree(runs, relation, RandomRun::ultimate) {
                self.late.insert(predicate_of(relation));
            }
        }
    }
}
