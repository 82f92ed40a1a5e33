//! Buffers for ordered channels: the messages in flight to one node, by lane and in the order sent
//! (interface, *FIFO channels*).
//!
//! A *lane* is one channel to the node. If all messages from one sender have one order, its lane is
//! the sender. See [`super::traffic`] for other lanes.
//!
//! A channel is a sequence of sets of facts. It has one set for each step in which the sender sent
//! something on it. A delivery must not leave a copy that was sent in an earlier step than a
//! delivered one. So from each channel, it takes some whole sets from the front, and possibly a
//! part of the next set. Channels are run-length encoded: each entry (`Run`) consists of a set and
//! the number of times that the set occurs in a row.
//!
//! **Resends.** If a set is sent at every step, the count of its entry grows forever. As on the
//! unordered network, counts are exact until a pumping loop is found. After that, an entry is
//! counted only up to a cap K if all facts in its set are pumped. ω ([`OMEGA`]) stands for more.
//! Let α replace each such count above K by ω. *Every transition of the exact system from a buffer
//! b to a buffer b' is also a transition from α(b) to α(b') here:*
//!
//! - A sent set increases the count of the last entry, or adds an entry. K + 1 becomes ω, and ω
//!   stays ω.
//! - A delivery of only whole sets from an entry with n > K leaves any number from 0 to n − 1.
//!   Under α, that is a number from 0 to K, or ω.
//! - A delivery that also takes a part of the next set leaves the rest of that set, and a count. If
//!   it takes no whole set of the entry, the count is n − 1 ≥ K, which is K or ω. If it takes whole
//!   sets too, the count is a number from 0 to K, or ω.
//!
//! This system offers all of these deliveries. If the rest of a partly delivered set equals the
//! next entry's set, both are merged into one entry. So this system contains all exact runs, with
//! the same local steps and the same sets of messages in flight. A run that never reaches ω is a
//! run of the exact system. All this holds no matter which messages are marked as pumped.
//!
//! **Overflow.** If a sender alternates between sets, a channel gets more and more entries, and no
//! count grows. If one pumped set has more than K + 1 entries in a channel, the buffer becomes
//! [`OVERFLOW`]. The search does not continue from there, and its caller must look for states with
//! this buffer. Without the runs through such states, the result is an under-approximation.

use super::traffic::Entry;
use super::{Delivery, MAX_DELIVERIES};
use crate::eval::store::FactId;
use bytemuck::cast_slice;
use dedalus::program::NodeId;
use rustc_hash::FxHashSet;
use search::checkpoint::{Reader, Writer};
use search::sorting::SharedSort;
use search::system::{BufferId, Copies, OMEGA, Stop};
use search::words::{Lists, Slices, growth_of};
use semantics::budget::{Bound, Budget};
use std::io;

/// The number of the buffer that stands for all buffers with too many entries.
pub const OVERFLOW: BufferId = BufferId(1);

/// The number of a lane, as [`super::traffic::Lanes`] assigns it.
pub type Lane = u32;

/// The number of words of a buffer before its channels.
const HEADER: usize = 2;

/// An entry of a channel: a set of facts, and how often it occurs in a row.
type Run = (u32, Copies);

/// All buffers of ordered channels that the search has met. Facts and senders are numbers here; the
/// caller knows their meaning.
#[derive(Debug, Clone)]
pub struct FifoBuffers {
    /// Sets of facts, sorted. Number 0 is the empty set.
    sets: Lists<FactId>,
    /// For each buffer: [`Self::most`] and [`Self::saturated`]. Then follow, for each channel,
    /// the sender, the number of entries, and the entries. The overflow buffer has no words.
    slices: Slices,
    /// For each set of delivered facts: its size, the facts, and their senders as alternating
    /// senders and facts.
    inboxes: Slices,
    deliveries: Vec<Delivery>,
    /// For each addressee and buffer, the range of its deliveries. `None` until it is needed.
    listed: Vec<Vec<Option<(usize, usize)>>>,
    /// Whether at most one copy is delivered at a time, by addressee.
    serial: Vec<bool>,
    /// The pumped messages, as lane, addressee and fact.
    pumped: FxHashSet<(Lane, NodeId, FactId)>,
    cap: Copies,
    budget: Budget,
    /// The maximum number of deliveries that are listed for a buffer. At first, this is
    /// [`MAX_DELIVERIES`].
    pub(crate) max_deliveries: u64,
}

