//! Replaces `script.rs` in builds without Z3. Every answer is unknown.

pub use crate::smt::answer::Answer;
use semantics::budget::Budget;

/// Placeholder for the default work limit of a query.
pub const WORK: u32 = 0;

/// Returns [`Answer::Unknown`], because there is no solver.
pub fn satisfiable(_script: &str, _assertions: usize, _work: u32, _budget: &Budget) -> Answer {
    Answer::Unknown("built without a solver".to_string())
}

/// Returns [`Answer::Unknown`], because there is no solver.
pub fn try_satisfiable(
    script: &str,
    assertions: usize,
    work: u32,
    budget: &Budget,
) -> Option<Answer> {
    Some(satisfiable(script, assertions, work, budget))
}
