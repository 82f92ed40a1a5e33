//! What one search explores, and which run it should return.

use crate::knowledge::{Ending, Model};
use dedalus::program::Program;

/// A program to search.
#[derive(Debug)]
pub struct Target<'p> {
    pub program: &'p Program,
    /// The ultimate model of the run to return. Without one, the search returns two runs with different outcomes.
    pub wants_run: Option<&'p Model>,
    /// The crashed nodes and the inputs of that run. `None` if it may have any.
    pub wants_ending: Option<&'p Ending>,
}

impl<'p> Target<'p> {
    pub fn new(program: &'p Program) -> Self {
        Target { program, wants_run: None, wants_ending: None }
    }
}
