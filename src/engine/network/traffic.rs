//! The messages in flight to all nodes, on an unordered network or on ordered channels, behind one interface.

use super::fifo::{FifoBuffers, OVERFLOW};
use super::{Buffers, Delivery};
use dedalus::program::{Program, RelationId};
use search::checkpoint::{Reader, Writer};
use search::sorting::SharedSort;
use search::system::{Copies, OMEGA, Stop};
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
/// On an unordered network, a link is an addressee. On ordered channels, it is a lane and an addressee, except for
/// messages without an order: those of relations without a connection. Their senders are not
/// distinguished, so their link is an addressee.
pub type Link = u32;

/// Maps messages to lanes. Messages on one lane to the same addressee keep their order.
///
/// There is a lane for each connection and sender. The messages of other relations have no order, so each fact has a
/// lane of its own.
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
        let connections: Vec<Option<u32>> = relations.map(|relation| program.connection(relation)).collect();
        let count = connections.iter().flatten().max().map_or(0, |last| last + 1);
        Lanes { nodes: program.nodes.len() as u32, connections, count }
    }

    /// Returns the lane of a fact of this relation.
    pub fn of(&self, sender: u32, relation: RelationId, fact: u32) -> u32 {
        match self.connections.get(relation.0 as usize).copied().flatten() {
            Some(connection) => connection * self.nodes + sender,
            None => (self.count + fact) * self.nodes,
        }
    }

    /// Returns the sender of a lane, if the messages on the lane have an order.
    pub fn sender(&self, lane: u32) -> Option<u32> {
        (lane < self.count * self.nodes).then(|| lane % self.nodes)
    }

    fn link(&self, lane: u32, addressee: u32) -> Link {
        if self.sender(lane).is_some() { (lane + 1) * self.nodes + addressee } else { addressee }
    }
}

impl Traffic {
    /// Returns the link of a message. `lane` returns its lane.
    pub fn link(&self, addressee: u32, lane: impl FnOnce(&Lanes) -> u32) -> Link {
        match self {
            Traffic::Any(_) => addressee,
            Traffic::Fifo(_, lanes) => lanes.link(lane(lanes), addressee),
        }
    }

    /// Returns the sender of a link in a network of `nodes` nodes, if senders are distinguished, and the addressee.
    pub fn ends(&self, nodes: usize, link: Link) -> (Option<u32>, u32) {
        let nodes = nodes as u32;
        ((link / nodes).checked_sub(1).map(|lane| lane % nodes), link % nodes)
    }

    /// The delivered facts, sorted.
    #[inline]
    pub fn inbox(&self, inbox: u32) -> &[u32] {
        match self {
            Traffic::Any(buffers) => buffers.inbox(inbox),
            Traffic::Fifo(buffers, _) => buffers.inbox(inbox),
        }
    }

    /// Returns the number of a set of delivered facts that has only this fact, which does not come from a buffer.
    pub fn inbox_with(&mut self, fact: u32) -> u32 {
        match self {
            Traffic::Any(buffers) => buffers.inbox_of(&[fact]),
            Traffic::Fifo(buffers, _) => buffers.inbox_with(fact),
        }
    }

