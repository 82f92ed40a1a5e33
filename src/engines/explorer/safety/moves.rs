//! Lipton's reduction: merges the steps that no other node notices into the step that follows them.
//!
//! See Lipton, *Reduction: a method of proving properties of parallel programs* (1975),
//! <https://doi.org/10.1145/361227.361234>. Our silent steps are his right movers.
//!
//! A step is *silent* if it sends nothing to other nodes, changes neither the history nor the
//! adversary (which tracks faults, inputs and `drift`), and would add nothing to the history even
//! if it were taken later. Nor may it start or end an ordered timer, or send or receive a causal
//! message. A *silent path* is a sequence of silent steps of one node, and a *move* is a silent
//! path followed by one other step of that node.
//!
//! # Example
//!
//! Node `a` has sent `vote(1)` and `vote(2)` to `b`, which has these rules:
//!
//! ```text
//! keep vote;
//! once done(#a)@async :- vote(1), vote(2);
//! ```
//!
//! Receiving the first vote is silent. So the search stores no state in which `b` has one vote, and
//! does not interleave that step with those of `a`. Both orders of the votes, and their arrival in
//! one batch, become a single move that sends `done`.
//!
//! # Soundness
//!
//! **Silent steps can wait.** Let a silent step of x be followed by a step of another node y.
//! Neither reads what the other writes, except that y may add messages to the buffer of x, at the
//! end of their channels. So both orders lead to the same state, with the same two local steps.
//! Hence each finite run can be reordered into moves, followed by a silent path of each node,
//! without changing its local steps or its last snapshot.
//!
//! **Snapshots.** A property across nodes reads a *snapshot* of each node (semantics §3), which
//! silent steps can change. So in each state, the search tests all combinations of the snapshots
//! along the silent paths. The state after a move also stores the snapshot of its last step,
//! because the node may never take another step. That snapshot is not stored if a silent path from
//! the new state has it anyway. Throughout, a snapshot can be replaced by one that
//! [subsumes](crate::reduction::observed) it.
//!
//! **Redundant moves.** Let two moves send the same messages, and let a silent path lead from the
//! end of the first to the end of the second. Then the second is needed only for its snapshot, and
//! is left out if the first or a silent path after it has this snapshot too.
//!
//! **Long silent paths.** A silent step also ends a move if it leaves the first
//! [`MAX_NODE_STATES`] node states, if the steps before it have too many snapshots, or if it
//! [piles up copies](NodeStepKind::Growing) of a message. Such a move keeps its snapshot, and never
//! counts as redundant. It shortens what remains of a silent path, so the search still reaches the
//! end of each one.

use super::node_states::{NO_SNAPSHOT, NodeState, NodeStateId, NodeStates, NodeStep, NodeStepKind};
use crate::reduction::observed::ObserverPolarities;
use crate::reduction::{ReductionBug, Reductions};
use dedalus::plant_bug;
use dedalus::program::Program;
use rustc_hash::{FxHashMap, FxHashSet};
use search::system::SearchStop;
use search::words::number;
use semantics::mechanism::Mechanism;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The maximum number of node states on the silent paths from one node state. A *node state* is the
/// part of a global state on which the steps of one node depend.
const MAX_NODE_STATES: usize = 1 << 10;

/// Silent paths are cut so that the snapshots of one state need at most about this many tests.
const MAX_SNAPSHOT_TESTS: usize = 1 << 15;

/// The resulting limit on the snapshots of one node stays within these bounds.
const MIN_SNAPSHOT_LIMIT: usize = 2;
const MAX_SNAPSHOT_LIMIT: usize = MAX_NODE_STATES / 4;

/// The number of new node states between two checks of the limits.
const NODE_STATES_BETWEEN_CHECKS: usize = 16;

/// The number of moves that are compared between two checks of the limits.
const MOVES_BETWEEN_CHECKS: usize = 64;

/// What the silent paths from a node state lead to.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct MoveSummary {
    /// The set of the snapshots along the paths, in [`NodeStates::lists`].
    pub snapshots: u32,
    /// The set of goals that some step from a node state on the paths violates, in the same table.
    pub violated: u32,
    /// Where its moves are in [`MoveTable::last_steps`].
    moves: Range<u32>,
}

/// A node state that a walk along silent paths has reached.
#[derive(Debug, Clone, Copy)]
pub(super) struct SilentVisit {
    pub node_state: NodeStateId,
    /// The step that has led to it, unless the walk started there.
    pub incoming: Option<NodeStep>,
}

/// The moves of all node states, and the working memory for finding more.
#[derive(Debug)]
pub(super) struct MoveTable {
    /// Each move is represented by its last step. Only counterexamples need the silent path.
    pub last_steps: Vec<NodeStep>,
    /// `None` if snapshot subsumption is not sound for the program.
    polarities: Option<ObserverPolarities>,
    /// Maps a set of snapshots to its maximal elements under subsumption. Both sets are in
    /// [`NodeStates::lists`].
    maximal_snapshots: FxHashMap<u32, u32>,
    /// The number of the latest walk along silent paths.
    last_walk: u32,
    /// The distinct snapshots of the silent steps in that walk.
    walked_snapshots: Vec<u32>,
    max_walked_snapshots: usize,
    max_walked_node_states: usize,
}

