//! The limits of a question, which [`Settings`](crate::Settings) or the options of a command set.

use dedalus::diagnostic::{Diagnostic, codes};
use explorer::reduction::Reductions;
use model::FaultOptions;
use semantics::budget::Budget;
use semantics::threads::Threads;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};
use verify::ultimate_models::ExhaustiveOptions;

/// The maximum number of faults of one kind. No search gets that far.
pub const MAX_FAULTS: u32 = 1 << 16;

/// The maximum number of threads. More threads would only wait for each other.
const MAX_THREADS: NonZeroUsize = NonZeroUsize::new(1 << 10).expect("not zero");

/// Limits on a search. `None` stands for the default.
#[derive(Debug, Clone, Default)]
pub struct QuestionLimits {
    /// The number of states that a search may explore.
    pub max_states: Option<usize>,
    /// The number of transitions that a search may explore.
    pub max_transitions: Option<usize>,
    /// The number of facts that one step of a node may have.
    pub max_facts: Option<usize>,
    /// The number of cases into which unknown constants may be divided.
    pub max_cases: Option<usize>,
    /// The number of bytes that may be allocated.
    pub max_memory: Option<usize>,
    /// Counts the bytes that `max_memory` limits.
    pub allocated: Option<fn() -> usize>,
    /// The wall-clock time for one question.
    pub timeout: Option<Duration>,
    /// The number of outcomes (ultimate models) that an answer may list.
    pub max_models: Option<usize>,
    /// The state-space reductions that a search may use.
    pub reductions: Reductions,
    /// The number of threads, by default one for each processor.
    pub threads: Option<NonZeroUsize>,
    /// The flag with which another thread or a signal ends the question.
    pub interrupted: Arc<AtomicBool>,
}

impl QuestionLimits {
    /// Returns a budget whose time starts at `start`.
    pub fn budget_from(&self, start: Instant) -> Budget {
        let default = Budget::default();
        Budget {
            max_states: self.max_states.unwrap_or(default.max_states),
            max_transitions: self.max_transitions.unwrap_or(default.max_transitions),
            max_facts: self.max_facts.unwrap_or(default.max_facts),
            max_cases: self.max_cases,
            max_memory: self.max_memory.unwrap_or(default.max_memory),
            memory: self.allocated.unwrap_or(default.memory),
            // A time that the clock cannot represent is no limit.
            deadline: self.timeout.and_then(|timeout| start.checked_add(timeout)),
            threads: Threads::new(self.threads.unwrap_or_else(Threads::available).min(MAX_THREADS)),
            interrupted: self.interrupted.clone(),
            ..default
        }
    }

    /// Returns the options for the search of an instance.
    pub fn search_options(&self) -> ExhaustiveOptions {
        let default = ExhaustiveOptions::default();
        let max_models = self.max_models.unwrap_or(default.max_models);
        ExhaustiveOptions { max_models, reductions: self.reductions, ..default }
    }
}

/// Returns whether a run can have any fault.
pub fn allows_faults(faults: &FaultOptions) -> bool {
    allows_faults_of_nodes(faults) || faults.disconnects > 0
}

fn allows_faults_of_nodes(faults: &FaultOptions) -> bool {
    faults.omissions + faults.crashes + faults.restarts + faults.duplications > 0
}

/// Returns an error if nodes are named as faulty although no faults are allowed.
pub fn faulty_without_faults(faults: &FaultOptions) -> Option<Diagnostic> {
    if faults.nodes.is_none() || allows_faults_of_nodes(faults) {
        return None;
    }
    if faults.disconnects > 0 {
        let message = "`--faulty` says which nodes can fail, but any connection can break";
        let help = "remove it, or add for example `--restarts 1`";
        return Some(Diagnostic::new(codes::FAULT_PARAMETERS, message).help(help));
    }
    let message = "`--faulty` says which nodes can fail, but no option allows faults";
    Some(Diagnostic::new(codes::FAULT_PARAMETERS, message).help("add for example `--crashes 1`"))
}