    /// Returns a buffer with only the facts for which `stays` is true. The others must not be on an ordered channel.
    pub fn retain(&mut self, buffer: u32, stays: impl Fn(u32) -> bool) -> u32 {
        match self {
            Traffic::Any(buffers) => {
                let contents = buffers.contents(buffer).filter(|&(fact, _)| stays(fact));
                buffers.number_of(&contents.flat_map(<[u32; 2]>::from).collect::<Vec<u32>>())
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
    pub fn deliveries(&mut self, buffer: u32, addressee: u32) -> Result<&[Delivery], Stop> {
        match self {
            Traffic::Any(buffers) => buffers.deliveries(buffer, addressee as usize),
            Traffic::Fifo(buffers, _) => buffers.deliveries(buffer, addressee),
        }
    }

    /// Returns the buffer of `addressee` after a step that sends it `facts`, which must be sorted. `is_pumped` is for an
    /// unordered network, and `lane` for ordered channels.
    pub fn send(
        &mut self,
        buffer: u32,
        addressee: u32,
        facts: &[u32],
        is_pumped: impl Fn(u32) -> bool,
        lane: impl Fn(&Lanes, u32) -> u32,
    ) -> u32 {
        match self {
            Traffic::Any(buffers) => buffers.add(buffer, facts, is_pumped),
            Traffic::Fifo(buffers, lanes) => {
                let mut by_lane: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
                facts.iter().for_each(|&fact| by_lane.entry(lane(lanes, fact)).or_default().push(fact));
                by_lane.into_iter().fold(buffer, |buffer, (lane, facts)| buffers.send(buffer, lane, addressee, &facts))
            }
        }
    }

    /// Returns all facts in flight, sorted.
    pub fn facts(&self, buffer: u32) -> Vec<u32> {
        match self {
            Traffic::Any(buffers) => buffers.contents(buffer).map(|(fact, _)| fact).collect(),
            Traffic::Fifo(buffers, _) => buffers.facts(buffer),
        }
    }

    /// Calls `found` with the link, the fact and the number of copies of each message in flight to `addressee`.
    pub fn messages(&self, buffer: u32, addressee: u32, mut found: impl FnMut(Link, u32, Copies)) {
        match self {
            Traffic::Any(buffers) => buffers.contents(buffer).for_each(|(fact, copies)| found(addressee, fact, copies)),
            Traffic::Fifo(buffers, lanes) => {
                for (lane, fact, copies) in buffers.contents(buffer) {
                    found(lanes.link(lane, addressee), fact, copies);
                }
            }
        }
    }

    /// Calls `found` with the link and the fact of each message delivered to `addressee`. `is_obligation` says which facts
    /// come from `must` rules.
    pub fn delivered(
        &self,
        inbox: u32,
        addressee: u32,
        is_obligation: impl Fn(u32) -> bool,
        mut found: impl FnMut(Link, u32),
    ) {
        match self {
            Traffic::Any(buffers) => buffers.inbox(inbox).iter().for_each(|&fact| found(addressee, fact)),
            Traffic::Fifo(buffers, lanes) => {
                let obligations = buffers.inbox(inbox).iter().filter(|&&fact| is_obligation(fact));
                obligations.for_each(|&fact| found(addressee, fact));
                for (lane, fact) in buffers.drawn(inbox) {
                    found(lanes.link(lane, addressee), fact);
                }
            }
        }
    }

    /// Returns what a delivery takes from the buffer `before`: the sender if senders are distinguished, the fact and
    /// the number of copies. If a count is ω, the number is 1.
    pub fn taken(&self, before: u32, delivery: Delivery) -> Vec<(Option<u32>, u32, Copies)> {
        let difference = |before: Copies, after: Copies| if before == OMEGA { 1 } else { before - after };
        match self {
            Traffic::Any(buffers) => {
                let count =
                    |buffer: u32, fact: u32| buffers.contents(buffer).find(|&(f, _)| f == fact).map_or(0, |c| c.1);
                let taken = |&fact: &u32| (None, fact, difference(count(before, fact), count(delivery.rest, fact)));
                buffers.inbox(delivery.inbox).iter().map(taken).collect()
            }
            Traffic::Fifo(buffers, lanes) => {
                let taken = |(lane, fact)| (lanes.sender(lane), fact, buffers.taken(before, delivery, lane, fact));
                buffers.drawn(delivery.inbox).map(taken).collect()
            }
        }
    }

    /// The greatest count in a buffer, apart from ω. The search uses it to notice that counts grow.
    pub fn most(&self, buffer: u32) -> Copies {
        match self {
            Traffic::Any(buffers) => buffers.most(buffer),
            Traffic::Fifo(buffers, _) => buffers.most(buffer),
        }
    }

    /// Whether the buffer contains ω, or is the overflow buffer.
    pub fn saturated(&self, buffer: u32) -> bool {
        match self {
            Traffic::Any(buffers) => buffers.saturated(buffer),
            Traffic::Fifo(buffers, _) => buffers.saturated(buffer),
        }
    }

    /// Whether this is the overflow buffer. What happens after it is unknown.
    pub fn is_overflow(&self, buffer: u32) -> bool {
        matches!(self, Traffic::Fifo(..)) && buffer == OVERFLOW
    }

    /// Appends a buffer to `packed`, as words that do not refer to other tables.
    pub fn pack(&self, buffer: u32, packed: &mut Vec<u32>) {
        match self {
            Traffic::Any(buffers) => packed.extend(buffers.contents(buffer).flat_map(<[u32; 2]>::from)),
            Traffic::Fifo(buffers, _) => buffers.pack(buffer, packed),
        }
    }

    /// Returns the entries of a buffer, each as its lane, its number of copies and its facts. On an unordered network, each
    /// fact has an entry, and is its own lane.
    fn entries(&self, buffer: u32) -> Vec<(u32, Copies, Vec<u32>)> {
        let mut packed = Vec::new();
        self.pack(buffer, &mut packed);
        if let Traffic::Any(_) = self {
            return packed.as_chunks().0.iter().map(|&[fact, copies]| (fact, copies, vec![fact])).collect();
        }
        let (mut entries, mut words) = (Vec::new(), &packed[..]);
        while let &[lane, copies, size, ref rest @ ..] = words {
            entries.push((lane, copies, rest[..size as usize].to_vec()));
            words = &rest[size as usize..];
        }
        entries
    }

    /// Returns the buffer with these entries ([`Self::entries`]). Those of one lane are in their order.
    fn with_entries(&mut self, mut entries: Vec<(u32, Copies, Vec<u32>)>) -> u32 {
        entries.shared_sort_by_key(|entry| entry.0);
        entries.dedup_by(|later, earlier| {
            let is_same = (later.0, &later.2) == (earlier.0, &earlier.2);
            earlier.1 = earlier.1.saturating_add(if is_same { later.1 } else { 0 });
            is_same
        });
        let packed: Vec<u32> = match self {
            Traffic::Any(_) => entries.into_iter().flat_map(|(fact, copies, _)| [fact, copies]).collect(),
            Traffic::Fifo(..) => {
                let words = |(lane, copies, facts): (_, _, Vec<u32>)| [vec![lane, copies, facts.len() as u32], facts];
                entries.into_iter().flat_map(words).flatten().collect()
            }
        };
        self.unpack(&packed)
    }

    /// Returns a buffer without these facts.
    pub(crate) fn without(&mut self, buffer: u32, facts: &[u32]) -> u32 {
        if let Traffic::Any(_) = self {
            return self.retain(buffer, |fact| !facts.contains(&fact));
        }
        let mut entries = self.entries(buffer);
        entries.retain_mut(|(_, _, set)| {
            set.retain(|fact| !facts.contains(fact));
            !set.is_empty()
        });
        self.with_entries(entries)
    }

    /// Returns a buffer with the messages of `later` sent after its own.
    pub(crate) fn append(&mut self, buffer: u32, later: u32) -> u32 {
        self.with_entries([self.entries(buffer), self.entries(later)].concat())
    }

    /// Returns the image of a buffer under a symmetry. `nodes` has the image of each node.
    pub(crate) fn renamed(&mut self, buffer: u32, nodes: &[u32], mut image: impl FnMut(u32) -> u32) -> u32 {
        let mut entries = self.entries(buffer);
        for (lane, _, facts) in &mut entries {
            facts.iter_mut().for_each(|fact| *fact = image(*fact));
            facts.sort_unstable();
            *lane = match self {
                Traffic::Any(_) => facts[0],
                Traffic::Fifo(_, lanes) => match lanes.sender(*lane) {
                    Some(sender) => *lane - sender + nodes[sender as usize],
                    None => (lanes.count + facts[0]) * lanes.nodes,
                },
            };
        }
        self.with_entries(entries)
    }

    /// Returns the number of the buffer that [`Self::pack`] wrote.
    pub fn unpack(&mut self, packed: &[u32]) -> u32 {
        match self {
            Traffic::Any(buffers) => buffers.number_of(packed),
            Traffic::Fifo(buffers, _) => buffers.unpack(packed),
        }
    }

    /// If the buffer `later` of `addressee` covers `earlier`, returns the links and facts of which `later` has more
    /// copies.
    pub fn covered(&self, earlier: u32, later: u32, addressee: u32) -> Option<Vec<(Link, u32)>> {
        match self {
            Traffic::Any(buffers) => {
                let grown = buffers.covered(earlier, later)?;
                Some(grown.into_iter().map(|fact| (addressee, fact)).collect())
            }
            Traffic::Fifo(buffers, lanes) => {
                let grown = buffers.covered(earlier, later)?;
                Some(grown.into_iter().map(|(lane, fact)| (lanes.link(lane, addressee), fact)).collect())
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

    /// Restores what [`Self::save`] wrote. These buffers must be new, and created with the same arguments.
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
