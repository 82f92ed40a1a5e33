//! Tests the invariants across nodes in a state of a search.
//!
//! Each node has several *candidates*: the snapshots that it can show after steps that no other
//! node notices. Every combination of them is reachable, so all of them are tested.

use search::system::{SearchStop, TransitionError};
use semantics::budget::Budget;
use std::collections::BTreeMap;
use stepper::system::asynchronous::AsynchronousSystem;
use stepper::system::local::UNDEFINED_SNAPSHOT;

/// The goal that a runtime error violates. All other goals are indices of properties.
pub(crate) const RUNTIME_ERROR: u32 = u32::MAX;

/// If one state needs more tests, the program needs another algorithm.
const MAX_TESTS: usize = 1 << 18;

/// The number of tests between two checks of time and memory.
const TESTS_PER_BUDGET_CHECK: usize = 256;

/// What the combinations of some candidates violate.
#[derive(Debug, Default)]
pub(crate) struct SnapshotViolations {
    /// For each violated goal, a candidate of each node with which it is violated.
    pub by_goal: BTreeMap<u32, Vec<u32>>,
    /// The effort of finding them, in transitions.
    pub work: usize,
}

/// Finds the goals that some combination of a candidate for each node violates. `state` is a state
/// of `system`, of which only the history and the adversary matter.
///
/// # Errors
/// Fails at a limit, and asks for a fallback if there are too many combinations.
pub(crate) fn test_combinations(
    system: &mut AsynchronousSystem<'_>,
    mut state: Vec<u32>,
    mut candidates: Vec<Vec<u32>>,
    budget: &Budget,
) -> Result<SnapshotViolations, SearchStop> {
    for of_node in &mut candidates {
        of_node.retain(|&snapshot| snapshot != UNDEFINED_SNAPSHOT);
    }
    let combinations = candidates.iter().map(Vec::len).fold(1, usize::saturating_mul);
    if combinations > MAX_TESTS {
        return Err(SearchStop::NeedsFallback("a state has too many combinations of snapshots"));
    }

    let range = system.snapshot_range();
    let mut by_goal = BTreeMap::new();
    for index in 0..combinations {
        if (index + 1).is_multiple_of(TESTS_PER_BUDGET_CHECK) {
            budget.check()?;
        }

        // The digits of the index select the candidates.
        let mut digits = index;
        for (snapshot, of_node) in state[range.clone()].iter_mut().zip(&candidates) {
            *snapshot = of_node[digits % of_node.len()];
            digits /= of_node.len();
        }

        let goals = match system.observed_violations(&state) {
            Ok(goals) => goals,
            Err(TransitionError::RuntimeError { .. }) => vec![RUNTIME_ERROR],
            Err(TransitionError::Bound(bound)) => return Err(bound.into()),
        };
        for goal in goals {
            by_goal.entry(goal).or_insert_with(|| state[range.clone()].to_vec());
        }
    }
    Ok(SnapshotViolations { by_goal, work: combinations })
}
