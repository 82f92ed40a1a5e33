//! Decides the outcome by a proof from the meaning of the rules ([`logic::semantic`]).
//!
//! Most searches are quick and most attempts fail, so an attempt may take only about as long as the search so far. If
//! the search has given up, or if only a proof can answer, it may take longer.

use super::theorem::consequences;
use crate::knowledge::{Evidence, Status};
use crate::plan::{Job, Kind, Method, Report, Request, Resources};
use crate::problem::Inputs;
use crate::statistics::SearchStatistics;
use analysis::faultless::is_faultless;
use logic::prover::ProofLimits;
use logic::semantic;

pub const PROOF: Kind =
    Kind { name: "proof", method: Method::Proof, supports: semantic::supports, create: |_| Box::new(Proof) };

struct Proof;

impl Job<'_> for Proof {
    fn is_ready(&mut self, request: &Request<'_, '_>) -> bool {
        let Request { problem, known, .. } = request;
        // These proofs take the facts of derived relations as fixed.
        if problem.program.computed_facts.is_some() {
            return false;
        }
        let is_open = request.open_goals().outcome;
        let is_time = match problem.inputs {
            Inputs::Any => return is_open || problem.goals.outcome && known.outcome == Status::EXPLORED,
            // A proof may depend on the given facts of derived relations, and these may be unknown.
            Inputs::Unknown => false,
            Inputs::Given => is_open && known.contested.is_empty() || request.generalizes(),
        };
        // A proof does not cover runs in which a rule fails.
        is_time && problem.analysis.theorem.is_none() && is_faultless(&problem.program)
    }

    fn advance(&mut self, request: &Request<'_, '_>, _: &mut Resources<'_>) -> Report {
        let Request { problem, known, budget, .. } = *request;
        let (limits, budget) = match problem.inputs {
            Inputs::Any => (ProofLimits::PROVE, &budget.half()),
            _ if known.outcome.holds() => (ProofLimits::like_search(known.statistics.transitions), budget),
            _ => (ProofLimits::like_search(request.work), budget),
        };
        let attempt = semantic::prove(&problem.program, problem.analysis, limits, budget);
        let found = attempt.proof.and_then(|theorem| consequences(theorem, request)).unwrap_or_default();
        let statistics = SearchStatistics { solver_calls: attempt.questions as u64, ..SearchStatistics::default() };
        Report::new(Evidence { attempt: Some(Box::new(attempt)), statistics, ..found }, 0)
    }
}
