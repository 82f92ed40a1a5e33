//! Limits for a computation, and the name of the limit that ended it.

use crate::threads::Threads;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// A limit that ended a computation. JSON reports name it as `bound:<name>` (interface, *JSON*).
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    serde::Serialize,
    serde::Deserialize,
    thiserror::Error,
)]
pub enum Bound {
    /// The search reached the maximum number of states (`--max-states`).
    #[error("states")]
    States,
    /// The search reached the maximum number of transitions (`--max-transitions`).
    #[error("transitions")]
    Transitions,
    /// One local step derived more than the maximum number of facts (`--max-facts`).
    #[error("facts")]
    Facts,
    /// The process reached the maximum memory (`--max-memory`).
    #[error("memory")]
    Memory,
    /// The time limit passed (`--timeout`).
    #[error("time")]
    Time,
    /// A rule computed an integer that does not fit into 64 bits.
    #[error("integer")]
    Integer,
    /// A rule made a tuple, set or map that is too large.
    #[error("value")]
    Value,
    /// The join of a declared type breaks a law for the values of the program.
    #[error("law")]
    Law,
    /// Some buffers grow without bound, and the abstraction of their message counts left some facts
    /// undecided.
    #[error("copies")]
    Copies,
    /// Messages pile up, so no run was found in which timers fire as `timely` requires.
    #[error("timely")]
    Timely,
    /// There are more ultimate models than `--max-models`, and the question needs each of them.
    #[error("models")]
    Models,
    /// The values of unknown constants have more cases than `--max-cases`.
    #[error("cases")]
    Cases,
    /// A `may` rule has no limit, so not all sequences of inputs were compared.
    #[error("inputs")]
    Inputs,
    /// A real system has not settled within `--max-rounds`.
    #[error("rounds")]
    Rounds,
    /// The solver could not decide a condition.
    #[error("solver")]
    Solver,
    /// No counterexample was found, and no proof that covers all instances.
    #[error("proof")]
    Proof,
    /// Another process of a distributed search was lost, and its states with it.
    #[error("process")]
    Process,
    /// The user interrupted the computation, with Ctrl-C or a termination signal.
    #[error("interrupt")]
    Interrupt,
}

/// The limits of one answer. Clones are cheap, and share the interrupt flag.
#[derive(Debug, Clone)]
pub struct Budget {
    /// The maximum number of states to explore.
    pub max_states: usize,
    /// The maximum number of transitions to explore.
    pub max_transitions: usize,
    /// The maximum number of facts that hold in one local step.
    pub max_facts: usize,
    /// The maximum number of cases of unknown constants, for each choice of the `maybe` facts. With
    /// `None`, a default applies if the cases may never end.
    pub max_cases: Option<usize>,
    /// The maximum number of bytes in use, as counted by [`Budget::memory`].
    pub max_memory: usize,
    /// The time at which the computation stops.
    pub deadline: Option<Instant>,
    /// Whether the computation must stop. A signal handler sets this flag.
    pub interrupted: Arc<AtomicBool>,
    /// Another flag that stops the computation like an interrupt, because nobody needs its result.
    pub cancelled: Option<Arc<AtomicBool>>,
    /// Returns the number of bytes in use. Returns 0 if the process does not count them.
    pub memory: fn() -> usize,
    /// The threads that the computation may use. The answer does not depend on their number.
    pub threads: Threads,
    /// How many more facts and bindings the evaluators of rules may try, if that is limited. Clones
    /// share this count, so it is deterministic only if a single thread uses them.
    pub evaluation_work: Option<Arc<AtomicUsize>>,
}

impl Default for Budget {
    fn default() -> Self {
        Budget {
            max_states: usize::MAX,
            max_transitions: usize::MAX,
            max_facts: 1_000_000,
            max_cases: None,
            max_memory: usize::MAX,
            deadline: None,
            interrupted: Arc::new(AtomicBool::new(false)),
            cancelled: None,
            memory: || 0,
            threads: Threads::default(),
            evaluation_work: None,
        }
    }
}

