//! How long `prove` works before it gives up, and how far it has come.
//!
//! Each kind of work has its own part of the *effort*, so that a hard lemma cannot starve the
//! search for a counterexample, or the other way round. The progress is the sum of what they have
//! used, which stays below 100 % if some need less than their part.

use dedalus::program::Program;
use prover::ProofLimits;
use semantics::budget::Budget;
use std::sync::atomic::{AtomicU64, Ordering};

/// The work for tiny and random instances, in transitions.
pub(crate) const INSTANCE_WORK: usize = 1 << 22;

/// The maximum number of states in the search of the program's own instance.
const MAX_STATES: usize = 200_000;

/// The same for transitions. A node that counts forever takes many of them between two states.
const MAX_TRANSITIONS: usize = 1 << 20;

/// That search keeps this much of its limits however small the effort is.
const MIN_SEARCH_EFFORT: f64 = 0.125;

/// One of its transitions takes about as long as this much work of the prover, if we include the
/// random runs and the other searches that go with it.
const WORK_PER_TRANSITION: u64 = 8;

/// This is global so that another thread can read it while the solver blocks this one.
static WORK_ON_INSTANCES: AtomicU64 = AtomicU64::new(0);

/// The factor on all limits of `prove`, which `--effort` sets.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Effort(pub f64);

impl Effort {
    /// Scales an amount of work.
    pub(crate) fn of(self, work: u64) -> u64 {
        (self.0 * work as f64).round() as u64
    }

    /// Scales a number of states or transitions.
    pub(crate) fn of_count(self, count: usize) -> usize {
        usize::try_from(self.of(count as u64)).unwrap_or(usize::MAX)
    }

    /// Returns the budget for the searches beside a proof, which must end even without a timeout.
    pub fn search_budget(self, budget: &Budget) -> Budget {
        let effort = Effort(self.0.max(MIN_SEARCH_EFFORT));
        Budget {
            max_states: budget.max_states.min(effort.of_count(MAX_STATES)),
            max_transitions: budget.max_transitions.min(effort.of_count(MAX_TRANSITIONS)),
            ..budget.clone()
        }
    }

    /// Returns the most that `prove` can spend on a program, in the units of [`ProofLimits`].
    pub fn total_work(self, program: &Program) -> u64 {
        let route = if prover::takes_route(program) { ProofLimits::DEFAULT_ROUTE_TOTAL } else { 0 };
        let scaled = self.of(ProofLimits::DEFAULT_TOTAL + route + INSTANCE_WORK as u64);
        let transitions = self.search_budget(&Budget::default()).max_transitions as u64;
        let search = transitions.saturating_mul(WORK_PER_TRANSITION);
        scaled.saturating_add(search).saturating_add(ProofLimits::EXPLANATION)
    }
}

/// Returns how much of [`Effort::total_work`] this process has spent, if the search of the
/// program's own instance has taken this many transitions. It is only meant for showing progress.
pub fn work_so_far(transitions: usize) -> u64 {
    let search = transitions as u64 * WORK_PER_TRANSITION;
    prover::work_so_far() + WORK_ON_INSTANCES.load(Ordering::Relaxed) + search
}

/// Adds work on other instances to [`work_so_far`].
pub(crate) fn note_instances(work: usize) {
    WORK_ON_INSTANCES.fetch_add(work as u64, Ordering::Relaxed);
}
