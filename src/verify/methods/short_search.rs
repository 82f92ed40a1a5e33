//! Looks for a counterexample among the first states of the instance, before a long attempt at a proof.
//!
//! Most programs that are wrong have one there. The search also reports a rule that fails with a runtime error, even after a
//! theorem has answered. A proof covers only instances in which no rule fails, and it would mislead if it left out the one
//! that the user wrote.

use super::{Method, Request, Technique, Turn};
use crate::answer::{RuntimeFailure, Verdict};
use crate::decision::decide;
use crate::knowledge::{Knowledge, StopReason};
use crate::problem::Problem;
use analysis::faultless::is_faultless;
use dedalus::program::Feature;
use semantics::budget::Budget;

/// The method.
pub const METHOD: Technique =
    Technique { name: "short search", supports, covers_all_instances: false, create: |_| Box::new(ShortSearch) };

/// The maximum number of states.
const MAX_STATES: usize = 1_000;

/// This is the exhaustive search with a small limit.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
    }
}

struct ShortSearch;

impl Method for ShortSearch {
    fn is_due(&self, request: &Request<'_>) -> bool {
        request.turn == Turn::First && (request.open_goals().count() > 0 || !is_faultless(&request.problem.program))
    }

    fn advance(&mut self, request: &Request<'_>) -> Knowledge {
        let budget = Budget {
            max_states: request.budget.max_states.min(MAX_STATES),
            max_transitions: request.budget.max_transitions.min(10 * MAX_STATES),
            ..request.budget.half()
        };
        let goals = Some(request.open_goals()).filter(|open| open.count() > 0);
        let problem =
            Problem { goals: goals.unwrap_or_else(|| request.problem.goals.clone()), ..request.problem.clone() };
        match decide(&problem, request.plan.without_theorems(), &budget, &mut |_| ()) {
            Ok(answer) if matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated) => answer.known,
            Ok(_) => Knowledge::default(),
            Err(failure) => {
                let RuntimeFailure { error, schedule } = *failure;
                Knowledge { cut: Some(StopReason::RuntimeError { error, schedule }), ..Knowledge::default() }
            }
        }
    }
}
