//! The choices in a state, and the state after each.
//!
//! This is the innermost loop of the reference search. Once its caches are warm, a transition
//! evaluates no rule and allocates nothing.

use super::adversary::NO_INJECTIONS;
use super::history::HistoryKey;
use super::injections::InjectionCaches;
use super::layout::adversary_state;
use super::{AsynchronousSystem, buffer, local, set_buffer, set_local};
use crate::eval::store::FactId;
use crate::system::cache::DirectMappedCache;
use crate::system::local::{LocalId, LocalTransition, NOTHING_SENT, StepKey};
use crate::system::network::EMPTY_INBOX;
use crate::system::network::deliveries::BufferDelivery;
use crate::system::network::lanes::{Lanes, unordered_link};
use dedalus::program::{NodeId, PropertyKind};
use search::system::{BufferId, OutputSet, TransitionChoice, TransitionError};

/// Results that many transitions have in common.
#[derive(Debug, Default)]
pub(super) struct TransitionCaches {
    /// The results of [`AsynchronousSystem::enqueue`].
    enqueued: DirectMappedCache<EnqueueKey, BufferId>,
    /// The history after a step.
    pub histories: DirectMappedCache<HistoryKey, u32>,
    /// The output facts of a step.
    pub outputs: DirectMappedCache<StepKey, OutputSet>,
    pub injections: InjectionCaches,
}

/// What determines the buffer of one addressee after a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct EnqueueKey {
    sender: NodeId,
    /// The set of facts that the step sends, to all addressees.
    sent: u32,
    addressee: NodeId,
    buffer: BufferId,
}

/// The result of [`AsynchronousSystem::add_choices`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum NodeChoices {
    Added,
    /// The node has none, because it has crashed or `drift` holds it back.
    CannotStep,
    /// They are unknown, because an ordered channel has grown beyond what the search represents.
    Overflowed,
}

