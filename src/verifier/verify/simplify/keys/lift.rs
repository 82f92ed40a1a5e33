//! Turns the counterexamples of a part into counterexamples of the whole program.
//!
//! We take the same steps, deliver the messages of other keys only where they block a channel, and
//! let everything else arrive at the end. That can change what the part does, so each result is
//! replayed, and dropped if it shows nothing.

use crate::knowledge::{DivergentRuns, Evidence, KnownStatus, StopReason};
use dedalus::program::{Program, Property};
use dedalus::schedule::Schedule;
use machine::SimulationEnd;
use semantics::budget::Budget;
use semantics::divergence::check_divergence;
use semantics::replay::LassoRun;
use semantics::violation::violating_part;
use witness::unblock::deliver_blocking_messages;

/// We give up on a run that has no fair loop after this many steps.
const MAX_STEPS: usize = 1 << 12;

/// Returns evidence about `program`, with those counterexamples of a part that could be lifted.
/// A run that ends with a runtime error counts as one.
pub(crate) fn counterexamples(program: &Program, of_part: &Evidence, budget: &Budget) -> Evidence {
    let budget = &Budget { max_transitions: MAX_STEPS, ..budget.clone() };
    let mut evidence = Evidence::open(program);

    for (index, property) in program.properties.iter().enumerate() {
        if let Some(run) = of_part.properties[index].counterexample()
            && let Some(lifted) = violation(program, property, run, budget)
        {
            evidence.properties[index] = KnownStatus::Fails(lifted);
        }
    }

    if let Some(runs) = of_part.outcome.counterexample()
        && let Some(lifted) = divergence(program, runs, budget)
    {
        evidence.contested = vec![lifted.fact.clone()];
        evidence.outcome = KnownStatus::Fails(lifted);
    }

    if let Some(StopReason::RuntimeError { schedule, .. }) = &of_part.stop_reason
        && let Ok(lifted) = deliver_blocking_messages(program, schedule.clone(), budget)
    {
        evidence.stop_reason = StopReason::from_failing_run(program, &lifted);
    }
    evidence
}

fn violation(
    program: &Program,
    property: &Property,
    run: &Schedule,
    budget: &Budget,
) -> Option<Schedule> {
    let lifted = if property.kind.is_eventual() {
        let (schedule, _) = fair_run(program, run, budget)?;
        schedule
    } else {
        deliver_blocking_messages(program, run.clone(), budget).ok()?
    };
    violating_part(program, &lifted, property, budget).ok()?
}

fn divergence(program: &Program, runs: &DivergentRuns, budget: &Budget) -> Option<DivergentRuns> {
    let (holds, holding) = fair_run(program, &runs.holds, budget)?;
    let (lacks, lacking) = fair_run(program, &runs.lacks, budget)?;
    check_divergence(program, &runs.fact, &holding, &lacking).ok()?;

    // Whether two runs with faults are compared depends on the runs without.
    if holding.has_faults() && lacking.has_faults() {
        return None;
    }
    Some(DivergentRuns { fact: runs.fact.clone(), holds, lacks })
}

/// Follows the stem of a run, and then continues in rounds until there is a fair loop.
fn fair_run(program: &Program, run: &Schedule, budget: &Budget) -> Option<(Schedule, LassoRun)> {
    let stem = deliver_blocking_messages(program, run.clone(), budget).ok()?.stem;
    let run = machine::finish(program, &stem, budget);
    match run.end {
        SimulationEnd::Closed(lasso) => Some((run.schedule, lasso)),
        _ => None,
    }
}
