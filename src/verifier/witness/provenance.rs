//! Provenance: which rules and facts derive a fact, and which literals fail if no rule derives it.
//!
//! Everything here refers to one *moment*, a set of facts that hold at the same time. A moment is a
//! round of a synchronous run with faults, a local step of a run, or the snapshot
//! that observer rules see.

mod failures;
mod moment;
mod pattern;
mod reasons;
pub mod rules;

pub use failures::RuleFailure;
pub use moment::RankedMoment;
pub use pattern::FactPattern;
pub use reasons::{ProvenanceGraph, ProvenanceNode};
pub use rules::Firing;
