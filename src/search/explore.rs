//! Explores all states of a [`System`](crate::system::System), or as many as the limits allow.
//!
//! [`mod@reference`] defines the result: a graph, with the number of each state. [`breadth_first`] finds the same graph on
//! all threads, and the crate `cluster` on several machines.
//!
//! These modules know nothing about Datalog, local states or facts. They see states as words and choices as numbers.

pub mod breadth_first;
pub mod components;
mod graph;
pub mod label;
pub mod part;
pub mod reference;

use crate::system::{MessageKey, PARTIAL_REDUCTIONS, Stop};
pub use breadth_first::{Saving, explore, explore_until};
pub use graph::Graph;
use part::Expansion;
use serde::{Deserialize, Serialize};
use std::ops::ControlFlow;

/// The result of a search.
#[derive(Debug)]
pub struct Exploration {
    /// The states and transitions found. After a distributed search, this is only the part that decides the answer.
    pub graph: Graph,
    /// Why the search ended early. `None` if it explored all states.
    pub stopped: Option<Stopped>,
    /// The statistics of the whole search.
    pub statistics: Statistics,
    /// What `graph` lacks.
    pub omitted: Omitted,
}

/// What the graph of a distributed search lacks, because only its amount matters for the answer.
#[derive(Debug, Clone, Copy, Default)]
pub struct Omitted {
    /// The number of quiescent states that the graph lacks.
    pub components: usize,
    /// The number of distinct ultimate models of the whole search. `None` if the graph has all of them.
    pub all_models: Option<usize>,
}

/// Search statistics. They do not depend on the number of threads and machines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statistics {
    /// The number of states discovered.
    pub states: usize,
    /// How often a state was expanded.
    pub expansions: usize,
    /// How many of these expansions replaced a partial one, because the state lies on a cycle.
    pub again: usize,
    /// The number of transitions of all expansions.
    pub taken: usize,
    /// How many of these transitions belong to partial expansions of states that were then found on cycles.
    pub replaced: usize,
    /// The number of partial expansions, for each of [`PARTIAL_REDUCTIONS`].
    pub partial: [usize; PARTIAL_REDUCTIONS.len()],
    /// The number of transitions whose target was replaced by a symmetric state.
    pub mapped: usize,
    /// Whether a `never` relation holds in some transition.
    pub violates_invariant: bool,
    /// Whether this happens in a state whose message counts are all exact.
    pub violates_exactly: bool,
    /// Whether the count of some message grew. Then an unexplored loop may pump that message.
    pub grew: bool,
}

impl Statistics {
    /// The number of expanded states.
    pub fn expanded(&self) -> usize {
        self.expansions - self.again
    }

    /// The number of transitions in the graph. [`Budget::max_transitions`](semantics::budget::Budget) limits it.
    pub fn transitions(&self) -> usize {
        self.taken - self.replaced
    }

    /// The number of states that are still partially expanded.
    fn still_partial(&self) -> usize {
        self.partial.iter().sum::<usize>() - self.again
    }

    fn index_of(reduction: &str) -> u8 {
        let index = PARTIAL_REDUCTIONS.iter().position(|&name| name == reduction);
        index.expect("internal error: a reduction without statistics") as u8
    }

    fn count(&mut self, expansion: &Expansion) {
        self.expansions += 1;
        self.taken += expansion.transitions.len();
        if let Some(reduction) = expansion.reduction {
            self.partial[usize::from(reduction)] += 1;
        }
        self.mapped += expansion.mapped as usize;
        self.violates_invariant |= expansion.label.violates_invariant();
        self.violates_exactly |= expansion.label.has_exact_alarm();
    }

    /// Adds the statistics of another round, or of another worker.
    pub fn add(&mut self, more: &Statistics) {
        self.states += more.states;
        self.expansions += more.expansions;
        self.again += more.again;
        self.taken += more.taken;
        self.partial.iter_mut().zip(more.partial).for_each(|(sum, more)| *sum += more);
        self.mapped += more.mapped;
        self.violates_invariant |= more.violates_invariant;
        self.violates_exactly |= more.violates_exactly;
        self.grew |= more.grew;
    }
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
    /// The caller does not need the rest of the search ([`Supervisor`]).
    Dismissed,
}

/// Sees the progress of a search between two rounds, and says whether the search goes on.
pub type Supervisor<'a> = dyn FnMut(Progress) -> ControlFlow<()> + 'a;

/// The progress of a search, for display.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Progress {
    /// The number of states discovered.
    pub states: usize,
    /// The number of states expanded.
    pub expanded: usize,
    /// The number of transitions taken.
    pub transitions: usize,
    /// The estimated fraction of all states that are expanded, based on how levels shrink. `None` if there is no
    /// basis for an estimate.
    pub share: Option<f64>,
    /// Whether a property may be violated. A search sets this if a `never` relation holds in a step from a state with
    /// exact message counts. Only a replay shows that the violation is real.
    pub violates_invariant: bool,
    /// Whether a transition of this search takes several times as long as one of the breadth-first search.
    pub is_slow: bool,
}

impl Progress {
    /// Returns the progress of several searches, of which the earlier ones have this many states and transitions.
    #[must_use]
    pub fn after(self, states: usize, transitions: usize) -> Progress {
        Progress {
            states: states + self.states,
            expanded: states + self.expanded,
            transitions: transitions + self.transitions,
            share: None,
            ..self
        }
    }
}
