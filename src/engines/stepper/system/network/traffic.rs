//! One interface for the buffers of [unordered](super::unordered) and [ordered](super::fifo)
//! networks. The [parent module](super) defines the terms.
//!
//! Buffers are interned and never change, so an operation on one returns another [`BufferId`].

use super::deliveries::BufferDelivery;
use super::fifo::{FifoBuffers, LaneMessage, OVERFLOW, SendKeys};
use super::lanes::{Lane, Lanes, Link, unordered_link};
use super::unordered::UnorderedBuffers;
use crate::eval::store::FactId;
use dedalus::program::NodeId;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::{BufferId, CopyCount, TransitionError};
use std::collections::BTreeMap;
use std::io;

/// Interns the buffers and inboxes of all nodes.
#[derive(Debug, Clone)]
pub enum Traffic {
    /// Any message may overtake any other.
    Unordered(UnorderedBuffers),
    /// The messages on one lane arrive in the order in which they were sent.
    Fifo(FifoBuffers, Lanes),
}

/// A piece of a buffer in a form that is easy to edit: a set of facts that occurs `copies` times in
/// a row on a lane. On an unordered network, the set has one fact, whose number serves as the lane.
#[derive(Debug, Clone)]
pub(super) struct BufferEntry {
    pub lane: Lane,
    pub copies: CopyCount,
    pub facts: Vec<FactId>,
}

/// The copies of one message that a delivery takes from a buffer.
pub(crate) struct TakenCopies {
    /// Known only for ordered messages.
    pub sender: Option<NodeId>,
    pub fact: FactId,
    /// 1 if the buffer had ω copies.
    pub copies: CopyCount,
}

impl Traffic {
    /// Returns the *link* of a message: a number for its addressee and, if it is ordered, for its
    /// *lane*, which is one of the channels to that node. `lane_of` is called only if the network
    /// has lanes.
    pub(crate) fn link(&self, addressee: NodeId, lane_of: impl FnOnce(&Lanes) -> Lane) -> Link {
        match self {
            Traffic::Unordered(_) => unordered_link(addressee),
            Traffic::Fifo(_, lanes) => lanes.link(lane_of(lanes), addressee),
        }
    }

    /// Returns the buffer of `addressee` after a step that sends it `facts`, which must be sorted.
    /// Only an unordered network calls `is_pumped`, and only an ordered one `lane_of`.
    pub(crate) fn send(
        &mut self,
        mut buffer: BufferId,
        addressee: NodeId,
        facts: &[FactId],
        is_pumped: impl Fn(FactId) -> bool,
        lane_of: impl Fn(&Lanes, FactId) -> Lane,
    ) -> BufferId {
        match self {
            Traffic::Unordered(buffers) => buffers.send(buffer, facts, is_pumped),
            Traffic::Fifo(buffers, lanes) => {
                let mut facts_by_lane: BTreeMap<Lane, Vec<FactId>> = BTreeMap::new();
                for &fact in facts {
                    facts_by_lane.entry(lane_of(lanes, fact)).or_default().push(fact);
                }
                for (lane, facts) in facts_by_lane {
                    buffer = buffers.send(buffer, lane, addressee, &facts);
                }
                buffer
            }
        }
    }

    /// Returns all deliveries from the buffer of `addressee`, starting with the empty one. Only
    /// [`OVERFLOW`] has none.
    ///
    /// # Errors
    /// Fails if there are too many deliveries to list, or if the budget runs out.
    #[inline(always)]
    pub(crate) fn deliveries(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
        send_key: SendKeys<'_>,
    ) -> Result<&[BufferDelivery], TransitionError> {
        match self {
            Traffic::Unordered(buffers) => buffers.deliveries(buffer, addressee),
            Traffic::Fifo(buffers, _) => buffers.deliveries(buffer, addressee, send_key),
        }
    }

    /// Sets how many deliveries [`Self::deliveries`] may list for a buffer that is new to it.
    pub(crate) fn limit_deliveries(&mut self, max: u64) {
        match self {
            Traffic::Unordered(buffers) => buffers.deliveries.max_per_buffer = max,
            Traffic::Fifo(buffers, _) => buffers.deliveries.max_per_buffer = max,
        }
    }

