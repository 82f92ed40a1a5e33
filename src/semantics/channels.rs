//! The messages in flight on ordered channels, for replaying (interface, *FIFO channels*).
//!
//! Each copy is stored with its sender and the sender's local step. A delivery is valid if no older
//! copy from the same sender to the same addressee stays in flight. This simple definition serves
//! as the reference for the search.

use crate::simulate::Impossible;
use dedalus::program::{Fact, LocatedFact, NodeId};
use dedalus::schedule::{Delivered, ScheduledStep};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, PartialEq, Eq)]
struct Copy {
    channel: Channel,
    /// The local step of the sender in which the copy was sent. For a copy that a fault has added,
    /// this is half a step later, so steps are counted twice.
    sent: u64,
    fact: Fact,
}

/// An ordered channel: the sender, the addressee, and the number of the connection
/// ([`Program::connection`]).
///
/// [`Program::connection`]: dedalus::program::Program::connection
pub type Channel = (NodeId, NodeId, u32);

/// All copies in flight, in the order of sending.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Channels {
    copies: Vec<Copy>,
}

/// The messages in flight by channel: one set for each step that sent something, the oldest first.
/// There are no empty channels.
pub type Contents = BTreeMap<Channel, Vec<BTreeSet<Fact>>>;

impl Channels {
    /// Adds copies of a message that `from` sends in a local step.
    pub fn send(
        &mut self,
        from: NodeId,
        step: u64,
        connection: u32,
        message: &LocatedFact,
        copies: u64,
    ) {
        let channel = (from, message.node, connection);
        let copy = |copy| Copy { channel, sent: 2 * step + copy, fact: message.fact.clone() };
        self.copies.extend((0..copies).map(copy));
    }

    /// Removes all messages in flight to a node.
    pub fn forget(&mut self, node: NodeId) {
        self.copies.retain(|copy| copy.channel.1 != node);
    }

    /// Returns all messages in flight to a node, by fact and sender.
    pub fn in_flight_to(&self, node: NodeId) -> Vec<Delivered> {
        let copies = self.copies.iter().filter(|copy| copy.channel.1 == node);
        let copies = copies.map(|copy| Delivered {
            fact: copy.fact.clone(),
            from: Some(copy.channel.0),
            copies: 1,
        });
        ScheduledStep::of(node, copies).deliver
    }

    /// Removes the deliveries of `step`. Returns the remaining messages, and the deliveries with
    /// all senders.
    ///
    /// The oldest copies of a sender are delivered, because no other choice respects the order. If
    /// the sender is not given, it must be clear: either all remaining copies of the message are
    /// delivered, or all have the same sender. Deliveries with a given sender are taken first.
    ///
    /// # Errors
    /// Fails if a copy is not in flight, if its sender is ambiguous, or if it would overtake an
    /// older copy.
    pub fn take(&self, step: &ScheduledStep) -> Result<(Channels, Vec<Delivered>), Impossible> {
        let mut taken = vec![false; self.copies.len()];
        let (named, unnamed): (Vec<&Delivered>, Vec<&Delivered>) =
            step.deliver.iter().partition(|delivered| delivered.from.is_some());
        for delivered in named.into_iter().chain(unnamed) {
            let Delivered { fact, from, copies } = delivered;
            let places: Vec<usize> = (0..self.copies.len())
                .filter(|&at| {
                    !taken[at]
                        && self.copies[at].channel.1 == step.node
                        && self.copies[at].fact == *fact
                })
                .filter(|&at| from.is_none_or(|from| self.copies[at].channel.0 == from))
                .collect();
            let in_flight = places.len() as u64;
            if in_flight < *copies {
                return Err(Impossible::NotInFlight {
                    fact: fact.clone(),
                    wanted: *copies,
                    in_flight,
                });
            }
            let senders: BTreeSet<NodeId> =
                places.iter().map(|&at| self.copies[at].channel.0).collect();
            if *copies < in_flight && senders.len() > 1 {
                return Err(Impossible::SeveralSenders { fact: fact.clone() });
            }
            // At most the number of copies in flight, so the conversion is safe.
            places.into_iter().take(*copies as usize).for_each(|at| taken[at] = true);
        }
        let of = |wanted: bool| {
            self.copies.iter().zip(&taken).filter(move |&(_, &taken)| taken == wanted)
        };
        for (copy, _) in of(true) {
            if let Some((earlier, _)) = of(false).find(|(other, _)| is_before(other, copy)) {
                let (fact, earlier) = (copy.fact.clone(), earlier.fact.clone());
                return Err(Impossible::OutOfOrder { fact, earlier, from: copy.channel.0 });
            }
        }
        let rest = Channels { copies: of(false).map(|(copy, _)| copy.clone()).collect() };
        let delivered = of(true).map(|(copy, _)| Delivered {
            fact: copy.fact.clone(),
            from: Some(copy.channel.0),
            copies: 1,
        });
        let delivered = ScheduledStep::of(step.node, delivered).deliver;
        Ok((rest, delivered))
    }

    /// Returns the messages in flight by channel.
    pub fn contents(&self) -> Contents {
        let mut by_step: BTreeMap<Channel, BTreeMap<u64, BTreeSet<Fact>>> = BTreeMap::new();
        for copy in &self.copies {
            let channel = by_step.entry(copy.channel).or_default();
            channel.entry(copy.sent).or_default().insert(copy.fact.clone());
        }
        by_step
            .into_iter()
            .map(|(channel, steps)| (channel, steps.into_values().collect()))
            .collect()
    }
}

/// Whether one copy was sent in an earlier step than another on the same channel.
fn is_before(one: &Copy, other: &Copy) -> bool {
    one.channel == other.channel && one.sent < other.sent
}
