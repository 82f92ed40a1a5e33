//! Why a search or a replay ended before it was complete.

use dedalus::program::Program;
use dedalus::schedule::Schedule;
use explorer::driver::SearchEnd;
use search::system::TransitionError;
use semantics::budget::Bound;
use semantics::replay::ImpossibleStep;
use semantics::simulate::StepError;
use semantics::violation::failing_step;
use std::fmt;

/// Why a search or a replay is not complete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StopReason {
    /// The rest of the search was not needed.
    Dismissed,
    /// A limit was reached.
    Bound(Bound),
    /// The algorithm cannot decide the task, for this reason, so another one must take over.
    NeedsFallback(&'static str),
    /// A rule fails with a runtime error at the end of this run.
    RuntimeError {
        /// The rule and the error.
        error: TransitionError,
        /// The run. Its last step is the one that fails.
        schedule: Schedule,
    },
}

impl StopReason {
    /// Returns why a safety or liveness search is not complete. For a runtime error this is `None`,
    /// because the caller still has to find the run and pass it to [`Self::from_failing_run`].
    pub(crate) fn from_end(end: SearchEnd) -> Option<StopReason> {
        match end {
            SearchEnd::Complete | SearchEnd::Failure => None,
            SearchEnd::Dismissed => Some(StopReason::Dismissed),
            SearchEnd::NeedsFallback(reason) => Some(StopReason::NeedsFallback(reason)),
            SearchEnd::Bound(bound) => Some(StopReason::Bound(bound)),
        }
    }

    /// Returns the runtime error of a finite run, if the reference evaluator finds one.
    pub(crate) fn from_failing_run(program: &Program, run: &Schedule) -> Option<StopReason> {
        let step = failing_step(program, run)?;
        if step.why.bound().is_some() {
            return None;
        }
        StopReason::from_replay(run, &step)
    }

    /// Returns the limit or the runtime error that stopped the replay of a run at this step. `None`
    /// means that it was neither, so the schedule is not a run of the program at all.
    ///
    /// A replay can meet a limit or an error that the search did not, because searches leave out
    /// rules and snapshots that their goals do not need.
    pub(crate) fn from_replay(run: &Schedule, step: &ImpossibleStep) -> Option<StopReason> {
        if let Some(bound) = step.why.bound() {
            return Some(StopReason::Bound(bound));
        }
        let (StepError::Eval(error) | StepError::Observe(error)) = step.why else { return None };

        let unrolled = run.stem.iter().chain(run.cycle.iter().cycle());
        let stem = unrolled.take(step.index + 1).cloned().collect();
        let schedule = Schedule::without_loop(stem);
        Some(StopReason::RuntimeError { error: error.into(), schedule })
    }

    /// Returns the reason that matters more for an answer, or `first` if both are of one kind.
    pub fn worse(first: Option<StopReason>, second: Option<StopReason>) -> Option<StopReason> {
        let severity = |reason: &Option<StopReason>| match reason {
            None => 0,
            Some(StopReason::Dismissed) => 1,
            Some(StopReason::Bound(_) | StopReason::NeedsFallback(_)) => 2,
            Some(StopReason::RuntimeError { .. }) => 3,
        };
        if severity(&second) > severity(&first) { second } else { first }
    }
}

impl fmt::Display for StopReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StopReason::Dismissed => f.write_str("dismissed"),
            StopReason::Bound(bound) => write!(f, "bound:{bound}"),
            StopReason::NeedsFallback(reason) => f.write_str(reason),
            StopReason::RuntimeError { .. } => f.write_str("runtime error"),
        }
    }
}
