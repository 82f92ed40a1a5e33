//! Replaces [`super::stack`] in builds without Z3. Every answer is unknown.

pub use crate::smt::answer::Answer;
use semantics::budget::Budget;

/// Asks questions about integer constants.
#[derive(Debug)]
pub struct Questions;

impl Questions {
    /// Ignores the declarations.
    pub fn new(_declarations: String) -> Self {
        Questions
    }

    /// Returns [`Answer::Unknown`], because there is no solver.
    pub fn ask(&self, _assertions: &[String], _budget: &Budget) -> Answer {
        Answer::Unknown
    }

    /// Returns `None`, because there is no solver.
    pub fn value(&self, _assertions: &[String], _constant: &str, _budget: &Budget) -> Option<i128> {
        None
    }
}
