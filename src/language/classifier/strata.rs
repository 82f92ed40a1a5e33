//! Strata of relations. The strata of the deductive rules determine how a local step is evaluated.
//! The strata of all rules define the semantics of Dedalusˢ (semantics §4).

use crate::dependency::{Dependencies, Sign};
use dedalus::program::{Program, RelationId};
use std::collections::BTreeMap;

/// Returns the relations of each stratum of the operational deductive rules, the lowest first.
/// Generated relations and those of observers are omitted.
pub fn by_stratum(program: &Program) -> Vec<Vec<RelationId>> {
    group(program, &program.strata)
}

/// Like [`by_stratum`], for any strata. `stratum_of` is indexed by relation.
pub fn group(program: &Program, stratum_of: &[usize]) -> Vec<Vec<RelationId>> {
    let mut strata: BTreeMap<usize, Vec<RelationId>> = BTreeMap::new();
    for (id, &stratum) in RelationId::enumerate(stratum_of) {
        if !program.is_observer(id) && !program.is_helper(id) {
            strata.entry(stratum).or_default().push(id);
        }
    }
    strata.into_values().collect()
}

/// Computes the stratum of each relation if inductive and async rules count, too. It is the maximum
/// number of negated or aggregated literals on a path to the relation.
///
/// Returns `None` if such a literal is on a cycle. Then the program is not in Dedalusˢ. The time is
/// linear.
pub fn of_all_rules(dependencies: &Dependencies) -> Option<Vec<usize>> {
    let relations: usize = dependencies.components().iter().map(Vec::len).sum();
    let mut strata = vec![0; relations];
    for members in dependencies.components() {
        let mut stratum = 0;
        for &member in members {
            for (read, dependency) in dependencies.edges_into(member) {
                let is_monotonic = dependency.sign == Sign::Positive;
                if !dependencies.on_cycle(read, member) {
                    let lowest = if is_monotonic { strata[read] } else { strata[read] + 1 };
                    stratum = stratum.max(lowest);
                } else if !is_monotonic {
                    return None;
                }
            }
        }

        for &member in members {
            strata[member] = stratum;
        }
    }
    Some(strata)
}
