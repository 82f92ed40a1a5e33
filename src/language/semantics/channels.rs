//! The messages in flight on ordered channels (semantics §2, *Restrictions*).
//!
//! Each copy is stored with its sender and the sender's local step. A causal one also has the
//! vector clock of that step (Mattern, *Virtual time and global states of distributed systems*,
//! 1989). A delivery is valid if no copy that is [ahead](MessageCopy::order_ahead_of) of a
//! delivered one stays in flight. This simple definition serves as the reference for the searches.

use crate::simulate::StepError;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, SendKey};
use dedalus::schedule::{Delivered, ScheduledStep};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// For each node, the latest of its local steps that precedes some step, or is that step. Only
/// causal messages carry this order from one node to another.
type VectorClock = BTreeMap<NodeId, u64>;

/// One copy of a message in flight on an ordered channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MessageCopy {
    from: NodeId,
    to: NodeId,
    connection: u32,
    position: Position,
    /// Its place among the messages of its step.
    key: Option<SendKey>,
    /// The clock of the sending step, if the message is causal.
    clock: Option<VectorClock>,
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

/// The reason why one copy must not arrive before another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageOrder {
    /// The other one was sent earlier on the same channel.
    Fifo,
    /// One step has sent both, and the other one has a lesser value in the column after `by`.
    Sorted,
    /// The other one was sent causally earlier.
    Causal,
}

impl MessageCopy {
    fn channel(&self) -> Channel {
        (self.from, self.to, self.connection)
    }

    /// Returns why `other` must not arrive in an earlier step than this copy, or `None` if it may.
    pub fn order_ahead_of(&self, other: &MessageCopy) -> Option<MessageOrder> {
        if self.to != other.to {
            return None;
        }
        if self.clock.is_some()
            && let Some(clock) = &other.clock
        {
            let is_causally_earlier = if self.from == other.from {
                self.position < other.position
            } else {
                clock.get(&self.from).is_some_and(|&step| self.position.step <= step)
            };
            if is_causally_earlier {
                return Some(MessageOrder::Causal);
            }
        }

        if self.channel() != other.channel() {
            None
        } else if self.position < other.position {
            Some(MessageOrder::Fifo)
        } else if self.position == other.position && SendKey::is_before(self.key, other.key) {
            Some(MessageOrder::Sorted)
        } else {
            None
        }
    }

    /// Returns the delivery of this copy.
    pub fn delivery(&self) -> Delivered {
        Delivered { fact: self.fact.clone(), from: Some(self.from), copies: 1 }
    }
}

/// An ordered channel: the sender, the addressee, and its number ([`Program::channel`]).
pub type Channel = (NodeId, NodeId, u32);

/// All copies in flight on ordered channels.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Channels {
    /// In the order of sending, so each comes after those that are ahead of it. Each step copies
    /// this list, which is why its members are shared.
    copies: Vec<Arc<MessageCopy>>,
    /// For each node, the maximum of the clocks that it has received.
    clocks: BTreeMap<NodeId, VectorClock>,
}

/// The messages in flight by channel: one set for each step that sent something, the oldest first.
/// There are no empty channels.
pub type ChannelContents = BTreeMap<Channel, Vec<BTreeSet<Fact>>>;

/// What causal order remembers about a run, in a form that does not depend on the numbers of steps.
///
/// It describes a clock by a *past*: for each node, how many of its steps with causal copies in
/// flight the clock includes. Two states with equal channels and pasts allow the same deliveries.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CausalPasts {
    of_nodes: Vec<Vec<usize>>,
    /// Each causal copy by its sender, past, whether it is a duplicate, and message.
    of_copies: BTreeSet<(NodeId, Vec<usize>, bool, LocatedFact)>,
}

