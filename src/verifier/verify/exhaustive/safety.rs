//! Starts the safety search ([`explorer::safety`]), and turns its result into evidence.

use crate::knowledge::{Evidence, KnownStatus, StopReason};
use crate::statistics::SearchStatistics;
use crate::task::Task;
use dedalus::program::{Feature, Program};
use dedalus::schedule::Schedule;
use explorer::driver::{Driver, ResumableSearch as _, SearchEnd, Storage};
use explorer::safety::SafetySearch;
use search::system::SearchStop;
use semantics::budget::{Bound, Budget};
use semantics::violation::violating_part;
use stepper::system::local::windows::Window;
use witness::unblock::deliver_blocking_messages;

/// Starts the search for a task, which must be [about safety](Task::is_about_safety).
pub(super) fn start<'d>(
    task: &Task<'d>,
    windows: &[Window],
    storage: &mut Storage<'_>,
) -> Driver<SafetySearch<'d>> {
    let Task { program, options, budget, .. } = task;
    let mut search = SafetySearch::new(program, &budget.search_share(), options.reductions);
    if options.is_large {
        search = search.as_if_large();
    }
    let checkpoint_identity = (program, options, windows);
    Driver::new(search.with_windows(windows), &checkpoint_identity, storage)
}

pub(super) fn statistics(search: &SafetySearch<'_>) -> SearchStatistics {
    SearchStatistics::of_tables(
        search.progress(),
        search.moves(),
        search.searches,
        search.savings(),
    )
}

/// A counterexample of the search does not replay.
pub(super) struct SpuriousRun;

/// Returns what a search has found.
pub(super) fn evidence(
    task: &Task<'_>,
    mut search: SafetySearch<'_>,
    end: SearchEnd,
) -> Result<Evidence, SpuriousRun> {
    let program = task.program;
    let budget = &task.budget.with_grace_period();
    let statistics = statistics(&search);
    let mut evidence =
        Evidence { statistics, stop_reason: StopReason::from_end(end), ..Evidence::open(program) };

    let may_be_spurious = program.has(Feature::Fifo);
    for (index, property) in program.properties.iter().enumerate() {
        match find_run(&mut search, Some(index), program, budget) {
            Ok(Some(run)) if may_be_spurious => {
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
        Err(SearchStop::Limit(bound)) => Err(bound),
        // The search has taken these steps, so only the copies in an unrolled loop can be too many.
        Err(SearchStop::NeedsFallback(_)) => Err(Bound::Copies),
    }
}