impl MoveTable {
    pub(super) fn new(program: &Program, reductions: Reductions) -> Self {
        let needs_few_tests = |&snapshots_per_node: &usize| {
            snapshots_per_node.saturating_pow(program.nodes.len() as u32) <= MAX_SNAPSHOT_TESTS
        };
        let max_walked_snapshots = (MIN_SNAPSHOT_LIMIT..=MAX_SNAPSHOT_LIMIT)
            .take_while(needs_few_tests)
            .last()
            .unwrap_or(MIN_SNAPSHOT_LIMIT);
        let subsumes = reductions.uses(Mechanism::Subsumption);
        // A single node has no interleavings to save, and its walks would only overlap.
        let merges_steps = program.nodes.len() > 1 && reductions.uses(Mechanism::SilentSteps);
        MoveTable {
            last_steps: Vec::new(),
            polarities: if subsumes { ObserverPolarities::new(program) } else { None },
            maximal_snapshots: FxHashMap::default(),
            last_walk: 0,
            walked_snapshots: Vec::new(),
            max_walked_snapshots,
            max_walked_node_states: if merges_steps { MAX_NODE_STATES } else { 1 },
        }
    }

    /// The last steps of the moves from a node state. Each has the snapshot that the state after it
    /// must store.
    #[inline]
    pub(super) fn get(&self, summary: &MoveSummary) -> &[NodeStep] {
        &self.last_steps[summary.moves.start as usize..summary.moves.end as usize]
    }
}

