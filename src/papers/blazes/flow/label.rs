//! The labels of streams, by severity (Blazes, fig. 8).

use crate::flow::graph::{ColumnSet, show_columns};
use std::fmt;

/// What is known about the contents of a stream, from the least severe label to the most severe.
///
/// Combine labels with [`StreamLabel::join`] rather than `max`, because the derived order also
/// ranks seals with different keys, neither of which implies the other.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum StreamLabel {
    /// Like `Async`, and each partition by this key ends with a punctuation, a message that
    /// declares it complete.
    Seal(ColumnSet),
    /// The contents are the same in every run, although their order may differ.
    Async,
    /// The contents may differ from run to run.
    Run,
    /// The contents may differ between replicas of the producer, for a while.
    Inst,
    /// The contents may differ between replicas forever, because their states do.
    Diverge,
}

impl StreamLabel {
    /// Returns the name without the key.
    pub fn name(&self) -> &'static str {
        match self {
            StreamLabel::Seal(_) => "Seal",
            StreamLabel::Async => "Async",
            StreamLabel::Run => "Run",
            StreamLabel::Inst => "Inst",
            StreamLabel::Diverge => "Diverge",
        }
    }

    /// Returns whether the contents may depend on message order.
    pub fn is_anomaly(&self) -> bool {
        *self > StreamLabel::Async
    }

    /// Returns the least label that is as severe as both. If two producers seal a stream by the
    /// same key, it is sealed by this key once both have sealed it. If their keys differ, it is not
    /// sealed.
    #[must_use]
    pub fn join(self, other: StreamLabel) -> StreamLabel {
        match (self, other) {
            (StreamLabel::Seal(a), StreamLabel::Seal(b)) if a != b => StreamLabel::Async,
            (a, b) => a.max(b),
        }
    }
}

impl fmt::Display for StreamLabel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StreamLabel::Seal(key) => write!(f, "Seal[{}]", show_columns(key)),
            other => f.write_str(other.name()),
        }
    }
}
