//! Searches for bad fault sets by simulating their runs. This is for programs with tuples, sets,
//! maps or columns that merge, which a circuit does not support.
//!
//! Fault sets are built from crashes, and then from omissions in the order of their rounds. An
//! omission is added only if it loses a message in the run so far. Smaller sets come first, and no
//! set with a bad subset is simulated.
//!
//! **Why this finds all minimal bad sets.** Let M be such a set, and add its faults in this order.
//! Suppose that one of its omissions loses no message when it is added. Later faults do not change
//! which messages its round sends. So M without this omission has the same run, and is bad, too.
//! This contradicts that M is minimal. So each step to M is taken, and no set on the way is bad.

use dedalus::program::NodeId;
use semantics::budget::{Bound, Budget};
use semantics::rounds::specification::{Crash, Fault, FaultSet, Omission, Specification};
use semantics::rounds::{Run, RunError};
use std::collections::BTreeSet;

/// The result of the enumeration.
#[derive(Debug)]
pub struct Enumerated {
    /// The minimal bad fault sets that were found.
    pub found: Vec<FaultSet>,
    /// The number of simulated runs.
    pub runs: u64,
    /// The limit that was reached, if one was. Otherwise, `found` has all minimal bad fault sets,
    /// or `most` of them.
    pub bound: Option<Bound>,
}

/// Finds at most `most` minimal bad fault sets for a network with this number of nodes. `run`
/// simulates a fault set, and `is_bad` judges the result. The budget's maximum number of states
/// limits the number of runs.
///
/// # Errors
/// Returns a fault set whose run fails, with the error.
pub fn minimal_bad_sets(
    specification: &Specification,
    nodes: usize,
    most: usize,
    run: &dyn Fn(&FaultSet) -> Result<Run, RunError>,
    is_bad: &dyn Fn(&Run) -> bool,
    budget: &Budget,
) -> Result<Enumerated, (FaultSet, RunError)> {
    let mut result = Enumerated { found: Vec::new(), runs: 0, bound: None };
    let mut level = vec![FaultSet::none()];
    while !level.is_empty() {
        let mut next = Vec::new();
        for faults in level {
            if result.found.iter().any(|bad| bad.is_subset(&faults)) {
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
                Err(error) => return Err((faults, error)),
            };
            if is_bad(&simulated) {
                result.found.push(faults);
                if result.found.len() >= most {
                    return Ok(result);
                }
                continue;
            }
            let more = further(specification, nodes, &faults, &simulated);
            next.extend(more.into_iter().map(|fault| FaultSet::new(faults.iter().chain([fault]))));
        }
        level = next;
    }
    Ok(result)
}

/// Returns the faults that can be added to a fault set with this run.
fn further(
    specification: &Specification,
    nodes: usize,
    faults: &FaultSet,
    run: &Run,
) -> Vec<Fault> {
    let last = faults.omissions().last();
    let mut more = Vec::new();
    if last.is_none() && faults.crashes().count() < specification.crashes {
        // Crashes are added in the order of nodes, so that each set occurs once.
        let first = faults.crashes().map(|crash| crash.node.0 + 1).max().unwrap_or(0);
        for node in (first..nodes as u32).map(NodeId) {
            more.extend((1..specification.eot).map(|time| Fault::Crash(Crash { time, node })));
        }
    }
    for (time, round) in (1..specification.eff).zip(&run.rounds) {
        let delivered = round.sent.iter().filter(|sent| !sent.lost && sent.from != sent.to);
        let omissions: BTreeSet<Omission> =
            delivered.map(|sent| Omission { time, from: sent.from, to: sent.to }).collect();
        more.extend(
            omissions
                .into_iter()
                .filter(|&omission| last.is_none_or(|last| omission > last))
                .map(Fault::Omission),
        );
    }
    more
}
