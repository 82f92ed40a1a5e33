//! Races the lead search (the main exhaustive search) with one search for each independent key
//! ([`keys`]).
//!
//! Each part may do the work of a request. At the first that needs more, the job ends, and it
//! starts that part over when it is due again.

pub(super) mod parts;

use super::lead_search::show_progress;
use super::lead_search::{LEAD_SEARCH, justifies_early_end};
use crate::knowledge::{Evidence, KnownStatus, StopReason, UltimateModel};
use crate::parallel::{UnitUpdate, with_queue};
use crate::plan::JobKind;
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::simplify::keys::{self, Part, lift};
use crate::task::{LARGE_SEARCH, Task};
use dedalus::program::{Feature, Program};
use parts::{PartResult, PartSearches, PartSummary};
use semantics::budget::{Bound, Budget};
use semantics::mechanism::Mechanism;
use tracing::info;

/// [`keys::split`] tests the features of the task, which has fewer than the problem.
pub(super) const KEY_SEARCH: JobKind = JobKind {
    name: keys::NAME,
    mechanism: Mechanism::IndependentKeys,
    create: |_| Box::<KeySearch>::default(),
    ..LEAD_SEARCH
};

/// A key can consist of this many columns, since a part is split again.
const MAX_SPLITS: usize = 2;

#[derive(Default)]
struct KeySearch {
    has_split: bool,
    /// The parts that still need a search. None are left if the job has given up.
    open: Vec<Part>,
    /// The parts in which all goals hold.
    verified: Vec<(Part, PartSummary)>,
}

impl Job<'_> for KeySearch {
    fn is_ready(&mut self, request: &JobRequest<'_, '_>) -> bool {
        let Some(task) = request.task_to_race() else { return false };
        if !self.has_split && can_use_parts(task) {
            self.has_split = true;
            let choices = task.choices.unwrap_or_default();
            self.open = keys::split(task.program, choices, task.options.reductions, request.budget);
        }
        !self.open.is_empty()
    }

    fn advance(
        &mut self,
        request: &JobRequest<'_, '_>,
        resources: &mut Resources<'_>,
    ) -> JobReport {
        let Some(task) = request.task else { return JobReport::default() };
        let mut work = 0;

        for result in search_parts(&self.open, task, request, resources) {
            let summary = match result {
                Ok(summary) => summary,
                Err(evidence) => {
                    work += evidence.statistics.local_steps as usize;
                    // A part shows only one contested fact, whereas a small search lists them all.
                    if evidence.outcome.fails() && request.clock.work < LARGE_SEARCH / 4 {
                        break;
                    }
                    self.open.clear();
                    return JobReport::new(refutation(&evidence, task), work);
                }
            };
            work += summary.statistics.local_steps as usize;
            if summary.is_verified {
                self.verified.push((self.open.remove(0), summary));
            }
        }
        if !self.open.is_empty() {
            return JobReport::new(JobResult::Nothing, work);
        }

        info!(parts = self.verified.len(), "dropping the lead search: all keys are verified");
        JobReport::new(JobResult::Finished(combine(&self.verified, task)), work)
    }
}

/// Returns whether results for the parts would tell all that a task asks.
fn can_use_parts(task: &Task<'_>) -> bool {
    let lacks_models = task.options.lists_all_models() && !has_single_model(task);

    // The parts leave out interleavings, so they count as a reduction.
    task.options.reductions.uses(Mechanism::IndependentKeys)
        && task.wanted_run.is_none()
        && split_count(task) < MAX_SPLITS
        && !lacks_models
}

/// Returns how often the original program was split by keys to get that of a task.
fn split_count(task: &Task<'_>) -> usize {
    task.simplifications.iter().filter(|&&name| name == keys::NAME).count()
}

/// Returns whether confluence means that all runs have the same ultimate model.
fn has_single_model(task: &Task<'_>) -> bool {
    let program = task.program;
    task.choices.is_none() && !program.has(Feature::Inputs) && program.faults.crashes == 0
}

/// Searches the parts in parallel. Returns the results up to the first that is not verified.
fn search_parts(
    parts: &[Part],
    task: &Task<'_>,
    request: &JobRequest<'_, '_>,
    resources: &mut Resources<'_>,
) -> Vec<PartResult> {
    let searches = PartSearches { parts, task, plan: request.plan };
    let budget = Budget { max_states: task.budget.max_states, ..request.limits() };

    with_queue(&searches, &budget, &resources.storage.remote_workers(), |queue| {
        if task.program.is_self_contained() {
            (0..parts.len()).for_each(|index| queue.offer(index));
        }

        let mut results = Vec::new();
        for index in 0..parts.len() {
            results.push(queue.take(&index, &mut |update| show(update, request, resources)));
            if !matches!(results[index], Ok(PartSummary { is_verified: true, .. })) {
                break;
            }
        }
        results
    })
}

/// Keeps the progress line alive. It counts the states of the lead search, as an answer would.
fn show(update: UnitUpdate, request: &JobRequest<'_, '_>, resources: &mut Resources<'_>) {
    if let UnitUpdate::Progress(part) = update {
        show_progress(request.lead.progress.after(0, part.transitions), request, resources);
    }
}

fn is_verified(evidence: &Evidence, task: &Task<'_>) -> bool {
    let lacks_models = task.options.lists_all_models() && !evidence.models_complete;
    evidence.stop_reason.is_none()
        && evidence.properties.iter().all(KnownStatus::holds)
        && (task.is_about_safety() || (evidence.outcome.holds() && !lacks_models))
}

fn needs_more_work(evidence: &Evidence) -> bool {
    let is_refuted = evidence.has_violation() || evidence.outcome.fails();
    evidence.bound() == Some(Bound::Transitions) && !is_refuted
}

/// Returns what follows from a part that cannot be verified.
fn refutation(of_part: &Evidence, task: &Task<'_>) -> JobResult {
    let choices = task.choices.unwrap_or_default().to_vec();
    let program = Program { choices, ..task.program.clone() };
    let mut evidence = lift::counterexamples(&program, of_part, &task.budget);

    if !task.is_for_verdict() || !justifies_early_end(&evidence, task) {
        info!("giving up on independent keys, because one of them cannot be verified");
        return JobResult::Nothing;
    }
    evidence.statistics = of_part.statistics;
    evidence.record_stop(StopReason::Dismissed);
    JobResult::Dismissed(evidence)
}

/// Returns the evidence about a task whose parts are all verified.
fn combine(parts: &[(Part, PartSummary)], task: &Task<'_>) -> Evidence {
    let mut evidence = Evidence::open(task.program);
    evidence.properties.fill(KnownStatus::EXPLORED);
    evidence.outcome = KnownStatus::EXPLORED;
    for (_, of_part) in parts.iter().rev() {
        evidence.statistics = evidence.statistics.followed_by(of_part.statistics);
    }

    // A fact that inputs or choices can change in a part may still be certain in the program.
    if parts.iter().any(|(_, of_part)| of_part.certain.is_none()) {
        return evidence;
    }

    let mut model = UltimateModel::new();
    for (part, of_part) in parts {
        model.extend(of_part.certain.iter().flatten().flat_map(|fact| part.with_images(fact)));
    }
    evidence.certain = Some(model.iter().cloned().collect());

    if task.choices.is_none() {
        // This is the model of the runs in which no node crashes.
        evidence.models = vec![model];
        evidence.models_found = 1;
        evidence.models_complete = has_single_model(task);
    }
    evidence
}
