//! What one search explores, and which run it should return.

use crate::knowledge::{Ending, Model};
use dedalus::program::Program;
use engine::eval::ground::Ground;
use engine::reduce::Reductions;
use engine::system::asynchronous::{Asynchronous, Counting};
use semantics::budget::Budget;

/// A program to search.
#[derive(Debug)]
pub struct Target<'p> {
    pub program: &'p Program,
    /// Its ground rules, if it could be grounded.
    pub ground: Option<Ground>,
    /// The ultimate model of the run to return. Without one, the search returns two runs with different outcomes.
    pub wants_run: Option<&'p Model>,
    /// The crashed nodes and the inputs of that run. `None` if it may have any.
    pub wants_ending: Option<&'p Ending>,
}

impl<'p> Target<'p> {
    pub fn new(program: &'p Program, ground: Option<Ground>) -> Self {
        Target { program, ground, wants_run: None, wants_ending: None }
    }

    /// Creates the transition system of the program.
    pub fn system(&self, budget: &Budget, counting: &Counting, reductions: Reductions) -> Asynchronous<'p> {
        Asynchronous::grounded(self.program, self.ground.clone(), budget, counting, reductions)
    }
}
