//! Compares simulated fair runs, so that a proof of confluence skips the claims that they refute.

use super::WORK_PER_FACT;
use crate::context::Context;
use crate::instances::InstanceGenerator;
use crate::instances::trace::{RandomRun, agree, facts_of};
use crate::translate::{PredicateId, PredicateSet, predicate_of};
use dedalus::program::{Fact, Key, Program, RelationId};
use itertools::{Itertools as _, iproduct};
use semantics::snapshot::located;
use std::cmp::Ordering;
use std::collections::BTreeSet;

const INSTANCES: u64 = 16;

const RUNS_PER_INSTANCE: u64 = 4;

/// No further instance starts after this much work.
const MAX_WORK: u64 = 1 << 17;

/// A run must repeat itself before it has evaluated this many rules and facts.
const MAX_RUN_WORK: usize = 1 << 13;

/// The claims `Ever`, `Unique` and `Table` that simulated runs refute.
#[derive(Debug, Default)]
pub(crate) struct RefutedClaims {
    /// Two runs differ in the facts that hold at some time.
    pub ever: PredicateSet,
    /// A run has two facts that agree in this many leading columns, including the location.
    pub unique: BTreeSet<(PredicateId, usize)>,
    /// A step replaces a row, and the new value in this column does not compare to the old like
    /// this.
    pub progress: BTreeSet<(PredicateId, usize, Ordering)>,
    /// The work that the runs took.
    pub work: u64,
}

impl RefutedClaims {
    /// Simulates a few fair runs of some random instances.
    pub(crate) fn simulate(context: &Context<'_>) -> RefutedClaims {
        let Context { program, rules, budget, .. } = context;
        let generator = InstanceGenerator::with_rules(program, rules);
        let mut refuted = RefutedClaims::default();
        for seed in 0..INSTANCES {
            if refuted.work >= MAX_WORK || budget.check().is_err() {
                break;
            }
            let Some(instance) = generator.instance(seed) else { continue };
            let instance = &instance.program;

            let is_watched = &|_| false;
            let simulate = |run| {
                let seed = RUNS_PER_INSTANCE * seed + run;
                RandomRun::simulate(instance, seed, MAX_RUN_WORK, is_watched, budget)
            };
            let runs: Vec<RandomRun> = (0..RUNS_PER_INSTANCE).map_while(simulate).collect();
            refuted.work += WORK_PER_FACT * runs.iter().map(|run| run.work as u64).sum::<u64>();
            refuted.compare(instance, &runs);
        }
        refuted
    }

    fn compare(&mut self, instance: &Program, runs: &[RandomRun]) {
        // Runs with other inputs or choices may differ.
        let are_comparable = instance.choices.is_empty() && !instance.compares_inputs();
        for relation in instance.relation_ids() {
            if are_comparable && !agree(runs, relation, RandomRun::occurring) {
                self.ever.insert(predicate_of(relation));
            }
            for run in runs {
                self.find_duplicates(instance, relation, run);
            }
        }
        for (key, run) in iproduct!(&instance.keys, runs) {
            self.find_setbacks(key, run);
        }
    }

    fn find_duplicates(&mut self, instance: &Program, relation: RelationId, run: &RandomRun) {
        let facts = run.steps.iter().flat_map(|step| {
            facts_of(step, relation).map(|fact| located(instance, step.node, fact))
        });
        for (left, right) in BTreeSet::from_iter(facts).iter().tuple_windows() {
            let shared = left
                .values
                .iter()
                .zip(&right.values[..])
                .take_while(|(left, right)| left == right)
                .count();
            self.unique.extend((1..=shared).map(|width| (predicate_of(relation), width)));
        }
    }

    fn find_setbacks(&mut self, key: &Key, run: &RandomRun) {
        for (earlier, later) in run.successive_steps() {
            for old in facts_of(earlier, key.relation).filter(|old| !later.derived.contains(old)) {
                let has_key = |new: &&Fact| {
                    key.columns.iter().all(|&column| new.values[column] == old.values[column])
                };
                let new = facts_of(later, key.relation).find(has_key).unwrap_or(old);
                for (column, order) in
                    iproduct!(0..old.values.len(), [Ordering::Less, Ordering::Greater])
                {
                    if new.values[column].cmp(&old.values[column]) != order {
                        self.progress.insert((predicate_of(key.relation), column + 1, order));
                    }
                }
            }
        }
    }
}
