//! Searches for faults that make a program violate its specification. The crate `rounds` does this in synchronous rounds.

pub mod view;

pub use ::rounds::*;
