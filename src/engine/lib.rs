//! A Dedalus program as a transition system: fast evaluators of local steps, messages in flight, and reductions.

pub mod driver;
pub mod eval;
pub mod fair;
pub mod log;
pub mod network;
pub mod reduce;
pub mod sample;
pub mod system;
pub mod tables;
