//! Fast evaluators of local steps. For every input, they give the same result as [`semantics::eval::naive`], including
//! errors.
//!
//! [`seminaive`] uses join plans and indexes.
//! [`incremental`] evaluates only what has changed since the step before.
//! These modules know nothing about networks, buffers or schedules.

pub mod incremental;
mod plan;
pub mod seminaive;
pub mod store;
