//! Merges the silent steps of a node with its next visible one, so that the search stores no state
//! in between.
//!
//! This is Lipton's reduction, with silent steps as the right movers (*Reduction: a method of
//! proving properties of parallel programs*, 1975, <https://doi.org/10.1145/361227.361234>).
//!
//! A transition is *silent* if it sends nothing, uses no counter (a limit on restarts or inputs)
//! and records no history. A *move* is a path of silent transitions of one node, followed by one
//! more transition, by which the code identifies the move. The configurations (local states with
//! their buffers) that silent paths reach are the *silent closure*.
//!
//! # Example
//!
//! Node `a` has sent three parts of a file to the `serial` node `b`, which stores them and replies
//! when the last one arrives. Receiving the first two, in any order, is silent. So instead of a
//! state for each of the eight subsets of the parts, interleaved with whatever `a` does meanwhile,
//! the search has one move: `b` receives all three parts and replies.
//!
//! # Why it is sound
//!
//! No other node notices a silent transition, and it stays possible when more messages come, so it
//! can wait until its node does something else. Every finite run can therefore be reordered into
//! moves, followed by a last silent path of each node. To account for these last paths, we look for
//! violations and for the starts of loops in the whole silent closure.
//!
//! # Redundant moves
//!
//! Suppose that two moves do the same to the rest of the system, and that a silent path leads from
//! the end of the first to the end of the second. Then we keep only the first, because a run with
//! the second can take the first and this path instead. For example, if `b` can also store an
//! unrelated message, it need not do so before it replies.

use super::ids::{ConfigurationId, GoalIndex, List, MessageId, SnapshotWord, TransitionId};
use super::tables::FairTables;
use super::transitions::{Transition, TransitionKind};
use crate::reduction::ReductionBug;
use bytemuck::{Pod, Zeroable};
use dedalus::plant_bug;
use search::system::SearchStop;
use semantics::budget::Bound;
use semantics::mechanism::Mechanism;

/// A silent closure can be infinite, so it is cut off at this depth and this number of
/// configurations. Nothing is lost, because a silent transition that leaves it counts as a move.
const MAX_CLOSURE_DEPTH: usize = 1 << 6;
const MAX_CLOSURE_SIZE: usize = 1 << 17;

/// After a closure with more configurations, we check time and memory.
const LARGE_CLOSURE_SIZE: usize = 1 << 10;

/// What the silent paths from a configuration lead to.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
pub(super) struct ClosureSummary {
    /// The last transition of each move.
    pub moves: List<TransitionId>,
    /// The goals that some transition from the silent closure violates.
    pub violated: List<GoalIndex>,
    /// The snapshots in the silent closure, if [`FairTables::tests_every_snapshot`].
    pub snapshots: List<SnapshotWord>,
}

/// A member of a silent closure.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClosureMember {
    pub configuration: ConfigurationId,
    /// The last transition of a shortest silent path to it, or `None` for the start.
    pub reached_by: Option<TransitionId>,
}

/// What a transition does to the rest of the system.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GlobalEffect {
    sent: List<MessageId>,
    /// If the transition uses a counter, its inbox: the input, or nothing for a restart.
    counted_inbox: Option<List<MessageId>>,
    /// What history rules read, or `u32::MAX` if none applies.
    recorded: u32,
    /// Whether the sent messages become lasting.
    is_free: bool,
}

