//! Races the lead search on a [relaxed](relaxation) program, which has more runs but often fewer
//! states. Its counterexamples therefore do not count. It pauses between its turns.

use super::lead_search::{LEAD_SEARCH, show_progress};
use crate::exhaustive::ExhaustiveSearch;
use crate::knowledge::{Evidence, KnownStatus};
use crate::plan::JobKind;
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::simplify::relaxation;
use crate::task::{Algorithm, ProgramArena, Task};
use dedalus::program::Program;
use explorer::driver::Storage;
use semantics::mechanism::Mechanism;
use tracing::info;

/// Searches with fewer restrictions or rules, which can only show that all goals hold
/// ([`relaxation`]).
pub(super) const RELAXED_SEARCH: JobKind = JobKind {
    name: "relaxed search",
    mechanism: Mechanism::RelaxedSearch,
    create: |programs| {
        Box::new(RelaxedSearch { programs, variants: Vec::new(), lead_algorithm: None })
    },
    ..LEAD_SEARCH
};

struct RelaxedSearch<'d> {
    programs: &'d ProgramArena,
    /// The variants of the lead search's task that may still win.
    variants: Vec<Variant<'d>>,
    /// The algorithm that the lead search used when the variants were chosen.
    lead_algorithm: Option<Algorithm>,
}

/// A relaxed task with its paused search.
struct Variant<'d> {
    task: Task<'d>,
    search: ExhaustiveSearch<'d>,
    /// The work of all its turns so far.
    allowed_work: usize,
}

/// What one turn of a variant means for the race.
enum Attempt {
    /// This result ends the task.
    Won(Box<JobResult>),
    /// The variant continues when the job is due again.
    NeedsMoreWork,
    /// More work would not help.
    Hopeless { reason: &'static str },
}

impl<'d> Job<'d> for RelaxedSearch<'d> {
    fn is_ready(&mut self, request: &JobRequest<'_, 'd>) -> bool {
        let Some(task) = request.task_to_race() else { return false };
        let Some(lead_algorithm) = request.lead.algorithm else { return false };

        // A relaxed search cannot compare outcomes up to choices.
        if task.choices.is_none() && self.lead_algorithm != Some(lead_algorithm) {
            self.lead_algorithm = Some(lead_algorithm);
            self.variants = self.choose_variants(task);
        }
        !self.variants.is_empty()
    }

    fn advance(
        &mut self,
        request: &JobRequest<'_, 'd>,
        resources: &mut Resources<'_>,
    ) -> JobReport {
        let mut total_work = 0;
        for mut variant in std::mem::take(&mut self.variants) {
            let work_before = variant.search.work;
            let attempt = variant.advance(request, resources);
            total_work += variant.search.work - work_before;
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

    fn can_work_ahead(&self, _: &Resources<'_>) -> bool {
        true
    }
}

impl<'d> RelaxedSearch<'d> {
    fn choose_variants(&self, task: &Task<'d>) -> Vec<Variant<'d>> {
        let with_program = |program| {
            let task = Task { program: self.programs.alloc(program), ..task.for_race() };
            let search = ExhaustiveSearch::new(task.clone(), self.programs);
            Variant { task, search, allowed_work: 0 }
        };
        relaxed_programs(task).into_iter().map(with_program).collect()
    }
}

impl Variant<'_> {
    /// Continues the search with the work of a request.
    fn advance(&mut self, request: &JobRequest<'_, '_>, resources: &mut Resources<'_>) -> Attempt {
        let Variant { task, search, allowed_work } = self;
        *allowed_work += request.work;
        while search.work < *allowed_work {
            if search.algorithms.ends_with(&[Algorithm::Safety, Algorithm::Liveness]) {
                return Attempt::Hopeless { reason: "the safety search cannot handle it" };
            }

            let dismiss = search.progress.violates_invariant;
            if let Some(evidence) = search.step(&mut Storage::Memory, dismiss) {
                return assess_relaxed(evidence, task);
            }
            show_progress(request.lead.progress.after(0, search.work), request, resources);
        }
        Attempt::NeedsMoreWork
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
    Attempt::Hopeless { reason: "it leaves a goal open" }
}