impl Budget {
    /// Returns the budget for a search: three quarters of the remaining time, and 93 % of the
    /// maximum memory. The rest is for judging what the search finds.
    #[must_use]
    pub fn search_share(&self) -> Budget {
        let now = Instant::now();
        let deadline = self
            .deadline
            .map(|deadline| now + deadline.saturating_duration_since(now).mul_f64(0.75));
        Budget { deadline, max_memory: self.max_memory / 100 * 93, ..self.clone() }
    }

    /// Returns what is left of the budget after searches with this many states and transitions.
    #[must_use]
    pub fn after(&self, states: usize, transitions: usize) -> Budget {
        Budget {
            max_states: self.max_states.saturating_sub(states),
            max_transitions: self.max_transitions.saturating_sub(transitions),
            ..self.clone()
        }
    }

    /// Returns the same budget. If the user has interrupted the command, it allows a moment more,
    /// to report what is known.
    #[must_use]
    pub fn after_interrupt(&self) -> Budget {
        const GRACE_PERIOD: Duration = Duration::from_millis(200);
        if !self.interrupted.load(Ordering::Relaxed) {
            return self.clone();
        }
        Budget {
            interrupted: Arc::default(),
            deadline: Some(Instant::now() + GRACE_PERIOD),
            ..self.clone()
        }
    }

    /// Returns the budget for replaying a run that was found. There is no verdict without the
    /// replay, so it ignores an interrupt, and has a moment even after the deadline.
    #[must_use]
    pub fn with_grace_period(&self) -> Budget {
        const GRACE_PERIOD: Duration = Duration::from_millis(400);
        let deadline = self.deadline.map(|deadline| deadline.max(Instant::now()) + GRACE_PERIOD);
        Budget { max_facts: self.max_facts, deadline, ..Budget::default() }
    }

    /// Returns the same budget with half of the remaining time.
    #[must_use]
    pub fn with_half_the_time(&self) -> Budget {
        let now = Instant::now();
        let deadline =
            self.deadline.map(|deadline| now + deadline.saturating_duration_since(now) / 2);
        Budget { deadline, ..self.clone() }
    }

    /// Returns the same budget with a new limit on [`Self::evaluation_work`]. Once that is spent,
    /// [`Self::check`] fails with [`Bound::Transitions`], like other limits on counted work.
    #[must_use]
    pub fn with_evaluation_work(&self, work: usize) -> Budget {
        Budget { evaluation_work: Some(Arc::new(AtomicUsize::new(work))), ..self.clone() }
    }

    /// Like [`Self::check`], but first deducts some [`Self::evaluation_work`].
    ///
    /// # Errors
    /// Returns the first limit that is reached.
    pub fn spend(&self, work: usize) -> Result<(), Bound> {
        if let Some(left) = &self.evaluation_work {
            left.store(left.load(Ordering::Relaxed).saturating_sub(work), Ordering::Relaxed);
        }
        self.check()
    }

    /// Checks for an interrupt, the deadline, the memory limit and the limit on evaluation. This
    /// costs about as much as reading a clock, so call it once every few hundred units of work.
    ///
    /// # Errors
    /// Returns the first limit that is reached, in the order above.
    pub fn check(&self) -> Result<(), Bound> {
        self.check_growth(0)
    }

    /// Like [`Self::check`], but counts `bytes` more bytes as used. Call it before a table grows by
    /// that much.
    ///
    /// # Errors
    /// Returns the first limit that is reached.
    pub fn check_growth(&self, bytes: usize) -> Result<(), Bound> {
        let is_cancelled = self.cancelled.as_ref().is_some_and(|flag| flag.load(Ordering::Relaxed));
        if is_cancelled || self.interrupted.load(Ordering::Relaxed) {
            return Err(Bound::Interrupt);
        }
        if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            return Err(Bound::Time);
        }
        if (self.memory)().saturating_add(bytes) > self.max_memory {
            return Err(Bound::Memory);
        }
        if self.evaluation_work.as_ref().is_some_and(|left| left.load(Ordering::Relaxed) == 0) {
            return Err(Bound::Transitions);
        }
        Ok(())
    }
}