    /// Returns what a delivery takes from the buffer `before`.
    pub(crate) fn taken_copies(
        &self,
        before: BufferId,
        delivery: BufferDelivery,
    ) -> Vec<TakenCopies> {
        let mut taken = Vec::new();
        match self {
            Traffic::Unordered(buffers) => {
                for &fact in buffers.inbox(delivery.inbox) {
                    let copies = buffers.copies_taken(before, delivery, fact);
                    taken.push(TakenCopies { sender: None, fact, copies });
                }
            }
            Traffic::Fifo(buffers, lanes) => {
                for (lane, fact) in buffers.origins(delivery.inbox) {
                    let copies = buffers.copies_taken(before, delivery, lane, fact);
                    taken.push(TakenCopies { sender: lanes.sender(lane), fact, copies });
                }
            }
        }
        taken
    }

    /// The facts of an inbox, sorted.
    #[inline]
    pub(crate) fn inbox(&self, inbox: u32) -> &[FactId] {
        match self {
            Traffic::Unordered(buffers) => buffers.inbox(inbox),
            Traffic::Fifo(buffers, _) => buffers.inbox(inbox),
        }
    }

    /// Returns the inbox of a step that takes the offer of a `may` or `must` rule. The offer is its
    /// only fact, and comes from no buffer.
    pub(crate) fn offer_inbox(&mut self, offer: FactId) -> u32 {
        match self {
            Traffic::Unordered(buffers) => buffers.singleton_inbox(offer),
            Traffic::Fifo(buffers, _) => buffers.singleton_inbox(offer, None),
        }
    }

    /// Calls `visit` with each message in an inbox of `addressee`. For fairness, that includes the
    /// offers of `must` rules, which `is_obligation` recognizes, although they come from no lane.
    pub(crate) fn for_each_delivered(
        &self,
        inbox: u32,
        addressee: NodeId,
        is_obligation: impl Fn(FactId) -> bool,
        mut visit: impl FnMut(Link, FactId),
    ) {
        match self {
            Traffic::Unordered(buffers) => {
                for &fact in buffers.inbox(inbox) {
                    visit(unordered_link(addressee), fact);
                }
            }
            Traffic::Fifo(buffers, lanes) => {
                for &fact in buffers.inbox(inbox) {
                    if is_obligation(fact) {
                        visit(unordered_link(addressee), fact);
                    }
                }
                for (lane, fact) in buffers.origins(inbox) {
                    visit(lanes.link(lane, addressee), fact);
                }
            }
        }
    }

    /// Calls `visit` with each message in a buffer of `addressee`, and its number of copies.
    pub fn for_each_message(
        &self,
        buffer: BufferId,
        addressee: NodeId,
        mut visit: impl FnMut(Link, FactId, CopyCount),
    ) {
        match self {
            Traffic::Unordered(buffers) => {
                for (fact, copies) in buffers.contents(buffer) {
                    visit(unordered_link(addressee), fact, copies);
                }
            }
            Traffic::Fifo(buffers, lanes) => {
                for LaneMessage { lane, fact, copies } in buffers.contents(buffer) {
                    visit(lanes.link(lane, addressee), fact, copies);
                }
            }
        }
    }

    /// Returns the distinct facts in a buffer, sorted.
    pub fn facts(&self, buffer: BufferId) -> Vec<FactId> {
        match self {
            Traffic::Unordered(buffers) => buffers.contents(buffer).map(|(fact, _)| fact).collect(),
            Traffic::Fifo(buffers, _) => buffers.facts(buffer),
        }
    }

    /// The greatest count in a buffer, apart from ω. Searches use it to notice that copies pile up.
    pub fn max_finite_count(&self, buffer: BufferId) -> CopyCount {
        match self {
            Traffic::Unordered(buffers) => buffers.max_finite_count(buffer),
            Traffic::Fifo(buffers, _) => buffers.max_finite_count(buffer),
        }
    }

    /// Whether the buffer contains ω, or has overflowed.
    pub(crate) fn is_saturated(&self, buffer: BufferId) -> bool {
        match self {
            Traffic::Unordered(buffers) => buffers.is_saturated(buffer),
            Traffic::Fifo(buffers, _) => buffers.is_saturated(buffer),
        }
    }

    /// Whether an ordered channel has overflowed, so that the contents of the buffer are unknown.
    pub(crate) fn is_overflow(&self, buffer: BufferId) -> bool {
        matches!(self, Traffic::Fifo(..)) && buffer == OVERFLOW
    }

    /// Compares two buffers of `addressee`. If `later` contains all of `earlier`, returns the
    /// messages of which it has more copies.
    pub(crate) fn surplus(
        &self,
        earlier: BufferId,
        later: BufferId,
        addressee: NodeId,
    ) -> Option<Vec<(Link, FactId)>> {
        match self {
            Traffic::Unordered(buffers) => {
                let surplus = buffers.surplus(earlier, later)?.into_iter();
                Some(surplus.map(|fact| (unordered_link(addressee), fact)).collect())
            }
            Traffic::Fifo(buffers, lanes) => {
                let surplus = buffers.surplus(earlier, later)?.into_iter();
                Some(surplus.map(|(lane, fact)| (lanes.link(lane, addressee), fact)).collect())
            }
        }
    }

