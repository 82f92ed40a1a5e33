//! The state after a step.

use super::incidents::Consequences;
use super::reduced::Reduced;
use super::{Asynchronous, Choice, LocalSteps, Moved, Stop, buffer, local};
use crate::eval::store::FactId;
use crate::network::traffic::Traffic;
use crate::network::{Count, EMPTY};
use crate::system::cache::Cache;
use dedalus::program::{Program, PropertyKind};
use search::words::Slices;

/// Results that many transitions have in common. With them, a transition allocates nothing and takes no lock.
#[derive(Debug, Default)]
pub struct Caches {
    /// The results of [`Asynchronous::receive`].
    received: Cache<5, u32>,
    /// The results of [`Asynchronous::without_absorbed`].
    fresh: Cache<3, u32>,
    /// The number in `lists` of the incidents with faults that a step can have, by ledger entry, node, sent facts and its
    /// other incidents.
    pub possible: Cache<4, u32>,
    /// The number in `lists` of the offers among sent facts.
    pub offers: Cache<1, u32>,
    pub lists: Slices,
    /// What incidents make of a step, with the same key as `possible`.
    pub consequences: Cache<4, Consequences>,
    /// The results of [`Asynchronous::record`].
    pub recorded: Cache<4, u32>,
    /// The output facts of a step, by node, local state and inbox.
    pub outputs: Cache<3, u32>,
}

impl Asynchronous<'_> {
    /// Writes the state after `choice` into `next`, which is cleared first. `moved` is the result of its local step.
    /// See [`System::step`](super::System::step).
    #[inline(always)]
    pub(crate) fn write_successor(
        &mut self,
        state: &[u32],
        choice: Choice,
        moved: Moved,
        next: &mut Vec<u32>,
    ) -> Result<bool, Stop> {
        let Choice { node, rest, incidents, .. } = choice;
        next.clear();
        next.extend_from_slice(state);
        next[2 * node as usize] = moved.next;
        next[2 * node as usize + 1] =
            if self.may_drop(rest) { self.without_absorbed(node, moved.next, rest) } else { rest };
        let mut restarts = false;
        if self.ledger.is_some() {
            restarts = self.lead_with_incidents(node, moved, incidents, next);
        } else if moved.sent != 0 {
            self.send(node, moved.sent, next);
        }
        if self.dropping.is_some() {
            self.drop_dead_messages(state, node, next)?;
        }
        if self.observers {
            next[2 * self.program.nodes.len() + node as usize] =
                if restarts { self.steps.idle_snapshot(node, local(next, node))? } else { moved.snapshot };
            if self.histories.is_some() {
                self.record(node, moved.recorded, next)?;
            }
            if incidents != 0 {
                self.forget_if_crashed(node, next);
            }
        }
        Ok(moved.violates_invariant | self.observers_violate(next)?)
    }

    /// Whether it is obvious that [`Self::write_successor`] would write `state` again. This holds for most idle steps.
    #[inline(always)]
    pub(super) fn changes_nothing(&self, state: &[u32], Choice { node, rest, .. }: Choice, moved: Moved) -> bool {
        (moved.next, moved.sent, rest) == (local(state, node), 0, buffer(state, node))
            && self.ledger.is_none()
            && !self.may_drop(rest)
            && (!self.observers
                || self.histories.is_none() && state[2 * self.program.nodes.len() + node as usize] == moved.snapshot)
    }

    /// Whether a reduction may drop messages from this buffer.
    #[inline(always)]
    fn may_drop(&self, buffer: u32) -> bool {
        self.reduced.absorbs() && buffer != EMPTY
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

    /// Returns a buffer without the messages that can no longer have an effect in a local state.
    fn without_absorbed(&mut self, node: u32, local: u32, buffer: u32) -> u32 {
        let Traffic::Any(buffers) = &mut self.traffic else { return buffer };
        if let Some(fresh) = self.caches.fresh.get([node, local, buffer]) {
            return fresh;
        }
        let (reduced, steps) = (&self.reduced, &self.steps);
        let mut contents: Vec<u32> = Vec::new();
        let mut is_changed = false;
        for (fact, copies) in buffers.marked_contents(buffer) {
            let is_dropped = is_absorbed(self.program, reduced, steps, node, local, fact);
            is_changed |= is_dropped;
            if !is_dropped {
                contents.extend([fact, copies]);
            }
        }
        self.caches.fresh.put([node, local, buffer], if is_changed { buffers.number_of(&contents) } else { buffer })
    }

    /// Adds what a step of `node` sends to the buffers in `next`.
    pub(super) fn send(&mut self, node: u32, sent: u32, next: &mut [u32]) {
        let drops = self.reduced.has_eager_messages() || self.reduced.absorbs();
        let mut previous = None;
        for at in 0..self.steps.sent(sent).len() / 2 {
            let to = self.steps.sent(sent)[2 * at];
            if previous.replace(to) == Some(to) {
                continue;
            }
            // The local state of the addressee matters only if a reduction drops messages.
            let addressee = if drops { local(next, to) } else { 0 };
            let buffer = &mut next[2 * to as usize + 1];
            let key = [node, sent, to, addressee, *buffer];
            *buffer = self.caches.received.get(key).unwrap_or_else(|| self.receive(key));
        }
    }

    /// Returns the buffer of node `to`, in local state `local`, with one more copy of what `node` has sent to it.
    #[cold]
    fn receive(&mut self, key @ [node, sent, to, local, buffer]: [u32; 5]) -> u32 {
        let (reduced, steps, ground) = (&self.reduced, &self.steps, self.steps.ground());
        let matters = |&fact: &u32| {
            !reduced.is_absorbed(ground, to, local, fact) && !is_absorbed(self.program, reduced, steps, to, local, fact)
        };
        let addressed = steps.sent(sent).chunks_exact(2).filter(|pair| pair[0] == to);
        let mut facts: Vec<u32> = addressed.map(|pair| pair[1]).filter(matters).collect();
        let is_plain = facts.iter().all(|&fact| self.program.is_message(steps.fact(FactId(fact)).relation));
        let buffer = if is_plain { buffer } else { self.set_timers(buffer, &mut facts) };
        let (reduced, steps) = (&self.reduced, &self.steps);
        let relation = |fact| steps.fact(FactId(fact)).relation;
        let pumped: Vec<u32> = facts.iter().copied().filter(|&fact| self.is_pumped((to, fact))).collect();
        let exact = |fact| if pumped.contains(&fact) { Count::UpToCap } else { Count::Exact };
        let presence = |fact| reduced.is_kept(self.program, to, relation(fact)).then_some(Count::Presence);
        let count = |fact| reduced.count(to, fact).or_else(|| presence(fact)).unwrap_or_else(|| exact(fact));
        let after = if facts.is_empty() {
            buffer
        } else {
            self.traffic.send(buffer, to, &facts, count, |lanes, fact| lanes.of(node, relation(fact), fact))
        };
        self.caches.received.put(key, after)
    }
}

/// Whether a node in local state `local` already carries what a message brings ([`crate::reduce::absorbed`]).
fn is_absorbed(program: &Program, reduced: &Reduced, steps: &LocalSteps, node: u32, local: u32, fact: u32) -> bool {
    reduced.absorbs()
        && reduced.is_kept(program, node, steps.fact(FactId(fact)).relation)
        && steps.carries(node, local, FactId(fact))
}
