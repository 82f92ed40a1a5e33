//! The messages in flight on ordered channels, for replaying (interface, *FIFO channels*).
//!
//! Each copy is stored with its sender and the sender's local step. A delivery is valid if no older
//! copy from the same sender to the same addressee stays in flight. This simple definition serves
//! as the reference for the search.

use crate::simulate::StepError;
use dedalus::program::{Fact, LocatedFact, NodeId};
use dedalus::schedule::{Delivered, ScheduledStep};
use std::collections::{BTreeMap, BTreeSet};

/// One copy of a message in flight.
#[derive(Debug, Clone, PartialEq, Eq)]
struct MessageCopy {
    from: NodeId,
    to: NodeId,
    connection: u32,
    position: Position,
    fact: Fact,
}

/// A place in the order of a channel. A duplicate is behind its original, and ahead of the messages
/// of later steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    /// The local step of the sender.
    step: u64,
    is_duplicate: bool,
}

impl MessageCopy {
    fn channel(&self) -> Channel {
        (self.from, self.to, self.connection)
    }

    fn is_ahead_of(&self, other: &MessageCopy) -> bool {
        self.channel() == other.channel() && self.position < other.position
    }

    fn delivery(&self) -> Delivered {
        Delivered { fact: self.fact.clone(), from: Some(self.from), copies: 1 }
    }
}

/// An ordered channel: the sender, the addressee, and the number of the connection
/// ([`Program::connection`]).
///
/// [`Program::connection`]: dedalus::program::Program::connection
pub type Channel = (NodeId, NodeId, u32);

/// All copies in flight, in the order of sending.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Channels {
    copies: Vec<MessageCopy>,
}

/// The messages in flight by channel: one set for each step that sent something, the oldest first.
/// There are no empty channels.
pub type ChannelContents = BTreeMap<Channel, Vec<BTreeSet<Fact>>>;

impl Channels {
    /// Adds copies of a message that `from` sends in a local step: one, or two if a fault
    /// duplicates it.
    pub fn send(
        &mut self,
        from: NodeId,
        step: u64,
        connection: u32,
        message: &LocatedFact,
        copies: u64,
    ) {
        for copy in 0..copies {
            self.copies.push(MessageCopy {
                from,
                to: message.node,
                connection,
                position: Position { step, is_duplicate: copy > 0 },
                fact: message.fact.clone(),
            });
        }
    }

    /// Removes all messages in flight to a node.
    pub fn forget(&mut self, node: NodeId) {
        self.copies.retain(|copy| copy.to != node);
    }

    /// Returns all messages in flight to a node, by fact and sender.
    pub fn in_flight_to(&self, node: NodeId) -> Vec<Delivered> {
        let copies = self.copies.iter().filter(|copy| copy.to == node);
        ScheduledStep::new(node, copies.map(MessageCopy::delivery)).deliver
    }

    /// Returns the messages that stay in flight after `step`, and its deliveries with all senders
    /// filled in.
    ///
    /// The oldest copies of a sender are delivered, because no other choice respects the order. If
    /// the sender is not given, it must be clear: either all remaining copies of the message are
    /// delivered, or all have the same sender. Deliveries with a given sender are taken first.
    ///
    /// # Errors
    /// Fails if a copy is not in flight, if its sender is ambiguous, or if it would overtake an
    /// older copy.
    pub fn take(&self, step: &ScheduledStep) -> Result<(Channels, Vec<Delivered>), StepError> {
        let with_sender = step.deliver.iter().filter(|delivery| delivery.from.is_some());
        let without_sender = step.deliver.iter().filter(|delivery| delivery.from.is_none());
        let mut is_taken = vec![false; self.copies.len()];
        for delivery in with_sender.chain(without_sender) {
            for index in self.oldest_copies(step.node, delivery, &is_taken)? {
                is_taken[index] = true;
            }
        }

        let mut taken = Vec::new();
        let mut remaining = Vec::new();
        for (copy, is_taken) in self.copies.iter().zip(is_taken) {
            if is_taken {
                taken.push(copy);
            } else {
                remaining.push(copy.clone());
            }
        }

        for copy in &taken {
            if let Some(overtaken) = remaining.iter().find(|other| other.is_ahead_of(copy)) {
                return Err(StepError::OutOfOrder {
                    fact: copy.fact.clone(),
                    earlier: overtaken.fact.clone(),
                    from: copy.from,
                });
            }
        }

        let deliveries = taken.into_iter().map(MessageCopy::delivery);
        Ok((Channels { copies: remaining }, ScheduledStep::new(step.node, deliveries).deliver))
    }

    /// Returns the indices of the copies that a delivery to `node` takes, among those that are
    /// left.
    fn oldest_copies(
        &self,
        node: NodeId,
        delivery: &Delivered,
        is_taken: &[bool],
    ) -> Result<Vec<usize>, StepError> {
        let mut indices = Vec::new();
        let mut senders = BTreeSet::new();
        for (index, copy) in self.copies.iter().enumerate() {
            let matches_sender = delivery.from.is_none_or(|from| copy.from == from);
            if !is_taken[index] && matches_sender && copy.to == node && copy.fact == delivery.fact {
                indices.push(index);
                senders.insert(copy.from);
            }
        }

        let wanted = delivery.copies;
        let in_flight = indices.len() as u64;
        if in_flight < wanted {
            return Err(StepError::NotInFlight { fact: delivery.fact.clone(), wanted, in_flight });
        }
        if wanted < in_flight && senders.len() > 1 {
            return Err(StepError::SeveralSenders { fact: delivery.fact.clone() });
        }

        indices.truncate(wanted as usize);
        Ok(indices)
    }

    /// Returns the messages in flight by channel.
    pub fn contents(&self) -> ChannelContents {
        let mut by_step: BTreeMap<Channel, BTreeMap<Position, BTreeSet<Fact>>> = BTreeMap::new();
        for copy in &self.copies {
            let channel = by_step.entry(copy.channel()).or_default();
            channel.entry(copy.position).or_default().insert(copy.fact.clone());
        }
        by_step
            .into_iter()
            .map(|(channel, steps)| (channel, steps.into_values().collect()))
            .collect()
    }
}