impl Channels {
    /// Adds what `from` sends in a local step. Each message has one copy, or two if a fault
    /// duplicates it, and is left out if it is unordered.
    pub fn send(
        &mut self,
        program: &Program,
        from: NodeId,
        step: u64,
        messages: &[(&LocatedFact, u64)],
    ) {
        let mut clock = self.clocks.get(&from).cloned().unwrap_or_default();
        clock.insert(from, step);

        let first_new = self.copies.len();
        for &(LocatedFact { node, fact }, copies) in messages {
            let Some(connection) = program.channel(fact) else { continue };
            let clock = if program.is_causal(fact.relation) { Some(&clock) } else { None };
            for copy in 0..copies {
                self.copies.push(Arc::new(MessageCopy {
                    from,
                    to: *node,
                    connection,
                    position: Position { step, is_duplicate: copy > 0 },
                    key: program.send_key(fact),
                    clock: clock.cloned(),
                    fact: fact.clone(),
                }));
            }
        }
        self.copies[first_new..].sort_by_key(|copy| (copy.position, copy.key));
    }

    /// Removes all messages in flight to a node that has crashed, and its clock.
    pub fn forget(&mut self, node: NodeId) {
        self.copies.retain(|copy| copy.to != node);
        self.clocks.remove(&node);
    }

    /// Iterates over the copies in flight to a node, in an order in which they can arrive.
    pub fn queue(&self, node: NodeId) -> impl Iterator<Item = &MessageCopy> {
        self.copies.iter().map(Arc::as_ref).filter(move |copy| copy.to == node)
    }

    /// Returns all messages in flight to a node, by fact and sender.
    pub fn in_flight_to(&self, node: NodeId) -> Vec<Delivered> {
        ScheduledStep::new(node, self.queue(node).map(MessageCopy::delivery)).deliver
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
        let mut remaining = Vec::with_capacity(self.copies.len());
        for (copy, is_taken) in self.copies.iter().zip(is_taken) {
            if is_taken {
                taken.push(copy.as_ref());
            } else {
                remaining.push(copy.clone());
            }
        }

        let mut clocks = self.clocks.clone();
        for copy in &taken {
            for other in &remaining {
                if let Some(order) = other.order_ahead_of(copy) {
                    let (fact, earlier) = (copy.fact.clone(), other.fact.clone());
                    return Err(StepError::OutOfOrder { fact, earlier, from: other.from, order });
                }
            }
            for (&node, &latest) in copy.clock.iter().flatten() {
                let known = clocks.entry(step.node).or_default().entry(node).or_default();
                *known = latest.max(*known);
            }
        }

        let deliveries = taken.into_iter().map(MessageCopy::delivery);
        let after = Channels { copies: remaining, clocks };
        Ok((after, ScheduledStep::new(step.node, deliveries).deliver))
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

    /// Returns the pasts of the nodes and of the causal copies in flight.
    pub(crate) fn causal_pasts(&self, program: &Program) -> CausalPasts {
        let mut sending_steps = vec![BTreeSet::new(); program.nodes.len()];
        for copy in self.copies.iter().filter(|copy| copy.clock.is_some()) {
            sending_steps[copy.from].insert(copy.position.step);
        }
        if sending_steps.iter().all(BTreeSet::is_empty) {
            return CausalPasts::default();
        }
        let past_of = |clock: &VectorClock| {
            let included = |node| {
                let latest = clock.get(&node).copied().unwrap_or(0);
                sending_steps[node].range(..=latest).count()
            };
            Vec::from_iter(program.node_ids().map(included))
        };

        let mut pasts = CausalPasts::default();
        for node in program.node_ids() {
            // All earlier steps of a node precede its next one.
            let mut clock = self.clocks.get(&node).cloned().unwrap_or_default();
            clock.insert(node, u64::MAX);
            pasts.of_nodes.push(past_of(&clock));
        }
        for copy in &self.copies {
            let Some(clock) = &copy.clock else { continue };
            let message = LocatedFact { node: copy.to, fact: copy.fact.clone() };
            let is_duplicate = copy.position.is_duplicate;
            pasts.of_copies.insert((copy.from, past_of(clock), is_duplicate, message));
        }
        pasts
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
