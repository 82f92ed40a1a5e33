//! Replaces `stack.rs` in builds without Z3. Every answer is unknown.

use semantics::budget::{Bound, Budget};

/// A solver that decides nothing.
pub struct StackSolver;

impl StackSolver {
    pub fn new(_constants: Vec<String>, _assertions: Vec<String>) -> Self {
        StackSolver
    }

    pub fn push_negation(&mut self, _conjuncts: Vec<String>) {}

    pub fn pop(&mut self, _count: usize) {}

    pub fn solve(
        &mut self,
        _: Vec<String>,
        _: u32,
        _: &Budget,
    ) -> Result<Option<Vec<i128>>, Bound> {
        Err(Bound::Solver)
    }
}
