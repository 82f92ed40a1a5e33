//! The systems of Watershed's benchmarks, written by hand for other tools.
//!
//! The systems for stateright are modules that implement [`stateright::Model`] like an experienced
//! user would: states are bit masks, not relations. [`explore`] runs stateright's checker on a
//! model and measures the time. [`census`] counts the same states without the checker. [`compare`]
//! runs Watershed and stateright alternately.

#![forbid(unsafe_code)]

pub mod census;
pub mod cli;
pub mod compare;
pub mod explore;
pub mod families;
pub mod garbage;
pub mod order_recording;
pub mod page;
pub mod paxos;
pub mod protocol;
pub mod report;
pub mod two_phase_commit;
