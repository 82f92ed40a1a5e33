//! Plans, which tell the scheduler which jobs to run, how much, and when to stop. The plans of the
//! commands are in [`crate::jobs`].
//!
//! A *job* is one way to decide goals, such as random simulation or the prover. One job, the *lead
//! search*, explores all runs, and pauses now and then to let the others work. Among those are the
//! *racing searches*, which try to finish the same search sooner in another way.
//!
//! Work is counted instead of timed, so that the same problem always gets the same answer. Its unit
//! is one transition of the lead search, whose work so far serves as the [`WorkClock`]. That
//! includes the evaluation of rules, so that a search with costly steps does not starve the other
//! jobs. A job's [`WorkShare`] says when it is due by this clock, and how much it may do.

pub(crate) mod job;

use crate::effort::Effort;
use crate::task::{ExhaustiveOptions, OutcomeDetail};
pub use job::JobKind;
use semantics::mechanism::Mechanisms;
use serde::{Deserialize, Serialize};

/// When to stop, unless a limit is reached first. A greater value stops later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum StopCondition {
    /// Some property is violated, two runs have different outcomes, or all goals are decided.
    Refuted,
    /// Like `Refuted`, but after two different outcomes, the work on the properties goes on. The
    /// exception is when the open properties only say that a `table` or a static relation has one
    /// row for each key. Of many cases, the first with a counterexample is the
    /// last.
    Violated,
    /// All goals are decided.
    AllDecided,
    /// All goals are decided, and all facts are known in which outcomes differ.
    AllContested,
}

impl StopCondition {
    /// Returns whether one violated property ends the work.
    pub(crate) fn stops_at_violation(self) -> bool {
        matches!(self, StopCondition::Refuted | StopCondition::Violated)
    }
}

/// How a job gets its results. A plan that allows one method also allows those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum JobMethod {
    /// It searches all runs for the current [task](crate::task::Task). Such a job is created anew
    /// for each task, and its clock starts with the task.
    Search,
    /// It tries single runs or instances.
    Testing,
    /// It looks at the form of the rules.
    Theorem,
    /// It calls a solver.
    Proof,
}

/// How a problem is decided. Commands differ only in this and in their goals.
///
/// ```
/// use verify::Plan;
///
/// // Like `check`, but only an exhaustive search can show that something holds in all runs.
/// let plan = Plan::CHECK.without_theorems();
/// assert!(plan.max_method < Plan::CHECK.max_method);
/// ```
#[derive(Debug, Clone, Copy)]
pub struct Plan {
    /// The jobs with their shares, in the order in which they work. A job can have several rows.
    pub shares: &'static [(JobKind, WorkShare)],
    /// Jobs with a later method than this one are left out.
    pub max_method: JobMethod,
    /// When to stop.
    pub until: StopCondition,
    /// Whether to look for a proof for all instances even after a search has shown that this
    /// instance is confluent.
    pub generalizes: bool,
    /// Whether a proof must pass [`prover::audit`] before it counts.
    pub audits_proofs: bool,
    /// Whether the user will save the proofs, so that queries are worth more than temporal
    /// polarity, which no solver can check.
    pub wants_certificate: bool,
    /// The factor on the work for proving or refuting the goals for every instance.
    pub effort: Effort,
    /// The options of the exhaustive search.
    pub search: ExhaustiveOptions,
}

impl Plan {
    /// Returns what is switched on. It is kept with the options of the search, so that it reaches
    /// the plans for single keys and other processes too.
    pub(crate) fn mechanisms(self) -> Mechanisms {
        self.search.reductions.enabled
    }

    /// Does not call the solver, and trusts theorems without auditing them. This is for questions
    /// that check many programs.
    #[must_use]
    pub fn without_proofs(self) -> Plan {
        Plan { max_method: self.max_method.min(JobMethod::Theorem), audits_proofs: false, ..self }
    }

