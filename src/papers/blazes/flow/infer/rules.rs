//! The inference rules for a single path (Blazes, figs. 9 and 10). The [parent module](super) has
//! an example, and the list of corrections to which the comments refer.

use super::InputOrder;
use crate::flow::graph::{ColumnSet, ComponentPath};
use crate::flow::label::StreamLabel;

/// The rule that turns the label of a path's input into its contribution. The numbers are those of
/// `docs/flow.md`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InferenceRule {
    /// Rule 1: an order-sensitive path reads a state that may still change.
    UnprotectedRead,
    /// Rule 2: an order-sensitive path reads complete partitions only.
    ProtectedRead,
    /// Rule 3: an order-sensitive path writes, and partitions may be incomplete.
    RacingWrite,
    /// Rule 4: a compatible seal makes a write deterministic, and is consumed.
    SealedWrite,
    /// Rule 5: contents that differ between replicas are written.
    TaintedState,
    /// Rule 6: a confluent path keeps the key.
    KeptSeal,
    /// Rule 7: a confluent path loses the key.
    LostSeal,
    /// Rule 8: messages are ordered.
    Ordered,
    /// Rule 9: the label does not change.
    Unchanged,
}

impl InferenceRule {
    /// Returns the number of the rule in `docs/flow.md`.
    pub fn number(self) -> u8 {
        match self {
            InferenceRule::UnprotectedRead => 1,
            InferenceRule::ProtectedRead => 2,
            InferenceRule::RacingWrite => 3,
            InferenceRule::SealedWrite => 4,
            InferenceRule::TaintedState => 5,
            InferenceRule::KeptSeal => 6,
            InferenceRule::LostSeal => 7,
            InferenceRule::Ordered => 8,
            InferenceRule::Unchanged => 9,
        }
    }

    /// Returns the reason for the label, in a few words.
    pub fn reason(self) -> &'static str {
        match self {
            InferenceRule::UnprotectedRead => "the order of reads and writes decides what is read",
            InferenceRule::ProtectedRead => {
                "every input that is written is sealed by a key of the gate"
            }
            InferenceRule::RacingWrite => "the order of deliveries decides what is written",
            InferenceRule::SealedWrite => {
                "each partition is complete before it is written; the seal is consumed"
            }
            InferenceRule::TaintedState => "contents that differ between replicas are written",
            InferenceRule::KeptSeal => "confluent, and keeps the key",
            InferenceRule::LostSeal => "confluent, and does not keep the key",
            InferenceRule::Ordered => "deliveries are ordered",
            InferenceRule::Unchanged => "the label propagates",
        }
    }

    /// Returns whether the rule creates an anomaly if the input has none.
    pub(crate) fn is_race(self) -> bool {
        matches!(self, InferenceRule::UnprotectedRead | InferenceRule::RacingWrite)
    }
}

/// A path, with all that the rules need to know about its surroundings.
pub(super) struct PathContext<'a> {
    pub path: &'a ComponentPath,
    /// Whether every input that can affect what the path sees has a seal that completes the
    /// partitions within which order matters to the path (its *gate*).
    pub is_protected: bool,
    /// Whether several replicas produce the path's output.
    pub is_replicated: bool,
    pub order: InputOrder,
}

impl PathContext<'_> {
    /// Returns the rule that applies to an input with this label, and the label that the path then
    /// contributes to its output.
    pub(super) fn apply_rules(&self, input: &StreamLabel) -> (InferenceRule, StreamLabel) {
        let annotation = &self.path.annotation;
        match input {
            StreamLabel::Inst if annotation.writes => (InferenceRule::TaintedState, self.anomaly()),
            StreamLabel::Inst | StreamLabel::Diverge => (InferenceRule::Unchanged, input.clone()),
            _ if annotation.is_order_sensitive() => self.apply_order_sensitive_rules(input),
            StreamLabel::Seal(key) => match self.output_key(key) {
                Some(key) => (InferenceRule::KeptSeal, StreamLabel::Seal(key)),
                None => (InferenceRule::LostSeal, StreamLabel::Async),
            },
            StreamLabel::Async | StreamLabel::Run => (InferenceRule::Unchanged, input.clone()),
        }
    }

    fn apply_order_sensitive_rules(&self, input: &StreamLabel) -> (InferenceRule, StreamLabel) {
        let writes = self.path.annotation.writes;
        // `Seal` becomes `Async`, and `Run` stays `Run` (corrections 3 to 5).
        let unsealed_input = input.clone().max(StreamLabel::Async);

        if self.order == InputOrder::Fixed {
            (InferenceRule::Ordered, unsealed_input)
        } else if self.is_protected && writes {
            // The path's own input is one of those that must be sealed, so it is not `Run`.
            (InferenceRule::SealedWrite, StreamLabel::Async)
        } else if self.is_protected {
            (InferenceRule::ProtectedRead, unsealed_input)
        } else if self.order == InputOrder::Agreed {
            // The replicas cannot differ from each other, but runs still can.
            (InferenceRule::Ordered, StreamLabel::Run)
        } else if writes {
            (InferenceRule::RacingWrite, self.anomaly())
        } else {
            (InferenceRule::UnprotectedRead, self.anomaly())
        }
    }

    /// Returns the contribution of a path whose result depends on message order (the paper's
    /// *reconciliation*). Replicas differ forever if the result is written (`Taint` in the paper),
    /// and otherwise only for a while (`NDRead`).
    fn anomaly(&self) -> StreamLabel {
        if !self.is_replicated {
            StreamLabel::Run
        } else if self.path.annotation.writes {
            StreamLabel::Diverge
        } else {
            StreamLabel::Inst
        }
    }

    /// Translates a key to the output's column names. Returns `None` if the path drops one of its
    /// columns or merges two of them (correction 6).
    fn output_key(&self, key: &ColumnSet) -> Option<ColumnSet> {
        let renamed: Option<ColumnSet> =
            key.iter().map(|column| self.path.keeps.get(column).cloned()).collect();
        renamed.filter(|renamed| renamed.len() == key.len())
    }
}
