//! Finds the goals that depend on a restriction which proofs ignore, such as the order of timers.
//!
//! A proof also covers the runs that such a restriction excludes. So if one of these violates a
//! goal, then no lemma can help, and we spare the user the attempt. That run says nothing about
//! whether the goal holds with the restriction.

use crate::answer::GoalStatus;
use crate::plan::{Plan, StopCondition};
use crate::problem::{Goal, Problem};
use crate::scheduler::decide;
use classifier::analyze;
use dedalus::program::{DeliveryOrder, Feature, Program};
use semantics::budget::Budget;

/// The limit of the search without each restriction.
const MAX_TRANSITIONS: usize = 1 << 14;

/// A restriction of runs that proofs do not use.
struct Ignored {
    feature: Feature,
    name: &'static str,
    remove: fn(&mut Program),
}

const IGNORED: [Ignored; 5] = [
    Ignored {
        feature: Feature::Durations,
        name: "the order of timers",
        remove: |program| program.delivery.durations.clear(),
    },
    Ignored {
        feature: Feature::Drift,
        name: "`drift`",
        remove: |program| program.delivery.drift = None,
    },
    Ignored {
        feature: Feature::Timely,
        name: "`timely`",
        remove: |program| program.environment.timely = false,
    },
    Ignored {
        feature: Feature::SortedSends,
        name: "the `by` of `fifo`",
        remove: |program| program.delivery.sorted_sends.clear(),
    },
    Ignored {
        feature: Feature::Causal,
        name: "`causal`",
        remove: |program| {
            program.order = DeliveryOrder::Fifo;
            program.delivery.causal.clear();
        },
    },
];

/// Returns the value for [`Problem::unprovable`], from short searches of the program's own
/// instance, which leave out one restriction at a time.
pub fn unprovable_goals(
    problem: &Problem<'_>,
    plan: Plan,
    budget: &Budget,
) -> Vec<(Goal, &'static str)> {
    let program = &*problem.program;
    let plan = plan.without_theorems().until(StopCondition::AllDecided);
    let brief =
        Budget { max_transitions: budget.max_transitions.min(MAX_TRANSITIONS), ..budget.clone() };
    let is_invariant = |goal: Goal| {
        goal.property().is_some_and(|index| !program.properties[index].kind.is_eventual())
    };

    let mut unprovable = Vec::new();
    for ignored in IGNORED.iter().filter(|ignored| program.has(ignored.feature)) {
        let mut goals = problem.goals.clone();
        goals.retain(|goal| !goal.is_reachability(program));
        goals.retain(|goal| unprovable.iter().all(|&(known, _)| known != goal));
        if ignored.feature == Feature::Causal {
            // The rule for commuting updates does use it.
            goals.retain(is_invariant);
        }
        if goals.is_empty() || !problem.has_instance() {
            continue;
        }

        let mut relaxed = program.clone();
        (ignored.remove)(&mut relaxed);
        let analysis = analyze(&relaxed);
        let relaxed = Problem { goals, ..problem.for_instance(&relaxed, &analysis) };
        // A runtime error in a run that the program excludes is of no interest.
        let Ok(answer) = decide(&relaxed, plan, &brief, &mut |_| ()) else { continue };
        let failing =
            relaxed.goals.iter().filter(|&goal| answer.goal_status(goal) == GoalStatus::Fails);
        unprovable.extend(failing.map(|goal| (goal, ignored.name)));
    }
    unprovable
}
