//! The one loop that decides a problem.
//!
//! Each round goes through the table of shares and lets every job work that is due. The exhaustive
//! search comes last, and works until the next tick of the clock. When it has nothing left to
//! search, the other jobs get one last round.

use crate::agenda::Agenda;
use crate::answer::{Answer, JobSummary, RuntimeFailure, Verdict};
use crate::confirm::{Replays, cross_examined};
use crate::elsewhere::OtherInstances;
use crate::knowledge::{Evidence, Knowledge, Status, StopReason};
use crate::plan::{Clock, Found, Job, Kind, Lead, Method, Plan, Report, Request, Resources, Share};
use crate::problem::{Goal, Problem};
use crate::task::{Programs, Task};
pub use explorer::driver::Storage;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeMap;

/// The limits that can end the process in the middle of a job, so that only an [interim
/// answer](Context::on_interim) is left.
pub const SUDDEN_LIMITS: [Bound; 3] = [Bound::Time, Bound::Memory, Bound::Interrupt];

/// Where the states of a search are kept, and who sees its progress.
pub struct Context<'c> {
    /// The limits.
    pub budget: &'c Budget,
    /// Where the exhaustive search keeps its states.
    pub storage: Storage<'c>,
    /// Sees the progress. Here, [`Progress::violates_invariant`] means that a violation was found
    /// and replayed.
    pub watch: &'c mut dyn FnMut(Progress),
    /// Gets the answer so far whenever more is known and the work goes on, so that it survives the
    /// end of the process.
    pub on_interim: Option<&'c mut dyn FnMut(&Answer)>,
}