/// One way to deliver messages from a channel: the set of delivered facts, and the entries that
/// stay.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Draw {
    facts: u32,
    rest: Vec<Run>,
}

impl FifoBuffers {
    /// Creates a collection that contains the empty buffer, with number 0, and the overflow buffer.
    /// `pumped` contains the pumped messages as sender, addressee and fact. They are counted up to
    /// `cap`.
    pub fn new(cap: Copies, pumped: FxHashSet<(Lane, NodeId, FactId)>, budget: &Budget) -> Self {
        let mut buffers = FifoBuffers {
            sets: Lists::default(),
            slices: Slices::starting_with(&[0; HEADER]),
            inboxes: Slices::default(),
            deliveries: Vec::new(),
            listed: Vec::new(),
            serial: Vec::new(),
            pumped,
            cap,
            budget: budget.clone(),
            max_deliveries: MAX_DELIVERIES,
        };
        buffers.inboxes.intern(&[0]);
        buffers.slices.intern(&[]);
        buffers
    }

    /// Delivers at most one copy at a time to these addressees.
    pub fn with_serial(self, serial: Vec<bool>) -> Self {
        FifoBuffers { serial, ..self }
    }

    fn intern(&mut self, channels: &[(Lane, Vec<Run>)]) -> BufferId {
        let most = channels.iter().map(|(_, runs)| longest(runs)).max().unwrap_or(0);
        let is_saturated = channels.iter().flat_map(|(_, runs)| runs).any(|run| run.1 == OMEGA);
        let mut words = vec![most, u32::from(is_saturated)];
        for (sender, runs) in channels.iter().filter(|(_, runs)| !runs.is_empty()) {
            words.extend([*sender, runs.len() as u32]);
            words.extend(runs.iter().flat_map(|&(set, copies)| [set, copies]));
        }
        BufferId(self.slices.intern(&words))
    }

    /// Returns all channels that are not empty, sorted by sender. Returns nothing for the
    /// overflow buffer.
    fn parts(&self, buffer: BufferId) -> Vec<(Lane, Vec<Run>)> {
        let Some((_, mut words)) = self.slices.get(buffer.0).split_first_chunk::<HEADER>() else {
            return Vec::new();
        };
        let mut channels = Vec::new();
        while let &[sender, runs, ref rest @ ..] = words {
            let (here, behind) = rest.split_at(2 * runs as usize);
            channels.push((sender, here.chunks_exact(2).map(|run| (run[0], run[1])).collect()));
            words = behind;
        }
        channels
    }

    /// Returns the facts in flight, each with its sender and its number of copies. They are sorted
    /// by sender and fact.
    pub fn contents(&self, buffer: BufferId) -> Vec<(Lane, FactId, Copies)> {
        let mut all = Vec::new();
        for (sender, runs) in self.parts(buffer) {
            let start = all.len();
            for (set, copies) in runs {
                all.extend(self.sets.get(set).iter().map(|&fact| (sender, fact, copies)));
            }
            all[start..].shared_sort();
        }
        all.dedup_by(|next, first| {
            let same = (next.0, next.1) == (first.0, first.1);
            if same {
                first.2 = first.2.saturating_add(next.2);
            }
            same
        });
        all
    }

    /// Returns how many copies of a fact a delivery takes from a lane, or 1 if the buffer `before`
    /// has ω copies.
    pub fn taken(&self, before: BufferId, delivery: Delivery, lane: Lane, fact: FactId) -> Copies {
        let count = |buffer, omega: Copies| {
            let runs = self
                .parts(buffer)
                .into_iter()
                .filter(|channel| channel.0 == lane)
                .flat_map(|channel| channel.1);
            let runs = runs.filter(|run| self.sets.get(run.0).contains(&fact));
            runs.map(|run| if run.1 == OMEGA { omega } else { run.1 })
                .fold(0, Copies::saturating_add)
        };
        match count(before, OMEGA) {
            OMEGA => 1,
            // A new ω means that the rest of one set has joined the K equal sets behind it.
            copies => copies - count(delivery.rest, self.cap.saturating_add(1)),
        }
    }

