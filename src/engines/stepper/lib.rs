//! A Dedalus program as a transition system, made to take many steps fast.
//!
//! | Module | What it does |
//! |---|---|
//! | [`eval`] | evaluates the rules for one local step |
//! | [`system`] | connects the nodes by a network with faults, which yields a transition system |
//!
//! The crate `explorer` searches all runs of that system, and `machine` takes single ones.

pub mod eval;
pub mod system;

/// A list that does not allocate while it is short. Hot loops use it because threads that allocate
/// contend for the shared counter behind `--max-memory`.
pub type Inline<T> = smallvec::SmallVec<T, 24>;
