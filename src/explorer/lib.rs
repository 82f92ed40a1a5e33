//! A Dedalus program as a transition system: fast evaluators of local steps, messages in flight,
//! and reductions.

pub mod driver;
pub mod eval;
pub mod liveness;
pub mod reduction;
pub mod safety;
pub mod simulation;
pub mod system;

/// A short list that needs no allocation. Threads that allocate compete for the counter behind
/// `--max-memory`.
pub(crate) type Inline<T> = smallvec::SmallVec<[T; 24]>;