impl<'c> Context<'c> {
    /// Creates the context for a search in the memory of this process.
    pub fn new(budget: &'c Budget, watch: &'c mut dyn FnMut(Progress)) -> Self {
        Context { budget, storage: Storage::Memory, watch, on_interim: None }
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
    watch: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<RuntimeFailure>> {
    decide_in(problem, plan, Context::new(budget, watch)).map(|(answer, _)| answer)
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
    context: Context<'_>,
) -> Result<(Answer, OtherInstances), Box<RuntimeFailure>> {
    let programs = Programs::new();
    let mut scheduler = Scheduler::new(problem, plan, &programs, context);
    scheduler.run();
    scheduler.finish()
}

/// Gives the theorems and proofs of a plan the one round that they would have at this time. Returns
/// the answer if they show all goals.
pub fn decide_by_rules(
    problem: &Problem<'_>,
    plan: Plan,
    clock: Clock,
    budget: &Budget,
) -> Option<Answer> {
    let programs = Programs::new();
    let watch = &mut |_| ();
    let mut scheduler = Scheduler::new(problem, plan, &programs, Context::new(budget, watch));
    scheduler.rows.retain(|row| row.kind.method >= Method::Theorem);
    scheduler.clock = clock;
    scheduler.round();
    let (answer, _) = scheduler.finish().ok()?;
    matches!(answer.verdict, Verdict::Confluent | Verdict::Holds).then_some(answer)
}

/// Returns what the searches of a plan find, without replaying it. With `task`, they work on that
/// instead of the goals.
pub(crate) fn gather(
    problem: &Problem<'_>,
    plan: Plan,
    task: Option<Task<'_>>,
    context: Context<'_>,
) -> Evidence {
    let programs = Programs::new();
    let mut scheduler = Scheduler::new(problem, plan.searches_only(), &programs, context);
    scheduler.replays = None;
    if let Some(task) = task {
        scheduler.agenda.fix(task);
    }
    scheduler.run();
    scheduler.known.into_evidence()
}

/// A row of the table of shares.
#[derive(Clone, Copy)]
struct Row {
    kind: Kind,
    share: Share,
    /// The time at which the share was last used.
    served: Option<usize>,
}

struct Scheduler<'d, 'c> {
    problem: &'d Problem<'d>,
    plan: Plan,
    programs: &'d Programs,
    budget: &'d Budget,
    resources: Resources<'c>,
    on_interim: Option<&'c mut dyn FnMut(&Answer)>,
    rows: Vec<Row>,
    /// The jobs that have been due so far, by name.
    jobs: BTreeMap<&'static str, Box<dyn Job<'d> + 'd>>,
    summaries: Vec<JobSummary>,
    agenda: Agenda<'d>,
    clock: Clock,
    /// The work of the exhaustive search, which can be ahead of the clock, and how much of it came
    /// before the current task.
    searched: usize,
    searched_before: usize,
    lead: Lead,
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
        programs: &'d Programs,
        context: Context<'c>,
    ) -> Self {
        let Context { budget, storage, watch, on_interim } = context;
        let is_on = |(kind, _): &&(Kind, Share)| {
            kind.method <= plan.max_method && problem.program.is_within(kind.supports)
        };
        let rows = plan
            .shares
            .iter()
            .filter(is_on)
            .map(|&(kind, share)| Row { kind, share, served: None })
            .collect();
        Scheduler {
            problem,
            plan,
            programs,
            budget,
            resources: Resources { storage, watch },
            on_interim,
            rows,
            jobs: BTreeMap::new(),
            summaries: Vec::new(),
            agenda: Agenda::new(problem, plan, programs, budget),
            clock: Clock::default(),
            searched: 0,
            searched_before: 0,
            lead: Lead::default(),
            known: Knowledge::new(Evidence::open(&problem.program)),
            replays: Some(Replays::default()),
            elsewhere: OtherInstances::default(),
            has_news: false,
        }
    }

    /// The main loop.
    fn run(&mut self) {
        while self.round() {
            if self.searched >= self.clock.next_tick() && self.agenda.task().is_some() {
                self.clock.work = self.clock.next_tick();
            }
        }
        self.clock = Clock { work: self.searched, has_ended: true };
        self.round();
    }

    /// Lets each job that is due do its share. Returns whether the searches had a task.
    fn round(&mut self) -> bool {
        let mut has_task = false;
        for index in 0..self.rows.len() {
            let kind = self.rows[index].kind;
            if kind.method == Method::Search {
                has_task = !self.clock.has_ended && self.update_task();
            }
            if let Some(report) = self.serve(index) {
                self.learn(kind.name, report);
            }
        }
        has_task
    }

    /// Lets the job of a row work, if its share is due and it has something to do.
    fn serve(&mut self, index: usize) -> Option<Report> {
        let Row { kind, share, served } = self.rows[index];
        let Scheduler { problem, plan, budget, mut clock, lead, .. } = *self;
        let is_lead = matches!(share, Share::Lead);
        if kind.method == Method::Search && !is_lead {
            // These searches are not saved, so catching up would take all the time of each command
            // that resumes.
            clock.work = clock.work.saturating_sub(self.searched_before + lead.restored)
                + plan.search.head_start;
        }
        let work =
            share.due(clock, served)?.saturating_sub(if is_lead { self.searched } else { 0 });
        let request = Request {
            problem,
            plan,
            known: &self.known,
            task: self.agenda.task(),
            lead,
            clock,
            work,
            budget,
        };
        let must_stop = self.must_stop();
        let job = self.jobs.entry(kind.name).or_insert_with(|| (kind.create)(self.programs));
        if must_stop || !job.is_ready(&request) {
            return None;
        }
        if let Some(on_interim) = &mut self.on_interim
            && let Some(replays) = &self.replays
            && std::mem::take(&mut self.has_news)
        {
            on_interim(&interim_answer(problem, &self.known, replays, budget));
        }
        let report = job.advance(&request, &mut self.resources);
        self.rows[index].served = Some(clock.work);
        if is_lead {
            self.searched += report.work;
        }
        Some(report)
    }

    fn must_stop(&self) -> bool {
        self.agenda.must_stop(&self.known) || self.elsewhere.refuting().is_some()
    }

    /// Makes sure that the searches work on the goals that are open now, since a search for fewer
    /// goals is often much smaller. Returns whether there is a task.
    fn update_task(&mut self) -> bool {
        let Some(&Row { kind, .. }) = self.rows.iter().find(|row| matches!(row.share, Share::Lead))
        else {
            return false;
        };
        while self.agenda.task().is_some()
            && (self.must_stop() || self.agenda.is_outdated(&self.known, self.clock))
        {
            let search = self.jobs.entry(kind.name).or_insert_with(|| (kind.create)(self.programs));
            let report = search.dismiss(&mut self.resources);
            self.learn(kind.name, report);
        }
        if self.agenda.task().is_none()
            && !self.must_stop()
            && self.agenda.start(&self.known, self.clock)
        {
            self.known.resume();
        }
        self.agenda.task().is_some()
    }

    /// Adds what a job has found.
    fn learn(&mut self, name: &'static str, report: Report) {
        let mut statuses: Vec<_> =
            self.problem.goals.iter().map(|goal| (goal, self.status(goal))).collect();
        match report.found {
            Found::Nothing => {}
            Found::Paused(lead) => self.lead = lead,
            Found::Evidence(found) if self.plan.cross_examines => {
                self.merge(cross_examined(found, self.problem, self.budget));
            }
            Found::Evidence(found) | Found::Audited(found) => self.merge(found),
            Found::Searched(found) => self.end_task(found, false),
            Found::Dismissed(found) => self.end_task(found, true),
            Found::Elsewhere(found) => self.elsewhere.merge(found),
        }
        statuses.retain(|(goal, before)| self.status(*goal) != *before);
        self.has_news |= !statuses.is_empty();
        let index =
            self.summaries.iter().position(|job| job.name == name).unwrap_or(self.summaries.len());
        if index == self.summaries.len() {
            self.summaries.push(JobSummary { name, ..JobSummary::default() });
        }
        let summary = &mut self.summaries[index];
        summary.work += report.work;
        summary.decided.extend(statuses.into_iter().map(|(goal, _)| goal));
        for stage in report.stages {
            if !summary.stages.contains(&stage) {
                summary.stages.push(stage);
            }
        }
    }

    /// Returns the status of a goal, which also fails if it does in another instance.
    fn status(&self, goal: Goal) -> Status<()> {
        let elsewhere = self.elsewhere.refuting().map(|(_, answer)| answer.known.status(goal));
        elsewhere.filter(Status::fails).unwrap_or_else(|| self.known.status(goal))
    }

    /// Hands the result of the current task to the agenda, and drops the jobs that were working on
    /// it.
    fn end_task(&mut self, found: Evidence, is_dismissed: bool) {
        for row in self.rows.iter_mut().filter(|row| row.kind.method == Method::Search) {
            self.jobs.remove(row.kind.name);
            row.served = None;
        }
        self.searched_before = self.searched;
        self.lead = Lead::default();
        if let Some(found) = self.agenda.complete(found, is_dismissed) {
            self.merge(found);
        }
    }

    /// Adds evidence about the problem. A run counts only after its replay.
    fn merge(&mut self, mut found: Evidence) {
        let Some(replays) = &mut self.replays else { return self.known.merge(found) };
        let is_violated = replays.confirm(&mut found, &self.problem.program, self.budget);
        self.has_news |= !found.findings.is_empty();
        self.known.merge(found);

        // Other news can wait for the next job, but even dismissing a search may take too long to
        // risk a violation.
        if is_violated && let Some(on_interim) = &mut self.on_interim {
            on_interim(&interim_answer(self.problem, &self.known, replays, self.budget));
        }
    }

    fn finish(self) -> Result<(Answer, OtherInstances), Box<RuntimeFailure>> {
        let mut known = self.known.into_evidence();
        without_error(&known)?;
        known.limit_models(self.plan.search.max_models);
        let Replays { violations, mut examples } = self.replays.unwrap_or_default();
        examples.sort_by_key(|example| example.property.span);
        let answer = Answer::new(self.problem, known, violations, self.budget);
        // A divergence was replayed only now.
        without_error(&answer.known)?;
        Ok((Answer { examples, jobs: self.summaries, ..answer }, self.elsewhere))
    }
}

/// Returns the answer as it would be if all work ended now.
fn interim_answer(
    problem: &Problem<'_>,
    known: &Evidence,
    replays: &Replays,
    budget: &Budget,
) -> Answer {
    let mut known = known.clone();
    known.stop(StopReason::Dismissed);
    Answer {
        examples: replays.examples.clone(),
        ..Answer::new(problem, known, replays.violations.clone(), budget)
    }
}

/// Fails if some run has ended with a runtime error.
fn without_error(known: &Evidence) -> Result<(), Box<RuntimeFailure>> {
    let Some(StopReason::RuntimeError { error, schedule }) = known.cut.clone() else {
        return Ok(());
    };
    Err(Box::new(RuntimeFailure { error, schedule }))
}
