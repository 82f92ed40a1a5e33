//! Strata of relations. The strata of the deductive rules determine how a local step is evaluated.
//! The strata of all rules define the semantics of Dedalusˢ (semantics §4).

use crate::dependency::{Dependencies, Sign};
use dedalus::program::{Program, RelationId};

/// Returns the relations of each stratum of the operational deductive rules, the lowest first.
/// Observer relations are omitted.
pub fn by_stratum(program: &Program) -> Vec<Vec<RelationId>> {
    let mut strata: Vec<Vec<RelationId>> = Vec::new();
    for (id, relation) in RelationId::enumerate(&program.relations) {
        if relation.observer || program.is_hidden(id) {
            continue;
        }
        let stratum = program.strata.get(id.index()).copied().unwrap_or(0);
        if strata.len() <= stratum {
            strata.resize(stratum + 1, Vec::new());
        }
        strata[stratum].push(id);
    }
    strata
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
