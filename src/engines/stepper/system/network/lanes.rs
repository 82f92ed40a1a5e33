//! Numbers the channels of a network with `fifo`.
//!
//! A *connection* is a group of relations whose messages keep their order, as declared by
//! `fifo r, s;`. A *lane* identifies one of the channels that lead to a node, and there is one for
//! each connection and sender. Where a program declares `connection`, each that two nodes can open
//! counts as one. A message outside of all connections can overtake any other, so each
//! such fact has a lane to itself, whoever sends it.

use crate::eval::store::FactId;
use dedalus::program::{Fact, NodeId, Program};

/// `connection * node_count + sender`. An unordered fact has a fictitious connection beyond the
/// real ones, and the sender 0.
pub(crate) type Lane = u32;

/// The route of a message. Together with its fact, this identifies a message for fairness.
///
/// For an ordered message, it is `(lane + 1) * node_count + addressee`. The senders of an unordered
/// message are not distinguished, so its link is just the addressee.
pub(crate) type Link = u32;

/// Maps messages to lanes and links.
#[derive(Debug, Clone)]
pub struct Lanes {
    node_count: u32,
    connection_count: u32,
}

impl Lanes {
    pub(crate) fn new(program: &Program) -> Lanes {
        // Only these faults start a connection with a number that no node had before.
        let last_number = program.faults.disconnects + program.faults.restarts;
        let last_channel = |relation| {
            let lanes = if program.has_lanes(relation) { last_number } else { 0 };
            Some(program.connection(relation)? + lanes)
        };
        let last = program.relation_ids().filter_map(last_channel).max();
        let connection_count = last.map_or(0, |last| last + 1);
        Lanes { node_count: program.nodes.len() as u32, connection_count }
    }

    /// Returns the lane on which `sender` sends a fact, which has this number.
    pub(crate) fn lane(&self, program: &Program, sender: NodeId, fact: &Fact, id: FactId) -> Lane {
        let Some(channel) = program.channel(fact) else { return self.unordered_lane(id) };
        assert!(channel < self.connection_count, "internal error: more connections than faults");
        channel * self.node_count + sender.0
    }

    fn unordered_lane(&self, fact: FactId) -> Lane {
        (self.connection_count + fact.0) * self.node_count
    }

    fn is_ordered(&self, lane: Lane) -> bool {
        lane < self.connection_count * self.node_count
    }

    /// Returns the sender of a lane, or `None` for the lane of an unordered fact.
    pub(crate) fn sender(&self, lane: Lane) -> Option<NodeId> {
        if self.is_ordered(lane) { Some(NodeId(lane % self.node_count)) } else { None }
    }

    pub(crate) fn link(&self, lane: Lane, addressee: NodeId) -> Link {
        if self.is_ordered(lane) {
            (lane + 1) * self.node_count + addressee.0
        } else {
            unordered_link(addressee)
        }
    }

    /// Returns the image of a lane under a symmetry, given the image of each node and that of a
    /// fact on the lane.
    pub(crate) fn renamed(&self, lane: Lane, node_images: &[NodeId], fact_image: FactId) -> Lane {
        match self.sender(lane) {
            Some(sender) => lane - sender.0 + node_images[sender].0,
            None => self.unordered_lane(fact_image),
        }
    }
}

/// The link of all unordered messages to a node, on both kinds of network.
#[inline]
pub(crate) fn unordered_link(addressee: NodeId) -> Link {
    addressee.0
}

pub(crate) fn link_addressee(link: Link, node_count: usize) -> NodeId {
    NodeId(link % node_count as u32)
}

/// Returns the sender of a link, or `None` for an [`unordered_link`].
pub(crate) fn link_sender(link: Link, node_count: usize) -> Option<NodeId> {
    let node_count = node_count as u32;
    let lane = (link / node_count).checked_sub(1)?;
    Some(NodeId(lane % node_count))
}
