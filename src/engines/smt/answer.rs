//! The answers of a solver, which builds with and without Z3 share.

/// Whether some assertions have a model.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Satisfiability {
    /// They have one.
    Sat,
    /// They have none.
    Unsat,
    /// The solver found no answer within its limits.
    Unknown,
}

/// The answer of a solver to a script in SMT-LIB.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScriptAnswer {
    /// The assertions have no model.
    Unsatisfiable,
    /// The assertions have a model. The text shows it, or is empty if the solver gave none.
    Satisfiable(String),
    /// There is no answer, for the reason in the text.
    Unknown(String),
}
