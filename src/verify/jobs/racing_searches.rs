//! Searches that race the lead search (the main exhaustive search) on its task, because they
//! occasionally finish much sooner.
//!
//! A racing search starts over each time that it is due, with more work than before. So it holds no
//! memory in between, and if it never wins, it costs only a fixed share of the time.

use super::lead_search::{LEAD_SEARCH, justifies_early_end, show_progress};
use crate::exhaustive::ExhaustiveSearch;
use crate::knowledge::{Evidence, KnownStatus, StopReason};
use crate::plan::JobKind;
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::simplify::relaxation;
use crate::task::{Algorithm, ProgramArena, Task};
use dedalus::program::Program;
use explorer::driver::Storage;
use semantics::budget::{Bound, Budget};
use semantics::mechanism::Mechanism;
use tracing::info;

/// Searches with fewer restrictions or rules, which can only show that all goals hold
/// ([`relaxation`]).
pub(super) const RELAXED_SEARCH: JobKind = JobKind {
    name: "relaxed search",
    mechanism: Mechanism::RelaxedSearch,
    create: |programs| Box::new(RacingSearch::new(Strategy::Relaxed, programs)),
    ..LEAD_SEARCH
};

/// Searches without reductions. The liveness search lets a resent message arrive any number of
/// times, which occasionally makes it far larger than this search, or even infinite.
pub(super) const REFERENCE_SEARCH: JobKind = JobKind {
    name: "reference search",
    mechanism: Mechanism::RacingReference,
    create: |programs| Box::new(RacingSearch::new(Strategy::Reference, programs)),
    ..LEAD_SEARCH
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Strategy {
    /// Search a program with more runs, whose counterexamples therefore do not count.
    Relaxed,
    /// Search the same program with [`Algorithm::Reference`].
    Reference,
}

struct RacingSearch<'d> {
    strategy: Strategy,
    programs: &'d ProgramArena,
    /// The variants of the lead search's task that may still win.
    variants: Vec<Task<'d>>,
    /// The algorithm that the lead search used when the variants were chosen.
    lead_algorithm: Option<Algorithm>,
}

/// What one attempt at a variant means for the race.
enum Attempt {
    /// This result ends the task.
    Won(Box<JobResult>),
    /// The variant gets another attempt when the job is due again.
    NeedsMoreWork,
    /// More work would not help.
    Hopeless { reason: &'static str },
}

impl<'d> Job<'d> for RacingSearch<'d> {
    fn is_ready(&mut self, request: &JobRequest<'_, 'd>) -> bool {
        let Some(task) = request.task_to_race() else { return false };
        let Some(lead_algorithm) = request.lead.algorithm else { return false };

        // Neither strategy can compare outcomes up to choices.
        if task.choices.is_none() && self.lead_algorithm != Some(lead_algorithm) {
            self.lead_algorithm = Some(lead_algorithm);
            self.variants = self.choose_variants(task, lead_algorithm);
        }
        !self.variants.is_empty()
    }

    fn advance(
        &mut self,
        request: &JobRequest<'_, 'd>,
        resources: &mut Resources<'_>,
    ) -> JobReport {
        let mut total_work = 0;
        for variant in std::mem::take(&mut self.variants) {
            let (attempt, work) = self.attempt(&variant, request, resources);
            total_work += work;
            match attempt {
                Attempt::Won(result) => {
                    info!("dropping the lead search, because a racing search has overtaken it");
                    return JobReport::new(*result, total_work);
                }
                Attempt::NeedsMoreWork => self.variants.push(variant),
                Attempt::Hopeless { reason } => info!(reason, "giving up on a racing search"),
            }
        }
        JobReport::new(JobResult::Nothing, total_work)
    }
}

impl<'d> RacingSearch<'d> {
    fn new(strategy: Strategy, programs: &'d ProgramArena) -> Self {
        RacingSearch { strategy, programs, variants: Vec::new(), lead_algorithm: None }
    }

