//! Searches any transition system ([`system::System`]) for its states and its ultimate models.
//!
//! An *ultimate model* is the set of output facts that become permanently true in a run. This crate
//! knows nothing about Datalog: it sees states as words, and choices as numbers.

pub mod checkpoint;
pub mod cover;
pub mod explore;
pub mod sorting;
pub mod system;
pub mod ultimate;
pub mod words;
