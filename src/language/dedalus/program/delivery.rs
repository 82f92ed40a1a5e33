//! Restrictions on deliveries and steps (semantics §2). They are part of the instance, like the
//! nodes.

use super::{DeliveryOrder, Fact, NodeId, Program, RelationId, Value};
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
    /// Each relation, with the index of the column among the values of its facts.
    pub columns: Vec<(RelationId, usize)>,
    /// The name of the column.
    pub name: String,
    /// The position of that name in the declaration.
    pub span: Span,
}

impl SortedSends {
    /// Returns the relations that the declaration names.
    pub fn relations(&self) -> Vec<RelationId> {
        self.columns.iter().map(|&(relation, _)| relation).collect()
    }
}

/// The place of a message among those that its step sends to the same node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SendKey {
    /// An index into [`Delivery::sorted_sends`]. Messages of different declarations have no order.
    pub declaration: usize,
    /// The value in the declared column.
    pub value: Value,
}

impl SendKey {
    /// Returns whether a message with the key `first` is queued ahead of one with the key `second`
    /// if one step sends both to the same node. A message without a key has no such order.
    pub fn is_before(first: Option<SendKey>, second: Option<SendKey>) -> bool {
        let (Some(first), Some(second)) = (first, second) else { return false };
        first.declaration == second.declaration && first.value < second.value
    }
}

impl Program {
    /// Returns whether a node receives at most one message in each step, and nothing at all in its
    /// *recovery step*, the first one after a restart.
    pub fn is_serial(&self, node: NodeId) -> bool {
        self.delivery.serial.get(node.index()) == Some(&true)
    }

    /// Iterates over the nodes that are [serial](Self::is_serial).
    pub fn serial_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.node_ids().filter(|&node| self.is_serial(node))
    }

    /// Returns the number of the connection on which messages of a relation travel. Messages on one
    /// connection from one node to another arrive in the order in which they were sent. Returns
    /// `None` if the messages have no order.
    pub fn connection(&self, relation: RelationId) -> Option<u32> {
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
    }

    /// Returns whether all messages on a [connection](Self::connection) are causal, so that its
    /// order follows from that.
    pub fn is_causal_connection(&self, connection: u32) -> bool {
        match self.delivery.connections.get(connection as usize) {
            Some(relations) => relations.iter().all(|&relation| self.is_causal(relation)),
            None => self.order == DeliveryOrder::Causal && self.delivery.causal.is_empty(),
        }
    }

    /// Returns the key by which a step sorts this message, or `None` if it is not sorted.
    pub fn send_key(&self, message: &Fact) -> Option<SendKey> {
        for (declaration, sorted) in self.delivery.sorted_sends.iter().enumerate() {
            for &(relation, column) in &sorted.columns {
                if relation == message.relation {
                    return Some(SendKey { declaration, value: message.values[column] });
                }
            }
        }
        None
    }

    /// Returns whether `fifo … by` queues `first` ahead of `second` if one step sends both to the
    /// same node.
    pub fn is_queued_before(&self, first: &Fact, second: &Fact) -> bool {
        SendKey::is_before(self.send_key(first), self.send_key(second))
    }

    /// Returns whether some connection has sorted messages beside others, as it does with
    /// `fifo; fifo append by index;`. The messages of a step then form no single queue.
    pub fn has_partly_sorted_connection(&self) -> bool {
        self.delivery.sorted_sends.iter().any(|sorted| {
            let listed = sorted.relations();
            let connection = self.connection(listed[0]);
            self.async_heads().any(|relation| {
                self.connection(relation) == connection && !listed.contains(&relation)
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
        self.order != DeliveryOrder::Any || self.delivery != Delivery::default()
    }
}
