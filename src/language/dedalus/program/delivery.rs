//! Restrictions on deliveries and steps (semantics §2). They are part of the instance, like the
//! nodes.

use super::{ConnectionPart, DeliveryOrder, Fact, NodeId, Program, RelationId, Value};
use crate::source::Span;
use itertools::Itertools;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Restrictions that a program declares, or that an option adds. They only remove runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Delivery {
    /// For each node, whether it receives at most one message in each step. Empty if no node does.
    pub serial: Vec<bool>,
    /// The relations of each ordered connection. Unless the order is [`DeliveryOrder::Any`], an
    /// empty list puts all messages on one connection. Causal order implies FIFO order, so the
    /// causal relations that no `fifo` declaration names form the last connection.
    pub connections: Vec<Vec<RelationId>>,
    /// The relations after `causal`. With [`DeliveryOrder::Causal`], an empty list stands for all
    /// messages.
    pub causal: Vec<RelationId>,
    /// The declarations of the form `fifo r, s by index;`.
    pub sorted_sends: Vec<SortedSends>,
    /// All pairs of a timer and a longer one, including those that follow by transitivity.
    pub durations: BTreeSet<(RelationId, RelationId)>,
    /// By how many steps a node can be ahead of another. `None` if there is no limit.
    pub drift: Option<u32>,
}

impl Delivery {
    /// Puts the causal relations that are on no connection so far on one of their own.
    pub fn connect_causal_relations(&mut self) {
        self.causal = self.causal.iter().copied().unique().collect();
        let mut unconnected = self.causal.clone();
        unconnected.retain(|relation| !self.connections.iter().flatten().contains(relation));
        if !unconnected.is_empty() {
            self.connections.push(unconnected);
        }
    }
}

/// A declaration `fifo r, s by index;`, which queues the messages that one step sends to one node
/// in increasing order of a column.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SortedSends {
    /// Each relation, with the index of the column among the values of its facts. The
    /// [wires](ConnectionPart::Wire) of these relations are listed too.
    pub columns: Vec<(RelationId, usize)>,
    /// The name of the column.
    pub name: String,
    /// The position of that name in the declaration.
    pub span: Span,
}

impl SortedSends {
    /// Returns the relations that the declaration names.
    pub fn relations(&self, program: &Program) -> Vec<RelationId> {
        let relations = self.columns.iter().map(|&(relation, _)| relation);
        relations.filter(|&relation| program.connection_part(relation).is_none()).collect()
    }
}

/// The place of a message among those that its step sends to the same node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SendKey {
    /// On a [connection](super::connections): its [lane](Program::lane), and the stage of the
    /// message. All messages of one stage precede those of the next.
    pub stage: Option<(u32, u8)>,
    /// An index into [`Delivery::sorted_sends`], and the value in the declared column. Messages of
    /// different declarations have no order.
    pub rank: Option<(usize, Value)>,
}

impl SendKey {
    /// Returns whether a message with the key `first` is queued ahead of one with the key `second`
    /// if one step sends both to the same node. A message without a key has no such order.
    pub fn is_before(first: Option<SendKey>, second: Option<SendKey>) -> bool {
        let (Some(first), Some(second)) = (first, second) else { return false };
        if first.stage == second.stage {
            is_lesser_in_group(first.rank, second.rank)
        } else {
            is_lesser_in_group(first.stage, second.stage)
        }
    }
}

/// Returns whether two pairs exist and agree in their first parts, and the second parts increase.
fn is_lesser_in_group<G: Eq, T: Ord>(first: Option<(G, T)>, second: Option<(G, T)>) -> bool {
    first.zip(second).is_some_and(|(first, second)| first.0 == second.0 && first.1 < second.1)
}

impl Program {
    /// Returns whether some messages arrive in the order in which they were sent.
    pub fn has_ordered_channels(&self) -> bool {
        self.order != DeliveryOrder::Any || self.connections().is_some()
    }

    /// Returns whether a step can write markers or receipts on a connection, beside its messages.
    pub(super) fn has_stages(&self) -> bool {
        self.connections().is_some_and(|it| it.are_exclusive || !it.awaiting_timers.is_empty())
    }

    /// Returns whether a node receives at most one message in each step, and nothing at all in its
    /// *recovery step*, the first one after a restart.
    pub fn is_serial(&self, node: NodeId) -> bool {
        self.delivery.serial.get(node.index()) == Some(&true)
    }

