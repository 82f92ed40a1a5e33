//! The answer of a solver to conditions.

/// Whether some assertions are satisfiable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// The assertions are satisfiable.
    Possible,
    /// The assertions are unsatisfiable.
    Impossible,
    /// The solver found no answer within its limits.
    Unknown,
}
