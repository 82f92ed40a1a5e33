//! The definition of Dedalus in code (semantics §2, §3 and §5): the reference evaluator, simulation
//! and replay.
//!
//! This crate depends on the language alone, so it cannot call the searches or their reductions.
//! They do use its expressions, aggregates and matching, whose bugs a replay would not notice.
//! Every counterexample has passed through [`replay`].

pub mod assumptions;
pub mod budget;
pub mod channels;
pub mod divergence;
pub mod eval;
pub mod log;
pub mod replay;
pub mod rounds;
pub mod simulate;
pub mod snapshot;
pub mod threads;
pub mod violation;

pub use replay::{LassoError, LassoRun, check_lasso};
pub use simulate::{Impossible, Simulation, StepRecord};
