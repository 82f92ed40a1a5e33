//! Starts the safety search ([`explorer::safety`]), and turns its result into evidence.

use crate::knowledge::{Evidence, KnownStatus, StopReason};
use crate::statistics::SearchStatistics;
use crate::task::Task;
use dedalus::program::{Feature, Program};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use explorer::driver::{Driver, ResumableSearch as _, SearchEnd, Storage};
use explorer::safety::SafetySearch;
use search::system::TransitionError;
use semantics::budget::{Bound, Budget};
use semantics::simulate::{Simulation, StepError};
use semantics::violation::violating_part;
use std::collections::VecDeque;

/// Starts the search for a task, which must be [about safety](Task::is_about_safety).
pub fn start<'d>(task: &Task<'d>, storage: &mut Storage<'_>) -> Driver<SafetySearch<'d>> {
    let search =
        SafetySearch::new(task.program, &task.budget.search_share(), task.options.reductions);
    let checkpoint_identity = (task.program, task.options);
    Driver::new(search, &checkpoint_identity, storage)
}

/// A counterexample of the search does not replay.
pub struct SpuriousRun;

/// Returns what a search has found.
pub fn evidence(
    task: &Task<'_>,
    mut search: SafetySearch<'_>,
    end: SearchEnd,
) -> Result<Evidence, SpuriousRun> {
    let program = task.program;
    let budget = &task.budget.with_grace_period();
    let statistics = SearchStatistics::of_tables(
        search.progress(),
        search.moves(),
        search.searches,
        search.savings(),
    );
    let mut evidence =
        Evidence { statistics, stop_reason: StopReason::from_end(end), ..Evidence::open(program) };

    for (index, property) in program.properties.iter().enumerate() {
        match find_run(&mut search, Some(index), program, budget) {
            // Only with ordered channels can a run be spurious, so only then is it tested here.
            Ok(Some(run)) if program.has(Feature::Fifo) => {
                match violating_part(program, &run, property, budget) {
                    Ok(Some(prefix)) => evidence.properties[index] = KnownStatus::Fails(prefix),
                    Ok(None) => return Err(SpuriousRun),
                    Err(step) => {
                        let reason = StopReason::from_replay(&run, &step).ok_or(SpuriousRun)?;
                        evidence.record_stop(reason);
                    }
                }
            }
            Ok(Some(run)) => evidence.properties[index] = KnownStatus::Fails(run),
            Ok(None) if end == SearchEnd::Complete => {
                evidence.properties[index] = KnownStatus::EXPLORED
            }
            Ok(None) => {}
            Err(bound) => evidence.record_stop(StopReason::Bound(bound)),
        }
    }

    let run_to_error = find_run(&mut search, None, program, budget);
    match run_to_error {
        Ok(Some(run)) => {
            let error = StopReason::from_failing_run(program, &run).ok_or(SpuriousRun)?;
            evidence.stop_reason = Some(error);
        }
        Ok(None) => {}
        Err(bound) => evidence.record_stop(StopReason::Bound(bound)),
    }

    if evidence.is_too_large() && !evidence.has_violation() {
        evidence.profile = search.profile().map(Box::new);
    }
    Ok(evidence)
}

/// Returns a run that violates the property with this index, if the search has found one. Without a
/// `property`, returns a run to a runtime error.
fn find_run(
    search: &mut SafetySearch<'_>,
    property: Option<usize>,
    program: &Program,
    budget: &Budget,
) -> Result<Option<Schedule>, Bound> {
    match search.counterexample(property, budget) {
        Ok(Some(run)) if program.has(Feature::Fifo) => {
            deliver_blocking_messages(program, run, budget).map(Some)
        }
        Ok(run) => Ok(run),
        Err(TransitionError::Bound(bound)) => Err(bound),
        Err(TransitionError::RuntimeError { .. }) => {
            panic!("internal error: a step of the tables fails when it is taken again")
        }
    }
}

/// Adds the deliveries that a run lacks on ordered channels.
///
/// A search leaves out messages that do not matter to it, such as *dead* ones, which can no longer
/// have an effect. A real run must still deliver them before any later one on the same channel.
pub fn deliver_blocking_messages(
    program: &Program,
    run: Schedule,
    budget: &Budget,
) -> Result<Schedule, Bound> {
    let mut simulation = Simulation::new(program, budget);
    let mut stem = Vec::new();
    let mut remaining = VecDeque::from(run.stem);
    while let Some(step) = remaining.pop_front() {
        budget.check()?;
        match simulation.deliver(&step) {
            Ok(_) => stem.push(step),
            Err(StepError::OutOfOrder { earlier, from, .. }) => {
                // Deliver the earlier message first, and then try this step again.
                let blocking = Delivered { fact: earlier, from: Some(from), copies: 1 };
                let delivery = ScheduledStep::new(step.node, [blocking]);
                remaining.push_front(step);
                remaining.push_front(delivery);
            }
            Err(_) => {
                // The replay will report why this step fails.
                stem.push(step);
                break;
            }
        }
    }
    Ok(Schedule { stem, cycle: Vec::new() })
}
