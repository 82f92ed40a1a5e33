//! Timers (semantics §2).
//!
//! A timer that is set is a single copy in the buffer of its node, so it fires in the same way as a
//! message arrives. The evaluator knows nothing of this. To set a timer, a step sends it to its own
//! node, and to cancel timers, it sends itself a *cancellation*, which is a fact of a helper
//! relation. This file interprets both before anything is added to the buffer.

use super::{AsynchronousSystem, buffer, local};
use crate::eval::store::FactId;
use crate::system::local::LocalSteps;
use dedalus::program::{NodeId, Program};
use search::system::{BufferId, SystemOutcomes as _, TransitionChoice, TransitionError};

impl AsynchronousSystem<'_> {
    pub(super) fn is_timer(&self, fact: FactId) -> bool {
        self.program.is_timer(self.steps.relation_of(fact))
    }

    /// Whether a sent fact is an ordinary message, rather than a timer, a cancellation or an
    /// [offer](super::injections).
    pub(super) fn is_message(&self, fact: FactId) -> bool {
        self.program.is_message(self.steps.relation_of(fact))
    }

    /// Returns a buffer without the timers that `sent` cancels or sets again. Removing the latter
    /// ensures that a timer never has two copies.
    pub(super) fn without_superseded_timers(
        &mut self,
        buffer: BufferId,
        sent: &[FactId],
    ) -> BufferId {
        let is_superseded = |fact| {
            let is_timer = self.program.is_timer(self.steps.relation_of(fact));
            is_timer && (sent.contains(&fact) || cancels(self.program, &self.steps, sent, fact))
        };
        self.traffic.retain(buffer, |fact| !is_superseded(fact))
    }

    /// Returns those of the facts in `sent` that go into a buffer. If a step both sets and cancels
    /// a timer, the cancellation wins.
    pub(super) fn messages_and_new_timers(&self, sent: &[FactId]) -> Vec<FactId> {
        let is_new_timer =
            |fact| self.is_timer(fact) && !cancels(self.program, &self.steps, sent, fact);
        sent.iter().copied().filter(|&fact| self.is_message(fact) || is_new_timer(fact)).collect()
    }

    /// Returns a buffer without the timers that a restart loses, which are all but durable ones.
    pub(super) fn without_volatile_timers(&mut self, buffer: BufferId) -> BufferId {
        if self.program.environment.timers.is_empty() {
            return buffer;
        }
        self.traffic.retain(buffer, |fact| {
            let relation = self.steps.relation_of(fact);
            !self.program.is_timer(relation) || self.program.is_durable(relation)
        })
    }

    pub(super) fn fires_timer(&self, choice: TransitionChoice) -> bool {
        self.traffic.inbox(choice.inbox).iter().any(|&fact| self.is_timer(fact))
    }

    /// Whether a state is *quiet* (semantics §2, `timely`): nothing more can happen at any running
    /// node without a timeout, a `may` step or a fault.
    pub(super) fn is_quiet(&mut self, state: &[u32]) -> Result<bool, TransitionError> {
        for node in self.program.node_ids() {
            if !self.has_stopped(state, node) && !self.is_node_quiet(state, node)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn is_node_quiet(&mut self, state: &[u32], node: NodeId) -> Result<bool, TransitionError> {
        let in_flight = self.traffic.facts(buffer(state, node));
        if in_flight.iter().any(|&fact| !self.is_timer(fact)) {
            return Ok(false);
        }

        // The idle step must not change the local state, send a message or offer a `must` step.
        let idle = self.steps.idle_step(node, local(state, node))?;
        if idle.next != local(state, node) {
            return Ok(false);
        }
        for sent in self.steps.sent(idle.sent) {
            let relation = self.steps.relation_of(sent.fact);
            if self.program.is_message(relation) || self.program.is_obligation(relation) {
                return Ok(false);
            }
        }

        // Nor may it change which timers are set.
        let mut next = state.to_vec();
        self.send(node, idle.sent, &mut next);
        Ok(next == state)
    }
}

/// Whether one of the facts in `sent` is a cancellation that matches `timer`.
fn cancels(program: &Program, steps: &LocalSteps, sent: &[FactId], timer: FactId) -> bool {
    sent.iter().any(|&fact| program.cancels(steps.fact(fact), steps.fact(timer)))
}
