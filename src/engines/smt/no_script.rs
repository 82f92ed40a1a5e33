//! Replaces `script.rs` in builds without Z3. Every answer is unknown.

pub use crate::answer::ScriptAnswer;
use semantics::budget::Budget;

/// Placeholder for the default work limit of a query.
pub const DEFAULT_WORK_LIMIT: u32 = 0;

/// Returns [`ScriptAnswer::Unknown`], because there is no solver.
pub fn satisfiable(
    _script: &str,
    _assertions: usize,
    _work: u32,
    _budget: &Budget,
) -> ScriptAnswer {
    ScriptAnswer::Unknown("built without a solver".to_string())
}

/// Returns [`ScriptAnswer::Unknown`], because there is no solver.
pub fn try_satisfiable(
    script: &str,
    assertions: usize,
    work: u32,
    budget: &Budget,
) -> Option<ScriptAnswer> {
    Some(satisfiable(script, assertions, work, budget))
}
