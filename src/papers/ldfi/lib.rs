//! Lineage-driven fault injection (semantics §5; Alvaro, Rosen, Hellerstein, *Lineage-driven fault
//! injection*, SIGMOD 2015, <https://doi.org/10.1145/2723372.2723711>), as in their tool Molly.
//!
//! All nodes take steps together, in rounds 1 to EOT ("end of time"). A *specification* ⟨EOT, EFF,
//! crashes⟩ says that messages may be lost before round EFF ("end of finite failures"), and how
//! many nodes may crash. A *fault set* is one selection of such faults, and determines a run. The
//! question is whether some run is *bad*: it ends with a tuple in the relation `pre` that is not in
//! `post`, or one of its rounds violates an invariant such as a key.
//!
//! - [`semantics::rounds`] simulates one fault set on the reference evaluator, and [`judge`]
//!   decides whether the run is bad. Together they define the correct results, so the tests apply
//!   them to all fault sets.
//! - [`unroll`] converts the rounds to a Boolean [`circuit`] whose inputs are the faults.
//!   [`search`] looks for a bad fault set, and learns from the lineage of good runs.
//! - [`why`] explains which facts hold in a run, and which do not.
//! - [`sweep()`] checks one specification after another, with increasing limits.
//! - [`view`] and [`json`] present the answer of `watershed faults`.

pub mod circuit;
pub mod codes;
pub mod diagnostics;
mod encoding;
mod enumerate;
mod hypotheses;
pub mod json;
pub mod judge;
pub mod keywords;
mod lineage;
mod refusals;
mod sat;
mod search;
pub mod sweep;
pub mod unroll;
mod vacuity;
pub mod view;
pub mod why;

pub use judge::{RunCriteria, VerdictRule};
pub use refusals::{refusals, skipped_goals};
pub use search::{
    FailedRun, FaultCounterexample, FaultsAnswer, FaultsQuestion, LdfiVerdict, MAX_LINEAGE_RUNS,
    investigate,
};
pub use semantics::rounds::specification::{Crash, CrashMode, FaultSet, Omission, Specification};
pub use semantics::rounds::{RoundError, SynchronousRun, run};
pub use sweep::{Sweep, sweep};
pub use vacuity::RoundsVacuity;
