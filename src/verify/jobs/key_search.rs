//! Races the lead search (the main exhaustive search) with one search for each independent key
//! ([`keys`]).
//!
//! Each part may do the work of a request. One that needs more starts over when the job is due
//! again, whereas the results of the others are kept.

use super::lead_search::{LEAD_SEARCH, justifies_early_end};
use crate::knowledge::{Evidence, KnownStatus, StopReason, UltimateModel};
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::plan::{JobKind, Plan};
use crate::problem::Problem;
use crate::scheduler::{SchedulerContext, search_without_replay};
use crate::simplify::keys::{self, Part, lift};
use crate::task::Task;
use dedalus::program::{Feature, Program};
use semantics::budget::{Bound, Budget};
use semantics::threads::Threads;
use tracing::{info, info_span};

/// [`keys::split`] tests the features of the task, which has fewer than the problem.
pub const KEY_SEARCH: JobKind =
    JobKind { name: keys::NAME, create: |_| Box::<KeySearch>::default(), ..LEAD_SEARCH };

/// This many parts go first, to find out whether the work is enough for the others.
const PILOT_PARTS: usize = 2;

/// A key can consist of this many columns, since a part is split again.
const MAX_SPLITS: usize = 2;

#[derive(Default)]
struct KeySearch {
    has_split: bool,
    /// The parts that still need a search. None are left if the job has given up.
    open: Vec<Part>,
    /// The parts in which all goals hold.
    verified: Vec<(Part, Evidence)>,
}

impl Job<'_> for KeySearch {
    fn is_ready(&mut self, request: &JobRequest<'_, '_>) -> bool {
        let Some(task) = request.task_to_race() else { return false };
        if !self.has_split && can_use_parts(task) {
            self.has_split = true;
            self.open = keys::split(task.program, task.options.reductions, request.budget);
        }
        !self.open.is_empty()
    }

    fn advance(&mut self, request: &JobRequest<'_, '_>, _: &mut Resources<'_>) -> JobReport {
        let Some(task) = request.task else { return JobReport::default() };
        let mut work = 0;

        for wave_size in [PILOT_PARTS, usize::MAX] {
            let wave: Vec<Part> = self.open.drain(..wave_size.min(self.open.len())).collect();
            let results = search_parts(&wave, task, request);
            work +=
                results.iter().map(|result| result.statistics.local_steps as usize).sum::<usize>();

            let mut unfinished = Vec::new();
            for (part, evidence) in wave.into_iter().zip(results) {
                if is_verified(&evidence, task) {
                    self.verified.push((part, evidence));
                } else if needs_more_work(&evidence) {
                    unfinished.push(part);
                } else {
                    self.open.clear();
                    return JobReport::new(refutation(&evidence, task), work);
                }
            }
            if !unfinished.is_empty() {
                self.open.splice(..0, unfinished);
                return JobReport::new(JobResult::Nothing, work);
            }
        }

        info!(parts = self.verified.len(), "dropping the lead search: all keys are verified");
        JobReport::new(JobResult::Finished(combine(&self.verified, task)), work)
    }
}

/// Returns whether results for the parts would tell all that a task asks.
fn can_use_parts(task: &Task<'_>) -> bool {
    let splits = task.simplifications.iter().filter(|&&name| name == keys::NAME).count();
    let lacks_models = task.options.lists_all_models() && !has_single_model(task);

    // Like persistent sets, the parts leave out the interleavings of independent steps.
    task.options.reductions.persistent
        && task.wanted_run.is_none()
        && splits < MAX_SPLITS
        && !lacks_models
}

/// Returns whether confluence means that all runs have the same ultimate model.
fn has_single_model(task: &Task<'_>) -> bool {
    let program = task.program;
    task.choices.is_none() && !program.has(Feature::Inputs) && program.faults.crashes == 0
}

/// Searches the parts in parallel, each with all the searches of the plan.
fn search_parts(parts: &[Part], task: &Task<'_>, request: &JobRequest<'_, '_>) -> Vec<Evidence> {
    let mut task = task.clone();
    task.simplifications.push(keys::NAME);
    task.budget = Budget {
        max_states: task.budget.max_states,
        threads: Threads::default(),
        ..request.limits()
    };

    let plan = request.plan;
    let mut results = vec![Evidence::default(); parts.len()];
    request.budget.threads.share(&mut results, |index, result| {
        *result = search_part(Task { program: &parts[index].program, ..task.clone() }, plan);
    });
    results
}

fn search_part(task: Task<'_>, plan: Plan) -> Evidence {
    let _span = info_span!("part").entered();
    let analysis = analysis::analyze(task.program);
    let problem = Problem::new(task.program, &analysis);
    let budget = task.budget.clone();
    search_without_replay(&problem, plan, Some(task), SchedulerContext::new(&budget, &mut |_| ()))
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
fn combine(parts: &[(Part, Evidence)], task: &Task<'_>) -> Evidence {
    let mut evidence = Evidence::open(task.program);
    evidence.properties.fill(KnownStatus::EXPLORED);
    evidence.outcome = KnownStatus::EXPLORED;
    for (_, of_part) in parts.iter().rev() {
        evidence.statistics = evidence.statistics.followed_by(of_part.statistics);
    }

    // A fact that inputs or choices can change in a part may still be certain in the program.
    let is_exact = |of_part: &Evidence| of_part.certain.is_some() && of_part.chosen.is_empty();
    if !parts.iter().all(|(_, of_part)| is_exact(of_part)) {
        return evidence;
    }

    let mut model = UltimateModel::new();
    for (part, of_part) in parts {
        model.extend(of_part.certain.iter().flatten().flat_map(|fact| part.with_images(fact)));
    }
    evidence.certain = Some(model.iter().cloned().collect());
    if has_single_model(task) {
        evidence.models = vec![model];
        evidence.models_found = 1;
        evidence.models_complete = true;
    }
    evidence
}
