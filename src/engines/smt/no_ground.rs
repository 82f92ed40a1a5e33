//! Replaces `ground.rs` in builds without Z3. Every answer is unknown.

use crate::answer::Satisfiability;
use crate::instantiation::arena::{TermArena, TermRef};
use semantics::budget::Budget;

/// Whether this build has a solver.
pub const IS_AVAILABLE: bool = false;

/// Just calls `body`, because there is no Z3 context to replace.
pub fn with_fresh_context<T: Send + Sync>(body: impl FnOnce() -> T + Send + Sync) -> T {
    body()
}

#[derive(Default)]
pub struct GroundSolver;

impl GroundSolver {
    pub fn new() -> Self {
        GroundSolver
    }

    pub fn work(&self) -> u64 {
        0
    }

    pub fn assert(&mut self, _: &TermArena, _: TermRef) {}

    pub(crate) fn is_asserted(&self, _: TermRef) -> bool {
        false
    }

    pub fn check(&mut self, _: u64, _: &Budget) -> Satisfiability {
        Satisfiability::Unknown
    }

    pub(crate) fn check_assuming(
        &mut self,
        _: &TermArena,
        _: &[TermRef],
        _: u64,
        _: &Budget,
    ) -> (Satisfiability, Vec<usize>) {
        (Satisfiability::Unknown, Vec::new())
    }

    pub fn check_with(&mut self, _: &TermArena, _: TermRef, _: u64, _: &Budget) -> Satisfiability {
        Satisfiability::Unknown
    }

    pub fn value(&mut self, _: &TermArena, _: TermRef) -> i64 {
        0
    }

    pub(crate) fn unsat_core(
        &mut self,
        _: &TermArena,
        _: &[TermRef],
        _: u64,
        _: &Budget,
    ) -> Option<Vec<bool>> {
        None
    }
}
