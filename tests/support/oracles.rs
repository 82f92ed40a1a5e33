//! Slow and simple ways to find the right answer, with which tests compare the fast code.
//!
//! An oracle is useful only as long as it is independent. So do not make one share code with what
//! it checks, even where that would remove duplication.

pub mod asp;
pub mod bounded_runs;
pub mod clingo;
pub mod datalog;
#[cfg(feature = "ldfi")]
pub mod fault_sets;
pub mod mixed;
pub mod unreduced;
