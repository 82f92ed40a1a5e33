//! Computes the successors of a state in the search for stems. This is where the reductions meet.
//!
//! [Partial-order reduction](super::partial_order) selects some of the [moves](super::moves). We
//! take each of them with every combination of [faults](super::faults), then take the
//! [free steps](super::free_steps), and finally replace the result by its representative under
//! [symmetry](super::symmetry).
//!
//! A *move* is a path of *silent* steps of one node, which no other node notices, and one more
//! step. A *free* step, such as a retry, can repeat at will, so its messages become *lasting*:
//! their copies are not counted. Counted copies are *due*.

use super::configurations::SendMode;
use super::faults::FaultVariant;
use super::ids::{ConfigurationId, TransitionId};
use super::moves::ClosureSummary;
use super::states::GlobalState;
use super::stems::StemMove;
use super::steps::StepAction;
use super::tables::{TableAccess, TableQuery};
use super::transitions::{Transition, TransitionKind};
use crate::reduction::ReductionBug;
use bytemuck::cast_slice;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use search::cover::Expansion;
use search::system::SearchStop;
use semantics::mechanism::Mechanism;
use stepper::Inline;

/// Something about an expanded state that the search has to follow up after the round.
#[derive(Debug, Clone, Copy)]
pub(super) enum ExpansionNote<'a> {
    /// Only this transition was taken, because it is *eager*: it commutes with all that its node
    /// could do first. That is a guess that needs a confirmation.
    Eager(TransitionId),
    /// Only the nodes of this persistent set have moved, which needs a confirmation too.
    Persistent(&'a [NodeId]),
    /// Some message is due twice, which may be a sign of [`super::pumping`].
    Duplicates,
}

const EAGER_TAG: u32 = 0;
const PERSISTENT_TAG: u32 = 1;
const DUPLICATES_TAG: u32 = 2;

impl<'a> ExpansionNote<'a> {
    /// Returns the note as words, the form in which [`search::cover`] passes it on.
    fn encode(self) -> Vec<u32> {
        match self {
            Self::Eager(transition) => vec![EAGER_TAG, transition.0],
            Self::Persistent(nodes) => [&[PERSISTENT_TAG], cast_slice(nodes)].concat(),
            Self::Duplicates => vec![DUPLICATES_TAG],
        }
    }

    pub(super) fn decode(words: &'a [u32]) -> Self {
        match words {
            [EAGER_TAG, transition] => Self::Eager(TransitionId(*transition)),
            [PERSISTENT_TAG, nodes @ ..] => Self::Persistent(cast_slice(nodes)),
            [DUPLICATES_TAG] => Self::Duplicates,
            _ => unreachable!("internal error: a malformed note"),
        }
    }
}

impl TableAccess<'_, '_> {
    /// Overwrites `expansion` with the successors of a state, the goals that its steps violate, and
    /// its notes.
    pub(super) fn expand(
        &mut self,
        state: &GlobalState,
        expansion: &mut Expansion,
    ) -> Result<(), SearchStop> {
        expansion.clear();
        if state.nodes.iter().any(|&configuration| self.entry(configuration).has_duplicates) {
            expansion.notes.push(ExpansionNote::Duplicates.encode());
        }

        // All successors reuse these two allocations.
        let mut next = state.clone();
        let mut saturated = Vec::new();
        for transition in self.select_moves(state, expansion)? {
            let Transition { step, kind, .. } = self.transition(transition);
            let is_free = kind == TransitionKind::Free;
            for variant_index in 0.. {
                let Some(variant) = self.variant(state, step, variant_index)? else { break };
                // The messages of a free step become lasting, so they can arrive never or twice
                // even without a fault.
                let only_affects_messages =
                    variant_index != FaultVariant::FAULTLESS_INDEX && !variant.crashes();
                if is_free && only_affects_messages {
                    continue;
                }

                next.nodes.copy_from_slice(&state.nodes);
                next.history = state.history;
                self.take_transition(&mut next, transition, variant, SendMode::InStem)?;
                if is_free && self.went_unnoticed(transition, state, &next) {
                    // The move amounts to its silent path, which needs no state of its own.
                    continue;
                }

                saturated.clone_from(&state.nodes);
                self.saturate(&mut next, &mut saturated)?;
                self.canonicalize(&mut next)?;
                let last_move = StemMove { transition, variant_index };
                self.pack(&next, last_move, &mut expansion.successors)?;
            }
        }
        Ok(())
    }

