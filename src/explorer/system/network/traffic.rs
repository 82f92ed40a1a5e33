//! The messages in flight to all nodes, on an unordered network or on ordered channels, behind one
//! interface.

use super::fifo::{FifoBuffers, Lane, OVERFLOW};
use super::{Buffers, Delivery};
use crate::eval::store::FactId;
use dedalus::program::{NodeId, Program, RelationId};
use search::checkpoint::{Reader, Writer};
use search::sorting::SharedSort;
use search::system::{BufferId, Copies, OMEGA, Stop};
use std::collections::BTreeMap;
use std::io;

/// The buffers of a network.
#[derive(Debug, Clone)]
pub enum Traffic {
    /// The network is unordered: copies may overtake each other.
    Any(Buffers),
    /// The channels are ordered: copies from one sender arrive in the order sent.
    Fifo(FifoBuffers, Lanes),
}

/// The route of a message. Messages are numbered by their link and fact.
///
/// On an unordered network, a link is an addressee. On ordered channels, it is a lane and an
/// addressee, except for messages without an order: those of relations without a connection. Their
/// senders are not distinguished, so their link is an addressee.
pub type Link = u32;

/// A set of facts that occurs `copies` times in a row on a lane.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub lane: Lane,
    pub copies: Copies,
    pub facts: Vec<FactId>,
}

/// Maps messages to lanes. Messages on one lane to the same addressee keep their order.
///
/// There is a lane for each connection and sender. The messages of other relations have no order,
/// so each fact has a lane of its own.
#[derive(Debug, Clone, Default)]
pub struct Lanes {
    nodes: u32,
    /// For each relation, the number of its connection.
    connections: Vec<Option<u32>>,
    /// The number of connections.
    count: u32,
}

impl Lanes {
    /// Returns the lanes of a program.
    pub fn new(program: &Program) -> Lanes {
        let relations = (0..program.relations.len() as u32).map(RelationId);
        let connections: Vec<Option<u32>> =
            relations.map(|relation| program.connection(relation)).collect();
        let count = connections.iter().flatten().max().map_or(0, |last| last + 1);
        Lanes { nodes: program.nodes.len() as u32, connections, count }
    }

    /// Returns the lane of a fact of this relation.
    pub fn of(&self, sender: NodeId, relation: RelationId, fact: FactId) -> Lane {
        match self.connections.get(relation.0 as usize).copied().flatten() {
            Some(connection) => connection * self.nodes + sender.0,
            None => (self.count + fact.0) * self.nodes,
        }
    }

    /// Returns the sender of a lane, if the messages on the lane have an order.
    pub fn sender(&self, lane: Lane) -> Option<NodeId> {
        (lane < self.count * self.nodes).then(|| NodeId(lane % self.nodes))
    }

    fn link(&self, lane: Lane, addressee: NodeId) -> Link {
        if self.sender(lane).is_some() {
            (lane + 1) * self.nodes + addressee.0
        } else {
            addressee.0
        }
    }
}

impl Traffic {
    /// Returns the link of a message. `lane` returns its lane.
    pub fn link(&self, addressee: NodeId, lane: impl FnOnce(&Lanes) -> Lane) -> Link {
        match self {
            Traffic::Any(_) => addressee.0,
            Traffic::Fifo(_, lanes) => lanes.link(lane(lanes), addressee),
        }
    }

    /// Returns the sender of a link in a network of `nodes` nodes, if senders are distinguished,
    /// and the addressee.
    pub fn ends(&self, nodes: usize, link: Link) -> (Option<NodeId>, NodeId) {
        let nodes = nodes as u32;
        ((link / nodes).checked_sub(1).map(|lane| NodeId(lane % nodes)), NodeId(link % nodes))
    }

    /// The delivered facts, sorted.
    #[inline]
    pub fn inbox(&self, inbox: u32) -> &[FactId] {
        match self {
            Traffic::Any(buffers) => buffers.inbox(inbox),
            Traffic::Fifo(buffers, _) => buffers.inbox(inbox),
        }
    }

    /// Returns the number of a set of delivered facts that has only this fact, which does not come
    /// from a buffer.
    pub fn inbox_with(&mut self, fact: FactId) -> u32 {
        match self {
            Traffic::Any(buffers) => buffers.inbox_of(&[fact]),
            Traffic::Fifo(buffers, _) => buffers.inbox_with(fact),
        }
    }

    /// Returns a buffer with only the facts for which `stays` is true. The others must not be on an
    /// ordered channel.
    pub fn retain(&mut self, buffer: BufferId, stays: impl Fn(FactId) -> bool) -> BufferId {
        match self {
            Traffic::Any(buffers) => {
                let contents = buffers.contents(buffer).filter(|&(fact, _)| stays(fact));
                buffers.number_of(contents.collect())
            }
            Traffic::Fifo(buffers, _) => buffers.retain(buffer, stays),
        }
    }

