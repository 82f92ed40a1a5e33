//! Proves properties and confluence from axioms about whole runs ([`logic::runs`]).
//!
//! A proof covers the instances that satisfy its assumptions. Some of these come from the program's own instance, such as its
//! roles, so it is always among them. For one instance, there is a single attempt, after a large search has given up.

use super::theorem::consequences;
use super::{LARGE, Method, Request, Technique, Turn};
use crate::instance::figures::SearchStatistics;
use crate::knowledge::{Knowledge, Reason, Status};
use crate::problem::{Goal, Goals, Inputs};
use analysis::faultless::is_faultless;
use dedalus::program::PropertyKind;
use logic::runs::{self, Limits, THEOREM, Task};
use semantics::assumptions::is_excluded;

/// The method after the search of one instance.
pub const METHOD: Technique = Technique {
    name: "run axioms",
    supports: runs::supports,
    covers_all_instances: false,
    create: |_| Box::new(AfterSearch),
};

/// The method for all instances, without guesses.
pub const FIRST: Technique =
    Technique { covers_all_instances: true, create: |_| Box::new(Once(Some(Limits::FIRST))), ..METHOD };

/// The method for all instances, with guesses.
pub const LAST: Technique = Technique { create: |_| Box::new(Once(Some(Limits::LAST))), ..FIRST };

/// The attempt after a search that has given up gets this part of its size.
const SHARE: usize = 4;

/// The least work of an attempt. It takes about a fifth of a second.
const MIN_WORK: u64 = 400_000;

/// The attempt after a search that has given up.
struct AfterSearch;

impl Method for AfterSearch {
    fn is_due(&self, request: &Request<'_>) -> bool {
        let Request { problem, known, .. } = request;
        let is_after_large_search = matches!(request.turn, Turn::Last(transitions) if transitions >= LARGE / 4);
        let is_time = is_after_large_search && known.bound().is_some();
        // A proof does not cover runs in which a rule fails.
        let is_covered =
            || problem.inputs == Inputs::Given && is_faultless(&problem.program) && !is_excluded(&problem.program);
        is_time && provable(request, Status::is_open).count() > 0 && is_covered()
    }

    fn advance(&mut self, request: &Request<'_>) -> Knowledge {
        let Turn::Last(transitions) = request.turn else { return Knowledge::default() };
        // About how long the searches have taken, in transitions of a fast search. `effort` counts more for some.
        let size = request.effort.min(transitions.saturating_mul(4));
        let work = ((size / SHARE) as u64).clamp(MIN_WORK, Limits::LAST.work);
        let query = (16 * work).min(Limits::LAST.query);
        let limits = Limits { work, query, guesses: true, certifies: false, ..Limits::FIRST };
        attempt(request, &provable(request, Status::is_open), limits)
    }
}

/// A single attempt with these limits.
struct Once(Option<Limits>);

fn lacks_proof(status: &Status<()>) -> bool {
    matches!(status, Status::Open | Status::Holds(Reason::Explored))
}

impl Method for Once {
    fn is_due(&self, request: &Request<'_>) -> bool {
        self.0.is_some() && request.problem.inputs == Inputs::Any && provable(request, lacks_proof).count() > 0
    }

    fn advance(&mut self, request: &Request<'_>) -> Knowledge {
        self.0.take().map(|limits| attempt(request, &provable(request, lacks_proof), limits)).unwrap_or_default()
    }
}

/// Returns the goals with some status that this method can prove.
fn provable(Request { problem, known, .. }: &Request<'_>, is_wanted: fn(&Status<()>) -> bool) -> Goals {
    let is_about_all_runs = |index: usize| problem.program.properties[index].kind != PropertyKind::Reachable;
    let properties = problem.goals.properties.iter().copied().filter(|&index| is_about_all_runs(index));
    Goals {
        outcome: problem.goals.outcome && known.contested.is_empty() && is_wanted(&known.status(Goal::Outcome)),
        properties: properties.filter(|&index| is_wanted(&known.status(Goal::Property(index)))).collect(),
    }
}

fn attempt(request: &Request<'_>, goals: &Goals, limits: Limits) -> Knowledge {
    let (program, analysis) = (&*request.problem.program, request.problem.analysis);
    let task =
        Task { program, analysis, properties: &goals.properties, outcome: goals.outcome, theory: logic::theory::RUNS };
    let findings = runs::prove(task, limits, request.budget);
    let is_proved = |goal| findings.of(goal).is_some_and(|finding| finding.proof().is_some());
    let status = |index| if is_proved(Some(index)) { Status::Holds(Reason::Theorem(THEOREM)) } else { Status::Open };
    // With `choice` or inputs, there is no single ultimate model to compute.
    let outcome = match is_proved(None) {
        true if program.choices.is_empty() && program.environment.words.is_empty() => consequences(THEOREM, request),
        true => Some(Knowledge { outcome: Status::Holds(Reason::Theorem(THEOREM)), ..Knowledge::default() }),
        false => None,
    };
    Knowledge {
        properties: (0..program.properties.len()).map(status).collect(),
        figures: SearchStatistics { solver_calls: findings.queries, ..SearchStatistics::default() },
        findings: vec![findings],
        ..outcome.unwrap_or_default()
    }
}
