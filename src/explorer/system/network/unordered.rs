//! Buffers: the messages in flight to one node, and the ways to deliver some of them (semantics §2,
//! §3).
//!
//! A buffer is a multiset of facts. Each distinct buffer is stored once and identified by a number.
//! A step may deliver any sub-multiset. Copies are counted exactly, with one exception: messages
//! that were found to be *pumped*. A message is pumped if some loop returns to the same local
//! states with more copies of it in flight. For pumped messages, all counts above a cap K become ω
//! ([`OMEGA`]).
//!
//! **Why this is an over-approximation.** Let α replace each count above K by ω, for pumped
//! messages only. Every transition of the exact system from a buffer b to a buffer b' is also a
//! transition from α(b) to α(b') here:
//!
//! - Sending adds one copy: ω stays ω, and K + 1 becomes ω.
//! - A delivery of some of n > K copies leaves any number from 0 to n − 1. Under α, that is a
//!   number from 0 to K, or ω. This system offers all of these.
//!
//! So this system contains every exact run, with the same local steps. A message is in flight here
//! exactly if it is in flight in the exact run. Conversely, a run of this system that never reaches
//! ω is a run of the exact system, step by step.

pub(crate) mod fifo;
pub(crate) mod traffic;

use crate::eval::store::FactId;
use bytemuck::{Pod, Zeroable, cast};
use dedalus::program::NodeId;
use search::checkpoint::{Reader, Writer};
use search::system::{BufferId, Copies, OMEGA, Stop};
use search::words::{Lists, growth_of, number};
use semantics::budget::{Bound, Budget};
use std::io;

/// The maximum number of deliveries to list for one buffer. If a buffer allows more, the search
/// ends with [`Bound::Transitions`].
pub const MAX_DELIVERIES: u64 = 1 << 20;

/// All buffers that the search has met. Facts are numbers here; the caller knows their meaning.
#[derive(Debug, Clone)]
pub struct Buffers {
    /// For each buffer, its entries, sorted by fact.
    slices: Lists<Entry, BufferId>,
    inboxes: Lists<FactId>,
    /// All deliveries listed so far, and the range of each buffer in this list, by node. A range is
    /// `None` until it is needed.
    deliveries: Vec<Delivery>,
    listed: Vec<Vec<Option<(usize, usize)>>>,
    /// Whether at most one copy is delivered at a time, by node.
    serial: Vec<bool>,
    cap: Copies,
    budget: Budget,
    /// The maximum number of deliveries that are listed for a buffer. At first, this is
    /// [`MAX_DELIVERIES`].
    pub(crate) max_deliveries: u64,
    /// Whether a delivery takes only one copy of each message, and leaves ω as it is. Other
    /// deliveries of the same facts leave fewer messages in flight.
    pub(crate) takes_single_copies: bool,
}

/// One way to deliver messages from a buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Delivery {
    /// The number of the set of delivered facts.
    pub inbox: u32,
    /// The number of the buffer after the delivery.
    pub rest: BufferId,
}

/// The number of the empty buffer.
pub const EMPTY: BufferId = BufferId(0);

/// A fact with the node that gets it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Pod, Zeroable)]
#[repr(C)]
pub struct Addressed {
    /// The addressee.
    pub to: NodeId,
    /// The fact.
    pub fact: FactId,
}

/// An entry of a buffer.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Entry {
    fact: FactId,
    copies: Copies,
}

impl Buffers {
    /// Creates a collection that contains only the empty buffer. Pumped messages are counted up to
    /// `cap`.
    pub fn new(cap: Copies, budget: &Budget) -> Self {
        Buffers {
            slices: Lists::default(),
            inboxes: Lists::default(),
            deliveries: Vec::new(),
            listed: Vec::new(),
            serial: Vec::new(),
            cap,
            budget: budget.clone(),
            max_deliveries: MAX_DELIVERIES,
            takes_single_copies: false,
        }
    }

    /// Delivers at most one copy at a time to these nodes.
    pub fn with_serial(self, serial: Vec<bool>) -> Self {
        Buffers { serial, ..self }
    }

