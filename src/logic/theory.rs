//! The theories for proofs, as texts that any SMT-LIB solver can read.

/// A total order, which is the theory of values for programs that do not compute.
pub const VALUES: &str = include_str!("../../theories/values.smt2");
/// Integers with the division of the language, for programs that compute.
pub const INTEGERS: &str = include_str!("../../theories/integers.smt2");
/// What is true in every run, as schemas of axioms ([`crate::terms::Theory`]).
pub const RUNS: &str = include_str!("../../theories/runs.smt2");

/// Returns the number of assertions in a theory.
pub fn assertions(theory: &str) -> usize {
    theory.matches("\n(assert").count()
}
