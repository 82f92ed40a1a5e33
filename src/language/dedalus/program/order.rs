//! The order in which the network may deliver messages. It is part of the instance, like the nodes.

use serde::{Deserialize, Serialize};

/// What the network guarantees about the order of deliveries (semantics §2, *Restrictions*),
/// from the weakest guarantee to the strongest. A program can limit it to some relations.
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
    /// A message also waits for those that were sent causally before it, by any node.
    Causal,
}

impl DeliveryOrder {
    /// All variants.
    pub const ALL: [DeliveryOrder; 3] =
        [DeliveryOrder::Any, DeliveryOrder::Fifo, DeliveryOrder::Causal];

    /// Returns the name that `--network` and reports use.
    pub fn name(self) -> &'static str {
        match self {
            DeliveryOrder::Any => "any",
            DeliveryOrder::Fifo => "fifo",
            DeliveryOrder::Causal => "causal",
        }
    }

    /// Finds the variant with this name.
    pub fn named(name: &str) -> Option<DeliveryOrder> {
        DeliveryOrder::ALL.into_iter().find(|order| order.name() == name)
    }
}