impl NodeStates<'_> {
    /// Computes the moves of a node state, and stores its [`MoveSummary`].
    pub(super) fn summarize(&mut self, node_state: NodeState) -> Result<(), SearchStop> {
        self.check_limits()?;
        let start = self.intern(node_state);
        let visits = self.walk_silent_paths(start)?;

        let snapshots = self.maximal_walked_snapshots();
        let mut violated = Vec::new();
        for visit in &visits {
            violated.extend(self.violated_from(visit.node_state));
        }

        let first_move = self.moves.last_steps.len();
        let last_steps = self.find_moves(&visits)?;
        self.moves.last_steps.extend(last_steps);

        let moves = number(first_move)..number(self.moves.last_steps.len());
        let violated = self.intern_set(violated);
        self.entries[start].summary = Some(MoveSummary { snapshots, violated, moves });
        Ok(())
    }

    /// Forgets the summaries that were computed since the table had this many moves.
    pub(super) fn truncate_moves(&mut self, count: usize) {
        self.moves.last_steps.truncate(count);
        for entry in &mut self.entries {
            entry.summary.take_if(|summary| summary.moves.start as usize >= count);
        }
    }

    /// Visits the node states on the silent paths from `start` breadth first, up to the limits on
    /// node states and snapshots.
    ///
    /// Until the next walk, [`Self::was_walked`] and [`Self::maximal_walked_snapshots`] describe
    /// this one.
    pub(crate) fn walk_silent_paths(
        &mut self,
        start: NodeStateId,
    ) -> Result<Vec<SilentVisit>, SearchStop> {
        self.moves.last_walk += 1;
        self.moves.walked_snapshots.clear();
        self.entries[start].last_walk = self.moves.last_walk;

        let mut visits = vec![SilentVisit { node_state: start, incoming: None }];
        let mut expanded = 0;
        while let Some(&SilentVisit { node_state, .. }) = visits.get(expanded) {
            if self.entries[node_state].steps.is_none() {
                if node_state.index().is_multiple_of(NODE_STATES_BETWEEN_CHECKS) {
                    self.check_limits()?;
                }
                self.list_steps(node_state)?;
            }
            self.visit_silent_successors(node_state, &mut visits);
            expanded += 1;
        }
        Ok(visits)
    }

    fn visit_silent_successors(&mut self, from: NodeStateId, visits: &mut Vec<SilentVisit>) {
        for step in &self.steps[self.step_indices(from)] {
            if !step.is_silent() {
                continue;
            }

            let snapshots = &mut self.moves.walked_snapshots;
            if !snapshots.contains(&step.snapshot) {
                if snapshots.len() == self.moves.max_walked_snapshots {
                    continue;
                }
                snapshots.push(step.snapshot);
            }

            if !self.was_walked(step.to) && visits.len() < self.moves.max_walked_node_states {
                self.entries[step.to].last_walk = self.moves.last_walk;
                visits.push(SilentVisit { node_state: step.to, incoming: Some(*step) });
            }
        }
    }

    /// Whether the latest walk has visited a node state.
    fn was_walked(&self, node_state: NodeStateId) -> bool {
        self.entries[node_state].last_walk == self.moves.last_walk
    }

    /// Returns the last steps of the moves, given the visits of the latest walk.
    fn find_moves(&mut self, visits: &[SilentVisit]) -> Result<Vec<NodeStep>, SearchStop> {
        let mut moves = Vec::new();
        let mut visible_steps = Vec::new();
        let mut effects = FxHashSet::default();
        for step in visits.iter().flat_map(|visit| self.steps_from(visit.node_state)) {
            let stays_within_walk = step.is_silent()
                && self.was_walked(step.to)
                && self.moves.walked_snapshots.contains(&step.snapshot);
            if stays_within_walk {
                continue;
            }

            let is_visible = step.kind == NodeStepKind::Visible;
            let has_new_effect = effects.insert((step.to, step.snapshot, step.sent, is_visible));
            if !has_new_effect {
                continue;
            }
            if is_visible {
                visible_steps.push(*step);
            } else {
                // This step cuts a long silent path, so it never counts as redundant.
                moves.push(*step);
            }
        }

        visible_steps.sort_by_key(|step| step.sent);
        for same_messages in visible_steps.chunk_by(|left, right| left.sent == right.sent) {
            moves.extend(self.without_redundant_moves(same_messages)?);
        }
        Ok(moves)
    }

    /// Takes moves that all send the same messages, and returns those that are not redundant. Each
    /// keeps its snapshot only if no silent path after it subsumes that snapshot.
    fn without_redundant_moves(&mut self, moves: &[NodeStep]) -> Result<Vec<NodeStep>, SearchStop> {
        if moves.len() == 1 && self.layout.first_snapshot.is_none() {
            return Ok(moves.to_vec());
        }

        // Reversed, so that popping yields the moves in their original order.
        let mut remaining: Vec<NodeStep> = moves.iter().rev().copied().collect();
        let mut kept: Vec<NodeStep> = Vec::new();
        while let Some(mut step) = remaining.pop() {
            if (remaining.len() + 1).is_multiple_of(MOVES_BETWEEN_CHECKS) {
                self.budget.check()?;
            }
            self.walk_silent_paths(step.to)?;
            let later_snapshots = self.maximal_walked_snapshots();
            let later_snapshots = self.lists.get(later_snapshots);

            let is_redundant = |other: &NodeStep| {
                if !self.was_walked(other.to) {
                    return false;
                }
                plant_bug!(self.reductions.mutation, ReductionBug::MoveUnseen, return true);
                self.subsumes(step.snapshot, other.snapshot)
                    || self.any_subsumes(later_snapshots, other.snapshot)
            };
            remaining.retain(|other| !is_redundant(other));
            kept.retain(|other| !is_redundant(other));

            if self.any_subsumes(later_snapshots, step.snapshot) {
                step.snapshot = NO_SNAPSHOT;
            }
            kept.push(step);
        }
        Ok(kept)
    }

    /// Returns a set of snapshots that subsume all those of the latest walk, in [`Self::lists`].
    fn maximal_walked_snapshots(&mut self) -> u32 {
        let snapshots = &self.moves.walked_snapshots[..];
        plant_bug!(
            self.reductions.mutation,
            ReductionBug::SilentUnseen,
            snapshots = &snapshots[..snapshots.len().min(1)]
        );
        let full_set = self.intern_set(snapshots.to_vec());
        if self.moves.polarities.is_none() || self.lists.get(full_set).len() < 2 {
            return full_set;
        }
        if let Some(&maximal_set) = self.moves.maximal_snapshots.get(&full_set) {
            return maximal_set;
        }

        let mut maximal: Vec<u32> = Vec::new();
        for &snapshot in self.lists.get(full_set) {
            if !self.any_subsumes(&maximal, snapshot) {
                maximal.retain(|&earlier| !self.subsumes(snapshot, earlier));
                maximal.push(snapshot);
            }
        }
        let maximal_set = self.intern_set(maximal);
        self.moves.maximal_snapshots.insert(full_set, maximal_set);
        maximal_set
    }

    /// Whether one of the `candidates` subsumes a snapshot of the same node.
    pub(crate) fn any_subsumes(&self, candidates: &[u32], snapshot: u32) -> bool {
        candidates.iter().any(|&candidate| self.subsumes(candidate, snapshot))
    }

    /// Whether each violation that observers find with the snapshot `weaker` of a node is also
    /// found with `stronger`.
    fn subsumes(&self, stronger: u32, weaker: u32) -> bool {
        if weaker == NO_SNAPSHOT || stronger == weaker {
            return true;
        }
        if stronger == NO_SNAPSHOT {
            return false;
        }
        let Some(polarities) = &self.moves.polarities else { return false };

        let steps = &self.system.steps;
        let stronger = steps.snapshot_facts(stronger);
        let weaker = steps.snapshot_facts(weaker);
        let subsumes = polarities.subsumes(stronger, weaker, |fact| steps.fact(fact).relation);
        plant_bug!(
            self.reductions.mutation,
            ReductionBug::ShowsMore,
            subsumes = subsumes || weaker.iter().all(|fact| stronger.contains(fact))
        );
        subsumes
    }
}
