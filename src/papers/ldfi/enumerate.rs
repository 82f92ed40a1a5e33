//! Searches for bad fault sets by simulating their runs. This is for programs with tuples, sets,
//! maps or columns that merge, which a circuit does not support.
//!
//! Fault sets are built from crashes, and then from omissions in the order of their rounds. An
//! omission is added only if it loses a message in the run so far. Smaller sets come first, and no
//! set with a bad subset is simulated.
//!
//! This pruning is our own. For example, if a sends a request to b in round 1 and b replies in
//! round 2, it simulates three fault sets: none, the lost request, and the lost reply. It never
//! loses both, because without the request there is no reply.
//!
//! **Why this finds all minimal bad sets.** Let M be such a set, and add its faults in this order.
//! Suppose that one of its omissions loses no message when it is added. Later faults do not change
//! which messages its round sends. So M without this omission has the same run, and is bad, too.
//! This contradicts that M is minimal. So each fault of M is added in turn, and because no proper
//! subset of M is bad, the search does not stop on the way.

use crate::search::FailedRun;
use dedalus::program::NodeId;
use semantics::budget::{Bound, Budget};
use semantics::rounds::specification::{Crash, FaultSet, Omission, RoundFault, Specification};
use semantics::rounds::{RoundError, SynchronousRun};
use std::collections::BTreeSet;

/// The result of the enumeration.
#[derive(Debug)]
pub(crate) struct Enumeration {
    /// The minimal bad fault sets that were found.
    pub bad_sets: Vec<FaultSet>,
    /// The number of simulated runs.
    pub runs: u64,
    /// The limit that was reached, if one was. Otherwise, `bad_sets` has all minimal bad fault
    /// sets, or `max_sets` of them.
    pub bound: Option<Bound>,
}

/// Finds at most `max_sets` minimal bad fault sets for a network with this number of nodes. `run`
/// simulates a fault set, and `is_bad` judges the result. The budget's maximum number of states
/// limits the number of runs.
///
/// # Errors
/// Returns a fault set whose run fails, with the error.
pub(crate) fn minimal_bad_sets(
    specification: &Specification,
    nodes: usize,
    max_sets: usize,
    run: &dyn Fn(&FaultSet) -> Result<SynchronousRun, RoundError>,
    is_bad: &dyn Fn(&SynchronousRun) -> bool,
    budget: &Budget,
) -> Result<Enumeration, FailedRun> {
    let mut result = Enumeration { bad_sets: Vec::new(), runs: 0, bound: None };
    // Breadth first: all fault sets of a level have the same size.
    let mut level = vec![FaultSet::none()];
    while !level.is_empty() {
        let mut next_level = Vec::new();
        for faults in level {
            if result.bad_sets.iter().any(|bad| bad.is_subset(&faults)) {
                continue;
            }
            if let Err(bound) = budget.check() {
                result.bound = Some(bound);
                return Ok(result);
            }
            if result.runs >= budget.max_states as u64 {
                result.bound = Some(Bound::States);
                return Ok(result);
            }

            result.runs += 1;
            let simulated = match run(&faults) {
                Ok(run) => run,
                Err(error) => return Err(FailedRun { faults, error }),
            };
            if is_bad(&simulated) {
                result.bad_sets.push(faults);
                if result.bad_sets.len() >= max_sets {
                    return Ok(result);
                }
                continue;
            }

            let extensions = possible_extensions(specification, nodes, &faults, &simulated);
            next_level.extend(
                extensions.into_iter().map(|fault| FaultSet::new(faults.iter().chain([fault]))),
            );
        }
        level = next_level;
    }
    Ok(result)
}

/// Returns the faults that can be added to a fault set with this run.
fn possible_extensions(
    specification: &Specification,
    nodes: usize,
    faults: &FaultSet,
    run: &SynchronousRun,
) -> Vec<RoundFault> {
    let last_omission = faults.omissions().last();
    let mut extensions = Vec::new();
    if last_omission.is_none() && faults.crashes().count() < specification.crashes {
        // Crashes are added in the order of nodes, so that each set occurs once.
        let first_node = faults.crashes().map(|crash| crash.node.0 + 1).max().unwrap_or(0);
        for node in (first_node..nodes as u32).map(NodeId) {
            extensions
                .extend((1..specification.eot).map(|time| RoundFault::Crash(Crash { time, node })));
        }
    }

    for (time, round) in (1..specification.eff).zip(&run.rounds) {
        let delivered = round.sent.iter().filter(|sent| !sent.lost && sent.from != sent.to);
        let omissions: BTreeSet<Omission> =
            delivered.map(|sent| Omission { time, from: sent.from, to: sent.to }).collect();
        for omission in omissions {
            if last_omission.is_none_or(|last| omission > last) {
                extensions.push(RoundFault::Omission(omission));
            }
        }
    }
    extensions
}