impl AsynchronousSystem<'_> {
    /// Appends the choices of one node.
    #[inline(always)]
    pub fn add_choices(
        &mut self,
        state: &[u32],
        node: NodeId,
        choices: &mut Vec<TransitionChoice>,
    ) -> Result<NodeChoices, TransitionError> {
        if let Some(adversary) = &self.adversary
            && !adversary.may_step(adversary_state(state), node)
        {
            return Ok(NodeChoices::CannotStep);
        }

        let send_key = |fact| self.program.send_key(self.steps.fact(fact));
        let deliveries = self.traffic.deliveries(buffer(state, node), node, &send_key)?;
        // Unless a buffer has overflowed, it at least allows delivering nothing.
        if deliveries.is_empty() {
            return Ok(NodeChoices::Overflowed);
        }

        let first_choice = choices.len();
        let to_choice = |&BufferDelivery { inbox, rest }| TransitionChoice {
            node,
            inbox,
            rest,
            injections: NO_INJECTIONS,
        };
        choices.extend(deliveries.iter().map(to_choice));
        if self.precedences.is_some() {
            self.remove_waiting_choices(state, first_choice, choices);
        }
        if self.adversary.is_some() {
            self.add_injection_choices(state, first_choice, choices)?;
        }
        Ok(NodeChoices::Added)
    }

    /// Takes the local step of a choice. Its faults play no role yet.
    #[inline(always)]
    pub(super) fn local_step(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<LocalTransition, TransitionError> {
        let TransitionChoice { node, inbox, .. } = choice;
        self.steps.step(node, local(state, node), inbox, self.traffic.inbox(inbox))
    }

    /// Whether a choice delivers something, and yet its local step has the same effects as the idle
    /// step, which neither fails nor violates an invariant. Ending an ordered timer or passing on a
    /// causal past counts as an effect.
    pub fn is_like_idle(&mut self, state: &[u32], choice: TransitionChoice) -> bool {
        let Ok(idle) = self.steps.idle_step(choice.node, local(state, choice.node)) else {
            return false;
        };
        if choice.inbox == EMPTY_INBOX || idle.violates_invariant {
            return false;
        }
        if self.receives_with_precedence(choice) {
            return false;
        }
        self.local_step(state, choice) == Ok(idle)
    }

    /// Overwrites `next` with the state after `choice`, whose local step is `transition`. Returns
    /// whether this step or the new snapshot violates an invariant.
    #[inline(always)]
    pub fn write_successor(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
        transition: LocalTransition,
        next: &mut Vec<u32>,
    ) -> Result<bool, TransitionError> {
        let TransitionChoice { node, rest, injections, .. } = choice;
        next.clear();
        next.extend_from_slice(state);
        set_local(next, node, transition.next);
        set_buffer(next, node, rest);

        let mut has_restarted = false;
        if self.adversary.is_some() {
            has_restarted = self.send_with_injections(node, transition, injections, next);
        } else if transition.sent != NOTHING_SENT {
            self.send(node, transition.sent, next);
        }
        if self.precedences.is_some() {
            self.update_precedence(state, choice, transition, next);
        }

        if self.has_snapshots {
            next[self.snapshot_index(node)] = if has_restarted {
                self.steps.idle_snapshot(node, local(next, node))?
            } else {
                transition.snapshot
            };
            if self.histories.is_some() {
                self.update_history(node, transition.recorded, next)?;
            }
            if injections != NO_INJECTIONS {
                self.clear_snapshot_if_crashed(node, next);
            }
        }

        // The snapshot is tested in any case, because an observer rule may raise an error.
        let is_bad_snapshot = self.snapshot_violates_invariant(next)?;
        Ok(transition.violates_invariant || is_bad_snapshot)
    }

    /// Adds a set of sent facts to the buffers of their addressees in `state`.
    pub(super) fn send(&mut self, sender: NodeId, sent: u32, state: &mut [u32]) {
        // The facts are sorted by addressee, and all those for one addressee are enqueued at once.
        let mut previous_addressee = None;
        for position in 0..self.steps.sent(sent).len() {
            let addressee = self.steps.sent(sent)[position].to;
            if previous_addressee == Some(addressee) {
                continue;
            }
            previous_addressee = Some(addressee);

            let key = EnqueueKey { sender, sent, addressee, buffer: buffer(state, addressee) };
            let new_buffer = self.caches.enqueued.get(key).unwrap_or_else(|| self.enqueue(key));
            set_buffer(state, addressee, new_buffer);
        }
    }

    /// Returns and caches the addressee's buffer with one more copy of each fact sent to it.
    #[cold]
    fn enqueue(&mut self, key: EnqueueKey) -> BufferId {
        let EnqueueKey { sender, sent, addressee, mut buffer } = key;
        let messages = self.steps.sent(sent).iter().filter(|message| message.to == addressee);
        let mut facts: Vec<FactId> = messages.map(|message| message.fact).collect();

        // What a node sends to itself can also be a timer, a cancellation or an offer.
        if !facts.iter().all(|&fact| self.is_message(fact)) {
            buffer = self.without_superseded_timers(buffer, &facts);
            facts = self.messages_and_new_timers(&facts);
        }

        // An unordered network asks whether a message is *pumped*, so that its count is capped. An
        // ordered one asks for its *lane*, the channel that it joins.
        let is_pumped = |fact| self.pumped.contains(&(unordered_link(addressee), fact));
        let lane_of =
            |lanes: &Lanes, fact| lanes.lane(self.program, sender, self.steps.fact(fact), fact);
        let new_buffer = self.traffic.send(buffer, addressee, &facts, is_pumped, lane_of);
        self.caches.enqueued.put(key, new_buffer)
    }

    /// Returns the `never` properties of single nodes that a local step violates, as sorted indices
    /// into the program's properties.
    pub fn local_violations(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<Vec<u32>, TransitionError> {
        let derived = self.steps.derived(node, local, delivered)?;
        let has_fact =
            |relation| derived.iter().any(|&fact| self.steps.relation_of(fact) == relation);

        let mut violated = Vec::new();
        for (index, property) in (0..).zip(&self.program.properties) {
            let is_local_invariant = property.kind == PropertyKind::Never
                && !self.program.is_observer(property.relation);
            if is_local_invariant && has_fact(property.relation) {
                violated.push(index);
            }
        }
        Ok(violated)
    }
}
