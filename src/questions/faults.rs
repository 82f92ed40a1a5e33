//! Searches for faults that make a program violate its specification. The crate `faults` does this in synchronous
//! rounds. [`mod@asynchronous`] does it in the asynchronous runs of semantics §2, where [`lossy`] adds the faults to
//! the program.

pub mod asynchronous;
pub mod lossy;
pub mod plan;
pub mod view;

pub use ::rounds::*;
