//! Lineage-driven fault injection (semantics §5; Alvaro, Rosen, Hellerstein, *Lineage-driven fault
//! injection*, SIGMOD 2015).
//!
//! All nodes take steps together in rounds 1..EOT. A *specification* ⟨EOT, EFF, crashes⟩ limits
//! which messages may be lost and how many nodes may crash. A *fault set* is one selection of such
//! faults. The question is whether some fault set leads to a bad outcome.
//!
//! - [`rounds`] simulates a program with one fault set on the reference evaluator. [`judge`]
//!   decides whether the outcome is bad. These two modules define the correct results, and the
//!   tests apply them to all fault sets.
//! - [`unroll`] converts the rounds to a Boolean [`circuit`] whose inputs are the faults.
//!   [`search`] looks for a bad fault set, and learns from the lineage of good runs.
//! - [`why`] explains which facts hold in a run, and which do not.
//! - [`sweep()`] checks one specification after another, with increasing limits.

pub mod circuit;
mod encoding;
mod enumerate;
mod hypotheses;
pub mod json;
pub mod judge;
pub mod keywords;
mod lineage;
mod sat;
mod search;
pub mod sweep;
pub mod unroll;
pub mod view;
pub mod why;

pub use judge::{Judgement, VerdictRule};
pub use search::{
    Answer, Counterexample, Failure, MAX_LINEAGE_RUNS, Question, Verdict, investigate,
};
pub use semantics::rounds::specification::{Crash, CrashMode, FaultSet, Omission, Specification};
pub use semantics::rounds::{Run, RunError, run};
pub use sweep::{Sweep, sweep};
