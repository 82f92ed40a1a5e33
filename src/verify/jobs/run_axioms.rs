//! Proves properties and confluence from axioms about whole runs ([`prover`]).
//!
//! A proof covers the instances that satisfy its assumptions. Some of these come from the program's
//! own instance, such as its roles, so it is always among them. For one instance, there is a single
//! attempt, after a large search has given up.

use super::theorem::consequences;
use crate::knowledge::{Evidence, Reason, Status};
use crate::plan::{Found, Job, Kind, Method, Report, Request, Resources};
use crate::problem::{Goal, Goals, Inputs, Problem};
use crate::statistics::SearchStatistics;
use crate::task::LARGE;
use analysis::faultless::is_faultless;
use dedalus::program::PropertyKind;
use prover::audit::{Audit, cross_examine};
use prover::{Limits, THEOREM};
use semantics::assumptions::is_excluded;

/// A short attempt with the lemmas that the user wrote.
pub const RUN_AXIOMS: Kind = Kind {
    name: "run axioms",
    method: Method::Proof,
    supports: prover::supports,
    create: |_| Box::new(Attempt(Limits::FIRST)),
};

/// A longer attempt that also guesses lemmas.
pub const GUESSED_LEMMAS: Kind =
    Kind { name: "guessed lemmas", create: |_| Box::new(Attempt(Limits::LAST)), ..RUN_AXIOMS };

/// A short attempt to prove confluence beside the search of one instance, or to extend the search's
/// answer to all instances.
pub const PROOF: Kind = Kind {
    name: "proof",
    supports: analysis::theorem::supports,
    create: |_| Box::new(Confluence),
    ..RUN_AXIOMS
};

struct Confluence;

impl Job<'_> for Confluence {
    fn is_ready(&mut self, request: &Request<'_, '_>) -> bool {
        let Request { problem, known, .. } = request;
        let is_wanted =
            request.open_goals().outcome && known.contested.is_empty() || request.generalizes();
        is_wanted
            && problem.program.choices.is_empty()
            && problem.analysis.theorem.is_none()
            && (problem.inputs == Inputs::Any || is_covered(problem))
    }

    fn advance(&mut self, request: &Request<'_, '_>, _: &mut Resources<'_>) -> Report {
        let work = if request.known.outcome.holds() {
            request.known.statistics.transitions
        } else {
            request.work
        };
        let work = (work as u64).clamp(100_000, Limits::FIRST.work);
        // Updates that do not commute are noticed quickly, so that rule rarely uses up its work
        // without a result.
        let limits = Limits {
            work,
            query: 2 * work,
            commuting: work.max(4_000_000),
            simulates: false,
            ..Limits::FIRST
        };
        let found = attempt(request, &Goals { outcome: true, properties: Vec::new() }, limits);
        // The answer will be about all instances, and has no place for assumptions.
        let is_general = found.findings[0].is_unconditional();
        Report::new(
            if is_general {
                found
            } else {
                Evidence { statistics: found.statistics, ..Evidence::default() }
            },
            0,
        )
    }
}

/// Whether a proof for all instances says something about the given one. It does not cover runs in
/// which a rule fails.
fn is_covered(problem: &Problem<'_>) -> bool {
    problem.inputs == Inputs::Given
        && is_faultless(&problem.program)
        && !is_excluded(&problem.program)
}

/// An attempt, with its limits if it is for all instances.
struct Attempt(Limits);

