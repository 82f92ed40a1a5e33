//! The interface between the scheduler and a job, which gets a [`JobRequest`] whenever it is due
//! and returns a [`JobReport`].

use super::{JobMethod, Plan, WorkClock};
use crate::knowledge::{Evidence, Knowledge, KnownStatus, StopReason};
use crate::other_instances::OtherInstances;
use crate::problem::{Goal, Goals, InputDomain, Problem};
use crate::statistics::SearchStatistics;
use crate::task::{Algorithm, ProgramArena, Task};
use classifier::infinite::Counter;
use dedalus::program::feature::SupportsFeature;
use explorer::driver::Storage;
use search::explore::SearchProgress;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use std::fmt;

/// The description of a job, by which a plan refers to it.
#[derive(Clone, Copy)]
pub struct JobKind {
    /// The name that `-v` prints. Rows with the same name belong to one job.
    pub name: &'static str,
    /// What switches it off.
    pub mechanism: Mechanism,
    /// How it gets its results.
    pub method: JobMethod,
    /// The features that it supports. It is off for a program with any other.
    pub supports: SupportsFeature,
    /// Creates the job, which can keep the programs that it derives in the arena.
    pub(crate) create: for<'d> fn(&'d ProgramArena) -> Box<dyn Job<'d> + 'd>,
}

impl fmt::Debug for JobKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// One way to decide goals. A job owns its state, and knows nothing about other jobs.
///
/// `'d` is the duration of one call of [`crate::decide`].
pub(crate) trait Job<'d>: Send {
    /// Returns whether the job has something to do. If not, its share waits for a later round.
    fn is_ready(&mut self, request: &JobRequest<'_, 'd>) -> bool;

    /// Does about [`JobRequest::work`] units of work.
    fn advance(&mut self, request: &JobRequest<'_, 'd>, resources: &mut Resources<'_>)
    -> JobReport;

    /// Ends a paused search that is no longer needed, if it may hold a counterexample, and returns
    /// what it has found. Such a search must not work ahead, since that could drop it unseen.
    fn dismiss(&mut self, _: &mut Resources<'_>) -> Option<Evidence> {
        None
    }

    /// Returns whether another thread can do [`Self::advance`] before it is the job's turn. That
    /// must then depend on nothing in the request but its task, its work and the status of the lead
    /// search, and on no resources. It must check the budget of the task, which can cancel it.
    fn can_work_ahead(&self, _: &Resources<'_>) -> bool {
        false
    }
}

/// What a job is asked to do.
#[derive(Debug, Clone, Copy)]
pub(crate) struct JobRequest<'r, 'd> {
    pub problem: &'d Problem<'d>,
    pub plan: Plan,
    pub known: &'r Knowledge,
    /// What the searches are working on.
    pub task: Option<&'r Task<'d>>,
    /// How far the lead search (the exhaustive search that drives the clock) has got with that
    /// task.
    pub lead: LeadStatus,
    pub clock: WorkClock,
    /// The amount of work to do now.
    pub work: usize,
    /// The limits of the user, which a job must check while it works.
    pub budget: &'d Budget,
}

impl<'r, 'd> JobRequest<'r, 'd> {
    /// Returns the task, if another search should race the lead search on it now. That search must
    /// have begun, because it tests the initial state. And once it seems to have found a violation,
    /// a race would only delay it.
    pub(crate) fn task_to_race(&self) -> Option<&'r Task<'d>> {
        let is_open = self.lead.has_begun() && !self.lead.progress.violates_invariant;
        if is_open { self.task } else { None }
    }

    /// Returns the limits of the user, with no more transitions than [`Self::work`].
    pub(crate) fn limits(&self) -> Budget {
        Budget {
            max_transitions: self.budget.max_transitions.min(self.work),
            ..self.budget.clone()
        }
    }

    /// Returns the goals that are still open.
    pub(crate) fn open_goals(&self) -> Goals {
        self.known.open_among(&self.problem.goals)
    }

