//! Decides the `never` properties by a search of their own, before the goals that are about fair runs.
//!
//! A `never` property across nodes can notice the order of steps, which costs reductions. The search for the other goals is
//! smaller without it, and the search on tables ([`super::tables`]) is smaller than both.
//!
//! **Why the answer is the same.** Each goal has its own answer, and `timely` does not affect `never`. The first search also
//! evaluates the observer rules on all snapshots. If it is complete, no such rule fails in a run. So the second search needs
//! only the snapshots that recur.

use super::bounded::add_never;
use super::relevant::needed_for;
use super::tables::UNREDUCED;
use super::{Simplification, Solver, Subject};
use crate::knowledge::{Knowledge, StopReason};
use crate::problem::Goals;
use dedalus::program::{Feature, Program};

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "invariants first", supports, solve };

/// Returns whether the argument above covers programs with a feature, and whether the first search is small.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
        // The search on tables gives up if a channel grows, and only that for fair runs tries the unordered network.
        Fifo => false,
    }
}

/// Returns whether the search for fair runs then has to test only the snapshots that recur.
fn helps(program: &Program) -> bool {
    let can_fail = program.observers.iter().any(|rule| rule.can_err);
    if !program.has(Feature::Finally) {
        return program.has(Feature::Outcome) && program.has(Feature::GlobalNever);
    }
    // `finally` does not see crashed nodes, so its snapshots are not those of the first search.
    let needs_snapshots = program.has(Feature::History) || can_fail && program.faults.crashes > 0;
    !needs_snapshots && (can_fail || program.has(Feature::GlobalNever))
}

fn solve(subject: &Subject<'_>, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let (program, options) = (subject.program, solver.options);
    let has_tables = options.reductions.tables && UNREDUCED.iter().any(|&feature| program.has(feature));
    if !has_tables || !helps(program) {
        return None;
    }
    let (eventual, nevers) = (0..program.properties.len()).partition(|&at| program.properties[at].kind.is_eventual());
    let (finite, fair) = (Goals { outcome: false, properties: nevers }, Goals { outcome: true, properties: eventual });
    let mut first = finite.program(program).into_owned();
    first.environment.timely = false;
    if !first.has(Feature::GlobalNever) {
        add_never(&mut first, "observed", true, program.properties.first()?.span);
    }
    let found = solver.solve(&first);
    let is_complete = found.cut.is_none() && !found.has_open_property();
    let mut known = finite.widen(program, found);
    if known.has_violation() || matches!(known.cut, Some(StopReason::Dismissed | StopReason::RuntimeError { .. })) {
        return Some(Knowledge { cut: known.cut.take().or(Some(StopReason::Dismissed)), ..known });
    }
    let mut second = fair.program(program).into_owned();
    second.observers.iter_mut().for_each(|rule| rule.can_err &= !is_complete);
    second.observers = needed_for(&second, second.properties.iter().map(|property| property.relation)).observers;
    let found = solver.after(known.figures, |solver| solver.solve(&second));
    known.merge(fair.widen(program, found));
    Some(known)
}
