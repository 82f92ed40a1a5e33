//! Decides the `never` properties by a search of their own, before the goals that are about fair
//! runs.
//!
//! The split is our own, and follows the usual division of properties into safety and liveness
//! (Alpern and Schneider, IPL 1985, <https://doi.org/10.1016/0020-0190(85)90056-0>). A `never`
//! property across nodes is about every *snapshot* (the state of all nodes at one time). It can
//! therefore notice the order of steps, which switches off reductions of the liveness search. The
//! liveness search is smaller without such a property, and [`explorer::safety`] is smaller still.
//!
//! **Example.** Node `a` passes a token to `b`, which then becomes `done`.
//!
//! ```text
//! both() :- token(#a), token(#b);
//! never both;
//! finally done;
//! ```
//!
//! The first search tests `both` on all snapshots, and ignores fairness. The second one drops the
//! rule for `both`, and tests `done` only on the snapshots that recur in the loop of a fair run.
//!
//! **Why the answer is the same.** Each goal has its own answer, and `timely` does not affect
//! `never`. The first search also evaluates the observer rules that may fail on all snapshots. If
//! it is complete, no such rule fails in a run. So the second search needs only the snapshots that
//! recur. If the rules alone rule out errors, and no `never` is across nodes, one search is enough.

use super::slice::slice_for;
use crate::knowledge::evaluated_observers;
use crate::problem::Goals;
use dedalus::program::{Feature, Program, Property, PropertyKind, Relation, Rule};
use explorer::liveness::monotonicity::needs_every_snapshot;

pub(crate) const NAME: &str = "invariants first";

/// Returns whether the argument above covers programs with a feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        SortedSends | Causal | Durations => true,
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
        Connections | Disconnects | CrashNotices => true,
    }
}

/// Returns whether a first search for the invariants would save the liveness search from testing
/// every snapshot.
pub(crate) fn split_helps(program: &Program) -> bool {
    let is_about_fair_runs = program.has(Feature::Outcome) || program.has(Feature::Finally);
    is_about_fair_runs
        && program.is_supported_by(supports)
        && needs_every_snapshot(program)
        && !may_fail_after_crash(program)
}

/// Returns whether an observer rule may fail although the first search is complete: `finally` does
/// not see crashed nodes, so it evaluates the rule on snapshots that the first search never had.
pub(crate) fn may_fail_after_crash(program: &Program) -> bool {
    program.can_observers_err() && program.has(Feature::Finally) && program.faults.crashes > 0
}

/// Returns the goals of the first search: the `never` and `reachable` properties among `goals`.
pub(crate) fn safety_goals(goals: &Goals, program: &Program) -> Goals {
    let mut properties = goals.properties.clone();
    properties.retain(|&index| !program.properties[index].kind.is_eventual());
    Goals { outcome: false, properties }
}

/// Returns the program for the first search, which has these goals.
pub(crate) fn safety_program(goals: &Goals, program: &Program) -> Program {
    let mut safety = goals.narrow(program).into_owned();
    safety.environment.timely = false;
    safety.observers = evaluated_observers(program).cloned().collect();

    // The search must evaluate the observer rules to find their errors, but does so only for a
    // property across nodes. If there is none, we add one that holds because nothing derives it.
    if !safety.has(Feature::GlobalNever)
        && let Some(&Rule { span, .. }) = safety.observers.first()
    {
        let empty = Relation::derived("observed".to_string(), 0, span);
        let relation = safety.add_relation(Relation { observer: true, ..empty });
        let property = Property { kind: PropertyKind::Never, relation, span, promise: None };
        safety.properties.push(property);
    }
    safety
}

/// Returns the program for the second search, without the observer rules that its goals do not
/// need. If `observers_can_fail`, the rules that may raise a runtime error stay too.
pub(crate) fn liveness_program(mut program: Program, observers_can_fail: bool) -> Program {
    // `slice_for` keeps the rules that are marked `can_err`, so we clear the marks.
    if !observers_can_fail {
        for rule in &mut program.observers {
            rule.can_err = false;
        }
    }

    // Dropping history rules can cause false alarms, so we leave that to [`super::history`].
    let history = program.environment.history.iter().copied();
    program.observers = slice_for(&program, program.property_relations().chain(history)).observers;
    program
}
