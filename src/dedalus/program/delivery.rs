//! Restrictions on deliveries and steps (semantics §2). They are part of the instance, like the
//! nodes.

use super::{DeliveryOrder, NodeId, Program, RelationId};
use serde::{Deserialize, Serialize};

/// Restrictions that a program declares, or that an option adds. They only remove runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Delivery {
    /// For each node, whether it receives at most one message in each step. Empty if no node does.
    pub serial: Vec<bool>,
    /// The relations of each ordered connection. With [`DeliveryOrder::Fifo`] and without
    /// connections, all messages from one node to another are one connection.
    pub connections: Vec<Vec<RelationId>>,
    /// By how many steps a node can be ahead of another. `None` if there is no limit.
    pub drift: Option<u32>,
}

impl Program {
    /// Returns whether a node receives at most one message in each step.
    pub fn is_serial(&self, node: NodeId) -> bool {
        self.delivery.serial.get(node.index()) == Some(&true)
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