    /// Iterates over the nodes that are [serial](Self::is_serial).
    pub fn serial_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.node_ids().filter(|&node| self.is_serial(node))
    }

    /// Returns the number of the channel on which a message travels. Messages on one channel from
    /// one node to another arrive in the order in which they were sent. Returns `None` if the
    /// message has no order.
    pub fn channel(&self, message: &Fact) -> Option<u32> {
        Some(self.connection(message.relation)? + self.lane(message))
    }

    /// Returns what the values of a message add to the number of its channel. This is the number of
    /// its connection if the relation [has lanes](Self::has_lanes), and otherwise 0.
    #[inline]
    pub fn lane(&self, message: &Fact) -> u32 {
        match message.values.get(1) {
            Some(&Value::Int(number)) if self.has_lanes(message.relation) => number as u32,
            _ => 0,
        }
    }

    /// Returns whether the messages of a relation travel on connections that can overlap, each of
    /// which is a channel of its own.
    #[inline]
    pub fn has_lanes(&self, relation: RelationId) -> bool {
        self.connections().is_some_and(|it| !it.are_exclusive)
            && self.connection_part(relation).is_some_and(|part| part.stage().is_some())
    }

    /// Returns the first channel of `connection` declarations, which follows those of `fifo` and
    /// `causal`.
    pub fn first_lane(&self) -> u32 {
        self.delivery.connections.len().max(1) as u32
    }

    /// Returns the [channel](Self::channel) of a relation, if all its messages have the same.
    pub fn only_channel(&self, relation: RelationId) -> Option<u32> {
        if self.has_lanes(relation) { None } else { self.connection(relation) }
    }

    /// Returns the first [channel](Self::channel) on which messages of a relation can travel, or
    /// `None` if they have no order. Unless the relation [has lanes](Self::has_lanes), there is no
    /// other.
    pub fn connection(&self, relation: RelationId) -> Option<u32> {
        if let Some(part) = self.connection_part(relation) {
            return part.stage().map(|_| self.first_lane());
        }
        if self.order == DeliveryOrder::Any || !self.is_message(relation) {
            return None;
        }

        let connections = &self.delivery.connections;
        if connections.is_empty() {
            // A plain `fifo;` puts all messages on one connection.
            return Some(0);
        }
        let index = connections.iter().position(|connection| connection.contains(&relation))?;
        Some(index as u32)
    }

    /// Replaces the order of deliveries that the program declares by one for all messages, as
    /// `--network` does. Ordered channels still sort the messages of a step if the program says so.
    pub fn replace_order(&mut self, order: DeliveryOrder) {
        self.order = order;
        self.delivery.connections.clear();
        self.delivery.causal.clear();
        if order == DeliveryOrder::Any {
            self.delivery.sorted_sends.clear();
        }
    }

    /// Returns whether the messages of a relation arrive in causal order.
    pub fn is_causal(&self, relation: RelationId) -> bool {
        let listed = &self.delivery.causal;
        self.order == DeliveryOrder::Causal
            && (listed.is_empty() || listed.contains(&relation))
            && self.is_message(relation)
            && self.connection_part(relation).is_none()
    }

    /// Returns whether all messages on a [connection](Self::connection) are causal, so that its
    /// order follows from that.
    pub fn is_causal_connection(&self, connection: u32) -> bool {
        match self.delivery.connections.get(connection as usize) {
            Some(relations) => relations.iter().all(|&relation| self.is_causal(relation)),
            None if connection > 0 => false,
            None => self.order == DeliveryOrder::Causal && self.delivery.causal.is_empty(),
        }
    }

    /// Returns the key by which a step sorts this message, or `None` if it is not sorted.
    pub fn send_key(&self, message: &Fact) -> Option<SendKey> {
        let sorting = self.sorting_column(message.relation);
        let rank = sorting.map(|(declaration, column)| (declaration, message.values[column]));
        let stage = self.connection_part(message.relation).and_then(ConnectionPart::stage);
        let stage = stage.map(|stage| (self.lane(message), stage));
        (stage.is_some() || rank.is_some()).then_some(SendKey { stage, rank })
    }

    /// Returns the index of the `fifo … by` that sorts a relation, and that of the column.
    fn sorting_column(&self, relation: RelationId) -> Option<(usize, usize)> {
        self.delivery.sorted_sends.iter().enumerate().find_map(|(declaration, sorted)| {
            let &(_, column) = sorted.columns.iter().find(|&&(sorted, _)| sorted == relation)?;
            Some((declaration, column))
        })
    }

    /// Returns whether `fifo … by` queues `first` ahead of `second` if one step sends both to the
    /// same node.
    pub fn is_queued_before(&self, first: &Fact, second: &Fact) -> bool {
        SendKey::is_before(self.send_key(first), self.send_key(second))
    }

    /// Returns whether some connection has sorted messages beside others, as it does with
    /// `fifo; fifo append by index;`. The messages of a step then form no single queue.
    pub fn has_partly_sorted_connection(&self) -> bool {
        let queue = |id| (self.connection(id), self.connection_part(id));
        let declaration = |id| self.sorting_column(id).map(|(declaration, _)| declaration);
        let mut sorted = self.delivery.sorted_sends.iter().flat_map(|sorted| &sorted.columns);
        sorted.any(|&(sorted, _)| {
            self.async_heads().any(|other| {
                queue(other) == queue(sorted) && declaration(other) != declaration(sorted)
            })
        })
    }

    /// Returns whether the timer `short` is declared to be shorter than the timer `long`.
    pub fn is_shorter(&self, short: RelationId, long: RelationId) -> bool {
        self.delivery.durations.contains(&(short, long))
    }

    /// Returns whether a relation is an *ordered timer*: one that is declared to be shorter or
    /// longer than another.
    pub fn is_ordered_timer(&self, relation: RelationId) -> bool {
        self.delivery.durations.iter().any(|&(short, long)| relation == short || relation == long)
    }

    /// Returns whether a relation is a causal message or an ordered timer. Its arrival can then
    /// decide what may happen next at other nodes, even if no rule reacts to it.
    pub fn has_precedence(&self, relation: RelationId) -> bool {
        self.is_causal(relation) || self.is_ordered_timer(relation)
    }

    /// Returns the program without restrictions on deliveries and steps. Each of its runs with the
    /// restrictions is also a run without them.
    pub fn unrestricted(&self) -> Program {
        Program { order: DeliveryOrder::Any, delivery: Delivery::default(), ..self.clone() }
    }

    /// Returns whether deliveries or steps are restricted.
    pub fn is_restricted(&self) -> bool {
        self.has_ordered_channels() || self.delivery != Delivery::default()
    }
}
