//! The explored part of a transition system, stored as compressed sparse rows.
//!
//! States are numbered in the order of discovery, which is also the order of their distance from
//! the initial state. The transitions of a state are in the order of its choices, so each stores
//! only its target.

use super::components::components;
use super::label::StateLabel;
use crate::words::{SliceInterner, growth_of};
use bitvec::vec::BitVec;
use serde::{Deserialize, Serialize};
use std::sync::OnceLock;

/// The states and transitions of a transition system that were explored so far.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct StateGraph {
    /// The words of each state.
    pub states: SliceInterner,
    /// For each state, the state from which it was discovered.
    parents: Vec<u32>,
    /// The label of each expanded state.
    labels: Vec<StateLabel>,
    /// For each expanded state, where its transitions start in `targets`.
    starts: Vec<usize>,
    targets: Vec<u32>,
    /// The cached result of [`Self::cycles`].
    #[serde(skip)]
    cycles: OnceLock<BitVec>,
}

impl StateGraph {
    pub(super) fn new(initial: &[u32]) -> Self {
        let mut graph = StateGraph::default();
        graph.discover(initial, 0);
        graph
    }

    /// The number of expanded states. The states from this number on are the frontier.
    pub fn expanded(&self) -> usize {
        self.labels.len()
    }

    /// Whether the transitions of this state are in the graph.
    pub fn is_expanded(&self, state: u32) -> bool {
        (state as usize) < self.expanded()
    }

    /// Adds a new state, and returns its number.
    pub(super) fn discover(&mut self, words: &[u32], parent: u32) -> u32 {
        self.parents.push(parent);
        self.states.intern(words)
    }

    /// Sets the transitions of the first state of the frontier.
    pub(super) fn expand(&mut self, targets: &[u32], label: StateLabel) {
        self.labels.push(label);
        self.starts.push(self.targets.len());
        self.targets.extend_from_slice(targets);
    }

    /// What the search noted about an expanded state.
    pub fn label(&self, state: u32) -> StateLabel {
        self.labels[state as usize]
    }

    /// For each expanded state, whether it lies on a cycle of several states. The first call takes
    /// linear time.
    pub fn cycles(&self) -> &BitVec {
        self.cycles.get_or_init(|| {
            let mut is_on_cycle = BitVec::repeat(false, self.expanded());
            let mark = |members: &[u32]| {
                for &state in members {
                    is_on_cycle.set(state as usize, members.len() > 1);
                }
            };
            let all = 0..self.expanded() as u32;
            components(
                all.len(),
                all,
                |state| self.successors(state),
                |state| self.is_expanded(state),
                mark,
            );
            is_on_cycle
        })
    }

    /// The state from which a state was discovered. The parent of the initial state is itself.
    pub fn parent(&self, state: u32) -> u32 {
        self.parents[state as usize]
    }

    /// Returns a state, its parent, and so on, up to the initial state.
    pub fn ancestors(&self, state: u32) -> impl Iterator<Item = u32> {
        std::iter::successors(
            Some(state),
            |&state| if state == 0 { None } else { Some(self.parent(state)) },
        )
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        self.states.growth()
            + growth_of(&self.parents)
            + growth_of(&self.starts)
            + growth_of(&self.targets)
    }

    /// The targets of a state's transitions, in the order of its choices. Empty if the state is not
    /// expanded.
    pub fn successors(&self, state: u32) -> &[u32] {
        // A state without an entry in `starts` begins where `targets` ends.
        let start =
            |state: u32| self.starts.get(state as usize).copied().unwrap_or(self.targets.len());
        &self.targets[start(state)..start(state + 1)]
    }
}
