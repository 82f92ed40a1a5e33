//! Drops the history that no liveness property reads, because it only multiplies the states.
//!
//! **Example.** A store records each accepted write for an invariant, and also declares `converge`.
//! The search for convergence need not distinguish states by who has accepted which write.
//!
//! **Why the answer is the same.** The protocol cannot read history, so the runs stay the same, and
//! so does everything that the properties see. History rules that may fail remain.
//!
//! However, the loop of a counterexample must not add to the history. If it does, the search has to
//! be repeated with all history rules.

use super::slice::slice_for;
use crate::knowledge::Evidence;
use dedalus::program::{Feature, Program};
use semantics::budget::Budget;
use semantics::violation::violating_part;

/// The name of this simplification among the stages of a job.
pub const NAME: &str = "relevant history";

/// Returns whether the argument above covers programs with a feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        SortedSends | Causal | Durations => true,
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
        // We do not test whether the loops for outcomes add to the history.
        Outcome | Choice => false,
        Connections | Disconnects | CrashNotices => true,
    }
}

/// Returns the program without the history rules that its goals do not need, if it has any.
pub(crate) fn without_unread_history(program: &Program) -> Option<Program> {
    if !program.has(Feature::History) || !program.is_supported_by(supports) {
        return None;
    }

    let slice = slice_for(program, program.property_relations());
    if slice.history_rules().count() == program.history_rules().count() {
        return None;
    }
    Some(Program { observers: slice.observers, ..program.clone() })
}

/// Returns whether some counterexample to liveness is none for the program with all its history.
pub(crate) fn has_false_alarm(evidence: &Evidence, program: &Program, budget: &Budget) -> bool {
    program.properties.iter().zip(&evidence.properties).any(|(property, status)| {
        let Some(run) = status.counterexample() else { return false };
        property.kind.is_eventual()
            && matches!(violating_part(program, run, property, budget), Ok(None))
    })
}
