//! Limits the work of making a witness easier to read, for which the verdict has to wait.

use dedalus::program::Program;
use semantics::budget::Budget;
use semantics::simulate::StepRecord;
use std::cell::Cell;

/// A step counts once more for each time that this many facts hold in it or are in flight.
const FACTS_PER_STEP: usize = 64;

/// A number of steps that may be simulated, within the limits of the command.
pub(crate) struct Allowance<'a> {
    budget: &'a Budget,
    steps: usize,
    steps_left: Cell<usize>,
}

impl<'a> Allowance<'a> {
    pub(crate) fn new(steps: usize, budget: &'a Budget) -> Self {
        Allowance { budget, steps, steps_left: Cell::new(steps) }
    }

    /// Allows as much work on runs like this one as a number of small steps would take.
    pub(crate) fn for_run(
        program: &Program,
        run: &[StepRecord],
        small_steps: usize,
        budget: &'a Budget,
    ) -> Self {
        let mut facts = 0;
        let mut in_flight = 0_usize;
        for record in run {
            in_flight = (in_flight + record.sent.len()).saturating_sub(record.delivered.len());
            facts += record.derived.len() + in_flight;
        }
        let step_cost = program.step_cost() + facts / run.len().max(1) / FACTS_PER_STEP;
        Allowance::new(small_steps / step_cost, budget)
    }

    /// Counts some steps, and returns whether work may go on.
    pub(crate) fn spend(&self, steps: usize) -> bool {
        self.steps_left.set(self.steps_left.get().saturating_sub(steps));
        self.lasts()
    }

    /// Gives back what has been spent, so that it limits the work between two successes.
    pub(crate) fn renew(&self) {
        self.steps_left.set(self.steps);
    }

    /// Returns whether work may go on. A loop over candidates has to ask, because merely building
    /// all of them takes quadratic time.
    pub(crate) fn lasts(&self) -> bool {
        self.steps_left.get() > 0 && self.budget.check().is_ok()
    }
}
