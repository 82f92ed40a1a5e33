//! The reduced transition system, whose transitions are the [moves](super::moves) of the nodes. A
//! move is a *silent path*, whose steps no other node notices, and one more step.
//!
//! A state is a slice of words, as in
//! [`AsynchronousSystem`](stepper::system::asynchronous::AsynchronousSystem): a local state and a
//! buffer for each node, and then, if the program needs them, the precedence, a snapshot for each
//! node, the history and the adversary. A node has `NO_SNAPSHOT` if it is enough to test the
//! snapshots along its silent paths.
//!
//! Several threads expand states at once, so the methods for this only read the tables, and return
//! a [`TableMiss`] if an entry is absent. A single thread then fills it in and tries again
//! ([`MoveSystem::retry`]), which keeps the search deterministic.

use super::moves::MoveSummary;
use super::node_states::{NodeState, NodeStates, NodeStep, OutgoingMessages};
use crate::invariants::{SnapshotViolations, test_combinations};
use crate::reduction::renaming::{IDENTITY, RenamingMiss, RenamingScratch};
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::cover::CoverSearch;
use search::system::SearchStop;
use search::system::{BufferId, System as _};
use search::words::map_growth;
use std::io;
use std::ops::Range;
use stepper::system::asynchronous::{buffer, local, set_buffer};
use stepper::system::local::LocalId;

/// Adding newly sent messages to the buffer of a node. Its local state decides which of them can no
/// longer have an effect, and are dropped as *dead*.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct BufferAppend {
    node: NodeId,
    local: LocalId,
    buffer: BufferId,
    messages: BufferId,
}

/// An entry of the tables that has not been computed yet.
#[derive(Debug)]
pub(super) enum TableMiss {
    /// The moves of this node state.
    Summary(NodeState),
    /// The goals that are violated in this [view](MoveSystem::view).
    ViewViolations(Box<[u32]>),
    /// The resulting buffer.
    Append(BufferAppend),
    /// An entry for symmetry reduction.
    Renaming(RenamingMiss),
}

/// The moves of a program, and what they do to global states.
#[derive(Debug)]
pub(super) struct MoveSystem<'p> {
    pub node_states: NodeStates<'p>,
    pub node_count: usize,
    appended_buffers: FxHashMap<BufferAppend, BufferId>,
    /// For each [view](Self::view), the set of goals that it violates, in [`NodeStates::lists`].
    view_violations: FxHashMap<Box<[u32]>, u32>,
    pub scratch: RenamingScratch,
}

impl<'p> MoveSystem<'p> {
    pub(super) fn new(node_states: NodeStates<'p>) -> Self {
        MoveSystem {
            node_count: node_states.system.nodes(),
            node_states,
            appended_buffers: FxHashMap::default(),
            view_violations: FxHashMap::default(),
            scratch: RenamingScratch::default(),
        }
    }

    /// Returns a search that starts in the initial state.
    pub(super) fn start_search(&mut self) -> CoverSearch {
        let mut state = Vec::new();
        self.node_states.system.initial(&mut state);
        CoverSearch::new(self, state)
    }

    /// Forgets everything that depends on which messages were taken to be dead.
    pub(super) fn clear(&mut self) {
        self.node_states.clear();
        self.appended_buffers.clear();
    }