    /// Returns a buffer with only the facts that satisfy `keeps`. The removed facts must be
    /// unordered, as timers are. To remove ordered messages, use [`Self::without`].
    pub(crate) fn retain(&mut self, buffer: BufferId, keeps: impl Fn(FactId) -> bool) -> BufferId {
        match self {
            Traffic::Unordered(buffers) => {
                let kept = buffers.contents(buffer).filter(|&(fact, _)| keeps(fact)).collect();
                buffers.intern(kept)
            }
            Traffic::Fifo(buffers, _) => buffers.retain_channels(buffer, keeps),
        }
    }

    /// Returns a buffer without any copy of these facts.
    pub fn without(&mut self, buffer: BufferId, removed: &[FactId]) -> BufferId {
        if let Traffic::Unordered(_) = self {
            return self.retain(buffer, |fact| !removed.contains(&fact));
        }

        let mut entries = self.entries(buffer);
        for entry in &mut entries {
            entry.facts.retain(|fact| !removed.contains(fact));
        }
        entries.retain(|entry| !entry.facts.is_empty());
        self.intern_entries(entries)
    }

    /// Returns a buffer with the messages of `earlier`, followed by those of `later`.
    pub fn append(&mut self, earlier: BufferId, later: BufferId) -> BufferId {
        let mut entries = self.entries(earlier);
        entries.extend(self.entries(later));
        self.intern_entries(entries)
    }

    /// Returns the image of a buffer under a symmetry, given the images of nodes and facts.
    pub(crate) fn renamed(
        &mut self,
        buffer: BufferId,
        node_images: &[NodeId],
        mut fact_image: impl FnMut(FactId) -> FactId,
    ) -> BufferId {
        let mut entries = self.entries(buffer);
        for entry in &mut entries {
            for fact in &mut entry.facts {
                *fact = fact_image(*fact);
            }
            entry.facts.sort_unstable();

            let first_fact = entry.facts[0];
            entry.lane = match self {
                Traffic::Unordered(_) => first_fact.0,
                Traffic::Fifo(_, lanes) => lanes.renamed(entry.lane, node_images, first_fact),
            };
        }
        self.intern_entries(entries)
    }

    fn entries(&self, buffer: BufferId) -> Vec<BufferEntry> {
        match self {
            Traffic::Unordered(buffers) => buffers
                .contents(buffer)
                .map(|(fact, copies)| BufferEntry { lane: fact.0, copies, facts: vec![fact] })
                .collect(),
            Traffic::Fifo(buffers, _) => buffers.entries(buffer),
        }
    }

    /// Returns the buffer with these entries. Lanes may be interleaved, but within each, the oldest
    /// entry must come first.
    fn intern_entries(&mut self, mut entries: Vec<BufferEntry>) -> BufferId {
        // Group the entries by lane with a stable sort, and merge neighbors with the same facts.
        entries.sort_by_key(|entry| entry.lane);
        entries.dedup_by(|later, earlier| {
            let is_same = later.lane == earlier.lane && later.facts == earlier.facts;
            if is_same {
                earlier.copies = earlier.copies.saturating_add(later.copies);
            }
            is_same
        });

        match self {
            Traffic::Unordered(buffers) => {
                let contents = entries.iter().map(|entry| (entry.facts[0], entry.copies));
                buffers.intern(contents.collect())
            }
            Traffic::Fifo(buffers, _) => buffers.intern_entries(&entries),
        }
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub(crate) fn growth(&self) -> usize {
        match self {
            Traffic::Unordered(buffers) => buffers.growth(),
            Traffic::Fifo(buffers, _) => buffers.growth(),
        }
    }

    /// Writes all buffers into a checkpoint.
    pub(crate) fn save(&self, writer: &mut CheckpointWriter) -> io::Result<()> {
        match self {
            Traffic::Unordered(buffers) => buffers.save(writer),
            Traffic::Fifo(buffers, _) => buffers.save(writer),
        }
    }

    /// Restores what [`Self::save`] wrote. `self` must be new, and created with the same arguments.
    pub(crate) fn restore(&mut self, reader: &mut CheckpointReader) -> io::Result<()> {
        match self {
            Traffic::Unordered(buffers) => buffers.restore(reader),
            Traffic::Fifo(buffers, _) => buffers.restore(reader),
        }
    }
}
