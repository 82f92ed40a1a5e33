//! Translates a [`TransitionChoice`], which consists of interned numbers, back into facts and
//! faults. From these, callers build the schedule of a counterexample.

use super::adversary::{NO_INJECTIONS, by_addressee};
use super::layout::adversary_state;
use super::{AsynchronousSystem, buffer, set_buffer};
use crate::eval::store::FactId;
use crate::system::local::NOTHING_SENT;
use crate::system::network::deliveries::BufferDelivery;
use crate::system::network::traffic::TakenCopies;
use crate::system::network::{AddressedFact, EMPTY_BUFFER};
use dedalus::program::{AffectedMessages, Fact, Fault, LocatedFact, NodeId};
use itertools::Itertools;
use search::system::{TransitionChoice, TransitionError};

impl AsynchronousSystem<'_> {
    /// Returns what `choice` delivers in `state`: each fact, its sender if it is ordered, and the
    /// number of copies. That number is 1 if the buffer has ω copies, meaning more than are
    /// counted.
    pub fn delivered_copies(
        &self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Vec<(Fact, Option<NodeId>, u64)> {
        let delivery = BufferDelivery { inbox: choice.inbox, rest: choice.rest };
        let taken = self.traffic.taken_copies(buffer(state, choice.node), delivery);

        let mut delivered = Vec::new();
        for TakenCopies { sender, fact, copies } in taken {
            delivered.push((self.steps.fact(fact).clone(), sender, u64::from(copies)));
        }
        delivered
    }

    /// Returns the messages and timers that `choice` puts in flight, each with its addressee and
    /// once for each copy.
    pub fn sent_copies(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<Vec<(NodeId, Fact)>, TransitionError> {
        // Let the step send into empty buffers, and see what they hold afterwards.
        let mut next = state.to_vec();
        for node in self.program.node_ids() {
            set_buffer(&mut next, node, EMPTY_BUFFER);
        }
        let transition = self.local_step(state, choice)?;
        if self.adversary.is_some() {
            self.send_with_injections(choice.node, transition, choice.injections, &mut next);
        } else {
            self.send(choice.node, transition.sent, &mut next);
        }

        let mut sent = Vec::new();
        for node in self.program.node_ids() {
            self.traffic.for_each_message(buffer(&next, node), node, |_, fact, copies| {
                for _ in 0..copies {
                    sent.push((node, self.steps.fact(fact).clone()));
                }
            });
        }
        Ok(sent)
    }

    /// Returns the offer of a `may` or `must` rule that `choice` takes, if any, and its faults,
    /// sorted.
    pub fn input_and_faults(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> (Option<Fact>, Vec<Fault>) {
        if choice.injections == NO_INJECTIONS {
            return (None, Vec::new());
        }
        let injections = self.expect_adversary().injections(choice.injections);
        let sent = self.local_step(state, choice).map_or(NOTHING_SENT, |step| step.sent);
        let exposed = self.messages_exposed_to_faults(adversary_state(state), choice.node, sent);
        let exposed_to = |addressee| exposed.iter().filter(move |message| message.to == addressee);

        let mut faults = Vec::new();
        if injections.restarts {
            faults.push(Fault::Restart);
        }
        if injections.crashes {
            faults.push(Fault::Crash(self.affected(&injections.lost, exposed.iter())));
        } else {
            for lost in by_addressee(&injections.lost) {
                let addressee = lost[0].to;
                let affected = self.affected(lost, exposed_to(addressee));
                faults.push(Fault::Omission(addressee, affected));
            }
            for duplicated in by_addressee(&injections.duplicated) {
                let addressee = duplicated[0].to;
                let affected = self.affected(duplicated, exposed_to(addressee));
                faults.push(Fault::Duplication(addressee, affected));
            }
        }
        faults.sort();

        let offer = injections.input.map(|input| self.steps.fact(input.offer).clone());
        (offer, faults)
    }

    /// Describes the `messages` that a fault hits, out of the `candidates` that it could have hit.
    fn affected<'a>(
        &self,
        messages: &[AddressedFact],
        candidates: impl Iterator<Item = &'a AddressedFact>,
    ) -> AffectedMessages {
        if candidates.eq(messages) {
            return AffectedMessages::All;
        }
        AffectedMessages::Only(
            messages
                .iter()
                .map(|message| self.located(message.to, message.fact))
                .sorted()
                .collect(),
        )
    }

    pub(super) fn located(&self, node: NodeId, fact: FactId) -> LocatedFact {
        LocatedFact { node, fact: self.steps.fact(fact).clone() }
    }
}
