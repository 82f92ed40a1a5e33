//! Buffers of an unordered network: multisets of facts, of which a step may deliver any
//! sub-multiset. The [parent module](super) defines the terms.
//!
//! # Counter abstraction
//!
//! Copies are counted exactly, except that for pumped messages, whose copies pile up in a loop, all
//! counts above a cap K become ω. This is the counter abstraction of Pnueli, Xu and Zuck (*Liveness
//! with (0, 1, ∞)-counter abstraction*, CAV 2002), applied only to the counters that the test of
//! Karp and Miller shows to be unbounded (*Parallel program schemata*, 1969,
//! <https://doi.org/10.1016/S0022-0000(69)80011-5>).
//!
//! For example, let node `a` send a message to `b` in every step:
//!
//! ```text
//! nodes a, b;  peer(#a, b);  ping(#To)@async :- peer(To);
//! ```
//!
//! The buffer of `b` can hold any number of pings. With K = 1, it holds 0, 1 or ω. A step of `a`
//! leads from 0 to 1, and from 1 or ω to ω. A step in which `b` receives a ping leads from 1 to 0,
//! and from ω to ω, 1 or 0. That adds runs, such as one where `a` sends twice and `b` receives
//! three times, but it loses none.
//!
//! # Why this is an over-approximation
//!
//! Let α replace each count above K by ω, for pumped messages only. Every transition of the exact
//! system from a buffer B to a buffer B' is also a transition from α(B) to α(B') here:
//!
//! - Sending adds one copy: ω stays ω, and K + 1 becomes ω.
//! - A delivery of some of n > K copies leaves any number from 0 to n − 1. Under α, that is a
//!   number from 0 to K, or ω. This system offers all of these.
//!
//! So this system contains every exact run, with the same local steps. A message is in flight here
//! exactly if it is in flight in the exact run. Conversely, a run of this system that never reaches
//! ω is a run of the exact system, step by step.

use super::EMPTY_INBOX;
use super::deliveries::{
    BufferDelivery, DeliveryTable, counts_after_taking_at_least, counts_after_taking_one,
    for_each_combination,
};
use crate::eval::store::FactId;
use bytemuck::{Pod, Zeroable};
use dedalus::program::NodeId;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::{BufferId, CopyCount, OMEGA, TransitionError};
use search::words::ListInterner;
use semantics::budget::Budget;
use std::io;
use std::ops::Range;

/// Interns the buffers and inboxes of an unordered network.
#[derive(Debug, Clone)]
pub struct UnorderedBuffers {
    /// Each buffer is sorted by fact, and has no count of 0.
    buffers: ListInterner<FactCount, BufferId>,
    inboxes: ListInterner<FactId>,
    pub(super) deliveries: DeliveryTable,
    cap: CopyCount,
    /// Whether a delivery takes at most one copy of each message, and leaves ω as it is. That
    /// suffices for the safety search: any other delivery of the same facts leaves fewer messages
    /// in flight, and so can lead to no further violation.
    pub takes_single_copies: bool,
}

#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct FactCount {
    fact: FactId,
    copies: CopyCount,
}

/// What a delivery does with the copies of one fact.
struct FactDelivery {
    fact: FactId,
    is_delivered: bool,
    remaining: CopyCount,
}

impl UnorderedBuffers {
    /// Creates a table with only the empty buffer. Pumped messages are counted up to `cap`, and
    /// `is_serial` says which nodes receive at most one message in a step.
    pub(crate) fn new(cap: CopyCount, is_serial: &[bool], budget: &Budget) -> Self {
        UnorderedBuffers {
            buffers: ListInterner::default(),
            inboxes: ListInterner::default(),
            deliveries: DeliveryTable::new(is_serial, budget),
            cap,
            takes_single_copies: false,
        }
    }

    /// Returns the buffer with these facts and counts, which must be sorted by fact.
    pub fn intern(&mut self, contents: Vec<(FactId, CopyCount)>) -> BufferId {
        let entries: Vec<FactCount> =
            contents.into_iter().map(|(fact, copies)| FactCount { fact, copies }).collect();
        self.buffers.intern(&entries)
    }

