//! The choices that determine a run of a real system, as `drive` saves them. They name no message
//! of the model, so only the same adapter can replay them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A run in which a real system has failed, or two with different outcomes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrivenRuns {
    /// The seed that the adapter gets.
    pub seed: u64,
    /// Whether the protocol rules must follow the runs (`--follow`).
    pub follow: bool,
    /// For how many rounds a run waits for the system to settle (`--max-rounds`).
    pub max_rounds: usize,
    /// The relations in which two runs are compared.
    pub outputs: Vec<String>,
    /// The steps of each run, which fair rounds then complete.
    pub runs: Vec<Vec<DrivenStep>>,
}

/// The choices in one step of a real node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrivenStep {
    /// The number by which later steps refer to this one.
    pub step: usize,
    /// The name of the node.
    pub node: String,
    /// What the node handles.
    pub trigger: DrivenTrigger,
    /// What goes wrong.
    #[serde(default, skip_serializing_if = "DrivenFaults::is_empty")]
    pub faults: DrivenFaults,
}

/// What a real node handles in a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DrivenTrigger {
    /// Nothing but the facts that the model gives to this step. In its first step, the node starts.
    Idle,
    /// The fact of a `may` or `must` rule.
    Input {
        /// The index of the rule among all `may` and `must` rules.
        rule: usize,
        /// The name of the relation and its columns.
        fact: Vec<Value>,
    },
    /// A timer, with its name and its columns.
    Timer(Vec<Value>),
    /// A message.
    Message {
        /// The step that has sent it.
        sent_in: usize,
        /// Its index among the messages of that step to this node.
        position: usize,
    },
    /// The node restarts.
    Restart,
    /// Its newest connection to this peer breaks, and it is the first to notice.
    Disconnect(String),
    /// It notices the end of a connection that its peer has given up.
    Notice {
        /// The name of the other end.
        peer: String,
        /// The number of the connection.
        connection: u32,
    },
}

/// The faults of a step. A message is named by its addressee, and by its index among those that the
/// step sends there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrivenFaults {
    /// The messages that are lost.
    pub lost: Vec<(String, usize)>,
    /// The messages that arrive twice.
    pub duplicated: Vec<(String, usize)>,
    /// Whether the node stops after the step.
    pub crash: bool,
}

impl DrivenFaults {
    /// Returns whether nothing goes wrong.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