    /// Returns all facts in flight, sorted.
    pub fn facts(&self, buffer: BufferId) -> Vec<FactId> {
        let channels = self.contents(buffer);
        let mut facts: Vec<FactId> = channels.iter().map(|&(_, fact, _)| fact).collect();
        facts.sort_unstable();
        facts.dedup();
        facts
    }

    /// How often the most frequent set occurs in one channel, not counting ω.
    pub fn most(&self, buffer: BufferId) -> Copies {
        self.slices.get(buffer.0).first().copied().unwrap_or(0)
    }

    /// Whether a count in the buffer is ω, or the buffer is the overflow buffer.
    pub fn saturated(&self, buffer: BufferId) -> bool {
        self.slices.get(buffer.0).get(1) != Some(&0)
    }

    /// Returns the entries of a buffer, sorted by lane.
    pub(super) fn entries(&self, buffer: BufferId) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (lane, runs) in self.parts(buffer) {
            entries.extend(runs.iter().map(|&(set, copies)| Entry {
                lane,
                copies,
                facts: self.sets.get(set).to_vec(),
            }));
        }
        entries
    }

    /// Returns the buffer with these entries, which must be sorted by lane.
    pub(super) fn with_entries(&mut self, entries: &[Entry]) -> BufferId {
        let mut channels = Vec::new();
        for channel in entries.chunk_by(|a, b| a.lane == b.lane) {
            let runs = channel.iter().map(|entry| (self.sets.intern(&entry.facts), entry.copies));
            channels.push((channel[0].lane, runs.collect()));
        }
        self.intern(&channels)
    }

    /// The delivered facts, sorted.
    pub fn inbox(&self, inbox: u32) -> &[FactId] {
        let words = self.inboxes.get(inbox);
        cast_slice(&words[1..1 + words[0] as usize])
    }

    /// Returns the number of a set of delivered facts that has only this fact, from no lane.
    pub fn inbox_with(&mut self, fact: FactId) -> u32 {
        self.inboxes.intern(&[1, fact.0])
    }

    /// Returns a buffer with only the lanes that have no other facts than those for which `stays`
    /// is true.
    pub fn retain(&mut self, buffer: BufferId, stays: impl Fn(FactId) -> bool) -> BufferId {
        let mut channels = self.parts(buffer);
        channels.retain(|(_, runs)| {
            runs.iter().flat_map(|run| self.sets.get(run.0)).all(|&fact| stays(fact))
        });
        if buffer == OVERFLOW { OVERFLOW } else { self.intern(&channels) }
    }

    /// Returns the delivered facts, with their senders: pairs of sender and fact, sorted.
    pub fn drawn(&self, inbox: u32) -> impl Iterator<Item = (Lane, FactId)> + '_ {
        let words = self.inboxes.get(inbox);
        words[1 + words[0] as usize..].chunks_exact(2).map(|pair| (pair[0], FactId(pair[1])))
    }

    /// Saves all buffers.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        to.put(&self.sets)?;
        to.put(&self.slices)
    }

    /// Restores what [`Self::save`] wrote. These buffers must be new, and created with the same
    /// arguments.
    ///
    /// # Errors
    /// Returns an error if reading fails.
    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.sets = from.get()?;
        self.slices = from.get()?;
        Ok(())
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        self.sets.growth()
            + self.slices.growth()
            + self.inboxes.growth()
            + growth_of(&self.deliveries)
    }

    fn is_pumped(&self, sender: Lane, addressee: NodeId, set: u32) -> bool {
        self.sets.get(set).iter().all(|&fact| self.pumped.contains(&(sender, addressee, fact)))
    }

    /// Replaces a count by ω if it is above the cap and the set is pumped.
    fn counted(&self, sender: Lane, addressee: NodeId, set: u32, copies: Copies) -> Copies {
        if copies > self.cap && self.is_pumped(sender, addressee, set) { OMEGA } else { copies }
    }

    /// Returns the buffer of `addressee` after a step in which `sender` sends it `facts`, which
    /// must be sorted. They are added to the end of the channel.
    pub fn send(
        &mut self,
        buffer: BufferId,
        sender: Lane,
        addressee: NodeId,
        facts: &[FactId],
    ) -> BufferId {
        if buffer == OVERFLOW {
            return OVERFLOW;
        }
        let mut channels = self.parts(buffer);
        if !facts.is_empty() {
            let set = self.sets.intern(facts);
            let at = channels.partition_point(|&(other, _)| other < sender);
            if channels.get(at).is_none_or(|&(other, _)| other != sender) {
                channels.insert(at, (sender, Vec::new()));
            }
            let runs = &mut channels[at].1;
            match runs.last_mut() {
                Some(last) if last.0 == set => {
                    last.1 = self.counted(sender, addressee, set, last.1.saturating_add(1))
                }
                _ => runs.push((set, 1)),
            }
            let alike = runs.iter().filter(|run| run.0 == set).count();
            if alike as u64 > u64::from(self.cap) + 1 && self.is_pumped(sender, addressee, set) {
                return OVERFLOW;
            }
        }
        self.intern(&channels)
    }

    /// Returns all deliveries to `addressee` that respect the order. The order of the deliveries is
    /// always the same, and starts with the smallest. The overflow buffer has no deliveries.
    ///
    /// # Errors
    /// Returns [`Bound::Transitions`] if there may be more than [`MAX_DELIVERIES`] deliveries, or
    /// another limit that is reached.
    pub fn deliveries(&mut self, buffer: BufferId, addressee: NodeId) -> Result<&[Delivery], Stop> {
        let known = self
            .listed
            .get(addressee.index())
            .and_then(|listed| listed.get(buffer.index()).copied().flatten());
        let (start, end) = match known {
            Some(range) => range,
            None => self.list(buffer, addressee)?,
        };
        Ok(&self.deliveries[start..end])
    }

    #[cold]
    fn list(&mut self, buffer: BufferId, addressee: NodeId) -> Result<(usize, usize), Stop> {
        let start = self.deliveries.len();
        if self.serial.get(addressee.index()) == Some(&true) {
            self.list_single(buffer, addressee);
        } else if buffer != OVERFLOW {
            let channels = self.parts(buffer);
            let sizes = channels.iter().map(|(_, runs)| self.ways(runs));
            let total = sizes.fold(1u64, u64::saturating_mul);
            if total > self.max_deliveries {
                return Err(Stop::Bound(Bound::Transitions));
            }
            let draws: Vec<Vec<Draw>> = channels
                .iter()
                .map(|(sender, runs)| self.draws(*sender, addressee, runs))
                .collect();
            let mut digits = vec![0usize; draws.len()];
            loop {
                let delivery = self.delivery(&channels, &draws, &digits);
                self.deliveries.push(delivery);
                if self.deliveries.len().is_multiple_of(4096) {
                    self.budget.check()?;
                }
                let Some(at) = (0..digits.len()).find(|&at| digits[at] + 1 < draws[at].len())
                else {
                    break;
                };
                digits[at] += 1;
                digits[..at].fill(0);
            }
        }
        let range = (start, self.deliveries.len());
        let addressee = addressee.index();
        if self.listed.len() <= addressee {
            self.listed.resize(addressee + 1, Vec::new());
        }
        let listed = &mut self.listed[addressee];
        if listed.len() <= buffer.index() {
            listed.resize(buffer.index() + 1, None);
        }
        listed[buffer] = Some(range);
        Ok(range)
    }

    /// Lists the deliveries of no message and of a single copy.
    fn list_single(&mut self, buffer: BufferId, addressee: NodeId) {
        if buffer == OVERFLOW {
            return;
        }
        let channels = self.parts(buffer);
        self.deliveries.push(Delivery { inbox: 0, rest: buffer });
        for (at, (lane, runs)) in channels.iter().enumerate() {
            let Some((&(set, copies), behind)) = runs.split_first() else { continue };
            let lefts = if copies == OMEGA { vec![OMEGA, self.cap] } else { vec![copies - 1] };
            for fact in self.sets.get(set).to_vec() {
                let part = self.sets.intern(&[fact]);
                let remains = self.difference(set, part);
                let remaining = if self.sets.get(remains).is_empty() { 0 } else { 1 };
                for &left in &lefts {
                    let mut rest = channels.clone();
                    rest[at].1 =
                        self.rest(*lane, addressee, &[(remains, remaining), (set, left)], behind);
                    let inbox = self.inboxes.intern(&[1, fact.0, *lane, fact.0]);
                    let rest = self.intern(&rest);
                    self.deliveries.push(Delivery { inbox, rest });
                }
            }
        }
    }

    fn delivery(
        &mut self,
        channels: &[(Lane, Vec<Run>)],
        draws: &[Vec<Draw>],
        digits: &[usize],
    ) -> Delivery {
        let chosen = || {
            channels
                .iter()
                .zip(draws)
                .zip(digits)
                .map(|(((sender, _), of), &digit)| (*sender, &of[digit]))
        };
        let mut facts = Vec::new();
        let mut senders = Vec::new();
        for (sender, draw) in chosen() {
            for &FactId(fact) in self.sets.get(draw.facts) {
                facts.push(fact);
                senders.extend([sender, fact]);
            }
        }
        facts.sort_unstable();
        facts.dedup();
        facts.insert(0, facts.len() as u32);
        facts.extend(senders);
        let rest: Vec<(Lane, Vec<Run>)> =
            chosen().map(|(sender, draw)| (sender, draw.rest.clone())).collect();
        Delivery { inbox: self.inboxes.intern(&facts), rest: self.intern(&rest) }
    }

    /// An upper bound for the number of ways to deliver messages from a channel.
    fn ways(&self, runs: &[Run]) -> u64 {
        let of = |&(set, copies): &Run| {
            let parts = 1u64.checked_shl(self.sets.get(set).len() as u32).unwrap_or(u64::MAX);
            let counts =
                if copies == OMEGA { 2 * u64::from(self.cap) + 6 } else { u64::from(copies) };
            parts.saturating_mul(counts)
        };
        runs.iter().map(of).fold(1, u64::saturating_add)
    }

    /// Lists all ways to deliver messages from a channel. The first way delivers nothing.
    fn draws(&mut self, sender: Lane, addressee: NodeId, runs: &[Run]) -> Vec<Draw> {
        let mut draws = vec![Draw { facts: 0, rest: runs.to_vec() }];
        let mut taken = 0;
        for (at, &(set, copies)) in runs.iter().enumerate() {
            let behind = &runs[at + 1..];
            let with_set = self.union(taken, set);
            let cap = self.cap;
            // The possible counts of this entry after the delivery. `whole`: only whole sets were
            // delivered. `first`: only a part of the entry's first set was delivered. `later`:
            // whole sets and a part of the next one were delivered.
            let (whole, first, later): (Vec<Copies>, Vec<Copies>, Vec<Copies>) = if copies == OMEGA
            {
                let any = || std::iter::once(OMEGA).chain((0..=cap).rev());
                (any().collect(), vec![OMEGA, cap], any().collect())
            } else {
                (
                    (0..copies).rev().collect(),
                    vec![copies - 1],
                    (0..copies.saturating_sub(1)).rev().collect(),
                )
            };
            for part in self.parts_of(set) {
                let remains = self.difference(set, part);
                for (lefts, taken) in [(&first, taken), (&later, with_set)] {
                    let facts = self.union(taken, part);
                    for &left in lefts {
                        let rest =
                            self.rest(sender, addressee, &[(remains, 1), (set, left)], behind);
                        draws.push(Draw { facts, rest });
                    }
                }
            }
            for &left in &whole {
                let rest = self.rest(sender, addressee, &[(set, left)], behind);
                draws.push(Draw { facts: with_set, rest });
            }
            taken = with_set;
        }
        draws
    }

    /// Joins the entries of `front` and `behind`. Drops entries without copies, and merges
    /// neighbors with equal sets.
    fn rest(&self, sender: Lane, addressee: NodeId, front: &[Run], behind: &[Run]) -> Vec<Run> {
        let mut runs: Vec<Run> = Vec::with_capacity(front.len() + behind.len());
        for &(set, copies) in front.iter().chain(behind).filter(|run| run.1 > 0) {
            match runs.last_mut() {
                Some(last) if last.0 == set => {
                    last.1 = self.counted(sender, addressee, set, last.1.saturating_add(copies));
                }
                _ => runs.push((set, copies)),
            }
        }
        runs
    }

    /// Returns all subsets of `set` except the empty set and `set` itself. [`FifoBuffers::ways`]
    /// has made sure that there are not too many.
    fn parts_of(&mut self, set: u32) -> Vec<u32> {
        let facts = self.sets.get(set).to_vec();
        (1..(1u64 << facts.len()) - 1)
            .map(|bits| {
                let part: Vec<FactId> = facts
                    .iter()
                    .enumerate()
                    .filter(|&(at, _)| bits >> at & 1 > 0)
                    .map(|(_, &fact)| fact)
                    .collect();
                self.sets.intern(&part)
            })
            .collect()
    }

    fn union(&mut self, one: u32, other: u32) -> u32 {
        let mut facts: Vec<FactId> =
            self.sets.get(one).iter().chain(self.sets.get(other)).copied().collect();
        facts.sort_unstable();
        facts.dedup();
        self.sets.intern(&facts)
    }

    fn difference(&mut self, whole: u32, part: u32) -> u32 {
        let part = self.sets.get(part);
        let rest: Vec<FactId> = self
            .sets
            .get(whole)
            .iter()
            .filter(|fact| part.binary_search(fact).is_err())
            .copied()
            .collect();
        self.sets.intern(&rest)
    }

    /// Checks whether each channel of `later` becomes that of `earlier` if some sets are removed.
    /// If so, returns the senders and facts of the removed sets, sorted. A loop from `earlier` to
    /// `later` may pump these messages.
    pub fn covered(&self, earlier: BufferId, later: BufferId) -> Option<Vec<(Lane, FactId)>> {
        if later == OVERFLOW || earlier == OVERFLOW {
            return None;
        }
        let old = self.parts(earlier);
        let new = self.parts(later);
        let mut more: Vec<(Lane, FactId)> = Vec::new();
        for (sender, _) in &old {
            new.binary_search_by_key(sender, |(other, _)| *other).ok()?;
        }
        for (sender, runs) in &new {
            let before = old
                .binary_search_by_key(sender, |(other, _)| *other)
                .map_or(&[][..], |at| &old[at].1[..]);
            let grown = surplus_sets(before, runs)?;
            let facts = grown.into_iter().flat_map(|set| self.sets.get(set));
            more.extend(facts.map(|&fact| (*sender, fact)));
        }
        more.shared_sort();
        more.dedup();
        Some(more)
    }
}

fn longest(runs: &[Run]) -> Copies {
    let total = |set: u32| {
        let copies = runs.iter().filter(|run| run.0 == set && run.1 != OMEGA).map(|run| run.1);
        copies.fold(0, Copies::saturating_add)
    };
    runs.iter().map(|run| total(run.0)).max().unwrap_or(0)
}

/// Returns the sets to remove from `long` to get `short`, or `None` if that is impossible. It
/// matches sets from the front.
fn surplus_sets(short: &[Run], long: &[Run]) -> Option<Vec<u32>> {
    let mut struck = Vec::new();
    let mut wanted = short.iter().copied().peekable();
    for &(set, copies) in long {
        let mut left = copies;
        while let Some((_, of)) = wanted.peek_mut().filter(|run| run.0 == set) {
            let used = left.min(*of);
            let done = used == *of;
            let same = *of == OMEGA && left == OMEGA;
            left = if same { 0 } else { left - used };
            *of -= used;
            if !done {
                break;
            }
            wanted.next();
        }
        if left > 0 {
            struck.push(set);
        }
    }
    wanted.next().is_none().then_some(struck)
}

#[cfg(test)]
mod tests;