impl Job<'_> for Attempt {
    fn is_ready(&mut self, request: &Request<'_, '_>) -> bool {
        let Request { problem, known, budget, .. } = request;
        if problem.inputs == Inputs::Any {
            return provable(request).count() > 0 && budget.check().is_ok();
        }
        let has_given_up = known.statistics.transitions >= LARGE / 4 && known.bound().is_some();
        has_given_up && provable(request).count() > 0 && is_covered(problem)
    }

    fn advance(&mut self, request: &Request<'_, '_>, _: &mut Resources<'_>) -> Report {
        let mut limits = self.0;
        if request.problem.inputs != Inputs::Any {
            let work = limits.work.min(request.work as u64);
            let query = limits.query.min(16 * work);
            limits = Limits {
                work,
                query,
                commuting: work,
                guesses: limits.guesses,
                certifies: false,
                ..Limits::FIRST
            };
        }

        let goals = provable(request);
        let audit = audit_in_advance(request, &goals);
        let mut evidence = attempt(request, &goals, limits);
        let Some(audit) = audit else { return Report::new(evidence, 0) };
        if goals.iter().any(|goal| evidence.status(goal).holds()) {
            evidence.unexamined = audit.unexamined;
        }
        Report { found: Found::Audited(evidence), ..Report::default() }
    }
}

/// Audits the proofs of several goals before they exist, which is possible because an audit does
/// not read their queries.
///
/// If a timeout or an interrupt ends the attempt after some of the goals, there is no time left for
/// an audit, and their proofs would be lost. A contradiction means nothing yet, because a goal may
/// be false, so the proofs are then audited as usual.
fn audit_in_advance(request: &Request<'_, '_>, goals: &Goals) -> Option<Audit> {
    if goals.count() < 2 || request.problem.inputs != Inputs::Any {
        return None;
    }
    let audit = cross_examine(request.problem.proof_task(goals), true, request.budget).ok()?;
    request.budget.check().ok()?;
    Some(audit)
}

/// Returns the [unproved](unproved_goals) goals that the prover can handle.
fn provable(request: &Request<'_, '_>) -> Goals {
    let mut goals = unproved_goals(request);
    let can_handle = |goal| request.problem.obstacle(goal).is_none();
    goals.outcome = goals.outcome && can_handle(Goal::Outcome);
    goals.properties.retain(|&index| can_handle(Goal::Property(index)));
    goals
}

/// Returns the goals about all runs that still need a proof. Among all inputs, a search of one
/// instance is not enough.
pub(super) fn unproved_goals(Request { problem, known, .. }: &Request<'_, '_>) -> Goals {
    let is_wanted = |status: &Status<()>| {
        status.is_open() || problem.inputs == Inputs::Any && *status == Status::EXPLORED
    };
    let is_about_all_runs =
        |index: usize| problem.program.properties[index].kind != PropertyKind::Reachable;
    let properties =
        problem.goals.properties.iter().copied().filter(|&index| is_about_all_runs(index));
    Goals {
        outcome: problem.goals.outcome
            && known.contested.is_empty()
            && is_wanted(&known.status(Goal::Outcome)),
        properties: properties
            .filter(|&index| is_wanted(&known.status(Goal::Property(index))))
            .collect(),
    }
}

fn attempt(request: &Request<'_, '_>, goals: &Goals, limits: Limits) -> Evidence {
    let program = &*request.problem.program;
    let findings = prover::prove(request.problem.proof_task(goals), limits, request.budget);
    let is_proved = |goal| findings.of(goal).is_some_and(|finding| finding.proof().is_some());
    let status = |index| {
        if is_proved(Some(index)) { Status::Holds(Reason::Theorem(THEOREM)) } else { Status::Open }
    };
    // With `choice` or inputs, there is no single ultimate model to compute.
    let outcome = match is_proved(None) {
        true if program.choices.is_empty() && program.environment.words.is_empty() => {
            consequences(THEOREM, request)
        }
        true => Some(Evidence {
            outcome: Status::Holds(Reason::Theorem(THEOREM)),
            ..Evidence::default()
        }),
        false => None,
    };
    Evidence {
        properties: (0..program.properties.len()).map(status).collect(),
        statistics: SearchStatistics {
            solver_calls: findings.queries,
            ..SearchStatistics::default()
        },
        findings: vec![findings],
        ..outcome.unwrap_or_default()
    }
}
