//! Calls external solvers. No other module of this crate names one.

pub(crate) mod answer;
pub mod cvc5;
#[cfg_attr(not(feature = "z3"), path = "smt/no_ground.rs")]
pub(crate) mod ground;
pub(crate) mod instantiation;
#[cfg_attr(not(feature = "z3"), path = "smt/no_script.rs")]
pub mod script;
#[cfg_attr(not(feature = "z3"), path = "smt/no_stack.rs")]
pub(crate) mod stack;
pub mod terms;
