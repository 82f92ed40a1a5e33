//! Explores all states of a [`System`](crate::system::System), or as many as the limits allow.
//!
//! This is the reference search. It has no reductions and one thread, and stores every transition.
//! A state is *discovered* when it is first reached, and *expanded* once its transitions are
//! stored.

pub mod components;
mod graph;
pub mod label;
mod reference;
mod saving;

use crate::system::{MessageKey, TransitionError};
pub use graph::StateGraph;
pub use reference::{ReferenceSearch, explore};
pub use saving::CheckpointSlot;
use serde::{Deserialize, Serialize};

/// The result of a search.
#[derive(Debug)]
pub struct Exploration {
    /// The states and transitions found.
    pub graph: StateGraph,
    /// Why the search ended early. `None` if it explored all states.
    pub stopped: Option<ExplorationStop>,
    /// The statistics of the whole search.
    pub statistics: ExplorationStatistics,
}

/// The size of a reference search, and whether it has seen an invariant fail.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExplorationStatistics {
    /// The number of states discovered.
    pub states: usize,
    /// The number of expanded states.
    pub expanded: usize,
    /// The number of their transitions.
    pub transitions: usize,
    /// Whether a `never` relation holds in some transition.
    pub violates_invariant: bool,
    /// Whether this happens in a state whose message counts are all exact.
    pub violates_with_exact_counts: bool,
}

/// Why a search ended early.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExplorationStop {
    /// A limit was reached, a rule failed, or a state has too many choices.
    At {
        /// The limit or the error.
        stop: TransitionError,
        /// The state that was being expanded.
        state: u32,
    },
    /// The search found a loop that adds copies of these messages in each iteration, so the state
    /// space is infinite unless their counts are capped.
    Pumped(Vec<MessageKey>),
    /// The caller does not need the rest of the search.
    Dismissed,
}

/// The progress of a search, for display.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct SearchProgress {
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

impl SearchProgress {
    /// Adds the states and transitions of earlier searches. All their states count as expanded.
    #[must_use]
    pub fn after(self, states: usize, transitions: usize) -> SearchProgress {
        SearchProgress {
            states: states + self.states,
            expanded: states + self.expanded,
            transitions: transitions + self.transitions,
            ..self
        }
    }
}
