//! The theories for proofs, as texts that any SMT-LIB solver can read.

/// What is true in every run, as schemas of axioms ([`smt::terms::Theory`]).
pub const RUNS: &str = include_str!("../../../theories/runs.smt2");
