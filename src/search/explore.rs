//! Explores all states of a [`System`](crate::system::System), or as many as the limits allow.
//!
//! This is the reference search. It has no reductions and one thread, and stores every transition.
//!
//! These modules know nothing about Datalog, local states or facts. They see states as words and
//! choices as numbers.

pub mod components;
mod graph;
pub mod label;
mod reference;
mod saving;

use crate::system::{MessageKey, Stop};
pub use graph::Graph;
pub use reference::{ReferenceSearch, explore};
pub use saving::Slot;
use serde::{Deserialize, Serialize};

/// The result of a search.
#[derive(Debug)]
pub struct Exploration {
    /// The states and transitions found.
    pub graph: Graph,
    /// Why the search ended early. `None` if it explored all states.
    pub stopped: Option<Stopped>,
    /// The statistics of the whole search.
    pub statistics: Statistics,
}

/// Search statistics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statistics {
    /// The number of states discovered.
    pub states: usize,
    /// The number of expanded states.
    pub expanded: usize,
    /// The number of their transitions.
    pub transitions: usize,
    /// Whether a `never` relation holds in some transition.
    pub violates_invariant: bool,
    /// Whether this happens in a state whose message counts are all exact.
    pub violates_exactly: bool,
}

/// Why a search ended early.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stopped {
    /// A limit was reached, a rule failed, or a state has too many choices.
    At {
        /// The limit or the error.
        stop: Stop,
        /// The state that was being expanded.
        state: u32,
    },
    /// A self-covering loop pumps these messages.
    Pumped(Vec<MessageKey>),
    /// The caller does not need the rest of the search.
    Dismissed,
}

/// The progress of a search, for display.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Progress {
    /// The number of states discovered.
    pub states: usize,
    /// The number of states expanded.
    pub expanded: usize,
    /// The number of transitions taken.
    pub transitions: usize,
    /// Whether a property may be violated. A search sets this if a `never` relation holds in a step
    /// from a state with exact message counts. Only a replay shows that the violation is real.
    pub violates_invariant: bool,
}

impl Progress {
    /// Returns the progress of several searches, of which the earlier ones have this many states
    /// and transitions.
    #[must_use]
    pub fn after(self, states: usize, transitions: usize) -> Progress {
        Progress {
            states: states + self.states,
            expanded: states + self.expanded,
            transitions: transitions + self.transitions,
            ..self
        }
    }
}