impl FairTables<'_> {
    /// Returns the moves from a configuration, and what properties can see on the way.
    pub(crate) fn closure_summary(
        &mut self,
        start: ConfigurationId,
    ) -> Result<ClosureSummary, SearchStop> {
        let mut moves = Vec::new();
        let mut visible = Vec::new();
        let mut violated = Vec::new();
        let mut snapshots = Vec::new();
        for ClosureMember { configuration, .. } in self.silent_closure(start)? {
            if self.tests_every_snapshot {
                snapshots.push(self[configuration].snapshot);
            }
            for transition in self.transitions(configuration)? {
                let Transition { to, step, kind, .. } = self.transition(transition);
                violated.extend(self.steps.list(self.steps[step].effect.violated));
                match kind {
                    TransitionKind::Silent | TransitionKind::Staging => {
                        let leaves_closure = !self.was_visited(to);
                        if leaves_closure {
                            moves.push(transition);
                        }
                    }
                    TransitionKind::Free | TransitionKind::Visible => visible.push(transition),
                    TransitionKind::Failing => {}
                }
            }
        }

        // So far, `moves` has only transitions that no other node notices, so one for each target
        // is enough.
        moves.sort_by_key(|&transition| self.transition(transition).to);
        moves.dedup_by_key(|transition| self.transition(*transition).to);
        self.add_unless_redundant(&visible, &mut moves)?;

        Ok(ClosureSummary {
            moves: self.steps.intern(&moves),
            violated: self.steps.intern_set(violated),
            snapshots: self.steps.intern_set(snapshots),
        })
    }

    /// Adds each transition of `visible` to `moves`, unless an earlier one makes it redundant.
    fn add_unless_redundant(
        &mut self,
        visible: &[TransitionId],
        moves: &mut Vec<TransitionId>,
    ) -> Result<(), SearchStop> {
        let mut by_effect: Vec<(GlobalEffect, usize)> = visible
            .iter()
            .enumerate()
            .map(|(position, &transition)| (self.global_effect(transition), position))
            .collect();
        by_effect.sort_unstable();

        for group in by_effect.chunk_by(|(effect, _), (next_effect, _)| effect == next_effect) {
            // This traversal visits all that silent paths reach after the moves that we keep.
            self.begin_traversal();
            for (index, &(_, position)) in group.iter().enumerate() {
                let transition = visible[position];
                let target = self.transition(transition).to;
                if self.was_visited(target) {
                    continue;
                }
                moves.push(transition);
                // The visit only serves to rule out later members of the group.
                let is_last = index + 1 == group.len();
                if !is_last {
                    self.visit_silent_paths(target)?;
                }
            }
        }
        Ok(())
    }

    fn global_effect(&self, transition: TransitionId) -> GlobalEffect {
        let Transition { step, kind, .. } = self.transition(transition);
        let step = &self.steps[step];
        let sent = step.effect.sent;
        plant_bug!(self.steps.mutation, ReductionBug::MovesAlike, sent = List::EMPTY);
        GlobalEffect {
            sent,
            counted_inbox: if step.used_counters.is_empty() { None } else { Some(step.inbox) },
            recorded: step.effect.recorded.unwrap_or(u32::MAX),
            is_free: kind == TransitionKind::Free,
        }
    }

    /// Returns the first transition from the silent closure of `start` that passes a test.
    pub(crate) fn find_after_silent_path(
        &mut self,
        start: ConfigurationId,
        is_wanted: &dyn Fn(&Self, Transition) -> bool,
    ) -> Result<Option<TransitionId>, SearchStop> {
        for member in self.silent_closure(start)? {
            for transition in self.transitions(member.configuration)? {
                if is_wanted(self, self.transition(transition)) {
                    return Ok(Some(transition));
                }
            }
        }
        Ok(None)
    }

    /// Returns the configurations on the silent paths from `start`, breadth first. Until the next
    /// traversal, [`Self::was_visited`] holds for exactly these.
    pub(crate) fn silent_closure(
        &mut self,
        start: ConfigurationId,
    ) -> Result<Vec<ClosureMember>, SearchStop> {
        self.begin_traversal();
        self.visit_silent_paths(start)
    }

    /// Like [`Self::silent_closure`], but skips what the current traversal has already visited.
    fn visit_silent_paths(
        &mut self,
        start: ConfigurationId,
    ) -> Result<Vec<ClosureMember>, SearchStop> {
        self.mark_visited(start);
        let mut members = vec![ClosureMember { configuration: start, reached_by: None }];

        let merges_steps = self.reductions.uses(Mechanism::SilentSteps);
        let max_depth = if merges_steps { MAX_CLOSURE_DEPTH } else { 0 };

        // The indices of the members at the current depth.
        let mut level = 0..1;
        let mut depth = 0;
        while !level.is_empty() {
            for index in level.clone() {
                for id in self.transitions(members[index].configuration)? {
                    let transition = self.transition(id);
                    let target = transition.to;
                    let has_room = depth < max_depth && members.len() < MAX_CLOSURE_SIZE;
                    let is_silent = transition.kind == TransitionKind::Silent;
                    if is_silent && !self.was_visited(target) && has_room {
                        self.mark_visited(target);
                        members.push(ClosureMember { configuration: target, reached_by: Some(id) });
                    }
                }
            }
            // The unreduced search would have a state for each member.
            if members.len() > self.steps.budget.max_states {
                return Err(Bound::States.into());
            }
            level = level.end..members.len();
            depth += 1;
        }

        if members.len() > LARGE_CLOSURE_SIZE {
            self.steps.budget.check()?;
        }
        Ok(members)
    }

    /// Makes all configurations unvisited.
    fn begin_traversal(&mut self) {
        self.cache.current_traversal += 1;
    }

    fn mark_visited(&mut self, configuration: ConfigurationId) {
        self.cache.entries[configuration].last_traversal = self.cache.current_traversal;
    }

    fn was_visited(&self, configuration: ConfigurationId) -> bool {
        self.entry(configuration).last_traversal == self.cache.current_traversal
    }
}
