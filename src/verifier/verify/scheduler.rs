//! The one loop that decides a problem.
//!
//! Each *round* goes through the plan's table of shares, and runs every job that is due
//! ([`crate::plan`] defines these terms). The lead search comes last, and works until the next tick
//! of the clock. When the [`Agenda`] has no task left for it, the other jobs get one last round.
//!
//! With several threads, the searches of a round work [`ahead`] of their turn.
//!
//! `WATERSHED_LOG=info` shows each job's work, and why a search was dismissed or restarted.

mod ahead;

use crate::agenda::Agenda;
use crate::answer::{JobSummary, ProblemAnswer, RuntimeFailure};
use crate::confirm::{Replays, audit_proofs};
use crate::knowledge::{Evidence, Knowledge, KnownStatus, StopReason};
use crate::other_instances::OtherInstances;
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, LeadStatus, Resources};
use crate::plan::{JobKind, JobMethod, Plan, WorkClock, WorkShare};
use crate::problem::{Goal, Problem};
use crate::task::{ProgramArena, Task, TaskEnd};
use ahead::{Turn, TurnsAhead};
pub use explorer::driver::Storage;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use semantics::mechanism::Mechanism;
use std::collections::BTreeMap;
use tracing::{debug, info};

/// The limits that can end the process in the middle of a job, so that only an [interim
/// answer](SchedulerContext::on_interim) is left.
pub const SUDDEN_LIMITS: [Bound; 3] = [Bound::Time, Bound::Memory, Bound::Interrupt];

/// What the caller provides for deciding a problem: limits, storage and callbacks.
pub struct SchedulerContext<'c> {
    /// The limits that the user has set.
    pub budget: &'c Budget,
    /// Where the lead search keeps its states.
    pub storage: Storage<'c>,
    /// Receives the progress of searches. Here, [`SearchProgress::violates_invariant`] means that a
    /// violation was found and replayed.
    pub watch: &'c mut dyn FnMut(SearchProgress),
    /// Receives the answer so far whenever more is known and the work goes on, so that the caller
    /// has something to print if one of the [`SUDDEN_LIMITS`] ends the process.
    pub on_interim: Option<&'c mut dyn FnMut(&ProblemAnswer)>,
}

impl<'c> SchedulerContext<'c> {
    /// Creates the context for a search in the memory of this process.
    pub fn new(budget: &'c Budget, watch: &'c mut dyn FnMut(SearchProgress)) -> Self {
        SchedulerContext { budget, storage: Storage::Memory, watch, on_interim: None }
    }
}