    /// Returns the facts in a buffer and their numbers of copies, sorted by fact.
    pub fn contents(&self, buffer: BufferId) -> impl Iterator<Item = (FactId, Copies)> + '_ {
        self.slices.get(buffer).iter().map(|entry| (entry.fact, entry.copies))
    }

    /// Returns the number of the buffer with these facts and numbers of copies, which must be
    /// sorted by fact.
    pub fn number_of(&mut self, contents: Vec<(FactId, Copies)>) -> BufferId {
        let entries: Vec<Entry> =
            contents.into_iter().map(|(fact, copies)| Entry { fact, copies }).collect();
        self.slices.intern(&entries)
    }

    /// The greatest count in a buffer, apart from ω.
    pub fn most(&self, buffer: BufferId) -> Copies {
        self.contents(buffer)
            .map(|(_, copies)| copies)
            .filter(|&copies| copies != OMEGA)
            .max()
            .unwrap_or(0)
    }

    /// Whether a count in the buffer is ω.
    pub fn saturated(&self, buffer: BufferId) -> bool {
        self.contents(buffer).any(|(_, copies)| copies == OMEGA)
    }

    /// The facts in a set of delivered facts, sorted.
    pub fn inbox(&self, inbox: u32) -> &[FactId] {
        self.inboxes.get(inbox)
    }

    /// Returns the number of the set of delivered facts with these members. `facts` must be sorted.
    pub fn inbox_of(&mut self, facts: &[FactId]) -> u32 {
        self.inboxes.intern(facts)
    }

    /// Saves all buffers.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        to.put(&self.slices)
    }

    /// Restores what [`Self::save`] wrote. These buffers must be new, and have the same cap.
    ///
    /// # Errors
    /// Returns an error if reading fails.
    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.slices = from.get()?;
        Ok(())
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        self.slices.growth() + self.inboxes.growth() + growth_of(&self.deliveries)
    }

    /// Returns the buffer with one more copy of each of `facts`, which must be sorted. Pumped facts
    /// are counted up to the cap.
    pub fn add(
        &mut self,
        buffer: BufferId,
        facts: &[FactId],
        is_pumped: impl Fn(FactId) -> bool,
    ) -> BufferId {
        let mut entries = self.slices.get(buffer).to_vec();
        for &fact in facts {
            let at = entries.partition_point(|entry| entry.fact < fact);
            if let Some(Entry { copies, .. }) =
                entries.get_mut(at).filter(|entry| entry.fact == fact)
            {
                *copies = match (*copies, is_pumped(fact)) {
                    (OMEGA, _) => OMEGA,
                    (n, true) if n >= self.cap => OMEGA,
                    (n, _) => n + 1,
                };
            } else {
                entries.insert(at, Entry { fact, copies: 1 });
            }
        }
        self.slices.intern(&entries)
    }

    /// Returns all deliveries from a buffer of a node. The order is always the same, and starts
    /// with the smallest delivery.
    ///
    /// # Errors
    /// Returns [`Bound::Transitions`] if there are more than [`MAX_DELIVERIES`] deliveries, or
    /// another limit that is reached.
    #[inline]
    pub fn deliveries(&mut self, buffer: BufferId, node: NodeId) -> Result<&[Delivery], Stop> {
        let known = self
            .listed
            .get(node.index())
            .and_then(|listed| listed.get(buffer.index()).copied().flatten());
        let (start, end) = match known {
            Some(range) => range,
            None => self.list(buffer, node)?,
        };
        Ok(&self.deliveries[start..end])
    }

    #[cold]
    fn list(&mut self, buffer: BufferId, node: NodeId) -> Result<(usize, usize), Stop> {
        if self.serial.get(node.index()) == Some(&true) {
            return Ok(self.list_single(buffer, node));
        }
        let facts: Vec<FactId> = self.contents(buffer).map(|(fact, _)| fact).collect();
        let options: Vec<Vec<(bool, Copies)>> =
            self.contents(buffer).map(|(_, copies)| self.options(copies)).collect();
        let total = options.iter().try_fold(1u64, |product, o| product.checked_mul(o.len() as u64));
        if total.is_none_or(|total| total > self.max_deliveries) {
            return Err(Stop::Bound(Bound::Transitions));
        }
        let mut digits = vec![0usize; options.len()];
        let start = self.deliveries.len();
        let mut inbox = Vec::new();
        let mut rest = Vec::new();
        loop {
            inbox.clear();
            rest.clear();
            for ((&fact, options), &digit) in facts.iter().zip(&options).zip(&digits) {
                let (delivered, left) = options[digit];
                if delivered {
                    inbox.push(fact);
                }
                if left > 0 {
                    rest.push(Entry { fact, copies: left });
                }
            }
            let delivery =
                Delivery { inbox: self.inboxes.intern(&inbox), rest: self.slices.intern(&rest) };
            self.deliveries.push(delivery);
            if self.deliveries.len().is_multiple_of(4096) {
                self.budget.check()?;
            }
            let Some(at) = (0..digits.len()).find(|&at| digits[at] + 1 < options[at].len()) else {
                return Ok(self.keep(buffer, node, start));
            };
            digits[at] += 1;
            digits[..at].fill(0);
        }
    }

    /// Lists the deliveries of no message and of a single copy.
    fn list_single(&mut self, buffer: BufferId, node: NodeId) -> (usize, usize) {
        let start = self.deliveries.len();
        self.deliveries.push(Delivery { inbox: self.inboxes.intern(&[]), rest: buffer });
        let contents: Vec<(FactId, Copies)> = self.contents(buffer).collect();
        for (at, &(fact, copies)) in contents.iter().enumerate() {
            // ω stands for more than the cap, so one copy less is ω or the cap.
            let mut lefts = if copies == OMEGA { vec![OMEGA, self.cap] } else { vec![copies - 1] };
            lefts.truncate(if self.takes_single_copies { 1 } else { 2 });
            for left in lefts {
                let mut rest = contents.clone();
                rest[at].1 = left;
                rest.retain(|&(_, copies)| copies > 0);
                let delivery =
                    Delivery { inbox: self.inboxes.intern(&[fact]), rest: self.number_of(rest) };
                self.deliveries.push(delivery);
            }
        }
        self.keep(buffer, node, start)
    }

    /// Remembers the deliveries from `start` on as those of a buffer.
    fn keep(&mut self, buffer: BufferId, node: NodeId, start: usize) -> (usize, usize) {
        let range = (start, self.deliveries.len());
        if self.listed.len() <= node.index() {
            self.listed.resize(node.index() + 1, Vec::new());
        }
        let listed = &mut self.listed[node];
        if listed.len() <= buffer.index() {
            listed.resize(buffer.index() + 1, None);
        }
        listed[buffer] = Some(range);
        range
    }

    /// For each way to deliver `count` copies: whether any copy is delivered, and how many are
    /// left. The first way delivers nothing, and each further way delivers more.
    fn options(&self, count: Copies) -> Vec<(bool, Copies)> {
        let delivered = |left| (true, left);
        if self.takes_single_copies {
            vec![(false, count), delivered(if count == OMEGA { OMEGA } else { count - 1 })]
        } else if count == OMEGA {
            let fewer = std::iter::once(OMEGA).chain((0..=self.cap).rev());
            std::iter::once((false, OMEGA)).chain(fewer.map(delivered)).collect()
        } else {
            std::iter::once((false, count)).chain((0..count).rev().map(delivered)).collect()
        }
    }

    /// If `later` covers `earlier`, returns the facts of which `later` has more copies. `later`
    /// covers `earlier` if it has at least as many copies of each fact.
    pub fn covered(&self, earlier: BufferId, later: BufferId) -> Option<Vec<FactId>> {
        let mut more = Vec::new();
        let mut old = self.contents(earlier).peekable();
        for (fact, count) in self.contents(later) {
            match old.peek() {
                Some(&(other, _)) if other < fact => return None,
                Some(&(other, before)) if other == fact => {
                    old.next();
                    if count < before {
                        return None;
                    }
                    if count > before {
                        more.push(fact);
                    }
                }
                _ => more.push(fact),
            }
        }
        if old.peek().is_some() { None } else { Some(more) }
    }
}