    /// Returns whether a transition has only moved its node to its target, without adding anything
    /// to a buffer or to the history.
    fn went_unnoticed(
        &self,
        transition: TransitionId,
        before: &GlobalState,
        after: &GlobalState,
    ) -> bool {
        let Transition { to, step, .. } = self.transition(transition);
        let moving_node = self.steps.node(step);
        let expected = |node: NodeId| if node == moving_node { to } else { before.nodes[node] };
        after.history == before.history
            && NodeId::range(self.node_count).all(|node| after.nodes[node] == expected(node))
    }

    /// Returns the moves that the search takes in a state: an eager step if there is one, or else
    /// the moves of a persistent set, or else all. Adds notes and violated goals to `expansion`.
    fn select_moves(
        &mut self,
        state: &GlobalState,
        expansion: &mut Expansion,
    ) -> Result<Inline<TransitionId>, SearchStop> {
        let may_reorder =
            self.may_reorder && !self.learned.orders_lasting && !self.learned.takes_all_moves;
        let may_be_eager = self.may_be_eager;
        plant_bug!(self.steps.mutation, ReductionBug::EagerStamps, may_be_eager = true);
        if may_reorder
            && may_be_eager
            && self.reductions.uses(Mechanism::EagerSteps)
            && let Some(transition) = self.find_eager_transition(state)?
        {
            expansion.notes.push(ExpansionNote::Eager(transition).encode());
            return Ok(Inline::from([transition]));
        }

        let mut moves_by_node = Inline::new();
        for &configuration in &state.nodes {
            let summary: ClosureSummary =
                self.ask_struct(TableQuery::ClosureSummary { configuration })?;
            expansion.violated.extend(self.steps.list(summary.violated));
            moves_by_node.push(summary.moves);
        }

        let persistent_set = if may_reorder && self.reductions.uses(Mechanism::PersistentSets) {
            let move_counts: Inline<usize> =
                moves_by_node.iter().map(|&moves| self.steps.list(moves).len()).collect();
            self.find_persistent_set(state, &move_counts)?
        } else {
            None
        };

        let may_crash = self.remaining_faults(state.adversary).crashes > 0;
        let mut selected = Inline::new();
        for (node, &moves) in NodeId::enumerate(&moves_by_node) {
            if persistent_set.as_ref().is_some_and(|set| !set.contains(&node)) {
                continue;
            }
            selected.extend(self.steps.list(moves));
            if may_crash && let Some(transition) = self.silent_crash_point(state.nodes[node])? {
                selected.push(transition);
            }
        }

        if let Some(nodes) = &persistent_set {
            expansion.notes.push(ExpansionNote::Persistent(nodes).encode());
        }
        Ok(selected)
    }

    /// Returns a silent transition in which a node can crash, if its moves do not cover that case.
    ///
    /// Faults are only tried on moves, but a node can also crash in a silent step. All such crashes
    /// have the same result, so one transition stands for them all.
    fn silent_crash_point(
        &mut self,
        start: ConfigurationId,
    ) -> Result<Option<TransitionId>, SearchStop> {
        // The closure summary has computed the transitions, so only a crashed node has none.
        let Some(idle) = self.idle_transition(start) else { return Ok(None) };
        let Transition { step, kind, .. } = self.transition(idle);
        if kind == TransitionKind::Silent {
            return Ok(Some(idle));
        }

        // A crash in the idle step can lose all that it sends, and then looks like a silent crash.
        // But it cannot lose what the step records in the history.
        if self.steps[step].effect.recorded.is_none() {
            return Ok(None);
        }
        self.write()?.find_after_silent_path(start, &|tables, transition| {
            transition.kind == TransitionKind::Silent
                && tables.steps[transition.step].action == StepAction::Evaluate
        })
    }

    /// Returns whether the known steps still justify the reduction that a note describes.
    pub(crate) fn is_justified(
        &mut self,
        state: &GlobalState,
        note: ExpansionNote<'_>,
    ) -> Result<bool, SearchStop> {
        plant_bug!(self.steps.mutation, ReductionBug::StaleReductions, return Ok(true));
        match note {
            ExpansionNote::Eager(transition) => self.is_eager(state, transition),
            ExpansionNote::Persistent(nodes) => self.is_persistent(state, nodes),
            ExpansionNote::Duplicates => Ok(true),
        }
    }
}
