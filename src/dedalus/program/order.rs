//! The order in which the network may deliver messages. It is part of the instance, like the nodes.

use serde::{Deserialize, Serialize};

/// What the network guarantees about the order of deliveries (interface, *FIFO channels*).
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub enum DeliveryOrder {
    /// No guarantee: any messages in flight may be delivered (semantics §2).
    #[default]
    Any,
    /// Messages from one node to another arrive in the order in which they were sent. Messages of
    /// the same step have no order.
    Fifo,
}

impl DeliveryOrder {
    /// All variants.
    pub const ALL: [DeliveryOrder; 2] = [DeliveryOrder::Any, DeliveryOrder::Fifo];

    /// Returns the name that `--network` and reports use.
    pub fn name(self) -> &'static str {
        match self {
            DeliveryOrder::Any => "any",
            DeliveryOrder::Fifo => "fifo",
        }
    }

    /// Finds the variant with this name.
    pub fn named(name: &str) -> Option<DeliveryOrder> {
        DeliveryOrder::ALL.into_iter().find(|order| order.name() == name)
    }
}
