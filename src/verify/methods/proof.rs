//! Decides the outcome by a proof from the meaning of the rules ([`logic::semantic`]).
//!
//! Most searches are quick and most attempts fail, so an attempt may take only about as long as the search so far. If
//! the search has given up, or if only a proof can answer, it may take longer.

use super::theorem::consequences;
use super::{LARGE, Method, Request, Technique, Turn};
use crate::instance::figures::SearchStatistics;
use crate::knowledge::Knowledge;
use crate::problem::Inputs;
use analysis::faultless::is_faultless;
use logic::prover::ProofLimits;
use logic::semantic;

/// The method.
pub const METHOD: Technique = Technique {
    name: "proof",
    supports: semantic::supports,
    covers_all_instances: true,
    create: |_| Box::new(Proof { next: LARGE / 2 }),
};

/// After an attempt, the next one waits until the search is this many times as large.
const AGAIN: usize = 4;

/// After a search that has given up, an attempt may take as long as a search with this many transitions.
const LAST_RESORT: usize = 1 << 21;

struct Proof {
    /// The number of transitions at which the next attempt is due.
    next: usize,
}

impl Method for Proof {
    fn is_due(&self, request: &Request<'_>) -> bool {
        let Request { problem, known, .. } = request;
        // These proofs take the facts of derived relations as fixed.
        if problem.program.computed_facts.is_some() {
            return false;
        }
        let is_open = request.open_goals().outcome;
        let is_time = match (problem.inputs, request.turn) {
            (Inputs::Any, turn) => return is_open && turn == Turn::First,
            // A proof may depend on the given facts of derived relations, and these may be unknown.
            (Inputs::Unknown, _) | (Inputs::Given, Turn::First) => false,
            (Inputs::Given, Turn::Beside(transitions)) => is_open && transitions >= self.next,
            (Inputs::Given, Turn::Last(_)) => is_open && known.contested.is_empty() || request.generalizes(),
        };
        // A proof does not cover runs in which a rule fails.
        is_time && problem.analysis.theorem.is_none() && is_faultless(&problem.program)
    }

    fn advance(&mut self, request: &Request<'_>) -> Knowledge {
        let Request { problem, known, budget, .. } = *request;
        let (limits, budget) = match request.turn {
            Turn::First => (ProofLimits::PROVE, &budget.half()),
            Turn::Beside(transitions) => {
                self.next = transitions.saturating_mul(AGAIN);
                (ProofLimits::like_search(transitions), budget)
            }
            Turn::Last(transitions) if known.outcome.holds() => (ProofLimits::like_search(transitions), budget),
            Turn::Last(transitions) => (ProofLimits::like_search(transitions.max(LAST_RESORT)), budget),
        };
        let attempt = semantic::prove(&problem.program, problem.analysis, limits, budget);
        let found = attempt.proof.and_then(|theorem| consequences(theorem, request)).unwrap_or_default();
        let figures = SearchStatistics { solver_calls: attempt.questions as u64, ..SearchStatistics::default() };
        Knowledge { attempt: Some(Box::new(attempt)), figures, ..found }
    }
}
