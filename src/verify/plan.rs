//! What the scheduler works with: jobs, their shares of the work, and when to stop. The tables of
//! shares are in [`crate::jobs`].
//!
//! Work is counted and not timed, so the same problem always gets the same answer. Its unit is one
//! transition of the exhaustive search, whose work so far also serves as the clock for all other
//! jobs.

use crate::elsewhere::OtherInstances;
use crate::knowledge::{Evidence, Knowledge, Status};
use crate::problem::{Goals, Problem};
use crate::task::{Algorithm, Detail, Options, Programs, Task};
use dedalus::program::feature::Supports;
use explorer::driver::Storage;
use search::explore::Progress;
use semantics::budget::Budget;
use std::fmt;

/// When to stop, unless a limit is reached first. A greater value stops later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Until {
    /// Some goal fails, or all goals are decided.
    Refuted,
    /// Some property is violated, or all goals are decided. After a divergence, the implicit keys
    /// of tables may stay open.
    Violated,
    /// All goals are decided.
    AllDecided,
    /// All goals are decided, and all contested facts are known.
    AllContested,
}

/// How a job gets its results. A plan that allows one method also allows those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Method {
    /// It searches all runs for the current [`Task`]. Such a job is created anew for each task, and
    /// its clock starts with the task.
    Search,
    /// It tries single runs or instances.
    Testing,
    /// It looks at the form of the rules.
    Theorem,
    /// It calls a solver.
    Proof,
}

/// How a problem is decided. Commands differ only in this and in their goals.
#[derive(Debug, Clone, Copy)]
pub struct Plan {
    /// The jobs with their shares, in the order in which they work. A job can have several rows.
    pub shares: &'static [(Kind, Share)],
    /// Jobs with a later method than this one are left out.
    pub max_method: Method,
    /// When to stop.
    pub until: Until,
    /// Whether to look for a proof for all instances, although a search has shown that this
    /// instance is confluent.
    pub generalizes: bool,
    /// Whether a proof must pass [`prover::audit`] before it counts.
    pub cross_examines: bool,
    /// The options of the exhaustive search.
    pub search: Options,
}

impl Plan {
    /// Does not call the solver, and trusts theorems without examining them. This is for questions
    /// that check many programs.
    #[must_use]
    pub fn without_proofs(self) -> Plan {
        Plan { max_method: self.max_method.min(Method::Theorem), cross_examines: false, ..self }
    }

    /// Uses neither theorems nor proofs (`--no-theorems`).
    #[must_use]
    pub fn without_theorems(self) -> Plan {
        Plan { max_method: self.max_method.min(Method::Testing), ..self }
    }

    /// Uses nothing but exhaustive searches.
    #[must_use]
    pub const fn searches_only(self) -> Plan {
        Plan { max_method: Method::Search, ..self }
    }

    /// Stops at another time.
    #[must_use]
    pub const fn until(self, until: Until) -> Plan {
        Plan { until, ..self }
    }

    /// Searches with other options. A plan that lists all ultimate models still does.
    #[must_use]
    pub const fn searching(self, options: Options) -> Plan {
        let detail = if self.search.every_model() { Detail::Models } else { options.detail };
        Plan { search: Options { detail, ..options }, ..self }
    }
}

/// How far the exhaustive search has got.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Clock {
    /// Its work at the latest tick, or at its end.
    pub work: usize,
    /// Whether it has ended, so that this is the last round.
    pub has_ended: bool,
}

impl Clock {
    /// The work at the first tick. A smaller search takes only a moment and finds shortest runs, so
    /// nothing interrupts it.
    pub const FIRST_TICK: usize = 1 << 13;

    /// Returns the work at the next tick. There are four ticks between two powers of two, always at
    /// the same sizes, so a search that resumes from a checkpoint sees those of an unbroken one.
    pub(crate) fn next_tick(self) -> usize {
        self.work.checked_ilog2().map_or(Clock::FIRST_TICK, |bits| self.work + (1 << bits) / 4)
    }
}

/// When a job works, and how much. All times are readings of [`Clock::work`], and percentages refer
/// to it too.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Share {
    /// The job works until the next tick, and so drives the clock.
    Lead,
    /// It gets `work` at the time `at`, or when the search ends before that.
    Once { at: usize, work: usize },
    /// It gets a `percent` of what the search does between the times `from` and `to`.
    Steady { from: usize, to: usize, percent: usize },
    /// It cannot pause, so it starts over with a `percent` of the whole search: at the time `from`,
    /// and whenever that has quadrupled.
    Retried { from: usize, percent: usize },
    /// After the search, it gets a `percent` of it, but `at_least` this much.
    Last { percent: usize, at_least: usize },
}

