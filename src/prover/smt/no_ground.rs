//! Replaces [`super::ground`] in builds without Z3. Every answer is unknown.

use crate::smt::answer::Answer;
use crate::smt::instantiation::arena::{Arena, Id};
use semantics::budget::Budget;

/// Whether this build has a solver.
pub const IS_AVAILABLE: bool = false;

/// Calls a function.
pub fn afresh<T: Send + Sync>(work: impl FnOnce() -> T + Send + Sync) -> T {
    work()
}

pub(crate) struct GroundSolver;

impl GroundSolver {
    pub fn new() -> Self {
        GroundSolver
    }

    pub fn work(&self) -> u64 {
        0
    }

    pub fn assert(&mut self, _: &Arena, _: Id) {}

    pub fn knows(&self, _: Id) -> bool {
        false
    }

    pub fn check(&mut self, _: u64, _: &Budget) -> Answer {
        Answer::Unknown
    }

    pub fn check_with(&mut self, _: &Arena, _: Id, _: u64, _: &Budget) -> Answer {
        Answer::Unknown
    }

    pub fn value(&mut self, _: &Arena, _: Id) -> i64 {
        0
    }

    pub fn core(&mut self, _: &Arena, _: &[Id], _: u64, _: &Budget) -> Option<Vec<bool>> {
        None
    }
}
