//! The interface to real code. The command line speaks it as JSON, so the doc comments of the types
//! with `JsonSchema` are also the descriptions in `docs/schema.json`.

use schemars::JsonSchema;
use semantics::budget::Bound;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt::{Debug, Display};

/// Hosts all nodes of a real system, without a network or a clock.
///
/// The same calls must lead to the same replies. A panic counts as a failure of the system, but
/// nothing can stop a call that hangs.
pub trait Adapter {
    /// A real message, which Watershed stores and delivers, but never reads.
    type Body: Clone + Debug;

    /// Forgets the previous run, including what its nodes wrote to disk.
    ///
    /// # Errors
    /// An error ends the whole test.
    fn reset(&mut self, setup: &Setup) -> Result<(), AdapterError>;

    /// Lets a node handle an event, and returns when it has nothing left to do.
    ///
    /// # Errors
    /// An error is a failure of the system, whose run is shrunk and reported.
    fn step(
        &mut self,
        node: &str,
        event: Event<Self::Body>,
    ) -> Result<Reply<Self::Body>, AdapterError>;

    /// Describes a message for traces. Two messages with the same text count as equal when
    /// Watershed decides whether the system repeats itself.
    fn show_body(body: &Self::Body) -> String {
        format!("{body:?}")
    }

    /// Ends the process behind the adapter, so that `reset` starts a new one, and returns the last
    /// lines of its log.
    #[doc(hidden)]
    fn shut_down(&mut self) -> Result<Vec<String>, AdapterError> {
        Ok(Vec::new())
    }
}

/// The parameters of a run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Setup {
    /// The names of all nodes, sorted.
    pub nodes: Vec<String>,
    /// A seed for whatever the system does at random.
    pub seed: u64,
    /// The value of each `const` of the model.
    pub constants: BTreeMap<String, Value>,
    /// The static and initial facts of each node, such as `["capacity", 3]`. A witness can give
    /// them other values than the model's file.
    pub facts: BTreeMap<String, Vec<Vec<Value>>>,
}

/// What happens at a node.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[serde(tag = "do", rename_all = "lowercase")]
pub enum Event<Body> {
    /// The node starts. This is its first event in each run.
    Start,
    /// The node gets the fact of a `may` or `must` rule, or an event such as `go()@1`.
    Input {
        /// The name of the relation and its columns, such as `["put", "a", 1]`.
        fact: Vec<Value>,
    },
    /// A timer fires that the node's latest reply has listed.
    Timer {
        /// The name of the timer and its columns.
        fact: Vec<Value>,
    },
    /// A message arrives.
    Deliver {
        /// The node that has sent it.
        from: String,
        /// What that node has sent.
        body: Body,
    },
    /// The node loses its memory, and recovers from its disk.
    Restart,
}

/// What a node has done in response to an event.
#[derive(Debug, Clone)]
pub struct Reply<Body> {
    /// The messages that it has sent, in order.
    pub sent: Vec<Message<Body>>,
    /// Its state afterward, as rows of the model's relations without their location. All replies
    /// must list the same relations.
    pub state: BTreeMap<String, Vec<Value>>,
    /// All its pending timers, such as `["retry", 1]`. They are required if the model declares any.
    pub timers: Option<Vec<Vec<Value>>>,
}

impl<Body> Default for Reply<Body> {
    fn default() -> Self {
        Reply { sent: Vec::new(), state: BTreeMap::new(), timers: None }
    }
}

impl<Body> Reply<Body> {
    /// Adds a message without a label.
    pub fn send(&mut self, to: impl Into<String>, body: Body) {
        self.sent.push(Message { to: to.into(), body, label: Vec::new() });
    }

    /// Reports all rows of a relation. A row is an array or a tuple, such as `("a", 1)`.
    ///
    /// # Panics
    /// Panics if a row cannot be converted to JSON.
    pub fn report(&mut self, relation: &str, rows: impl IntoIterator<Item = impl Serialize>) {
        let to_json = |row| serde_json::to_value(row).expect("a row must be convertible to JSON");
        self.state.insert(relation.to_string(), rows.into_iter().map(to_json).collect());
    }
}

/// A real message.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Message<Body> {
    /// The addressee.
    pub to: String,
    /// Anything that the adapter needs to deliver it.
    pub body: Body,
    /// The model's message that it stands for, such as `["append", 3, "x"]`, or its beginning.
    /// `--follow` needs the whole fact, and `fifo` or `causal` with a list need its name.
    #[serde(rename = "as", default)]
    pub label: Vec<Value>,
}

/// Why an adapter has no reply. `?` turns any other error into [`Self::Failed`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum AdapterError {
    /// The system under test has failed, with this message.
    Failed(String),
    /// The process has not replied in time.
    #[doc(hidden)]
    Hung(String),
    /// The process cannot start.
    #[doc(hidden)]
    Missing(String),
    /// The process does not follow the protocol.
    #[doc(hidden)]
    Invalid(String),
    /// The command has reached a limit while it waited.
    #[doc(hidden)]
    Stopped(Bound),
}

impl<E: Display> From<E> for AdapterError {
    fn from(error: E) -> Self {
        AdapterError::Failed(error.to_string())
    }
}