    /// Returns the goals that a proof could still decide. If the problem is about all instances,
    /// these include the goals that a search has shown for only one. They never include a
    /// `reachable` property.
    pub(crate) fn unproved_goals(&self) -> Goals {
        let JobRequest { problem, known, .. } = self;
        let needs_proof = |goal| {
            let status = known.status(goal);
            status.is_open()
                || (status == KnownStatus::EXPLORED && problem.inputs == InputDomain::Any)
        };

        let mut goals = problem.goals.clone();
        goals.retain(|goal| match goal {
            // A contested fact rules out confluence, even before we have the two runs for it.
            Goal::Outcome => known.contested.is_empty() && needs_proof(goal),
            Goal::Property(_) => !goal.is_reachability(&problem.program) && needs_proof(goal),
        });
        goals
    }

    /// Returns whether a search has shown that this instance is confluent, which was the only goal,
    /// and the plan now wants a proof that all instances are.
    pub(crate) fn should_generalize(&self) -> bool {
        let JobRequest { problem, plan, known, clock, .. } = self;
        let is_only_goal = problem.goals.outcome && problem.goals.properties.is_empty();
        let has_single_outcome =
            known.outcome == KnownStatus::EXPLORED && !known.may_have_chosen_facts();
        plan.generalizes && clock.has_ended && is_only_goal && has_single_outcome
    }
}

/// The state of the lead search while it is paused.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct LeadStatus {
    /// The algorithm that it is using, or `None` if it has not started.
    pub algorithm: Option<Algorithm>,
    pub progress: SearchProgress,
    /// What an answer says about it if it is dismissed now.
    pub statistics: SearchStatistics,
    /// The part of its work that came from a checkpoint.
    pub restored_work: usize,
    /// A counter that it has just seen [growing](crate::growth).
    pub growing: Option<Counter>,
}

impl LeadStatus {
    /// Returns whether it has worked on the current task.
    pub(crate) fn has_begun(&self) -> bool {
        self.algorithm.is_some()
    }

    /// Returns its result if it is dismissed without an alarm. That ignores what it has done since
    /// this status, on another thread.
    pub(crate) fn dismissal(&self) -> Evidence {
        let stop_reason = Some(StopReason::Dismissed);
        Evidence { statistics: self.statistics, stop_reason, ..Evidence::default() }
    }
}

/// What a job may change apart from its own state.
pub(crate) struct Resources<'c> {
    /// Where the lead search keeps its states.
    pub storage: Storage<'c>,
    /// Displays progress.
    pub watch: &'c mut dyn FnMut(SearchProgress),
}

/// What a job has done for one request.
#[derive(Debug, Default)]
pub(crate) struct JobReport {
    pub result: JobResult,
    /// The work that it took. A job that cannot count its work reports 0.
    pub work: usize,
    /// The simplifications and algorithms that it went through, for `-v`.
    pub stages: Vec<&'static str>,
}

impl JobReport {
    /// Creates a report without stages.
    pub(crate) fn new(result: JobResult, work: usize) -> JobReport {
        JobReport { result, work, stages: Vec::new() }
    }
}

/// What a job has found, which also tells the scheduler how to treat it.
#[derive(Debug, Default)]
pub(crate) enum JobResult {
    #[default]
    Nothing,
    /// Evidence about the problem. The scheduler replays its runs and audits its proofs.
    Evidence(Evidence),
    /// The lead search has reached the next tick, or is about to start over.
    Paused(LeadStatus),
    /// Evidence about the task, from a search that is complete or has reached a limit.
    Finished(Evidence),
    /// Evidence about the task, from a search that has stopped early. Another search follows if
    /// goals remain.
    Dismissed(Evidence),
    /// Results for other instances of the program.
    Elsewhere(OtherInstances),
}

impl JobResult {
    /// Names the variant for the log.
    pub(crate) fn label(&self) -> &'static str {
        match self {
            JobResult::Nothing => "nothing",
            JobResult::Evidence(_) => "evidence",
            JobResult::Paused(_) => "paused",
            JobResult::Finished(_) => "finished the task",
            JobResult::Dismissed(_) => "ended the task early",
            JobResult::Elsewhere(_) => "tried other instances",
        }
    }
}
