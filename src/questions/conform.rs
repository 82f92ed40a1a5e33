//! `conform`: is there a run of the program that explains what a real system logged?
//!
//! **The definition.** A log describes steps ([`log::LoggedStep`]). It says which inputs and messages arrive in the
//! step, and some of the facts that hold in it and of the messages that it sends. A run explains the log if each
//! described step is a step of the run ([`log::LoggedStep::is_shown_by`]), and if the steps of each node come in the
//! order of the log. The run may have any other steps, between them and after them. It need not be complete: messages
//! may still be in flight at its end. No run has a step in which a rule fails.
//!
//! Steps of different nodes have no order, unless a message orders them. With [`Options::ordered`], a described step
//! comes before another one if its last line comes before the first line of the other. With [`Options::complete`], the
//! other steps receive no messages.
//!
//! If the log has inputs, they replace the events of the program: an input that is not in the log does not happen.
//!
//! **The answer.** [`search`] looks for a run with the fast evaluator, and counts copies of messages up to a cap. So it
//! can only err by finding a run that needs more copies than were sent. [`question`] replays each run with the
//! reference evaluator, checks it against the definition, and searches again with a higher cap if a copy is missing.

pub mod log;
pub mod question;
pub mod search;
pub mod view;

/// Which runs can explain a log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Options {
    /// Whether the lines of all nodes together are in the order in which the steps were taken.
    pub ordered: bool,
    /// Whether the log has every message that arrived.
    pub complete: bool,
}