/// Decides the goals of a problem in this process.
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in a reachable step.
///
/// # Panics
/// Panics if a run does not replay, or if two jobs contradict each other. That is an internal
/// error, and better than a wrong verdict.
pub fn decide(
    problem: &Problem<'_>,
    plan: Plan,
    budget: &Budget,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<ProblemAnswer, Box<RuntimeFailure>> {
    decide_in(problem, plan, SchedulerContext::new(budget, watch)).map(|(answer, _)| answer)
}

/// Like [`decide`], in a given context. Also returns what jobs have found in other instances, which
/// only `prove` tries.
///
/// # Errors
/// Returns the same errors as [`decide`].
///
/// # Panics
/// Panics like [`decide`].
pub fn decide_in(
    problem: &Problem<'_>,
    plan: Plan,
    context: SchedulerContext<'_>,
) -> Result<(ProblemAnswer, OtherInstances), Box<RuntimeFailure>> {
    let programs = ProgramArena::default();
    let mut scheduler = Scheduler::new(problem, plan, &programs, context);
    scheduler.run();
    scheduler.finish()
}

/// Tries to decide a problem without searching: runs those theorems and proofs of a plan that are
/// due at the time `clock`. Returns an answer only if all goals hold.
pub fn decide_by_rules(
    problem: &Problem<'_>,
    plan: Plan,
    clock: WorkClock,
    budget: &Budget,
) -> Option<ProblemAnswer> {
    let programs = ProgramArena::default();
    let watch = &mut |_| ();
    let mut scheduler =
        Scheduler::new(problem, plan, &programs, SchedulerContext::new(budget, watch));
    scheduler.rows.retain(|row| matches!(row.kind.method, JobMethod::Theorem | JobMethod::Proof));
    scheduler.clock = clock;
    scheduler.run_round();

    let (answer, _) = scheduler.finish().ok()?;
    if answer.verdict.is_positive() { Some(answer) } else { None }
}

/// Returns what the searches of a plan find, without replaying it. With `task`, they work on that
/// instead of the goals.
pub(crate) fn search_without_replay(
    problem: &Problem<'_>,
    plan: Plan,
    task: Option<Task<'_>>,
    context: SchedulerContext<'_>,
) -> Evidence {
    let programs = ProgramArena::default();
    let mut scheduler = Scheduler::new(problem, plan.searches_only(), &programs, context);
    scheduler.replays = None;
    if let Some(task) = task {
        scheduler.agenda.set_only_task(task);
    }
    scheduler.run();
    scheduler.known.into_evidence()
}

/// A row of the table of shares.
#[derive(Clone, Copy)]
struct Row {
    kind: JobKind,
    share: WorkShare,
    /// The time at which the share was last used.
    last_used: Option<usize>,
}

impl Row {
    fn is_lead(&self) -> bool {
        matches!(self.share, WorkShare::Lead)
    }

    fn is_search(&self) -> bool {
        self.kind.method == JobMethod::Search
    }
}

/// Returns the rows of those jobs that the plan allows and that support the program.
fn enabled_rows(problem: &Problem<'_>, plan: Plan) -> Vec<Row> {
    let mut rows = Vec::new();
    for &(kind, share) in plan.shares {
        if kind.method > plan.max_method || !plan.mechanisms().contains(kind.mechanism) {
            continue;
        }
        if problem.program.is_supported_by(kind.supports) {
            rows.push(Row { kind, share, last_used: None });
        } else {
            debug!(job = kind.name, "skipping a job that does not support the program's features");
        }
    }
    rows
}

/// Jobs by their names.
type Jobs<'d> = BTreeMap<&'static str, Box<dyn Job<'d> + 'd>>;

struct Scheduler<'d, 'c> {
    problem: &'d Problem<'d>,
    plan: Plan,
    programs: &'d ProgramArena,
    budget: &'d Budget,
    resources: Resources<'c>,
    on_interim: Option<&'c mut dyn FnMut(&ProblemAnswer)>,

    rows: Vec<Row>,
    /// The jobs that have been due so far, except during their turns.
    jobs: Jobs<'d>,
    summaries: Vec<JobSummary>,

    agenda: Agenda<'d>,
    clock: WorkClock,
    lead: LeadStatus,
    /// The work of the lead search on all tasks, which can be ahead of the clock.
    lead_work: usize,
    /// The part of `lead_work` that went into earlier tasks.
    lead_work_before_task: usize,
    /// The work of all searches that have raced the lead search.
    racing_work: usize,
    /// The states of the lead searches that other searches have replaced.
    abandoned_states: usize,

    known: Knowledge,
    /// `None` if no verdict follows, so that runs need no replay.
    replays: Option<Replays>,
    elsewhere: OtherInstances,
    /// Whether more is known than `on_interim` has seen.
    has_news: bool,
}

impl<'d, 'c: 'd> Scheduler<'d, 'c> {
    fn new(
        problem: &'d Problem<'d>,
        plan: Plan,
        programs: &'d ProgramArena,
        context: SchedulerContext<'c>,
    ) -> Self {
        let SchedulerContext { budget, storage, watch, on_interim } = context;
        Scheduler {
            problem,
            plan,
            programs,
            budget,
            resources: Resources { storage, watch },
            on_interim,
            rows: enabled_rows(problem, plan),
            jobs: BTreeMap::new(),
            summaries: Vec::new(),
            agenda: Agenda::new(problem, plan, programs, budget),
            clock: WorkClock::default(),
            lead: LeadStatus::default(),
            lead_work: 0,
            lead_work_before_task: 0,
            racing_work: 0,
            abandoned_states: 0,
            known: Knowledge::new(Evidence::open(&problem.program)),
            replays: Some(Replays::default()),
            elsewhere: OtherInstances::default(),
            has_news: false,
        }
    }

    /// The main loop.
    fn run(&mut self) {
        loop {
            let had_task = self.run_round();
            if !had_task {
                break;
            }
            let next_tick = self.clock.next_tick();
            if self.lead_work >= next_tick && self.agenda.task().is_some() {
                self.clock.work = next_tick;
            }
        }

        debug!(work = self.lead_work, "nothing is left to search, so the last round begins");
        self.clock = WorkClock { work: self.lead_work, has_ended: true };
        self.run_round();

        // Callers take a search for complete unless a limit has ended it.
        if !self.plan.mechanisms().contains(Mechanism::Search) {
            let stop_reason = Some(StopReason::Bound(Bound::Transitions));
            let program = &self.problem.program;
            self.known.merge(Evidence { stop_reason, ..Evidence::open(program) }, program);
        }
    }

    /// Lets each job that is due do its share. Returns whether the lead search had a task.
    fn run_round(&mut self) -> bool {
        if !self.should_work_ahead() {
            return ahead::with_turns(Vec::new(), self.budget, |none| self.run_rows(none));
        }

        // The reports of this round change the originals.
        let known = self.known.clone();
        let task = self.agenda.task().expect("the lead search has begun").clone();

        let mut turns = Vec::new();
        for (index, row) in self.rows.iter().enumerate() {
            let job = self.jobs.get(row.kind.name);
            if job.is_some_and(|job| job.can_work_ahead(&self.resources))
                && let Some(request) = self.due_request(index, &known, Some(&task))
                && let Some(turn) = turn_if_ready(&mut self.jobs, row.kind, self.programs, request)
            {
                turns.push((index, turn));
            }
        }
        ahead::with_turns(turns, &task.budget, |ahead| self.run_rows(ahead))
    }

    /// Returns whether searches may work ahead in this round, and whether that is worth a thread.
    fn should_work_ahead(&self) -> bool {
        let Budget { threads, memory, max_memory, .. } = self.budget;
        let lead_share = self.clock.next_tick().saturating_sub(self.lead_work);
        self.lead.has_begun()
            && threads.for_work(lead_share).count() > 1
            // The tables of a search can double in its turn, and earlier jobs must not lack memory.
            && memory() <= max_memory / 4
            // Otherwise functions record their arguments, which shows how far each search has got.
            && self.problem.program.is_self_contained()
    }

    /// Goes through the table, and merges each report before the next job is asked for one.
    fn run_rows(&mut self, ahead: &mut TurnsAhead<'_, '_, 'd>) -> bool {
        let mut has_task = false;
        for index in 0..self.rows.len() {
            let row = self.rows[index];
            if row.is_search() && !self.clock.has_ended {
                has_task = self.update_task();
            }
            // An earlier job of this round has ended the task on which these turns are working.
            if !self.lead.has_begun() {
                ahead.cancel();
            }
            if let Some(report) = self.run_job_if_due(index, ahead) {
                self.process_report(row.kind.name, report);
            }
        }
        has_task
    }

    /// Returns the request for the job of the row with this index, if its share is due and wanted.
    fn due_request<'r>(
        &self,
        index: usize,
        known: &'r Knowledge,
        task: Option<&'r Task<'d>>,
    ) -> Option<JobRequest<'r, 'd>> {
        let row = self.rows[index];
        let clock = self.clock_for(row);
        let mut work = row.share.due_work(clock, row.last_used)?;
        // The lead search's share is the total to reach by the next tick.
        if row.is_lead() {
            work = work.saturating_sub(self.lead_work);
        }
        // After a false lemma, work only goes on to find a better counterexample.
        let is_refuted = self.plan.until.stops_at_violation() && known.has_violation();
        if self.reason_to_stop().is_some() || (is_refuted && row.kind.method == JobMethod::Proof) {
            return None;
        }

        let Scheduler { problem, plan, lead, budget, .. } = *self;
        Some(JobRequest { problem, plan, known, task, lead, clock, work, budget })
    }

    /// Runs the job of the row with this index, if its share is due and it has something to do.
    fn run_job_if_due(
        &mut self,
        index: usize,
        ahead: &mut TurnsAhead<'_, '_, 'd>,
    ) -> Option<JobReport> {
        let row = self.rows[index];
        let request = self.due_request(index, &self.known, self.agenda.task())?;
        let turn = if ahead.has(index) {
            None
        } else {
            Some(turn_if_ready(&mut self.jobs, row.kind, self.programs, request)?)
        };

        // The process may end while the job works, so first hand over what is known.
        if self.has_news
            && let Some(on_interim) = &mut self.on_interim
            && let Some(replays) = &mut self.replays
        {
            self.has_news = false;
            on_interim(&interim_answer(self.problem, &self.known, replays, self.budget));
        }

        let (job, report) = match turn {
            Some(turn) => turn.run(&mut self.resources),
            None => ahead.finish(index, &mut self.resources),
        };
        self.jobs.insert(row.kind.name, job);

        self.rows[index].last_used = Some(request.clock.work);
        if row.is_lead() {
            self.lead_work += report.work;
        } else if row.is_search() {
            self.racing_work += report.work;
        }
        Some(report)
    }

    /// Returns the time as the job of a row sees it.
    ///
    /// A *racing search* competes with the lead search on the same task. Its time starts with the
    /// current task, and work that was restored from a checkpoint does not count. Racing searches
    /// are not saved, so each command that resumes would otherwise spend all its time letting them
    /// catch up.
    ///
    /// For the proofs that are retried during a search, the work of racing searches counts too,
    /// because it can take most of the time.
    fn clock_for(&self, row: Row) -> WorkClock {
        if row.kind.method == JobMethod::Proof && matches!(row.share, WorkShare::Retried { .. }) {
            return WorkClock { work: self.clock.work + self.racing_work, ..self.clock };
        }
        let is_racing = row.is_search() && !row.is_lead();
        if !is_racing {
            return self.clock;
        }
        let start = self.lead_work_before_task + self.lead.restored_work;
        let work = self.clock.work.saturating_sub(start) + self.plan.search.head_start;
        WorkClock { work, ..self.clock }
    }

    /// Returns why no job should work any more, in words for the log, or `None` to go on.
    fn reason_to_stop(&self) -> Option<&'static str> {
        if self.elsewhere.refuting().is_some() {
            return Some("another instance refutes a goal");
        }
        self.agenda.reason_to_stop(&self.known, self.clock)
    }

    /// Returns why the current task is no longer needed, or `None` if it still is.
    fn reason_to_dismiss(&self) -> Option<&'static str> {
        self.reason_to_stop().or_else(|| self.agenda.why_outdated(&self.known, self.clock))
    }

    /// Makes sure that the searches work on the goals that are open now, since a search for fewer
    /// goals is often much smaller. Returns whether there is a task.
    fn update_task(&mut self) -> bool {
        let Some(lead_row) = self.rows.iter().find(|row| row.is_lead()) else { return false };
        let name = lead_row.kind.name;

        // Processing the report of the dismissed search ends its task, and so this loop.
        while self.agenda.task().is_some()
            && let Some(reason) = self.reason_to_dismiss()
        {
            info!(reason, states = self.lead.progress.states, "dismissing the search");
            let search = self.jobs.get_mut(name);
            let found = search.and_then(|search| search.dismiss(&mut self.resources));
            let evidence = found.unwrap_or_else(|| self.lead.dismissal());
            self.process_report(name, JobReport::new(JobResult::Dismissed(evidence), 0));
        }

        if self.agenda.task().is_none() && self.reason_to_stop().is_none() {
            self.agenda.start_next_task(&self.known, self.clock);
            if self.agenda.task().is_some() {
                self.known.forget_dismissal();
            }
        }
        self.agenda.task().is_some()
    }

    /// Adds a job's result to what is known, and credits the job with the goals that this decides.
    fn process_report(&mut self, job: &'static str, report: JobReport) {
        let JobReport { result, work, stages } = report;
        let goals = &self.problem.goals;
        let old_statuses: Vec<_> = goals.iter().map(|goal| self.status(goal)).collect();
        info!(job, work, result = result.label(), "the job has returned");
        self.add_result(result);

        for (goal, old_status) in goals.iter().zip(old_statuses) {
            let status = self.status(goal);
            if status != old_status {
                info!(job, ?goal, holds = status.holds(), "the job has decided a goal");
                self.has_news = true;
                self.summary_mut(job).decided.push(goal);
            }
        }

        let summary = self.summary_mut(job);
        summary.work += work;
        for stage in stages {
            if !summary.stages.contains(&stage) {
                summary.stages.push(stage);
            }
        }
    }

    fn add_result(&mut self, result: JobResult) {
        match result {
            JobResult::Nothing => {}
            JobResult::Paused(lead) => {
                self.note_states(lead.progress.states);
                if let Some(counter) = lead.growing
                    && self.known.growing_counter.is_none()
                {
                    self.known.note_growth(counter);
                    self.has_news = true;
                }
                self.lead = lead;
            }
            JobResult::Evidence(mut evidence) => {
                if self.plan.audits_proofs {
                    evidence = audit_proofs(evidence, self.problem, self.budget);
                }
                self.replay_and_merge(evidence);
            }
            JobResult::Finished(evidence) => self.end_task(evidence, TaskEnd::Finished),
            JobResult::Dismissed(evidence) => self.end_task(evidence, TaskEnd::Dismissed),
            JobResult::Elsewhere(instances) => self.elsewhere.merge(instances),
        }
    }

    /// Takes note of the new count of states for the current task. It only drops if another search
    /// has replaced the one that the progress line was showing.
    fn note_states(&mut self, states: usize) {
        if states < self.lead.progress.states {
            self.abandoned_states += self.lead.progress.states;
        }
    }

    /// Returns the summary of a job, which is created on first use.
    fn summary_mut(&mut self, name: &'static str) -> &mut JobSummary {
        let index = match self.summaries.iter().position(|summary| summary.name == name) {
            Some(index) => index,
            None => {
                self.summaries.push(JobSummary { name, ..JobSummary::default() });
                self.summaries.len() - 1
            }
        };
        &mut self.summaries[index]
    }

    /// Returns the status of a goal, counting a counterexample in another instance as a failure.
    fn status(&self, goal: Goal) -> KnownStatus<()> {
        if let Some((_, answer)) = self.elsewhere.refuting()
            && answer.known.status(goal).fails()
        {
            return KnownStatus::Fails(());
        }
        self.known.status(goal)
    }

    /// Drops the jobs that were working on the current task, and hands its result to the agenda.
    fn end_task(&mut self, about_task: Evidence, end: TaskEnd) {
        for row in self.rows.iter_mut().filter(|row| row.is_search()) {
            self.jobs.remove(row.kind.name);
            row.last_used = None;
        }
        self.lead_work_before_task = self.lead_work;
        self.note_states(about_task.statistics.states);
        self.lead = LeadStatus::default();

        if let Some(limit) = about_task.bound() {
            info!(%limit, states = about_task.statistics.states, "the search has reached a limit");
        }
        if let Some(about_problem) = self.agenda.end_task(about_task, end) {
            self.replay_and_merge(about_problem);
        }
    }

    /// Adds evidence about the problem. A run for a property counts only after its replay.
    fn replay_and_merge(&mut self, mut evidence: Evidence) {
        let Some(replays) = &mut self.replays else {
            self.known.merge(evidence, &self.problem.program);
            return;
        };

        let has_new_violation = replays.confirm(&mut evidence, &self.problem.program, self.budget);
        // An answer also reports the proofs that were attempted in vain.
        if !evidence.findings.is_empty() {
            self.has_news = true;
        }
        self.known.merge(evidence, &self.problem.program);

        // Other news waits until the next job starts. A violation is handed over at once, because
        // the process may not even survive the time that it takes to dismiss a search.
        if has_new_violation && let Some(on_interim) = &mut self.on_interim {
            on_interim(&interim_answer(self.problem, &self.known, replays, self.budget));
        }
    }

    fn finish(self) -> Result<(ProblemAnswer, OtherInstances), Box<RuntimeFailure>> {
        let mut known = self.known.into_evidence();
        ensure_no_runtime_error(&known)?;
        known.statistics.search_work = self.summaries.iter().map(|job| job.work as u64).sum();
        known.statistics.abandoned_states = self.abandoned_states;
        known.limit_models(self.plan.search.max_models);

        // Creating the answer replays the divergence, if there is one, which can reveal an error.
        let answer = self.replays.unwrap_or_default().answer(self.problem, known, self.budget);
        ensure_no_runtime_error(&answer.known)?;
        debug!(verdict = answer.verdict.name(), basis = %answer.basis, "all jobs have ended");
        Ok((ProblemAnswer { jobs: self.summaries, ..answer }, self.elsewhere))
    }
}

/// Takes a job out of `jobs` for a request, unless it has nothing to do. Creates it on first use.
fn turn_if_ready<'r, 'd>(
    jobs: &mut Jobs<'d>,
    JobKind { name, create, .. }: JobKind,
    programs: &'d ProgramArena,
    request: JobRequest<'r, 'd>,
) -> Option<Turn<'r, 'd>> {
    let job = jobs.entry(name).or_insert_with(|| create(programs));
    if !job.is_ready(&request) {
        return None;
    }
    Some(Turn { name, job: jobs.remove(name)?, request })
}

/// Returns the answer as it would be if all work ended now.
fn interim_answer(
    problem: &Problem<'_>,
    known: &Evidence,
    replays: &mut Replays,
    budget: &Budget,
) -> ProblemAnswer {
    let mut known = known.clone();
    known.record_stop(StopReason::Dismissed);
    replays.answer(problem, known, budget)
}

fn ensure_no_runtime_error(known: &Evidence) -> Result<(), Box<RuntimeFailure>> {
    match known.stop_reason.clone() {
        Some(StopReason::RuntimeError { error, schedule }) => {
            Err(Box::new(RuntimeFailure { error, schedule }))
        }
        _ => Ok(()),
    }
}
