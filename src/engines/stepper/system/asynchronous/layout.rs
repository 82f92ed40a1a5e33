//! The words of a global state. With n nodes, they are:
//!
//! | Words | Contents | Present |
//! |---|---|---|
//! | 2n | for each node, its local state and then its buffer | always |
//! | 1 | the [precedence](super::precedence) | with causal messages or ordered timers |
//! | n | each node's part of the [snapshot](super::snapshots) | with a global property |
//! | 1 | the [history](super::history) | with a global property and history |
//! | 1 | the state of the [adversary](super::adversary) | with faults, `may`, `must` or `drift` |
//!
//! Each word identifies an interned value, and the future of a run depends on nothing else. So two
//! states are equal exactly if their words are.

use super::AsynchronousSystem;
use crate::system::local::LocalId;
use dedalus::program::NodeId;
use search::system::BufferId;
use std::ops::Range;

/// A local state and a buffer.
pub(super) const WORDS_PER_NODE: usize = 2;

/// Reads the local state of a node from a global state.
#[inline]
pub fn local(state: &[u32], node: NodeId) -> LocalId {
    LocalId(state[WORDS_PER_NODE * node.index()])
}

/// Writes the local state of a node into a global state.
#[inline]
pub fn set_local(state: &mut [u32], node: NodeId, local: LocalId) {
    state[WORDS_PER_NODE * node.index()] = local.0;
}

/// Reads the buffer of a node from a global state.
#[inline]
pub fn buffer(state: &[u32], node: NodeId) -> BufferId {
    BufferId(state[WORDS_PER_NODE * node.index() + 1])
}

/// Writes the buffer of a node into a global state.
#[inline]
pub fn set_buffer(state: &mut [u32], node: NodeId, buffer: BufferId) {
    state[WORDS_PER_NODE * node.index() + 1] = buffer.0;
}

/// The position of the adversary's state, which the system must have.
#[inline]
pub(super) fn adversary_index(state: &[u32]) -> usize {
    state.len() - 1
}

/// Reads the adversary's state, which the system must have.
#[inline]
pub(super) fn adversary_state(state: &[u32]) -> u32 {
    state[adversary_index(state)]
}

impl AsynchronousSystem<'_> {
    /// Reads the local state of a node from a global state.
    pub fn local_state(&self, state: &[u32], node: NodeId) -> LocalId {
        local(state, node)
    }

    /// The position of the precedence, which the system must have.
    #[inline]
    pub(super) fn precedence_index(&self) -> usize {
        WORDS_PER_NODE * self.program.nodes.len()
    }

    /// The position after all local states and buffers, and their precedence.
    #[inline]
    pub(super) fn end_of_buffers(&self) -> usize {
        self.precedence_index() + usize::from(self.precedences.is_some())
    }

    /// The positions of the snapshot words. The range is empty if states have none.
    #[inline]
    pub fn snapshot_range(&self) -> Range<usize> {
        let start = self.end_of_buffers();
        if self.has_snapshots { start..start + self.program.nodes.len() } else { start..start }
    }

    /// The position of a node's snapshot word, which the system must have.
    #[inline]
    pub(super) fn snapshot_index(&self, node: NodeId) -> usize {
        self.end_of_buffers() + node.index()
    }

    /// The position of the history, which the system must have.
    #[inline]
    pub(super) fn history_index(&self) -> usize {
        self.end_of_buffers() + self.program.nodes.len()
    }
}
