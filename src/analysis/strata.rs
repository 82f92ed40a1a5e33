//! Strata of relations. The strata of the deductive rules determine how a local step is evaluated.
//! The strata of all rules define the semantics of Dedalusˢ (semantics §4).

use crate::dependency::{Dependencies, Sign};
use dedalus::program::{Program, RelationId};

/// Returns the relations of each stratum of the operational deductive rules, the lowest first.
/// Observer relations are omitted.
pub fn by_stratum(program: &Program) -> Vec<Vec<RelationId>> {
    let ids = (0..program.relations.len() as u32).map(RelationId);
    let operational = ids.filter(|id| !program.relation(*id).observer && !program.is_hidden(*id));
    let strata: Vec<(RelationId, usize)> = operational
        .map(|id| (id, program.strata.get(id.0 as usize).copied().unwrap_or(0)))
        .collect();
    let mut rows = vec![Vec::new(); strata.iter().map(|s| s.1 + 1).max().unwrap_or(0)];
    for (id, stratum) in strata {
        rows[stratum].push(id);
    }
    rows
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
                let cyclic = dependencies.on_cycle(read, member);
                match (dependency.sign, cyclic) {
                    (Sign::Positive, true) => {}
                    (_, true) => return None,
                    (Sign::Positive, false) => stratum = stratum.max(strata[read.0 as usize]),
                    (_, false) => stratum = stratum.max(strata[read.0 as usize] + 1),
                }
            }
        }
        for member in members {
            strata[member.0 as usize] = stratum;
        }
    }
    Some(strata)
}
