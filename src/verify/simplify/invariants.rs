//! Decides the `never` properties by a search of their own, before the goals that are about fair runs.
//!
//! A `never` property across nodes can notice the order of steps, which costs reductions. The search for the other goals is
//! smaller without it, and the search for `never` ([`super::tables`]) is smaller than both.
//!
//! **Why the answer is the same.** Each goal has its own answer, and `timely` does not affect `never`. The first search also
//! evaluates the observer rules that may fail on all snapshots. If it is complete, no such rule fails in a run. So the second search needs
//! only the snapshots that recur. If the rules alone rule out errors, and no `never` is across nodes, one search is enough.

use super::relevant::needed_for;
use super::{Simplification, Solver};
use crate::knowledge::{Knowledge, StopReason};
use crate::problem::Goals;
use analysis::faultless::is_faultless;
use dedalus::program::{Feature, Program, Property, PropertyKind, Relation};
use engine::fair::monotonicity::needs_every_snapshot;

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "invariants first", supports, solve };

/// Returns whether the argument above covers programs with a feature.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
    }
}

/// Returns whether the search for fair runs then has to test only the snapshots that recur.
fn helps(program: &Program) -> bool {
    let can_fail = program.observers.iter().any(|rule| rule.can_err);
    // `finally` does not see crashed nodes, so its snapshots are not those of the first search.
    let fails_unseen = can_fail && program.has(Feature::Finally) && program.faults.crashes > 0;
    (program.has(Feature::Outcome) || program.has(Feature::Finally)) && needs_every_snapshot(program) && !fails_unseen
}

fn solve(program: &Program, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let options = solver.options;
    if !options.reductions.tables || !helps(program) {
        return None;
    }
    if !program.has(Feature::GlobalNever) && is_faultless(program) {
        return Some(solver.solve(&for_fair_runs(program.clone(), false)));
    }
    let (eventual, nevers) = (0..program.properties.len()).partition(|&at| program.properties[at].kind.is_eventual());
    let (finite, fair) = (Goals { outcome: false, properties: nevers }, Goals { outcome: true, properties: eventual });
    let mut first = finite.program(program).into_owned();
    first.environment.timely = false;
    if !first.has(Feature::GlobalNever) {
        // A relation without rules makes the search evaluate the observers.
        let span = program.properties.first()?.span;
        let relation =
            first.add_relation(Relation { observer: true, ..Relation::derived("observed".to_string(), 0, span) });
        first.properties.push(Property { kind: PropertyKind::Never, relation, span, promise: None });
    }
    let found = solver.solve(&first);
    let is_complete = found.cut.is_none() && !found.has_open_property();
    let mut known = finite.widen(program, found);
    if known.has_violation() || matches!(known.cut, Some(StopReason::Dismissed | StopReason::RuntimeError { .. })) {
        return Some(Knowledge { cut: known.cut.take().or(Some(StopReason::Dismissed)), ..known });
    }
    let second = for_fair_runs(fair.program(program).into_owned(), !is_complete);
    let found = solver.after(known.figures, |solver| solver.solve(&second));
    known.merge(fair.widen(program, found));
    Some(known)
}

/// Returns a program without the observer rules that its goals do not need. `can_fail` is false if none of them fails in any run.
fn for_fair_runs(mut program: Program, can_fail: bool) -> Program {
    program.observers.iter_mut().for_each(|rule| rule.can_err &= can_fail);
    // A loop must not add to the history, so its rules stay even if no goal reads it.
    let read = program.properties.iter().map(|property| property.relation);
    program.observers = needed_for(&program, read.chain(program.environment.history.iter().copied())).observers;
    program
}
