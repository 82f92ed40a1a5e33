//! An incremental SAT solver with assumptions: batsat, a version of MiniSat in Rust.
//!
//! The solver is deterministic. It uses no randomness, and tries false first for each variable.
//!
//! We chose it by measuring the 6 to 404 queries of each experiment in the paper: batsat took 0.1
//! to 81 ms, and Z3 6 to 261 ms. The integer-programming solver microlp, which starts over for each
//! query, took between 6 ms and more than 90 s.

use batsat::{Callbacks, Solver, SolverInterface, SolverOpts, lbool};
use semantics::budget::{Bound, Budget};

/// A variable or its negation.
pub(crate) type SatLiteral = batsat::Lit;

/// A set of clauses with a solver.
pub(crate) struct SatSolver {
    solver: Solver<BudgetCallback>,
    calls: u64,
}

/// Stops the solver when the budget is exhausted.
#[derive(Debug)]
struct BudgetCallback(Budget);

impl Callbacks for BudgetCallback {
    fn stop(&self) -> bool {
        self.0.check().is_err()
    }
}

impl std::fmt::Debug for SatSolver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sat")
            .field("clauses", &self.solver.num_clauses())
            .field("calls", &self.calls)
            .finish()
    }
}

impl SatSolver {
    /// Creates a solver without clauses, which gives up when the budget is exhausted.
    pub(crate) fn new(budget: &Budget) -> Self {
        SatSolver {
            solver: Solver::new(SolverOpts::default(), BudgetCallback(budget.clone())),
            calls: 0,
        }
    }

    /// Creates a variable, and returns its positive literal.
    pub(crate) fn new_variable(&mut self) -> SatLiteral {
        SatLiteral::new(self.solver.new_var_default(), true)
    }

    /// Adds a clause: at least one of the literals must be true.
    pub(crate) fn add_clause(&mut self, literals: impl IntoIterator<Item = SatLiteral>) {
        // The result can be ignored, because the next `solve` reports a contradiction.
        let _ = self.solver.add_clause_reuse(&mut literals.into_iter().collect());
    }

    /// Returns whether the clauses are satisfiable with the assumptions. If so, [`Self::holds`]
    /// returns the values of the model.
    ///
    /// # Errors
    /// Returns the first limit that was reached.
    pub(crate) fn solve(&mut self, assumptions: &[SatLiteral]) -> Result<bool, Bound> {
        self.calls += 1;
        let result = self.solver.solve_limited(assumptions);
        if result == lbool::TRUE {
            Ok(true)
        } else if result == lbool::FALSE {
            Ok(false)
        } else {
            Err(self.solver.cb().0.check().err().unwrap_or(Bound::Time))
        }
    }

    /// Returns the value of a literal in the last model.
    pub(crate) fn holds(&self, literal: SatLiteral) -> bool {
        self.solver.value_lit(literal) == lbool::TRUE
    }

    /// Returns whether an assumption was used in the last proof of unsatisfiability.
    pub(crate) fn is_in_unsat_core(&self, assumption: SatLiteral) -> bool {
        self.solver.unsat_core_contains_var(assumption.var())
    }

    /// Returns the number of calls of `solve`.
    pub(crate) fn calls(&self) -> u64 {
        self.calls
    }
}
