//! Races the lead search (the main exhaustive search) for invariants with a liveness search in
//! which messages last, so that each can arrive any number of times.
//!
//! That search can join states that differ only in their messages. It wins by orders of magnitude
//! for gossip and for quorums of replies, but loses just as clearly for other programs, and the
//! rules do not tell us which it will be. So it gets a steady share, and pauses in between.

use super::lead_search::{LEAD_SEARCH, justifies_early_end, show_progress};
use crate::exhaustive::ExhaustiveSearch;
use crate::knowledge::{Evidence, KnownStatus, StopReason};
use crate::plan::JobKind;
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::simplify::{relaxation, simplified};
use crate::task::{Algorithm, ProgramArena, Task};
use dedalus::program::{Program, RelationId, Rule, RuleKind};
use explorer::driver::Storage;
use semantics::mechanism::Mechanism;
use tracing::info;

pub(super) const REPEATING_SEARCH: JobKind = JobKind {
    name: "lasting messages",
    mechanism: Mechanism::LastingMessages,
    create: |programs| Box::new(RepeatingSearch { programs, race: Race::NotStarted }),
    ..LEAD_SEARCH
};

/// The search usually wins if nodes only gossip, so it then gets this many shares.
const GOSSIP_FACTOR: usize = 6;

struct RepeatingSearch<'d> {
    programs: &'d ProgramArena,
    race: Race<'d>,
}

enum Race<'d> {
    NotStarted,
    Running {
        search: Box<ExhaustiveSearch<'d>>,
        /// The work of all requests so far.
        allowed_work: usize,
        /// Whether the program has lost the order of its channels or timers.
        is_relaxed: bool,
    },
    Lost,
}

impl<'d> Job<'d> for RepeatingSearch<'d> {
    fn is_ready(&mut self, request: &JobRequest<'_, 'd>) -> bool {
        let Some(task) = request.task_to_race() else { return false };
        if matches!(self.race, Race::NotStarted) {
            self.race = start(task, self.programs);
        }
        matches!(self.race, Race::Running { .. })
    }

    fn advance(
        &mut self,
        request: &JobRequest<'_, 'd>,
        resources: &mut Resources<'_>,
    ) -> JobReport {
        let (Some(task), Race::Running { search, allowed_work, is_relaxed }) =
            (request.task, &mut self.race)
        else {
            return JobReport::default();
        };

        let work_before = search.work;
        *allowed_work += request.work * if only_gossips(task.program) { GOSSIP_FACTOR } else { 1 };
        while search.work < *allowed_work {
            let dismiss = search.progress.violates_invariant;
            if let Some(evidence) = search.step(&mut Storage::Memory, dismiss) {
                let work = search.work - work_before;
                let result = assess(evidence, task, *is_relaxed);
                self.race = Race::Lost;
                return JobReport::new(result, work);
            }
            show_progress(request.lead.progress.after(0, search.work), request, resources);
        }
        JobReport::new(JobResult::Nothing, search.work - work_before)
    }

    fn can_work_ahead(&self, _: &Resources<'_>) -> bool {
        true
    }
}

fn start<'d>(task: &Task<'d>, programs: &'d ProgramArena) -> Race<'d> {
    let program = task.program;
    if !task.is_about_safety() || program.message_relations().is_empty() {
        return Race::Lost;
    }

    let mut task = task.for_race();
    let relaxed = relaxation::candidates_for_safety(program).into_iter().next();
    let is_relaxed = relaxed.is_some();
    if let Some(relaxed) = relaxed {
        task.program = programs.alloc(relaxed);
        task = simplified(task, programs);
    }

    task.algorithm = Algorithm::Repeating;
    let search = Box::new(ExhaustiveSearch::new(task, programs));
    Race::Running { search, allowed_work: 0, is_relaxed }
}

/// Returns whether each kind of message is gossip: it is resent in every step or on a periodic
/// timer, and its contents depend on earlier messages of its kind.
fn only_gossips(program: &Program) -> bool {
    let sending = || program.rules_of_kind(RuleKind::Async);
    let events = |rule: &Rule| Vec::from_iter(rule.reads().filter(|&id| program.is_event(id)));
    let is_periodic = |timer: RelationId| {
        let mut setting = sending().filter(|rule| rule.head.relation == timer);
        program.is_timer(timer) && setting.any(|rule| events(rule).iter().all(|&id| id == timer))
    };

    let is_gossip = |rule: &Rule| {
        rule.negative.is_empty()
            && events(rule).into_iter().all(is_periodic)
            && program.cone_of_influence(rule.reads())[rule.head.relation]
    };

    let mut messages =
        sending().map(|rule| rule.head.relation).filter(|&id| program.is_message(id));
    messages.all(|id| sending().any(|rule| rule.head.relation == id && is_gossip(rule)))
}

fn assess(mut evidence: Evidence, task: &Task<'_>, is_relaxed: bool) -> JobResult {
    if evidence.stop_reason.is_none() && evidence.properties.iter().all(KnownStatus::holds) {
        info!("dropping the lead search, because the one with lasting messages has overtaken it");
        return JobResult::Finished(evidence);
    }

    // The search has replayed its runs, but only on its own program.
    if !is_relaxed && justifies_early_end(&evidence, task) {
        if !evidence.has_runtime_error() {
            evidence.stop_reason = Some(StopReason::Dismissed);
        }
        return JobResult::Dismissed(evidence);
    }
    info!("giving up on the search with lasting messages");
    JobResult::Nothing
}
