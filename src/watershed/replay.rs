//! Replays a schedule with the reference evaluator.

use crate::Error;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{LocatedFact, Program, Property, PropertyKind};
use dedalus::schedule::{Schedule, parse};
use semantics::StepRecord;
use semantics::budget::{Bound, Budget};
use semantics::replay::{ImpossibleStep, LassoError, LassoRun, check_lasso, replay};
use semantics::simulate::Impossible;
use semantics::violation::{check_violation, violating_part};

/// A schedule and the result of its replay.
pub struct Replayed {
    /// What the schedule is supposed to prove, in words.
    pub claim: String,
    pub schedule: Schedule,
    pub records: Vec<StepRecord>,
    pub fact: Option<LocatedFact>,
    /// The first property whose witness is the whole run, with the index of the step after which it
    /// is.
    pub property: Option<(Property, usize)>,
    /// The run, if it is fair.
    pub lasso: Option<LassoRun>,
    /// The facts that violate a property, or the property if it is violated because there is no
    /// fact.
    pub violations: Vec<String>,
    /// The facts that show `reachable` properties.
    pub reached: Vec<String>,
    /// Why the schedule does not prove the claim.
    pub failure: Option<Diagnostic>,
}

/// Why a replay has no result.
pub enum Stop {
    Wrong(Box<Diagnostic>),
    Bound(Bound),
}

/// Replays a schedule without a claim. It must be possible and, if it has a loop, a fair run.
pub fn alone(program: &Program, schedule: &Schedule, budget: &Budget) -> Result<Replayed, Stop> {
    let records = replay(program, schedule, budget).map_err(|step| stop(program, &step))?;
    let mut violations = Vec::new();
    let mut reached = Vec::new();
    let mut shown = None;
    for declared in &program.properties {
        let property = &declared.as_searched();
        let part = match violating_part(program, schedule, property, budget) {
            Ok(Some(part)) => part,
            // A property that cannot be evaluated must not look as if it held.
            Err(step @ ImpossibleStep { why: Impossible::Observe(_), .. }) => {
                return Err(stop(program, &step));
            }
            // If the loop cannot be repeated, `check_lasso` says why.
            Ok(None) | Err(_) => continue,
        };
        let checked = check_violation(program, &part, property, budget);
        let whole = checked.as_ref().ok().filter(|found| found.records.len() == records.len());
        shown = shown.or(whole.map(|found| (*declared, found.at)));
        match checked {
            Ok(example) if declared.kind == PropertyKind::Reachable => {
                reached.extend(example.facts)
            }
            Ok(violation)
                if violation.facts.is_empty() || program.helpers.contains(&property.relation) =>
            {
                violations.push(program.show_property(property))
            }
            Ok(violation) => violations.extend(violation.facts),
            Err(_) => {}
        }
    }
    // A limit must not look like the absence of a violation.
    budget.check().map_err(Stop::Bound)?;
    let (claim, lasso, failure) = if schedule.cycle.is_empty() {
        ("a possible run", None, None)
    } else {
        match check_lasso(program, schedule, budget) {
            Ok(lasso) => ("a fair run", Some(lasso), None),
            Err(LassoError::Impossible(step)) => return Err(stop(program, &step)),
            Err(error) => ("a fair run", None, Some(error.diagnostic(program))),
        }
    };
    let schedule = schedule.clone();
    Ok(Replayed {
        claim: claim.to_string(),
        schedule,
        records,
        fact: None,
        property: shown,
        lasso,
        violations,
        reached,
        failure,
    })
}

/// Returns why a step is impossible: a limit was reached, or the schedule or the program has a
/// mistake.
pub fn stop(program: &Program, step: &ImpossibleStep) -> Stop {
    step.why.bound().map_or_else(|| Stop::Wrong(Box::new(step.diagnostic(program))), Stop::Bound)
}

/// Parses a schedule. It may be empty only if the initial state violates a property.
pub fn read_schedule(program: &Program, name: &str, text: &str) -> Result<Schedule, Error> {
    let fails_at_start = |property: &Property| {
        check_violation(program, &Schedule::default(), &property.as_searched(), &Budget::default())
            .is_ok()
    };
    let schedule = parse::parse(program, name, text)?;
    if schedule.steps().next().is_none() && !program.properties.iter().any(fails_at_start) {
        let error = Diagnostic::new(
            codes::EMPTY_SCHEDULE,
            format!("expected a schedule in `{name}`, found no step"),
        );
        return Err(error
            .help("a step names a node and the messages that it receives: `n1 ; s{m(#s, a)}`")
            .into());
    }
    Ok(schedule)
}
