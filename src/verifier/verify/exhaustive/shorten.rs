//! Looks for shorter counterexamples to `never` properties than the safety or liveness search has
//! found.
//!
//! A reduction may leave out the shortest run to a violation. The reference search is breadth-first
//! and has no reductions, so it finds that run, if it gets far enough on a small budget.

use super::judge::Judge;
use super::reference::FIRST_CAP;
use crate::knowledge::Evidence;
use crate::task::Task;
use search::explore::ReferenceSearch;
use semantics::budget::Budget;
use stepper::system::asynchronous::{AsynchronousSystem, CopyCounting};

/// The search may have this many states, however small the reduced search was.
const MIN_STATES: usize = 1 << 12;

/// If the reduced search was complete, this one may have this many times as many states.
const STATES_PER_REDUCED_STATE: usize = 8;

const TRANSITIONS_PER_STATE: usize = 8;

/// Replaces the counterexamples to `never` properties by shortest ones, where it finds them. Those
/// to `finally` stay as they are, because this search does not look for fair runs.
pub(super) fn shorten_violations(task: &Task<'_>, mut evidence: Evidence) -> Evidence {
    let mut properties = task.program.properties.iter().zip(&evidence.properties);
    let violates_never =
        properties.any(|(property, status)| status.fails() && !property.kind.is_eventual());
    if !violates_never || !task.options.shortens_runs {
        return evidence;
    }

    let budget = shortening_budget(&task.budget, &evidence);
    let counting = CopyCounting { cap: FIRST_CAP, ..CopyCounting::default() };
    let mut system = AsynchronousSystem::new(task.program, &budget, &counting);
    let mut search = ReferenceSearch::new(&mut system, budget, None);

    // If all other properties hold, the first violation is the one that we are looking for.
    let needs_one_violation =
        evidence.properties.iter().filter(|status| !status.holds()).count() == 1;
    loop {
        if needs_one_violation && search.progress().violates_invariant {
            break;
        }
        if !search.step(&mut system) {
            break;
        }
    }

    let exploration = search.finish(&system);
    let mut judge = Judge::new(task, &task.budget, system, exploration, evidence.statistics);
    let is_complete = false;
    let shortest = judge.decide_never(is_complete);
    for (status, shortest) in evidence.properties.iter_mut().zip(shortest) {
        if status.fails() && shortest.fails() {
            *status = shortest;
        }
    }
    evidence
}

fn shortening_budget(budget: &Budget, reduced: &Evidence) -> Budget {
    let states = match reduced.stop_reason {
        None => MIN_STATES.max(STATES_PER_REDUCED_STATE * reduced.statistics.states),
        Some(_) => MIN_STATES,
    };
    Budget {
        max_states: states.min(budget.max_states),
        max_transitions: (TRANSITIONS_PER_STATE * states).min(budget.max_transitions),
        ..budget.with_half_the_time()
    }
}
