//! The lead search: the exhaustive search that drives the scheduler's clock.
//!
//! It is the only search that pauses, and the only one that is saved in checkpoints or distributed
//! over machines.
//!
//! While it works, it can raise an *alarm*: it has reached a state that appears to violate a
//! property ([`SearchProgress::violates_invariant`]). It returns its counterexamples only when it
//! ends, so we may *dismiss* it (end it early) to get them sooner. Because a search can have more
//! runs than the program, the alarm may turn out to be false, and then the search has to start
//! over.

use crate::exhaustive::{ExhaustiveSearch, initial_state};
use crate::growth::GrowthWatch;
use crate::knowledge::{Evidence, StopReason};
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, LeadStatus, Resources};
use crate::plan::{JobKind, JobMethod, StopCondition};
use crate::simplify::keys;
use crate::task::{LARGE_SEARCH, OutcomeDetail, ProgramArena, Task, TaskAim};
use explorer::driver::Storage;
use search::explore::SearchProgress;
use semantics::budget::Bound;
use semantics::mechanism::Mechanism;
use tracing::info;

/// Supports every feature, because its last resort is the reference search.
pub(super) const LEAD_SEARCH: JobKind = JobKind {
    name: "search",
    mechanism: Mechanism::Search,
    method: JobMethod::Search,
    supports: |_| true,
    create: |programs| {
        Box::new(LeadSearch {
            programs,
            search: None,
            ignores_alarms_until: 0,
            growth: GrowthWatch::default(),
        })
    },
};

/// Even if one violation is enough for the plan, a search with several goals goes on until it has
/// this many states, since it may decide the others in a moment.
const MIN_STATES_TO_DISMISS: usize = 1 << 9;

/// After a false alarm, the next search ignores alarms until it has done this many times the work
/// that was lost.
const FALSE_ALARM_BACKOFF: usize = 8;

struct LeadSearch<'d> {
    programs: &'d ProgramArena,
    /// `None` before the first request, and after a false alarm.
    search: Option<ExhaustiveSearch<'d>>,
    /// The work that the search must have done before an alarm can end it.
    ignores_alarms_until: usize,
    growth: GrowthWatch,
}

/// The search was dismissed because of an alarm, but has no counterexample.
struct FalseAlarm;

impl<'d> Job<'d> for LeadSearch<'d> {
    fn is_ready(&mut self, request: &JobRequest<'_, 'd>) -> bool {
        request.task.is_some()
    }

    fn advance(
        &mut self,
        request: &JobRequest<'_, 'd>,
        resources: &mut Resources<'_>,
    ) -> JobReport {
        let Some(task) = request.task else { return JobReport::default() };
        if self.search.is_none()
            && let Some(evidence) = initial_state::check(task)
        {
            info!("skipping the search: the initial state has a violation or cannot be evaluated");
            let result = JobResult::Dismissed(evidence);
            return JobReport { result, work: 0, stages: vec!["initial state"] };
        }

        let search =
            self.search.get_or_insert_with(|| ExhaustiveSearch::new(task.clone(), self.programs));
        let work_before = search.work;
        let result = run_until_tick(search, task, self.ignores_alarms_until, request, resources);
        let work = search.work - work_before;
        let mut stages = task.simplifications.clone();
        stages.extend(search.algorithms.iter().map(|algorithm| algorithm.name()));

        let result = match result {
            Ok(JobResult::Paused(status)) => {
                let facts = search.seen_facts();
                let growing = self.growth.growing_counter(request.problem, search.work, facts);
                JobResult::Paused(LeadStatus { growing, ..status })
            }
            Ok(result) => result,
            Err(FalseAlarm) => {
                info!(
                    lost_work = search.work,
                    "restarting the search, because an apparent violation was not real"
                );
                self.ignores_alarms_until = FALSE_ALARM_BACKOFF * search.work.max(1);
                self.search = None;
                JobResult::Paused(LeadStatus::default())
            }
        };
        JobReport { result, work, stages }
    }

    fn dismiss(&mut self, resources: &mut Resources<'_>) -> Option<Evidence> {
        if !self.has_alarm() {
            return None;
        }
        Some(self.search.as_mut()?.dismiss(&mut resources.storage))
    }

    fn can_work_ahead(&self, resources: &Resources<'_>) -> bool {
        matches!(resources.storage, Storage::Memory) && !self.has_alarm()
    }
}