    /// Uses neither theorems nor proofs (`--no-theorems`).
    #[must_use]
    pub fn without_theorems(self) -> Plan {
        Plan { max_method: self.max_method.min(JobMethod::Testing), ..self }
    }

    /// Uses nothing but exhaustive searches.
    #[must_use]
    pub const fn searches_only(self) -> Plan {
        Plan { max_method: JobMethod::Search, ..self }
    }

    /// Replaces the condition for stopping.
    #[must_use]
    pub const fn until(self, until: StopCondition) -> Plan {
        Plan { until, ..self }
    }

    /// Replaces the options of the search, except that a plan which lists all ultimate models keeps
    /// doing so.
    #[must_use]
    pub const fn with_search_options(self, options: ExhaustiveOptions) -> Plan {
        let detail =
            if self.search.lists_all_models() { OutcomeDetail::Models } else { options.detail };
        Plan { search: ExhaustiveOptions { detail, ..options }, ..self }
    }
}

/// The scheduler's measure of time: how much work the lead search has done. It advances in
/// *ticks*, at which that search pauses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct WorkClock {
    /// The work of the lead search at the latest tick, or at its end.
    pub work: usize,
    /// Whether the lead search has ended, so that this is the last round.
    pub has_ended: bool,
}

impl WorkClock {
    /// The work at the first tick. A smaller search takes only a moment and finds shortest runs, so
    /// nothing interrupts it.
    pub(crate) const FIRST_TICK: usize = 1 << 13;

    const TICKS_PER_DOUBLING: usize = 4;

    /// Returns the work at the next tick: 8, 10, 12, 14, 16, 20, 24, … times 1,024. Because these
    /// are fixed, a search that resumes from a checkpoint has the ticks of an uninterrupted one.
    pub(crate) fn next_tick(self) -> usize {
        if self.work == 0 {
            return WorkClock::FIRST_TICK;
        }
        let last_power_of_two = 1 << self.work.ilog2();
        self.work + last_power_of_two / WorkClock::TICKS_PER_DOUBLING
    }
}

/// When a job works, and how much. All times are readings of [`WorkClock::work`].
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum WorkShare {
    /// The job is the lead search: it works until the next tick, and so drives the clock.
    Lead,
    /// The job gets `work` once: at the time `at`, or when the lead search ends if that is earlier.
    Once { at: usize, work: usize },
    /// The job gets `percent` of what the lead search does between the times `from` and `to`.
    Steady { from: usize, to: usize, percent: usize },
    /// The job cannot pause, so it starts over each time, with `percent` of what the lead search
    /// has done so far. It is due at the time `from`, and then whenever the time has quadrupled.
    Retried { from: usize, percent: usize },
    /// When the lead search has ended, the job gets `percent` of its work, or `at_least` if that is
    /// more.
    Last { percent: usize, at_least: usize },
}

impl WorkShare {
    /// Returns the work that is due `now`, if any. For the lead search, this includes the work that
    /// it has already done. `last_used` is the time at which this share was last used.
    pub(crate) fn due_work(self, now: WorkClock, last_used: Option<usize>) -> Option<usize> {
        let since = last_used.unwrap_or(0);
        match self {
            WorkShare::Lead => Some(now.next_tick()),
            WorkShare::Once { at, work } => {
                let is_due = last_used.is_none() && (now.work >= at || now.has_ended);
                if is_due { Some(work) } else { None }
            }
            WorkShare::Steady { from, to, percent } => {
                let elapsed = now.work.clamp(from, to) - since.clamp(from, to);
                if elapsed > 0 { Some(elapsed * percent / 100) } else { None }
            }
            WorkShare::Retried { from, percent } => {
                let next_attempt = from.max(4 * since);
                let is_due = !now.has_ended && now.work >= next_attempt;
                if is_due { Some(now.work * percent / 100) } else { None }
            }
            WorkShare::Last { percent, at_least } => {
                let work = at_least.max(now.work * percent / 100);
                if now.has_ended { Some(work) } else { None }
            }
        }
    }
}
