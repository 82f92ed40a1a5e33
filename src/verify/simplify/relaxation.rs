//! A second way to an answer on a restricted network: without the restrictions.
//!
//! Ordered channels, `serial` and `drift` only remove runs, and some fair run always remains: in rounds, each node in
//! turn receives what is in flight to it. So what is certain without the restrictions is certain with them, and a
//! property that holds without them holds with them. If the search with restrictions leaves something open, the program
//! may still have a single ultimate model without them. Then it is the model of all runs. The reverse is not true: runs
//! that differ without the restrictions may be impossible with them.

use super::{OF_RUNS, Simplification, Solver, Subject};
use crate::instance::figures::Figures;
use crate::knowledge::{Knowledge, Status};
use dedalus::program::Feature;

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "relaxation", supports, solve };

/// Returns whether the argument above covers programs with a feature.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | LocalNever | GlobalNever | Finally | Lattices => true,
        // The argument is about a single model. [`super::choice`] removes the declaration first.
        Choice => false,
        Timers | History | SeenCrashes | Reachable => true,
        // With `timely`, no fair run may remain.
        Timely => false,
        // Runs with different inputs have different models.
        Inputs => false,
    }
}

/// Returns what holds without the restrictions. No counterexample carries over.
fn solve(subject: &Subject<'_>, solver: &mut Solver<'_>) -> Option<Knowledge> {
    if !subject.program.is_restricted() {
        return None;
    }
    let mut found = Solver { simplifications: OF_RUNS, ..solver.reborrow() }.solve(&subject.program.unrestricted());
    found.properties.iter_mut().filter(|status| status.fails()).for_each(|status| *status = Status::Open);
    if found.outcome.holds() {
        return Some(found);
    }
    let figures = Figures { searches: found.figures.searches, ..Figures::default() };
    Some(Knowledge { figures, ..Knowledge::open(subject.program) })
}