impl Share {
    /// Returns the work that is due `now`, if any. `served` is the time at which this share was
    /// last used.
    pub(crate) fn due(self, now: Clock, served: Option<usize>) -> Option<usize> {
        let since = served.unwrap_or(0);
        match self {
            Share::Lead => Some(now.next_tick()),
            Share::Once { at, work } => {
                (served.is_none() && (now.work >= at || now.has_ended)).then_some(work)
            }
            Share::Steady { from, to, percent } => {
                let elapsed = now.work.clamp(from, to) - since.clamp(from, to);
                (elapsed > 0).then_some(elapsed * percent / 100)
            }
            Share::Retried { from, percent } => (!now.has_ended && now.work >= from.max(4 * since))
                .then_some(now.work * percent / 100),
            Share::Last { percent, at_least } => {
                now.has_ended.then_some(at_least.max(now.work * percent / 100))
            }
        }
    }
}

/// A job as the table of shares names it.
#[derive(Clone, Copy)]
pub struct Kind {
    /// The name that `-v` prints. Rows with the same name belong to one job.
    pub name: &'static str,
    /// How it gets its results.
    pub method: Method,
    /// The features that it supports. It is off for a program with any other.
    pub supports: Supports,
    /// Creates the job, which can keep the programs that it derives in the arena.
    pub(crate) create: for<'d> fn(&'d Programs) -> Box<dyn Job<'d> + 'd>,
}

impl fmt::Debug for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// One way to decide goals. A job owns its state, and knows nothing about other jobs.
pub(crate) trait Job<'d> {
    /// Returns whether the job has something to do. If not, its share waits for a later round.
    fn is_ready(&mut self, request: &Request<'_, 'd>) -> bool;

    /// Does about [`Request::work`] units of work.
    fn advance(&mut self, request: &Request<'_, 'd>, resources: &mut Resources<'_>) -> Report;

    /// Ends a paused search that is no longer needed, and returns what it has found for its task.
    fn dismiss(&mut self, _: &mut Resources<'_>) -> Report {
        Report::default()
    }
}

/// What a job is asked to do.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request<'r, 'd> {
    pub problem: &'d Problem<'d>,
    pub plan: Plan,
    pub known: &'r Knowledge,
    /// What the searches are working on.
    pub task: Option<&'r Task<'d>>,
    /// How the exhaustive search is doing on that task.
    pub lead: Lead,
    pub clock: Clock,
    /// The amount of work to do now.
    pub work: usize,
    /// The limits of the user, which a job must check while it works.
    pub budget: &'d Budget,
}

impl Request<'_, '_> {
    /// Returns the limits of the user, with no more transitions than [`Self::work`].
    pub fn limits(&self) -> Budget {
        Budget {
            max_transitions: self.budget.max_transitions.min(self.work),
            ..self.budget.clone()
        }
    }

    /// Returns the goals that are still open.
    pub fn open_goals(&self) -> Goals {
        self.known.open_among(&self.problem.goals)
    }

    /// Returns whether a search has answered all questions, and the plan asks for the same answer
    /// for all instances.
    pub fn generalizes(&self) -> bool {
        let Request { problem, plan, known, clock, .. } = self;
        let is_only_goal = problem.goals.outcome && problem.goals.properties.is_empty();
        let is_single = known.outcome == Status::EXPLORED && known.chosen.is_empty();
        plan.generalizes && clock.has_ended && is_only_goal && is_single
    }
}

/// The state of the exhaustive search when it pauses.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Lead {
    /// The algorithm that it has got to.
    pub algorithm: Option<Algorithm>,
    pub progress: Progress,
    /// The part of its work that came from a checkpoint.
    pub restored: usize,
}

/// What jobs can change outside themselves.
pub(crate) struct Resources<'c> {
    pub storage: Storage<'c>,
    /// Displays progress, and has no influence on it.
    pub watch: &'c mut dyn FnMut(Progress),
}

/// What a job has done.
#[derive(Debug, Default)]
pub(crate) struct Report {
    pub found: Found,
    /// The work that it took. A job that cannot count its work reports 0.
    pub work: usize,
    /// The simplifications and algorithms that it went through, for `-v`.
    pub stages: Vec<&'static str>,
}

/// The result of a job.
#[derive(Debug, Default)]
pub(crate) enum Found {
    #[default]
    Nothing,
    /// Evidence about the problem. The scheduler replays its runs and examines its proofs.
    Evidence(Evidence),
    /// Like [`Self::Evidence`], but its proofs have passed the audit already.
    Audited(Evidence),
    /// The exhaustive search has paused.
    Paused(Lead),
    /// Evidence about the task, from a search that is complete or has reached a limit.
    Searched(Evidence),
    /// Evidence about the task, from a search that has stopped early. Another search follows if
    /// goals remain.
    Dismissed(Evidence),
    /// Results for other instances of the program.
    Elsewhere(OtherInstances),
}

impl Report {
    /// Creates the report of a job that has found evidence about the problem, with this much work.
    pub fn new(evidence: Evidence, work: usize) -> Report {
        Report { found: Found::Evidence(evidence), work, ..Report::default() }
    }
}
