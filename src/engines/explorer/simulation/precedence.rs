//! Decides which envelopes of a random run have to wait, in a program with `causal`, `fifo … by` or
//! timers that are shorter than others.
//!
//! Plain `fifo` only looks at the stamps on one channel, which [`super::envelopes`] does as it
//! goes. These orders need more, so all envelopes are looked at again after each change.

use super::envelopes::{Envelope, OrderedChannel, Stamp};
use super::run::RandomRun;
use crate::system::network::AddressedFact;
use crate::system::network::causal::CausalMessage;
use dedalus::program::{Feature, NodeId, SendKey};
use rustc_hash::FxHashMap;

impl Envelope {
    fn causal_message(&self) -> CausalMessage {
        CausalMessage { sender: self.from, message: self.message() }
    }
}

impl RandomRun<'_> {
    /// Whether an envelope can hold up others without being ahead of them on a channel.
    pub(super) fn has_precedence(&self, envelope: &Envelope) -> bool {
        self.precedence.is_some() && self.system.program.has_precedence(envelope.relation)
    }

    /// Notes that an envelope has been moved into the inbox.
    pub(crate) fn receive_in_order(&mut self, envelope: &Envelope) {
        if let Some(precedence) = &mut self.precedence
            && self.system.program.is_causal(envelope.relation)
        {
            precedence.causal.receive(envelope.causal_message());
        }
        self.block_waiting_envelopes();
    }

    /// Notes a step of `node`. The envelopes must be up to date, and the inbox still filled.
    pub(crate) fn step_in_order(&mut self, node: NodeId) {
        let program = self.system.program;
        if let Some(precedence) = &mut self.precedence {
            let is_own_timer = |envelope: &&Envelope| {
                envelope.to == node && program.is_ordered_timer(envelope.relation)
            };
            let timers = self.envelopes.iter().filter(is_own_timer).map(|timer| timer.fact);
            let is_shorter = |short, long| self.system.is_shorter(short, long);
            precedence.timers.update(node, &self.inbox, &Vec::from_iter(timers), is_shorter);

            if program.has(Feature::Causal) {
                let causal_with = |stamp| {
                    let sent = self.envelopes.iter().filter(move |sent| sent.stamp == stamp);
                    sent.filter(|sent| program.is_causal(sent.relation)).map(Envelope::message)
                };
                let originals = causal_with(Stamp::of_step(self.clock));
                let duplicates = causal_with(Stamp::of_duplicates(self.clock));
                precedence.causal.send(node, originals, duplicates);
                if self.crashed[node] {
                    precedence.causal.crash(node);
                }
            }
        }
        self.block_waiting_envelopes();
    }

    fn block_waiting_envelopes(&mut self) {
        if self.precedence.is_none() && !self.system.program.has(Feature::SortedSends) {
            return;
        }

        let mut fronts: FxHashMap<OrderedChannel, Vec<Envelope>> = FxHashMap::default();
        for envelope in &self.envelopes {
            let Some(channel) = envelope.channel() else { continue };
            let front = fronts.entry(channel).or_default();
            front.retain(|other| other.stamp <= envelope.stamp);
            if front.iter().all(|other| other.stamp == envelope.stamp) {
                front.push(*envelope);
            }
        }

        for index in 0..self.envelopes.len() {
            let envelope = self.envelopes[index];
            let is_behind = |channel| self.is_behind(&envelope, &fronts[&channel]);
            self.envelopes[index].is_blocked =
                envelope.channel().is_some_and(is_behind) || self.is_waiting(&envelope);
        }
        self.scheduling_work += self.envelopes.len() / 2;
    }

    /// Whether an envelope is behind one in `front`, which has the oldest ones on its channel.
    fn is_behind(&self, envelope: &Envelope, front: &[Envelope]) -> bool {
        let key_of = |envelope: &Envelope| self.system.program.send_key(self.fact(envelope.fact));
        front.iter().any(|other| {
            other.stamp < envelope.stamp || SendKey::is_before(key_of(other), key_of(envelope))
        })
    }

    /// Whether a timer, or a message at the front of its channel, has to wait for another.
    fn is_waiting(&self, envelope: &Envelope) -> bool {
        let Some(precedence) = &self.precedence else { return false };
        let AddressedFact { to, fact } = envelope.message();
        if self.system.program.is_causal(envelope.relation) {
            precedence.causal.is_waiting(envelope.causal_message())
        } else {
            precedence.timers.is_waiting(to, fact)
        }
    }
}
