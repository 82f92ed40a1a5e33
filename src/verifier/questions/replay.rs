//! Replays a schedule with the reference evaluator.

mod answer;

pub use answer::{MAX_LISTED, ReplayAnswer};

use crate::Error;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{LocatedFact, Program, Property, PropertyKind};
use dedalus::schedule::{Schedule, parse};
use semantics::StepRecord;
use semantics::budget::{Bound, Budget};
use semantics::replay::{ImpossibleStep, LassoError, LassoRun, check_lasso, replay};
use semantics::simulate::StepError;
use semantics::violation::{check_violation, violating_part};

/// A schedule and the result of its replay.
pub struct ReplayedSchedule {
    /// What the schedule is supposed to prove, in words.
    pub claim: String,
    /// The schedule that was replayed.
    pub schedule: Schedule,
    /// What happened in each step.
    pub records: Vec<StepRecord>,
    /// The contested fact, if the schedule is one of the two runs of a divergence.
    pub fact: Option<LocatedFact>,
    /// The first property that the whole run violates (or reaches) but no shorter part of it, with
    /// the index of the violating step.
    pub property: Option<(Property, usize)>,
    /// The run, if it is fair.
    pub lasso: Option<LassoRun>,
    /// The facts that violate a property. The property itself is listed instead if a missing fact
    /// or a generated one violates it.
    pub violations: Vec<String>,
    /// The properties that the run violates.
    pub violated: Vec<Property>,
    /// The facts that show `reachable` properties.
    pub reached: Vec<String>,
    /// Why the schedule does not prove the claim.
    pub failure: Option<Diagnostic>,
}

/// Why a replay has no result.
pub enum ReplayStop {
    /// The schedule has an impossible step, or a rule fails with a runtime error.
    Wrong(Box<Diagnostic>),
    /// A limit was reached.
    Bound(Bound),
}

/// Replays a schedule that comes without a claim, and evaluates all properties on it. If it has a
/// loop that is not a fair run, [`ReplayedSchedule::failure`] says why.
///
/// # Errors
/// Fails if a step is impossible, or if a limit is reached.
pub fn replay_without_claim(
    program: &Program,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<ReplayedSchedule, ReplayStop> {
    let has_loop = !schedule.cycle.is_empty();
    let claim = if has_loop { "a fair run" } else { "a possible run" };
    let mut replayed = ReplayedSchedule {
        claim: claim.to_string(),
        schedule: schedule.clone(),
        records: replay(program, schedule, budget).map_err(|step| stop_reason(program, &step))?,
        fact: None,
        property: None,
        lasso: None,
        violations: Vec::new(),
        violated: Vec::new(),
        reached: Vec::new(),
        failure: None,
    };

    for property in &program.properties {
        replayed.evaluate_property(program, property, budget)?;
    }
    // A limit must not look like the absence of a violation.
    budget.check().map_err(ReplayStop::Bound)?;

    if has_loop {
        match check_lasso(program, schedule, budget) {
            Ok(lasso) => replayed.lasso = Some(lasso),
            Err(LassoError::Impossible(step)) => return Err(stop_reason(program, &step)),
            Err(error) => replayed.failure = Some(error.diagnostic(program)),
        }
    }
    Ok(replayed)
}

impl ReplayedSchedule {
    /// Records the facts with which the run violates a property, or reaches a `reachable` one.
    fn evaluate_property(
        &mut self,
        program: &Program,
        declared: &Property,
        budget: &Budget,
    ) -> Result<(), ReplayStop> {
        // An example of `reachable r` is a violation of `never r`.
        let property = &declared.as_searched();
        let part = match violating_part(program, &self.schedule, property, budget) {
            Ok(Some(part)) => part,
            // A property that cannot be evaluated must not look as if it held.
            Err(step @ ImpossibleStep { why: StepError::Observe(_), .. }) => {
                return Err(stop_reason(program, &step));
            }
            // If the loop cannot be repeated, `check_lasso` says why.
            Ok(None) | Err(_) => return Ok(()),
        };
        let Ok(violation) = check_violation(program, &part, property, budget) else {
            return Ok(());
        };

        let needs_whole_run = violation.records.len() == self.records.len();
        if needs_whole_run && self.property.is_none() {
            self.property = Some((*declared, violation.at));
        }

        if declared.kind == PropertyKind::Reachable {
            self.reached.extend(violation.facts);
            return Ok(());
        }

        self.violated.push(*declared);
        if violation.facts.is_empty() || program.is_helper(property.relation) {
            self.violations.push(program.show_property(property));
        } else {
            self.violations.extend(violation.facts);
        }
        Ok(())
    }
}

/// Returns why a step is impossible: a limit was reached, or the schedule or the program has a
/// mistake.
pub fn stop_reason(program: &Program, step: &ImpossibleStep) -> ReplayStop {
    match step.why.bound() {
        Some(bound) => ReplayStop::Bound(bound),
        None => ReplayStop::Wrong(Box::new(step.diagnostic(program))),
    }
}

/// Parses a schedule. Diagnostics use `name` as the name of its file.
///
/// # Errors
/// Fails if the text is invalid, or if it has no step although the initial state neither violates
/// nor reaches a property.
pub fn read_schedule(program: &Program, name: &str, text: &str) -> Result<Schedule, Error> {
    let fails_at_start = |property: &Property| {
        check_violation(program, &Schedule::default(), &property.as_searched(), &Budget::default())
            .is_ok()
    };
    let schedule = parse::parse(program, name, text)?;
    if schedule.steps().next().is_none() && !program.properties.iter().any(fails_at_start) {
        let message = format!("expected a schedule in `{name}`, found no step");
        let help = "a step names a node and the messages that it receives: `n1 ; s{m(#s, a)}`";
        return Err(Diagnostic::new(codes::EMPTY_SCHEDULE, message).help(help).into());
    }
    Ok(schedule)
}
