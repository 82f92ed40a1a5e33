//! Decides the `never` properties by a search of their own, before the goals that are about fair
//! runs.
//!
//! A `never` property across nodes can notice the order of steps, which costs reductions. The
//! search for the other goals is smaller without it, and the search for `never`
//! ([`explorer::safety`]) is smaller than both.
//!
//! **Why the answer is the same.** Each goal has its own answer, and `timely` does not affect
//! `never`. The first search also evaluates the observer rules that may fail on all snapshots. If
//! it is complete, no such rule fails in a run. So the second search needs only the snapshots that
//! recur. If the rules alone rule out errors, and no `never` is across nodes, one search is enough.

use super::relevant::needed_for;
use crate::knowledge::evaluated_observers;
use crate::problem::Goals;
use dedalus::program::{Feature, Program, Property, PropertyKind, Relation, Rule};
use explorer::liveness::monotonicity::needs_every_snapshot;

pub(crate) const NAME: &str = "invariants first";

/// Returns whether the argument above covers programs with a feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
    }
}

/// Returns whether the search for fair runs then has to test only the snapshots that recur.
pub fn helps(program: &Program) -> bool {
    let is_about_fair_runs = program.has(Feature::Outcome) || program.has(Feature::Finally);
    is_about_fair_runs
        && program.is_within(supports)
        && needs_every_snapshot(program)
        && !may_fail_unseen(program)
}

/// Returns whether an observer rule may fail although the first search is complete: `finally` does
/// not see crashed nodes, so it has other snapshots.
pub fn may_fail_unseen(program: &Program) -> bool {
    program.observers.iter().any(|rule| rule.can_err)
        && program.has(Feature::Finally)
        && program.faults.crashes > 0
}

/// Returns the goals of the first search.
pub fn among(goals: &Goals, program: &Program) -> Goals {
    let nevers = goals.properties.iter().filter(|&&at| !program.properties[at].kind.is_eventual());
    Goals { outcome: false, properties: nevers.copied().collect() }
}

/// Returns the program for the first search, which has these goals.
pub fn for_snapshots(nevers: &Goals, program: &Program) -> Program {
    let mut first = nevers.program(program).into_owned();
    first.environment.timely = false;
    first.observers = evaluated_observers(program).cloned().collect();
    if !first.has(Feature::GlobalNever)
        && let Some(&Rule { span, .. }) = first.observers.first()
    {
        // A relation without rules makes the search evaluate the observers.
        let relation = first.add_relation(Relation {
            observer: true,
            ..Relation::derived("observed".to_string(), 0, span)
        });
        first.properties.push(Property {
            kind: PropertyKind::Never,
            relation,
            span,
            promise: None,
        });
    }
    first
}

/// Returns a program without the observer rules that its goals do not need. `can_fail` is false if
/// none of them fails in any run.
pub fn for_fair_runs(mut program: Program, can_fail: bool) -> Program {
    for rule in &mut program.observers {
        rule.can_err &= can_fail;
    }
    // A loop must not add to the history, so its rules stay even if no goal reads it.
    let read = program.properties.iter().map(|property| property.relation);
    program.observers =
        needed_for(&program, read.chain(program.environment.history.iter().copied())).observers;
    program
}
