//! Replaces [`super::script`] in builds without Z3. Every answer is unknown.

use semantics::budget::Budget;

/// The work for one question, which nobody does.
pub const WORK: u32 = 0;

/// The answer to a script.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The assertions are unsatisfiable.
    Unsatisfiable,
    /// The assertions are satisfiable. The text is a model.
    Satisfiable(String),
    /// There is no answer. The text is the reason.
    Unknown(String),
}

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