    /// The same for what was added since there were this many guesses, steps and moves.
    pub(super) fn forget_since(&mut self, guesses: usize, steps: usize, moves: usize) {
        if let Some(dead) = &mut self.node_states.dead {
            dead.forget_guesses(guesses);
        }
        self.node_states.truncate_steps(steps);
        self.node_states.truncate_moves(moves);
        self.appended_buffers.clear();
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub(super) fn table_growth(&self) -> usize {
        self.node_states.growth()
            + map_growth(&self.appended_buffers)
            + map_growth(&self.view_violations)
    }

    pub(super) fn save(&self, to: &mut CheckpointWriter) -> io::Result<()> {
        self.node_states.save(to)?;
        to.put(&self.view_violations)
    }

    pub(super) fn restore(&mut self, from: &mut CheckpointReader) -> io::Result<()> {
        self.node_states.restore(from)?;
        self.view_violations = from.get()?;
        Ok(())
    }

    /// Calls `attempt` until it succeeds, and fills in each entry of the tables that it misses.
    pub(super) fn retry<T>(
        &mut self,
        mut attempt: impl FnMut(&Self) -> Result<T, TableMiss>,
    ) -> Result<T, SearchStop> {
        loop {
            match attempt(self) {
                Ok(result) => return Ok(result),
                Err(miss) => self.fill_in(miss)?,
            }
        }
    }

    #[inline(never)]
    fn fill_in(&mut self, miss: TableMiss) -> Result<(), SearchStop> {
        match miss {
            TableMiss::Summary(node_state) => self.node_states.summarize(node_state)?,
            TableMiss::ViewViolations(view) => {
                self.node_states.check_limits()?;
                let violations = self.test_snapshots(&view)?;
                self.node_states.work += violations.work;
                let violated = violations.by_goal.into_keys().collect();
                self.view_violations.insert(view, self.node_states.intern_set(violated));
            }
            TableMiss::Append(append) => {
                let (_, traffic) = self.node_states.system.tables_mut();
                let buffer = traffic.append(append.buffer, append.messages);
                let pruned = self.node_states.prune(append.node, append.local, buffer)?;
                self.appended_buffers.insert(append, pruned);
            }
            TableMiss::Renaming(miss) => {
                if let Some(renaming) = &mut self.node_states.renaming {
                    renaming.compute(&mut self.node_states.system, miss);
                }
            }
        }
        Ok(())
    }

    #[inline]
    fn summary(&self, state: &[u32], node: NodeId) -> Result<&MoveSummary, TableMiss> {
        let node_state = self.node_states.read(state, node);
        self.node_states.summary(&node_state).ok_or(TableMiss::Summary(node_state))
    }

    /// Returns the last steps of the moves that a node can take in a state.
    #[inline]
    pub(super) fn moves(&self, state: &[u32], node: NodeId) -> Result<&[NodeStep], TableMiss> {
        Ok(self.node_states.moves.get(self.summary(state, node)?))
    }

    /// Appends the words of the successors of a state to `successors`. After a miss, the next call
    /// continues behind the successors that are already there.
    pub(super) fn add_successors(
        &self,
        state: &[u32],
        successors: &mut Vec<u32>,
        scratch: &mut RenamingScratch,
    ) -> Result<(), TableMiss> {
        let mut moves_to_skip = successors.len() / state.len();
        for node in NodeId::range(self.node_count) {
            let moves = self.moves(state, node)?;
            for last_step in moves.iter().skip(moves_to_skip) {
                let start = successors.len();
                successors.resize(start + state.len(), 0);
                let next = &mut successors[start..];
                if let Err(miss) = self.apply_move(state, node, last_step, next, scratch) {
                    successors.truncate(start);
                    return Err(miss);
                }
            }
            moves_to_skip = moves_to_skip.saturating_sub(moves.len());
        }
        Ok(())
    }

    /// Writes the state after a move into `next`. Returns the number of the permutation with which
    /// symmetry reduction has renamed it.
    #[inline]
    pub(super) fn apply_move(
        &self,
        state: &[u32],
        node: NodeId,
        last_step: &NodeStep,
        next: &mut [u32],
        scratch: &mut RenamingScratch,
    ) -> Result<u32, TableMiss> {
        next.copy_from_slice(state);
        self.node_states.write(last_step.to, next);
        if let Some(first) = self.node_states.layout.first_snapshot {
            next[first + node.index()] = last_step.snapshot;
        }

        for &OutgoingMessages { to, messages } in self.node_states.sent(last_step) {
            let append = BufferAppend {
                node: to,
                local: local(next, to),
                buffer: buffer(next, to),
                messages,
            };
            let &appended = self.appended_buffers.get(&append).ok_or(TableMiss::Append(append))?;
            set_buffer(next, to, appended);
        }

        match &self.node_states.renaming {
            Some(renaming) => renaming.normalize(next, scratch).map_err(TableMiss::Renaming),
            None => Ok(IDENTITY),
        }
    }

    /// Fills `violated` with the goals that can be violated from a state, either along silent paths
    /// or by the step that ends a move.
    pub(super) fn find_violations(
        &self,
        state: &[u32],
        violated: &mut Vec<u32>,
    ) -> Result<(), TableMiss> {
        let lists = &self.node_states.lists;
        violated.clear();
        for node in NodeId::range(self.node_count) {
            violated.extend(lists.get(self.summary(state, node)?.violated));
        }

        if self.node_states.layout.first_snapshot.is_some() {
            let view = self.view(state)?;
            let Some(&goals) = self.view_violations.get(&view[..]) else {
                return Err(TableMiss::ViewViolations(view[..].into()));
            };
            violated.extend(lists.get(goals));
        }
        Ok(())
    }

    /// The indices of the snapshots in a state that has them.
    fn snapshot_words(&self) -> Range<usize> {
        let first = self.node_states.layout.first_snapshot.expect("internal error: no snapshots");
        first..first + self.node_count
    }

    /// Returns the *view* of a state, which is all that properties across nodes depend on.
    ///
    /// It begins with a word for each node, for the set of snapshots along its silent paths. The
    /// rest is copied from the state: the stored snapshots, the history and the adversary.
    pub(super) fn view(&self, state: &[u32]) -> Result<Vec<u32>, TableMiss> {
        let mut view = Vec::with_capacity(state.len());
        for node in NodeId::range(self.node_count) {
            view.push(self.summary(state, node)?.snapshots);
        }
        view.extend_from_slice(&state[self.snapshot_words().start..]);
        Ok(view)
    }

    /// Returns the snapshot that a node has in a view before it takes any silent step.
    pub(super) fn stored_snapshot(&self, view: &[u32], node: NodeId) -> u32 {
        view[self.node_count + node.index()]
    }

    /// Returns the snapshots of a node that have to be tested in a view.
    fn candidate_snapshots(&self, view: &[u32], node: NodeId) -> Vec<u32> {
        let silent_snapshots = self.node_states.lists.get(view[node]);
        let stored_snapshot = self.stored_snapshot(view, node);

        let mut candidates = Vec::with_capacity(1 + silent_snapshots.len());
        if !self.node_states.any_subsumes(silent_snapshots, stored_snapshot) {
            candidates.push(stored_snapshot);
        }
        candidates.extend(silent_snapshots);
        candidates
    }

    /// Returns the goals that some choice of a snapshot for each node violates in a view.
    pub(super) fn test_snapshots(
        &mut self,
        view: &[u32],
    ) -> Result<SnapshotViolations, SearchStop> {
        let nodes = NodeId::range(self.node_count);
        let candidates = nodes.map(|node| self.candidate_snapshots(view, node)).collect();

        // Observers read neither local states nor buffers, so those words can be 0.
        let mut state = vec![0; self.snapshot_words().start];
        state.extend_from_slice(&view[self.node_count..]);

        let NodeStates { system, budget, .. } = &mut self.node_states;
        test_combinations(system, state, candidates, budget)
    }
}
