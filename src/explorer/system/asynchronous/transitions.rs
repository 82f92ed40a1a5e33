//! The state after a step.

use super::injections::{Consequences, FaultKey};
use super::{Asynchronous, Choice, Moved, Stop, buffer, local, set_buffer, set_local};
use crate::eval::store::FactId;
use crate::system::cache::Cache;
use crate::system::local::StepKey;
use dedalus::program::{NodeId, Program, PropertyKind};
use search::system::BufferId;
use search::words::Slices;

/// Results that many transitions have in common. With them, a transition allocates nothing.
#[derive(Debug, Default)]
pub struct Caches {
    /// The results of [`Asynchronous::receive`], by its arguments.
    received: Cache<(NodeId, u32, NodeId, BufferId), BufferId>,
    /// The number in `lists` of the injections with faults that a step can have, by adversary
    /// entry, node, sent facts and its other injections.
    pub possible: Cache<FaultKey, u32>,
    /// The number in `lists` of the offers among sent facts.
    pub offers: Cache<u32, u32>,
    pub lists: Slices,
    /// What injections make of a step, with the same key as `possible`.
    pub consequences: Cache<FaultKey, Consequences>,
    /// The results of [`Asynchronous::record`].
    pub recorded: Cache<(NodeId, u32, u32, u32), u32>,
    /// The output facts of a step, by node, local state and inbox.
    pub outputs: Cache<StepKey, u32>,
}

impl Asynchronous<'_> {
    /// Writes the state after `choice` into `next`, which is cleared first. `moved` is the result
    /// of its local step. See [`System::step`](super::System::step).
    #[inline(always)]
    pub(crate) fn write_successor(
        &mut self,
        state: &[u32],
        choice: Choice,
        moved: Moved,
        next: &mut Vec<u32>,
    ) -> Result<bool, Stop> {
        let Choice { node, rest, injections, .. } = choice;
        next.clear();
        next.extend_from_slice(state);
        set_local(next, node, moved.next);
        set_buffer(next, node, rest);
        let mut restarts = false;
        if self.adversary.is_some() {
            restarts = self.apply_injections(node, moved, injections, next);
        } else if moved.sent != 0 {
            self.send(node, moved.sent, next);
        }
        if self.observers {
            next[2 * self.program.nodes.len() + node.index()] = if restarts {
                self.steps.idle_snapshot(node, local(next, node))?
            } else {
                moved.snapshot
            };
            if self.histories.is_some() {
                self.record(node, moved.recorded, next)?;
            }
            if injections != 0 {
                self.forget_if_crashed(node, next);
            }
        }
        Ok(moved.violates_invariant | self.observers_violate(next)?)
    }

    /// Whether a `never` relation of the observers holds in a state.
    #[inline(always)]
    pub(super) fn observers_violate(&mut self, state: &[u32]) -> Result<bool, Stop> {
        let Program { observers, properties, environment, .. } = self.program;
        if !self.tests_snapshots || observers.is_empty() && environment.crashed.is_none() {
            return Ok(false);
        }
        let is_never = |&index: &u32| properties[index as usize].kind == PropertyKind::Never;
        Ok(self.contradictions(state)?.iter().any(is_never))
    }

    /// Adds what a step of `node` sends to the buffers in `next`.
    pub(super) fn send(&mut self, node: NodeId, sent: u32, next: &mut [u32]) {
        let mut previous = None;
        for at in 0..self.steps.sent(sent).len() {
            let to = self.steps.sent(sent)[at].to;
            if previous.replace(to) == Some(to) {
                continue;
            }
            let before = buffer(next, to);
            let known = self.caches.received.get((node, sent, to, before));
            set_buffer(next, to, known.unwrap_or_else(|| self.receive(node, sent, to, before)));
        }
    }

    /// Returns the buffer of node `to` with one more copy of what `node` has sent to it.
    #[cold]
    fn receive(&mut self, node: NodeId, sent: u32, to: NodeId, buffer: BufferId) -> BufferId {
        let key = (node, sent, to, buffer);
        let addressed = self.steps.sent(sent).iter().filter(|message| message.to == to);
        let mut facts: Vec<FactId> = addressed.map(|message| message.fact).collect();
        let is_plain = facts.iter().all(|&fact| self.program.is_message(self.relation_of(fact)));
        let buffer = if is_plain { buffer } else { self.set_timers(buffer, &mut facts) };
        let relation = |fact| self.steps.fact(fact).relation;
        let is_pumped = |fact| self.pumped.contains(&(to.0, fact));
        let after = self.traffic.send(buffer, to, &facts, is_pumped, |lanes, fact| {
            lanes.of(node, relation(fact), fact)
        });
        self.caches.received.put(key, after)
    }
}