/// Numbers for pairs of a node or a link and a fact, in order of first appearance. Messages and
/// output facts are numbered in this way.
#[derive(Debug, Clone, Default)]
pub struct Pairs<K> {
    list: Vec<(K, FactId)>,
    /// For each node and fact, the number of the pair plus 1, or 0 if it has no number.
    index: Vec<Vec<u32>>,
}

impl<K: Pod> Pairs<K> {
    /// Returns the number of a pair. A new pair gets the next number.
    pub fn intern(&mut self, pair: (K, FactId)) -> u32 {
        let node = cast::<K, u32>(pair.0) as usize;
        let fact = pair.1.index();
        if self.index.len() <= node {
            self.index.resize(node + 1, Vec::new());
        }
        let row = &mut self.index[node];
        if row.len() <= fact {
            row.resize(fact + 1, 0);
        }
        if row[fact] == 0 {
            self.list.push(pair);
            row[fact] = number(self.list.len());
        }
        row[fact] - 1
    }

    /// The pair with this number.
    pub fn get(&self, id: u32) -> (K, FactId) {
        self.list[id as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contents(buffers: &Buffers, id: BufferId) -> Vec<(u32, Copies)> {
        buffers.contents(id).map(|(fact, copies)| (fact.0, copies)).collect()
    }

    #[test]
    fn one_shot_copies_are_counted_however_many() {
        let mut buffers = Buffers::new(1, &Budget::default());
        let mut id = EMPTY;
        for _ in 0..3 {
            id = buffers.add(id, &[FactId(7)], |_| false);
        }
        assert_eq!(contents(&buffers, id), [(7, 3)]);
        let listed = buffers.deliveries(id, NodeId(0)).expect("few").to_vec();
        let rests: Vec<_> = listed.iter().map(|d| contents(&buffers, d.rest)).collect();
        assert_eq!(rests, [vec![(7, 3)], vec![(7, 2)], vec![(7, 1)], vec![]]);
        assert_eq!(listed.iter().filter(|d| buffers.inbox(d.inbox).is_empty()).count(), 1);
    }

    #[test]
    fn omega_can_be_kept_or_left_at_any_count() {
        let mut buffers = Buffers::new(1, &Budget::default());
        let one = buffers.add(EMPTY, &[FactId(7)], |_| true);
        let two = buffers.add(one, &[FactId(7)], |_| true);
        assert!(buffers.saturated(two) && !buffers.saturated(one));
        let listed = buffers.deliveries(two, NodeId(0)).expect("few").to_vec();
        let rests: Vec<_> = listed.iter().map(|d| contents(&buffers, d.rest)).collect();
        assert_eq!(rests, [vec![(7, OMEGA)], vec![(7, OMEGA)], vec![(7, 1)], vec![]]);
        assert!(
            buffers.inbox(listed[0].inbox).is_empty()
                && buffers.inbox(listed[1].inbox) == [FactId(7)]
        );
    }

    #[test]
    fn deliveries_are_the_sub_multisets() {
        let mut buffers = Buffers::new(1, &Budget::default());
        let id = buffers.add(EMPTY, &[1, 2, 3].map(FactId), |_| false);
        let id = buffers.add(id, &[FactId(2)], |_| false);
        assert_eq!(buffers.deliveries(id, NodeId(0)).expect("few").len(), 2 * 3 * 2);
    }

    #[test]
    fn covering_is_strict_and_names_what_grew() {
        let mut buffers = Buffers::new(9, &Budget::default());
        let a = buffers.add(EMPTY, &[FactId(1)], |_| false);
        let b = buffers.add(a, &[1, 2].map(FactId), |_| false);
        assert_eq!(buffers.covered(a, b), Some(vec![FactId(1), FactId(2)]));
        assert_eq!(buffers.covered(b, a), None);
        assert_eq!(buffers.covered(a, a), Some(vec![]));
    }
}