    /// The limit at which [`Self::deliveries`] fails instead of listing new ones.
    pub(crate) fn max_deliveries(&mut self) -> &mut u64 {
        match self {
            Traffic::Any(buffers) => &mut buffers.max_deliveries,
            Traffic::Fifo(buffers, _) => &mut buffers.max_deliveries,
        }
    }

    /// Returns all deliveries from the buffer of `addressee`.
    ///
    /// # Errors
    /// Returns an error if there are too many deliveries to list, or if another limit is reached.
    #[inline(always)]
    pub fn deliveries(&mut self, buffer: BufferId, addressee: NodeId) -> Result<&[Delivery], Stop> {
        match self {
            Traffic::Any(buffers) => buffers.deliveries(buffer, addressee),
            Traffic::Fifo(buffers, _) => buffers.deliveries(buffer, addressee),
        }
    }

    /// Returns the buffer of `addressee` after a step that sends it `facts`, which must be sorted.
    /// `is_pumped` is for an unordered network, and `lane` for ordered channels.
    pub fn send(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
        facts: &[FactId],
        is_pumped: impl Fn(FactId) -> bool,
        lane: impl Fn(&Lanes, FactId) -> Lane,
    ) -> BufferId {
        match self {
            Traffic::Any(buffers) => buffers.add(buffer, facts, is_pumped),
            Traffic::Fifo(buffers, lanes) => {
                let mut by_lane: BTreeMap<Lane, Vec<FactId>> = BTreeMap::new();
                for &fact in facts.iter() {
                    by_lane.entry(lane(lanes, fact)).or_default().push(fact);
                }
                by_lane.into_iter().fold(buffer, |buffer, (lane, facts)| {
                    buffers.send(buffer, lane, addressee, &facts)
                })
            }
        }
    }

    /// Returns all facts in flight, sorted.
    pub fn facts(&self, buffer: BufferId) -> Vec<FactId> {
        match self {
            Traffic::Any(buffers) => buffers.contents(buffer).map(|(fact, _)| fact).collect(),
            Traffic::Fifo(buffers, _) => buffers.facts(buffer),
        }
    }

    /// Calls `found` with the link, the fact and the number of copies of each message in flight to
    /// `addressee`.
    pub fn messages(
        &self,
        buffer: BufferId,
        addressee: NodeId,
        mut found: impl FnMut(Link, FactId, Copies),
    ) {
        match self {
            Traffic::Any(buffers) => {
                for (fact, copies) in buffers.contents(buffer) {
                    found(addressee.0, fact, copies);
                }
            }
            Traffic::Fifo(buffers, lanes) => {
                for (lane, fact, copies) in buffers.contents(buffer) {
                    found(lanes.link(lane, addressee), fact, copies);
                }
            }
        }
    }

    /// Calls `found` with the link and the fact of each message delivered to `addressee`.
    /// `is_obligation` says which facts come from `must` rules.
    pub fn delivered(
        &self,
        inbox: u32,
        addressee: NodeId,
        is_obligation: impl Fn(FactId) -> bool,
        mut found: impl FnMut(Link, FactId),
    ) {
        match self {
            Traffic::Any(buffers) => {
                for &fact in buffers.inbox(inbox).iter() {
                    found(addressee.0, fact);
                }
            }
            Traffic::Fifo(buffers, lanes) => {
                let obligations = buffers.inbox(inbox).iter().filter(|&&fact| is_obligation(fact));
                for &fact in obligations {
                    found(addressee.0, fact);
                }
                for (lane, fact) in buffers.drawn(inbox) {
                    found(lanes.link(lane, addressee), fact);
                }
            }
        }
    }

    /// Returns what a delivery takes from the buffer `before`: the sender if senders are
    /// distinguished, the fact and the number of copies. If a count is ω, the number is 1.
    pub fn taken(
        &self,
        before: BufferId,
        delivery: Delivery,
    ) -> Vec<(Option<NodeId>, FactId, Copies)> {
        let difference =
            |before: Copies, after: Copies| if before == OMEGA { 1 } else { before - after };
        match self {
            Traffic::Any(buffers) => {
                let count = |buffer: BufferId, fact: FactId| {
                    buffers.contents(buffer).find(|&(f, _)| f == fact).map_or(0, |c| c.1)
                };
                let taken = |&fact: &FactId| {
                    (None, fact, difference(count(before, fact), count(delivery.rest, fact)))
                };
                buffers.inbox(delivery.inbox).iter().map(taken).collect()
            }
            Traffic::Fifo(buffers, lanes) => {
                let taken = |(lane, fact)| {
                    (lanes.sender(lane), fact, buffers.taken(before, delivery, lane, fact))
                };
                buffers.drawn(delivery.inbox).map(taken).collect()
            }
        }
    }

    /// The greatest count in a buffer, apart from ω. The search uses it to notice that counts grow.
    pub fn most(&self, buffer: BufferId) -> Copies {
        match self {
            Traffic::Any(buffers) => buffers.most(buffer),
            Traffic::Fifo(buffers, _) => buffers.most(buffer),
        }
    }

