//! Calls external solvers. No other module of this crate names one.

pub(crate) mod answer;
pub mod cvc5;
#[cfg_attr(not(feature = "z3"), path = "solver/no_ground.rs")]
pub(crate) mod ground;
pub mod least;
#[cfg_attr(not(feature = "z3"), path = "solver/no_smt.rs")]
pub mod smt;
#[cfg_attr(not(feature = "z3"), path = "solver/no_stack.rs")]
pub(crate) mod stack;