    fn choose_variants(&self, task: &Task<'d>, lead_algorithm: Algorithm) -> Vec<Task<'d>> {
        match self.strategy {
            Strategy::Relaxed => relaxed_programs(task)
                .into_iter()
                .map(|program| Task { program: self.programs.alloc(program), ..task.clone() })
                .collect(),
            Strategy::Reference if lead_algorithm == Algorithm::Liveness => {
                vec![Task { algorithm: Algorithm::Reference, ..task.clone() }]
            }
            Strategy::Reference => Vec::new(),
        }
    }

    /// Searches a variant from the start, with the work of a request. Also returns the work done.
    fn attempt(
        &self,
        variant: &Task<'d>,
        request: &JobRequest<'_, 'd>,
        resources: &mut Resources<'_>,
    ) -> (Attempt, usize) {
        let budget = Budget { max_states: variant.budget.max_states, ..request.limits() };
        let mut search = ExhaustiveSearch::new(Task { budget, ..variant.clone() }, self.programs);
        let ends_at_violation = variant.is_for_verdict() || self.strategy == Strategy::Relaxed;

        let attempt = loop {
            let has_fallen_back =
                search.algorithms.ends_with(&[Algorithm::Safety, Algorithm::Liveness]);
            if has_fallen_back {
                break Attempt::Hopeless { reason: "the safety search cannot handle it" };
            }

            let is_over_budget = search.work > request.work;
            let has_found_enough = ends_at_violation && search.progress.violates_invariant;
            let dismiss = is_over_budget || has_found_enough;
            if let Some(evidence) = search.step(&mut Storage::Memory, dismiss) {
                break match self.strategy {
                    Strategy::Relaxed => assess_relaxed(evidence, variant),
                    Strategy::Reference => assess_reference(evidence, variant),
                };
            }
            show_progress(request.lead.progress.after(0, search.work), request, resources);
        };
        (attempt, search.work)
    }
}

/// Returns the relaxed programs that are worth trying for a task.
fn relaxed_programs(task: &Task<'_>) -> Vec<Program> {
    match task.algorithm {
        Algorithm::Safety => relaxation::candidates_for_safety(task.program),
        // A run of a relaxed program need not be a run of the original.
        _ if task.wanted_run.is_some() => Vec::new(),
        _ => relaxation::promising_candidates(task.program, task.options.reductions),
    }
}

/// A relaxed search wins only if it is complete and all goals hold.
fn assess_relaxed(evidence: Evidence, task: &Task<'_>) -> Attempt {
    let lacks_models = task.options.lists_all_models() && !evidence.models_complete;
    let is_outcome_settled = match task.algorithm {
        // Such a task does not ask about the outcome.
        Algorithm::Safety | Algorithm::Repeating => true,
        Algorithm::Liveness | Algorithm::Reference => evidence.outcome.holds() && !lacks_models,
    };
    let all_properties_hold = evidence.properties.iter().all(KnownStatus::holds);
    if evidence.stop_reason.is_none() && is_outcome_settled && all_properties_hold {
        return Attempt::Won(Box::new(JobResult::Finished(evidence)));
    }

    if evidence.has_violation() || !evidence.contested.is_empty() {
        return Attempt::Hopeless { reason: "the relaxed program has a counterexample" };
    }
    match evidence.stop_reason {
        Some(StopReason::Dismissed | StopReason::Bound(Bound::Transitions)) => {
            Attempt::NeedsMoreWork
        }
        _ => Attempt::Hopeless { reason: "it leaves a goal open, and not for lack of work" },
    }
}

/// The reference search wins if it decides everything, or finds an error or a counterexample.
fn assess_reference(mut evidence: Evidence, task: &Task<'_>) -> Attempt {
    let decides_everything = evidence.stop_reason.is_none()
        && evidence.undecided.is_empty()
        && !evidence.has_open_property();
    if decides_everything || evidence.has_runtime_error() {
        return Attempt::Won(Box::new(JobResult::Finished(evidence)));
    }

    if task.is_for_verdict() && justifies_early_end(&evidence, task) {
        // The answer must not report this job's share as if it were a limit of the user.
        evidence.stop_reason = Some(StopReason::Dismissed);
        return Attempt::Won(Box::new(JobResult::Dismissed(evidence)));
    }
    Attempt::NeedsMoreWork
}