    /// Whether the buffer contains ω, or is the overflow buffer.
    pub fn saturated(&self, buffer: BufferId) -> bool {
        match self {
            Traffic::Any(buffers) => buffers.saturated(buffer),
            Traffic::Fifo(buffers, _) => buffers.saturated(buffer),
        }
    }

    /// Whether this is the overflow buffer. What happens after it is unknown.
    pub fn is_overflow(&self, buffer: BufferId) -> bool {
        matches!(self, Traffic::Fifo(..)) && buffer == OVERFLOW
    }

    /// Returns the entries of a buffer. On an unordered network, each fact has an entry, and is its
    /// own lane.
    fn entries(&self, buffer: BufferId) -> Vec<Entry> {
        match self {
            Traffic::Any(buffers) => buffers
                .contents(buffer)
                .map(|(fact, copies)| Entry { lane: fact.0, copies, facts: vec![fact] })
                .collect(),
            Traffic::Fifo(buffers, _) => buffers.entries(buffer),
        }
    }

    /// Returns the buffer with these entries ([`Self::entries`]). Those of one lane are in their
    /// order.
    fn with_entries(&mut self, mut entries: Vec<Entry>) -> BufferId {
        entries.shared_sort_by_key(|entry| entry.lane);
        entries.dedup_by(|later, earlier| {
            let is_same = later.lane == earlier.lane && later.facts == earlier.facts;
            if is_same {
                earlier.copies = earlier.copies.saturating_add(later.copies);
            }
            is_same
        });
        match self {
            Traffic::Any(buffers) => buffers
                .number_of(entries.iter().map(|entry| (entry.facts[0], entry.copies)).collect()),
            Traffic::Fifo(buffers, _) => buffers.with_entries(&entries),
        }
    }

    /// Returns a buffer without these facts.
    pub(crate) fn without(&mut self, buffer: BufferId, facts: &[FactId]) -> BufferId {
        if let Traffic::Any(_) = self {
            return self.retain(buffer, |fact| !facts.contains(&fact));
        }
        let mut entries = self.entries(buffer);
        entries.retain_mut(|Entry { facts: set, .. }| {
            set.retain(|fact| !facts.contains(fact));
            !set.is_empty()
        });
        self.with_entries(entries)
    }

    /// Returns a buffer with the messages of `later` sent after its own.
    pub(crate) fn append(&mut self, buffer: BufferId, later: BufferId) -> BufferId {
        self.with_entries([self.entries(buffer), self.entries(later)].concat())
    }

    /// Returns the image of a buffer under a symmetry. `nodes` has the image of each node.
    pub(crate) fn renamed(
        &mut self,
        buffer: BufferId,
        nodes: &[NodeId],
        mut image: impl FnMut(FactId) -> FactId,
    ) -> BufferId {
        let mut entries = self.entries(buffer);
        for Entry { lane, facts, .. } in &mut entries {
            for fact in facts.iter_mut() {
                *fact = image(*fact);
            }
            facts.sort_unstable();
            *lane = match self {
                Traffic::Any(_) => facts[0].0,
                Traffic::Fifo(_, lanes) => match lanes.sender(*lane) {
                    Some(sender) => *lane - sender.0 + nodes[sender].0,
                    None => (lanes.count + facts[0].0) * lanes.nodes,
                },
            };
        }
        self.with_entries(entries)
    }

    /// If the buffer `later` of `addressee` covers `earlier`, returns the links and facts of which
    /// `later` has more copies.
    pub fn covered(
        &self,
        earlier: BufferId,
        later: BufferId,
        addressee: NodeId,
    ) -> Option<Vec<(Link, FactId)>> {
        match self {
            Traffic::Any(buffers) => {
                let grown = buffers.covered(earlier, later)?;
                Some(grown.into_iter().map(|fact| (addressee.0, fact)).collect())
            }
            Traffic::Fifo(buffers, lanes) => {
                let grown = buffers.covered(earlier, later)?;
                Some(
                    grown
                        .into_iter()
                        .map(|(lane, fact)| (lanes.link(lane, addressee), fact))
                        .collect(),
                )
            }
        }
    }

    /// Saves all buffers.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        match self {
            Traffic::Any(buffers) => buffers.save(to),
            Traffic::Fifo(buffers, _) => buffers.save(to),
        }
    }

    /// Restores what [`Self::save`] wrote. These buffers must be new, and created with the same
    /// arguments.
    ///
    /// # Errors
    /// Returns an error if reading fails.
    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        match self {
            Traffic::Any(buffers) => buffers.restore(from),
            Traffic::Fifo(buffers, _) => buffers.restore(from),
        }
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        match self {
            Traffic::Any(buffers) => buffers.growth(),
            Traffic::Fifo(buffers, _) => buffers.growth(),
        }
    }
}