impl LeadSearch<'_> {
    fn has_alarm(&self) -> bool {
        self.search.as_ref().is_some_and(|search| search.progress.violates_invariant)
    }
}

/// Continues a search until it has done the requested work, or until it ends.
fn run_until_tick(
    search: &mut ExhaustiveSearch<'_>,
    task: &Task<'_>,
    ignores_alarms_until: usize,
    request: &JobRequest<'_, '_>,
    resources: &mut Resources<'_>,
) -> Result<JobResult, FalseAlarm> {
    // A head start sets the clock of the racing searches ahead, so that they are due as soon as
    // this one has begun.
    let pauses_at_once = task.options.head_start > 0 && search.work == 0;
    let work = if pauses_at_once { request.work.min(1) } else { request.work };
    let pause_at = search.work + work;

    while search.work < pause_at {
        if has_overdrawn_share(search, task) {
            let mut evidence = search.dismiss(&mut resources.storage);
            if evidence.stop_reason == Some(StopReason::Dismissed) {
                evidence.stop_reason = Some(StopReason::Bound(Bound::Transitions));
            }
            return Ok(JobResult::Finished(evidence));
        }

        let progress = search.progress;
        let has_alarm = progress.violates_invariant && search.work >= ignores_alarms_until;
        let dismiss = has_alarm && should_end_at_alarm(task, request.plan.until, progress);
        let Some(evidence) = search.step(&mut resources.storage, dismiss) else {
            show_progress(search.progress, request, resources);
            continue;
        };

        if !dismiss {
            return Ok(JobResult::Finished(evidence));
        }
        info!(states = progress.states, "dismissed the search to confirm an apparent violation");
        if justifies_early_end(&evidence, task) || task.budget.check().is_err() {
            return Ok(JobResult::Dismissed(evidence));
        }
        return Err(FalseAlarm);
    }

    Ok(JobResult::Paused(LeadStatus {
        algorithm: search.algorithms.last().copied(),
        progress: search.progress,
        statistics: search.statistics(),
        restored_work: search.restored_work,
        growing: None,
    }))
}

/// Returns whether the search of one [key](keys) has taken far more than its share. That share is
/// its limit on transitions, which does not count the evaluation of steps.
fn has_overdrawn_share(search: &ExhaustiveSearch<'_>, task: &Task<'_>) -> bool {
    const MAX_WORK_PER_TRANSITION: usize = 2;
    task.simplifications.contains(&keys::NAME)
        && search.work / MAX_WORK_PER_TRANSITION > task.budget.max_transitions
}

/// Returns whether a search of this size should end at an alarm, instead of finishing its other
/// goals.
fn should_end_at_alarm(task: &Task<'_>, until: StopCondition, progress: SearchProgress) -> bool {
    let TaskAim::Verdict { goal_count } = task.aim else { return false };
    match until {
        StopCondition::Refuted | StopCondition::Violated | StopCondition::AllDecided
            if goal_count == 1 =>
        {
            true
        }
        StopCondition::Refuted | StopCondition::Violated => {
            progress.states >= MIN_STATES_TO_DISMISS
        }
        // The other goals will need a new search, which only pays off if this one is large.
        StopCondition::AllDecided | StopCondition::AllContested => {
            progress.transitions >= LARGE_SEARCH
        }
    }
}

/// Returns whether an incomplete search has found enough to end its task: a runtime error, a
/// violation, or a divergence if no further outcomes are wanted.
pub(super) fn justifies_early_end(evidence: &Evidence, task: &Task<'_>) -> bool {
    evidence.has_runtime_error()
        || evidence.has_violation()
        || (evidence.outcome.fails() && task.options.detail == OutcomeDetail::Verdict)
}

/// Displays the progress of a search, added to that of the earlier tasks. The user hears only of
/// confirmed violations, not of alarms.
pub(super) fn show_progress(
    progress: SearchProgress,
    request: &JobRequest<'_, '_>,
    resources: &mut Resources<'_>,
) {
    let earlier = &request.known.statistics;
    let total = progress.after(earlier.states, earlier.transitions);
    (resources.watch)(SearchProgress {
        violates_invariant: request.known.has_violation(),
        ..total
    });
}
