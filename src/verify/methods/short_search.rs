//! Looks for a counterexample among the first states of the instance, before a long attempt at a proof.
//!
//! Most programs that are wrong have one there. Runtime errors are ignored, because a proof for all instances only
//! covers those in which no rule fails.

use super::{Method, Request, Technique, Turn};
use crate::answer::Verdict;
use crate::decision::decide;
use crate::knowledge::Knowledge;
use crate::problem::Problem;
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
        Timers | Timely | Inputs | History | SeenCrashes | Reachable => true,
    }
}

struct ShortSearch;

impl Method for ShortSearch {
    fn is_due(&self, request: &Request<'_>) -> bool {
        request.turn == Turn::First && request.open_goals().count() > 0
    }

    fn advance(&mut self, request: &Request<'_>) -> Knowledge {
        let budget = Budget {
            max_states: request.budget.max_states.min(MAX_STATES),
            max_transitions: request.budget.max_transitions.min(10 * MAX_STATES),
            ..request.budget.half()
        };
        let problem = Problem { goals: request.open_goals(), ..request.problem.clone() };
        match decide(&problem, request.plan.without_theorems(), &budget, &mut |_| ()) {
            Ok(answer) if matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated) => answer.known,
            _ => Knowledge::default(),
        }
    }
}
