//! Replaces `stack.rs` in builds without Z3. Every answer is unknown.

use crate::smt::answer::Satisfiability;
use semantics::budget::Budget;

/// A solver that decides nothing.
#[derive(Debug)]
pub struct StackSolver;

impl StackSolver {
    /// Ignores the declarations.
    pub fn new(_declarations: String) -> Self {
        StackSolver
    }

    /// Returns [`Satisfiability::Unknown`], because there is no solver.
    pub fn check(&self, _assertions: &[String], _budget: &Budget) -> Satisfiability {
        Satisfiability::Unknown
    }

    /// Returns `None`, because there is no solver.
    pub fn value(&self, _assertions: &[String], _constant: &str, _budget: &Budget) -> Option<i128> {
        None
    }
}
