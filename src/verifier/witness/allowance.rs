//! Limits the work of making a witness easier to read, for which the verdict has to wait.

use dedalus::program::Program;
use semantics::budget::Budget;
use std::cell::Cell;

/// A number of steps that may be simulated, within the limits of the command.
pub(crate) struct Allowance<'a> {
    budget: &'a Budget,
    steps_left: Cell<usize>,
}

impl<'a> Allowance<'a> {
    pub(crate) fn new(steps: usize, budget: &'a Budget) -> Self {
        Allowance { budget, steps_left: Cell::new(steps) }
    }

    /// Allows as much work as this many steps of a small instance.
    pub(crate) fn for_instance(program: &Program, steps: usize, budget: &'a Budget) -> Self {
        Allowance::new(steps / program.step_cost(), budget)
    }

    /// Counts some steps, and returns whether work may go on.
    pub(crate) fn spend(&self, steps: usize) -> bool {
        self.steps_left.set(self.steps_left.get().saturating_sub(steps));
        self.lasts()
    }

    /// Returns whether work may go on. A loop over candidates has to ask, because merely building
    /// all of them takes quadratic time.
    pub(crate) fn lasts(&self) -> bool {
        self.steps_left.get() > 0 && self.budget.check().is_ok()
    }
}
