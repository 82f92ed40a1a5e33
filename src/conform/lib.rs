//! `conform`: is there a run of the program that explains what a real system logged?
//!
//! [`semantics::log`] has the definition, and [`crate::log`] reads the lines. [`crate::matching`]
//! looks for a run with a fast evaluator, and counts copies of messages up to a cap. So it can only
//! err by finding a run that needs more copies than were sent. [`question`] replays each run, and
//! searches again with a higher cap if a copy is missing.
//!
//! If the run violates a `never` property, a second search looks for a run that explains the log
//! and violates none.

pub mod best_first;
pub mod incremental;
pub mod json;
pub mod keywords;
pub mod log;
pub mod maps;
pub mod matching;
pub mod question;
pub mod view;