    /// Returns the facts in a buffer with their counts, sorted by fact.
    pub fn contents(&self, buffer: BufferId) -> impl Iterator<Item = (FactId, CopyCount)> + '_ {
        self.buffers.get(buffer).iter().map(|entry| (entry.fact, entry.copies))
    }

    fn count(&self, buffer: BufferId, fact: FactId) -> CopyCount {
        let entry = self.buffers.get(buffer).iter().find(|entry| entry.fact == fact);
        entry.map_or(0, |entry| entry.copies)
    }

    /// The greatest count in a buffer, apart from ω.
    pub(crate) fn max_finite_count(&self, buffer: BufferId) -> CopyCount {
        let counts = self.contents(buffer).map(|(_, copies)| copies);
        counts.filter(|&copies| copies != OMEGA).max().unwrap_or(0)
    }

    pub(crate) fn is_saturated(&self, buffer: BufferId) -> bool {
        self.contents(buffer).any(|(_, copies)| copies == OMEGA)
    }

    /// If `later` *covers* `earlier`, meaning that it has at least as many copies of each fact,
    /// returns the facts of which it has more.
    pub fn surplus(&self, earlier: BufferId, later: BufferId) -> Option<Vec<FactId>> {
        let mut surplus = Vec::new();
        let mut unmatched = self.buffers.get(earlier);
        for (fact, copies) in self.contents(later) {
            // Both buffers are sorted, so only the first unmatched entry can have this fact.
            let earlier_copies = match unmatched {
                [skipped, ..] if skipped.fact < fact => return None,
                [entry, rest @ ..] if entry.fact == fact => {
                    unmatched = rest;
                    entry.copies
                }
                _ => 0,
            };
            if copies < earlier_copies {
                return None;
            }
            if copies > earlier_copies {
                surplus.push(fact);
            }
        }
        if unmatched.is_empty() { Some(surplus) } else { None }
    }

    /// The facts of an inbox, sorted.
    pub(crate) fn inbox(&self, inbox: u32) -> &[FactId] {
        self.inboxes.get(inbox)
    }

    /// Returns the inbox that has only this fact.
    pub(crate) fn singleton_inbox(&mut self, fact: FactId) -> u32 {
        self.inboxes.intern(&[fact])
    }

    /// Returns the buffer with one more copy of each of `facts`.
    pub(crate) fn send(
        &mut self,
        buffer: BufferId,
        facts: &[FactId],
        is_pumped: impl Fn(FactId) -> bool,
    ) -> BufferId {
        let mut entries = self.buffers.get(buffer).to_vec();
        for &fact in facts {
            match entries.binary_search_by_key(&fact, |entry| entry.fact) {
                Ok(position) => {
                    let copies = entries[position].copies;
                    let saturates = copies == OMEGA || (copies >= self.cap && is_pumped(fact));
                    entries[position].copies = if saturates { OMEGA } else { copies + 1 };
                }
                Err(position) => entries.insert(position, FactCount { fact, copies: 1 }),
            }
        }
        self.buffers.intern(&entries)
    }

    /// Returns how many copies of a delivered fact the delivery takes from the buffer `before`, or
    /// 1 if that has ω copies.
    pub(crate) fn copies_taken(
        &self,
        before: BufferId,
        delivery: BufferDelivery,
        fact: FactId,
    ) -> CopyCount {
        match self.count(before, fact) {
            OMEGA => 1,
            copies => copies - self.count(delivery.rest, fact),
        }
    }

    /// Returns all deliveries from a buffer, in a fixed order that starts with the empty delivery.
    ///
    /// # Errors
    /// Fails if there are too many deliveries, or if the budget runs out.
    #[inline]
    pub(crate) fn deliveries(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
    ) -> Result<&[BufferDelivery], TransitionError> {
        let range = match self.deliveries.find(buffer, addressee) {
            Some(range) => range,
            None => self.list_deliveries(buffer, addressee)?,
        };
        Ok(&self.deliveries.all[range])
    }

    #[cold]
    fn list_deliveries(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
    ) -> Result<Range<usize>, TransitionError> {
        let start = self.deliveries.all.len();
        if self.deliveries.is_serial(addressee) {
            self.push_serial_deliveries(buffer);
        } else {
            self.push_batch_deliveries(buffer)?;
        }
        Ok(self.deliveries.finish_list(buffer, addressee, start))
    }

    /// Appends the empty delivery, and those of a single copy.
    fn push_serial_deliveries(&mut self, buffer: BufferId) {
        self.deliveries.all.push(BufferDelivery { inbox: EMPTY_INBOX, rest: buffer });

        let entries = self.buffers.get(buffer).to_vec();
        for (position, entry) in entries.iter().enumerate() {
            let inbox = self.singleton_inbox(entry.fact);
            for remaining in self.counts_after_single_copy(entry.copies) {
                let mut rest = entries.clone();
                if remaining == 0 {
                    rest.remove(position);
                } else {
                    rest[position].copies = remaining;
                }
                let rest = self.buffers.intern(&rest);
                self.deliveries.all.push(BufferDelivery { inbox, rest });
            }
        }
    }

    /// Appends a delivery for each sub-multiset.
    fn push_batch_deliveries(&mut self, buffer: BufferId) -> Result<(), TransitionError> {
        let options: Vec<Vec<FactDelivery>> = self
            .contents(buffer)
            .map(|(fact, copies)| self.fact_deliveries(fact, copies))
            .collect();
        self.deliveries.check_combinations(options.iter().map(|list| list.len() as u64))?;

        let mut inbox = Vec::new();
        let mut rest = Vec::new();
        for_each_combination(&options, |picks| {
            inbox.clear();
            rest.clear();
            for pick in picks {
                if pick.is_delivered {
                    inbox.push(pick.fact);
                }
                if pick.remaining > 0 {
                    rest.push(FactCount { fact: pick.fact, copies: pick.remaining });
                }
            }
            self.deliveries.push_within_budget(BufferDelivery {
                inbox: self.inboxes.intern(&inbox),
                rest: self.buffers.intern(&rest),
            })
        })
    }

    /// Lists the ways to deliver some copies of a fact, from none to the most.
    fn fact_deliveries(&self, fact: FactId, copies: CopyCount) -> Vec<FactDelivery> {
        let remaining_counts = if self.takes_single_copies {
            self.counts_after_single_copy(copies)
        } else {
            counts_after_taking_at_least(1, copies, self.cap)
        };

        let mut options = Vec::with_capacity(1 + remaining_counts.len());
        options.push(FactDelivery { fact, is_delivered: false, remaining: copies });
        for remaining in remaining_counts {
            options.push(FactDelivery { fact, is_delivered: true, remaining });
        }
        options
    }

    /// Like [`counts_after_taking_one`], but respects [`Self::takes_single_copies`].
    fn counts_after_single_copy(&self, copies: CopyCount) -> Vec<CopyCount> {
        if self.takes_single_copies && copies == OMEGA {
            return vec![OMEGA];
        }
        counts_after_taking_one(copies, self.cap)
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub(crate) fn growth(&self) -> usize {
        self.buffers.growth() + self.inboxes.growth() + self.deliveries.growth()
    }

    /// Writes all buffers into a checkpoint.
    pub(crate) fn save(&self, writer: &mut CheckpointWriter) -> io::Result<()> {
        writer.put(&self.buffers)
    }

    /// Restores what [`Self::save`] wrote. `self` must be new, and have the same cap.
    pub(crate) fn restore(&mut self, reader: &mut CheckpointReader) -> io::Result<()> {
        self.buffers = reader.get()?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::network::EMPTY_BUFFER;

    const PUMPED: fn(FactId) -> bool = |_| true;
    const NOT_PUMPED: fn(FactId) -> bool = |_| false;

    fn with_cap(cap: CopyCount) -> UnorderedBuffers {
        UnorderedBuffers::new(cap, &[], &Budget::default())
    }

    fn contents(buffers: &UnorderedBuffers, buffer: BufferId) -> Vec<(u32, CopyCount)> {
        buffers.contents(buffer).map(|(fact, copies)| (fact.0, copies)).collect()
    }

    #[test]
    fn the_cap_applies_only_to_pumped_messages() {
        let mut buffers = with_cap(1);
        let mut buffer = EMPTY_BUFFER;
        for _ in 0..3 {
            buffer = buffers.send(buffer, &[FactId(7)], NOT_PUMPED);
        }
        assert_eq!(contents(&buffers, buffer), [(7, 3)]);

        let listed = buffers.deliveries(buffer, NodeId(0)).expect("few deliveries").to_vec();
        let rests: Vec<_> =
            listed.iter().map(|delivery| contents(&buffers, delivery.rest)).collect();
        assert_eq!(rests, [vec![(7, 3)], vec![(7, 2)], vec![(7, 1)], vec![]]);

        let empty = listed.iter().filter(|delivery| buffers.inbox(delivery.inbox).is_empty());
        assert_eq!(empty.count(), 1);
    }

    #[test]
    fn a_delivery_from_omega_can_leave_any_count() {
        let mut buffers = with_cap(1);
        let sent_once = buffers.send(EMPTY_BUFFER, &[FactId(7)], PUMPED);
        let sent_twice = buffers.send(sent_once, &[FactId(7)], PUMPED);
        assert!(!buffers.is_saturated(sent_once));
        assert!(buffers.is_saturated(sent_twice));

        let listed = buffers.deliveries(sent_twice, NodeId(0)).expect("few deliveries").to_vec();
        let rests: Vec<_> =
            listed.iter().map(|delivery| contents(&buffers, delivery.rest)).collect();
        assert_eq!(rests, [vec![(7, OMEGA)], vec![(7, OMEGA)], vec![(7, 1)], vec![]]);
        assert!(buffers.inbox(listed[0].inbox).is_empty());
        assert_eq!(buffers.inbox(listed[1].inbox), [FactId(7)]);
    }

    #[test]
    fn deliveries_are_the_sub_multisets() {
        let mut buffers = with_cap(1);
        let buffer = buffers.send(EMPTY_BUFFER, &[1, 2, 3].map(FactId), NOT_PUMPED);
        let buffer = buffers.send(buffer, &[FactId(2)], NOT_PUMPED);
        assert_eq!(buffers.deliveries(buffer, NodeId(0)).expect("few deliveries").len(), 2 * 3 * 2);
    }

    #[test]
    fn the_surplus_of_a_covering_buffer_has_the_facts_that_grew() {
        let mut buffers = with_cap(9);
        let small = buffers.send(EMPTY_BUFFER, &[FactId(1)], NOT_PUMPED);
        let large = buffers.send(small, &[1, 2].map(FactId), NOT_PUMPED);
        assert_eq!(buffers.surplus(small, large), Some(vec![FactId(1), FactId(2)]));
        assert_eq!(buffers.surplus(large, small), None);
        assert_eq!(buffers.surplus(small, small), Some(vec![]));
    }
}
