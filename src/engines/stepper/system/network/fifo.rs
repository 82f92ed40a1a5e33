//! Buffers of a network with ordered channels (interface, *FIFO channels*). The
//! [parent module](super) defines the terms.
//!
//! A buffer has a *channel* for each [lane](super::lanes) with messages. The facts that a node
//! sends in one step have no order among themselves, so a channel is a queue of *sets* of facts,
//! one for each step that sent something on it. A delivery must not leave a copy that was sent in
//! an earlier step than a delivered one. So from each channel, it takes some whole sets from the
//! front, and possibly a part of the next set. With `fifo … by`, that part must not leave a fact
//! with a lesser [key](SendKey) either.
//!
//! Channels are run-length encoded: a *segment* is a set with the number of times that it occurs in
//! a row, which we write as in `{ping}×3`.
//!
//! # Counter abstraction
//!
//! This is our adaptation to queues of the counter abstraction in [`super::unordered`], which names
//! the sources. If all facts in its set are pumped (some loop piles up their copies), a segment is
//! counted only up to a cap K, and ω stands for more.
//!
//! For example, let `a` send `ping` to `b` in every step, until it stops with a single `bye`. With
//! K = 1, all channels with at least two pings before the `bye` become `{ping}×ω {bye}×1`. From
//! there, `b` can receive `ping` and leave ω, 1 or 0 of them, or receive both facts and leave
//! nothing. It still cannot receive a `ping` after the `bye`.
//!
//! # Why this is an over-approximation
//!
//! Let α replace each count above K by ω, for pumped sets only. Every transition of the exact
//! system from a buffer B to a buffer B' is also a transition from α(B) to α(B') here:
//!
//! - A sent set increases the count of the last segment, or adds a segment. K + 1 becomes ω, and ω
//!   stays ω.
//! - A delivery of only whole sets from a segment with n > K leaves any number from 0 to n − 1.
//!   Under α, that is a number from 0 to K, or ω.
//! - A delivery that also takes a part of the next set leaves the rest of that set, and a count. If
//!   it takes no whole set of the segment, the count is n − 1 ≥ K, which is K or ω. If it takes
//!   whole sets too, the count is a number from 0 to K, or ω.
//!
//! This system offers all of these [`deliveries`]. If the rest of a partly delivered set equals the
//! next segment's set, both are merged into one segment. So this system contains all exact runs,
//! with the same local steps and the same sets of messages in flight. A run that never reaches ω is
//! a run of the exact system. All this holds no matter which messages are marked as pumped.
//!
//! # Overflow
//!
//! If a sender alternates between sets, a channel gets more and more segments, and no count grows.
//! So if one pumped set has more than K + 1 segments in a channel, the buffer becomes [`OVERFLOW`].
//! The search does not continue from there, and its caller must look for states with this buffer,
//! because without the runs through them, the result is an under-approximation.

mod deliveries;
#[cfg(test)]
mod tests;

use super::deliveries::{BufferDelivery, DeliveryTable};
use super::lanes::Lane;
use super::traffic::BufferEntry;
use crate::eval::store::FactId;
use bytemuck::{Pod, Zeroable, cast_slice};
use dedalus::program::{NodeId, SendKey};
use itertools::Itertools;
use rustc_hash::FxHashSet;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::{BufferId, CopyCount, OMEGA};
use search::words::{ListInterner, SliceInterner};
use semantics::budget::Budget;
use std::io;

/// Stands for all buffers with too many segments.
pub(crate) const OVERFLOW: BufferId = BufferId(1);

/// Returns the key by which `fifo … by` sorts a message among those of its step, if it has one.
pub(crate) type SendKeys<'a> = &'a dyn Fn(FactId) -> Option<SendKey>;

/// A number in [`FifoBuffers::sets`].
type SetId = u32;

const EMPTY_SET: SetId = 0;

/// A set of facts that occurs `copies` times in a row.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Segment {
    set: SetId,
    copies: CopyCount,
}

const WORDS_PER_SEGMENT: usize = 2;

#[derive(Debug, Clone)]
struct Channel {
    lane: Lane,
    /// The oldest comes first.
    segments: Vec<Segment>,
}

/// The copies of one fact on one lane, wherever in the channel they are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LaneMessage {
    pub lane: Lane,
    pub fact: FactId,
    pub copies: CopyCount,
}

/// Interns the buffers and inboxes of a network with ordered channels.
#[derive(Debug, Clone)]
pub struct FifoBuffers {
    /// Sorted sets of facts.
    sets: ListInterner<FactId>,
    /// Each buffer is `[max_finite_count, is_saturated, channels…]`, and each channel is
    /// `[lane, number of segments, segments…]`. [`OVERFLOW`] has no words at all.
    buffers: SliceInterner,
    /// Each inbox is `[number of facts, facts…, origins…]`, where an origin is `[lane, fact]`. The
    /// node sees only the facts, but fairness depends on the lanes from which they came.
    inboxes: SliceInterner,
    pub(super) deliveries: DeliveryTable,
    /// The pumped messages, as lane, addressee and fact.
    pumped: FxHashSet<(Lane, NodeId, FactId)>,
    cap: CopyCount,
}

impl FifoBuffers {
    /// Creates a table with only the empty buffer and [`OVERFLOW`]. The `pumped` messages are
    /// counted up to `cap`, and `is_serial` says which nodes receive at most one message in a step.
    pub(crate) fn new(
        cap: CopyCount,
        pumped: FxHashSet<(Lane, NodeId, FactId)>,
        is_serial: &[bool],
        budget: &Budget,
    ) -> Self {
        let no_channels = &[];
        let mut buffers = SliceInterner::starting_with(&encode(no_channels));
        let overflow = BufferId(buffers.intern(&[]));
        assert_eq!(overflow, OVERFLOW);

        let empty_inbox = [0];
        FifoBuffers {
            sets: ListInterner::default(),
            buffers,
            inboxes: SliceInterner::starting_with(&empty_inbox),
            deliveries: DeliveryTable::new(is_serial, budget),
            pumped,
            cap,
        }
    }

    /// Returns the buffer with these channels, which must be sorted by lane.
    fn intern(&mut self, channels: &[Channel]) -> BufferId {
        BufferId(self.buffers.intern(&encode(channels)))
    }

    /// Returns the nonempty channels of a buffer, sorted by lane. [`OVERFLOW`] has none.
    fn channels(&self, buffer: BufferId) -> Vec<Channel> {
        let [_max_finite_count, _is_saturated, words @ ..] = self.buffers.get(buffer.0) else {
            return Vec::new();
        };

        let mut channels = Vec::new();
        let mut unread = words;
        while let [lane, segment_count, rest @ ..] = unread {
            let (segments, rest) = rest.split_at(WORDS_PER_SEGMENT * *segment_count as usize);
            channels.push(Channel { lane: *lane, segments: cast_slice(segments).to_vec() });
            unread = rest;
        }
        channels
    }

    /// How often the most frequent set occurs in one channel, not counting segments with ω.
    pub(crate) fn max_finite_count(&self, buffer: BufferId) -> CopyCount {
        match *self.buffers.get(buffer.0) {
            [max_finite_count, ..] => max_finite_count,
            // Only `OVERFLOW` has no words.
            [] => 0,
        }
    }

    /// Whether a count in the buffer is ω, or the buffer is [`OVERFLOW`].
    pub(crate) fn is_saturated(&self, buffer: BufferId) -> bool {
        match *self.buffers.get(buffer.0) {
            [_, is_saturated, ..] => is_saturated != 0,
            // Only `OVERFLOW` has no words.
            _ => true,
        }
    }

    /// Returns the messages in a buffer, sorted by lane and fact.
    pub(crate) fn contents(&self, buffer: BufferId) -> Vec<LaneMessage> {
        let mut messages = Vec::new();
        for Channel { lane, segments } in self.channels(buffer) {
            let channel_start = messages.len();
            for Segment { set, copies } in segments {
                let facts = self.sets.get(set);
                messages.extend(facts.iter().map(|&fact| LaneMessage { lane, fact, copies }));
            }
            messages[channel_start..].sort();
        }

        // Add up the copies of a fact that occurs in several segments.
        messages.dedup_by(|later, earlier| {
            let is_same = later.lane == earlier.lane && later.fact == earlier.fact;
            if is_same {
                earlier.copies = earlier.copies.saturating_add(later.copies);
            }
            is_same
        });
        messages
    }

    /// Returns the distinct facts in a buffer, sorted.
    pub(crate) fn facts(&self, buffer: BufferId) -> Vec<FactId> {
        self.contents(buffer).iter().map(|message| message.fact).sorted_unstable().dedup().collect()
    }

    /// Returns an entry for each segment of a buffer, sorted by lane.
    pub(super) fn entries(&self, buffer: BufferId) -> Vec<BufferEntry> {
        let mut entries = Vec::new();
        for Channel { lane, segments } in self.channels(buffer) {
            for Segment { set, copies } in segments {
                entries.push(BufferEntry { lane, copies, facts: self.sets.get(set).to_vec() });
            }
        }
        entries
    }

    /// Returns the buffer with these entries, which must be sorted by lane.
    pub(super) fn intern_entries(&mut self, entries: &[BufferEntry]) -> BufferId {
        let mut channels = Vec::new();
        for on_lane in entries.chunk_by(|a, b| a.lane == b.lane) {
            let segments = on_lane
                .iter()
                .map(|entry| Segment { set: self.sets.intern(&entry.facts), copies: entry.copies })
                .collect();
            channels.push(Channel { lane: on_lane[0].lane, segments });
        }
        self.intern(&channels)
    }

    /// Returns a buffer with only the channels in which all facts satisfy `keeps`.
    pub(crate) fn retain_channels(
        &mut self,
        buffer: BufferId,
        keeps: impl Fn(FactId) -> bool,
    ) -> BufferId {
        if buffer == OVERFLOW {
            return OVERFLOW;
        }
        let mut channels = self.channels(buffer);
        channels.retain(|channel| {
            let mut facts = channel.segments.iter().flat_map(|segment| self.sets.get(segment.set));
            facts.all(|&fact| keeps(fact))
        });
        self.intern(&channels)
    }

    /// Returns the buffer of `addressee` after a step that sends it `facts` on one lane. The facts
    /// must be sorted.
    pub(crate) fn send(
        &mut self,
        buffer: BufferId,
        lane: Lane,
        addressee: NodeId,
        facts: &[FactId],
    ) -> BufferId {
        if buffer == OVERFLOW || facts.is_empty() {
            return buffer;
        }

        let mut channels = self.channels(buffer);
        let position = match find_lane(&channels, lane) {
            Ok(position) => position,
            Err(position) => {
                channels.insert(position, Channel { lane, segments: Vec::new() });
                position
            }
        };
        let channel = &mut channels[position];
        let set = self.sets.intern(facts);
        self.push_segment(channel, addressee, Segment { set, copies: 1 });

        let segments_with_set =
            channel.segments.iter().filter(|segment| segment.set == set).count();
        let max_segments = u64::from(self.cap) + 1;
        if segments_with_set as u64 > max_segments && self.is_pumped(lane, addressee, set) {
            return OVERFLOW;
        }
        self.intern(&channels)
    }

    /// Appends a segment to a channel, or merges it with the last one if their sets are equal.
    fn push_segment(&self, channel: &mut Channel, addressee: NodeId, segment: Segment) {
        match channel.segments.last_mut() {
            Some(last) if last.set == segment.set => {
                // ω is the greatest number, so saturating addition preserves it.
                last.copies = last.copies.saturating_add(segment.copies);
                if last.copies > self.cap && self.is_pumped(channel.lane, addressee, last.set) {
                    last.copies = OMEGA;
                }
            }
            _ => channel.segments.push(segment),
        }
    }

    fn is_pumped(&self, lane: Lane, addressee: NodeId, set: SetId) -> bool {
        self.sets.get(set).iter().all(|&fact| self.pumped.contains(&(lane, addressee, fact)))
    }

    /// If each channel of `earlier` is a subsequence of that of `later`, returns the lanes and
    /// facts of the additional sets, sorted. A loop from `earlier` to `later` may pump them.
    pub(crate) fn surplus(
        &self,
        earlier: BufferId,
        later: BufferId,
    ) -> Option<Vec<(Lane, FactId)>> {
        if earlier == OVERFLOW || later == OVERFLOW {
            return None;
        }
        let earlier = self.channels(earlier);
        let later = self.channels(later);
        if earlier.iter().any(|channel| find_lane(&later, channel.lane).is_err()) {
            return None;
        }

        let mut surplus = Vec::new();
        for channel in &later {
            for set in surplus_sets(segments_on(&earlier, channel.lane), &channel.segments)? {
                surplus.extend(self.sets.get(set).iter().map(|&fact| (channel.lane, fact)));
            }
        }
        surplus.sort();
        surplus.dedup();
        Some(surplus)
    }

    /// The facts of an inbox, sorted.
    pub(crate) fn inbox(&self, inbox: u32) -> &[FactId] {
        let (facts, _) = self.split_inbox(inbox);
        cast_slice(facts)
    }

    /// Returns each fact of an inbox with each lane from which it was taken, sorted.
    pub(crate) fn origins(&self, inbox: u32) -> impl Iterator<Item = (Lane, FactId)> + '_ {
        let (_, origins) = self.split_inbox(inbox);
        let (pairs, _) = origins.as_chunks();
        pairs.iter().map(|&[lane, fact]| (lane, FactId(fact)))
    }

    /// Returns the words for the facts of an inbox, and those for their origins.
    #[inline]
    fn split_inbox(&self, inbox: u32) -> (&[u32], &[u32]) {
        let words = self.inboxes.get(inbox);
        let fact_count = words[0] as usize;
        words[1..].split_at(fact_count)
    }

    /// Returns the inbox that has only this fact, which comes from `lane` or from no lane at all.
    pub(crate) fn singleton_inbox(&mut self, fact: FactId, lane: Option<Lane>) -> u32 {
        let fact_count = 1;
        match lane {
            Some(lane) => self.inboxes.intern(&[fact_count, fact.0, lane, fact.0]),
            None => self.inboxes.intern(&[fact_count, fact.0]),
        }
    }

    /// Returns the inbox that gets these sets from these lanes, which must be in ascending order.
    fn intern_inbox(&mut self, delivered: impl Iterator<Item = (Lane, SetId)>) -> u32 {
        let mut facts = Vec::new();
        let mut origins = Vec::new();
        for (lane, set) in delivered {
            for &FactId(fact) in self.sets.get(set) {
                facts.push(fact);
                origins.extend([lane, fact]);
            }
        }
        facts.sort_unstable();
        facts.dedup();

        let header = [facts.len() as u32];
        self.inboxes.intern(&[&header[..], &facts, &origins].concat())
    }

    /// Returns how many copies of a fact a delivery takes from a lane of the buffer `before`, or 1
    /// if that has ω copies.
    pub(crate) fn copies_taken(
        &self,
        before: BufferId,
        delivery: BufferDelivery,
        lane: Lane,
        fact: FactId,
    ) -> CopyCount {
        let copies_before = self.count(before, lane, fact, OMEGA);
        if copies_before == OMEGA {
            return 1;
        }

        // A delivery creates an ω only if the rest of one set joins K equal sets behind it, so that
        // ω stands for exactly K + 1.
        let copies_after = self.count(delivery.rest, lane, fact, self.cap.saturating_add(1));
        copies_before - copies_after
    }

    /// Counts the copies of a fact on a lane, with each ω counting as `omega_value`.
    fn count(
        &self,
        buffer: BufferId,
        lane: Lane,
        fact: FactId,
        omega_value: CopyCount,
    ) -> CopyCount {
        segments_on(&self.channels(buffer), lane)
            .iter()
            .filter(|segment| self.sets.get(segment.set).contains(&fact))
            .map(|segment| if segment.copies == OMEGA { omega_value } else { segment.copies })
            .fold(0, CopyCount::saturating_add)
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub(crate) fn growth(&self) -> usize {
        self.sets.growth()
            + self.buffers.growth()
            + self.inboxes.growth()
            + self.deliveries.growth()
    }

    /// Writes all buffers into a checkpoint.
    pub(crate) fn save(&self, writer: &mut CheckpointWriter) -> io::Result<()> {
        writer.put(&self.sets)?;
        writer.put(&self.buffers)
    }

    /// Restores what [`Self::save`] wrote. `self` must be new, and created with the same arguments.
    pub(crate) fn restore(&mut self, reader: &mut CheckpointReader) -> io::Result<()> {
        self.sets = reader.get()?;
        self.buffers = reader.get()?;
        Ok(())
    }
}

impl Channel {
    /// How often the most frequent set occurs, not counting segments with ω.
    fn max_finite_count(&self) -> CopyCount {
        let occurrences = |set: SetId| {
            self.segments
                .iter()
                .filter(|segment| segment.set == set && segment.copies != OMEGA)
                .map(|segment| segment.copies)
                .fold(0, CopyCount::saturating_add)
        };
        self.segments.iter().map(|segment| occurrences(segment.set)).max().unwrap_or(0)
    }

    fn is_saturated(&self) -> bool {
        self.segments.iter().any(|segment| segment.copies == OMEGA)
    }
}

/// Returns the words for [`FifoBuffers::buffers`].
fn encode(channels: &[Channel]) -> Vec<u32> {
    let max_finite_count = channels.iter().map(Channel::max_finite_count).max().unwrap_or(0);
    let is_saturated = channels.iter().any(Channel::is_saturated);

    let mut words = vec![max_finite_count, u32::from(is_saturated)];
    for Channel { lane, segments } in channels {
        if !segments.is_empty() {
            words.extend([*lane, segments.len() as u32]);
            words.extend_from_slice(cast_slice(segments));
        }
    }
    words
}

/// Returns the position of a lane's channel, or else the position at which it belongs.
fn find_lane(channels: &[Channel], lane: Lane) -> Result<usize, usize> {
    channels.binary_search_by_key(&lane, |channel| channel.lane)
}

fn segments_on(channels: &[Channel], lane: Lane) -> &[Segment] {
    match find_lane(channels, lane) {
        Ok(position) => &channels[position].segments,
        Err(_) => &[],
    }
}

/// Matches `short` greedily as a subsequence of `long`. Returns the sets of `long` that are left
/// over, or `None` if it is no subsequence.
fn surplus_sets(short: &[Segment], long: &[Segment]) -> Option<Vec<SetId>> {
    let mut surplus = Vec::new();
    let mut unmatched = short.iter().copied().peekable();
    for segment in long {
        let mut available = segment.copies;
        while let Some(wanted) = unmatched.peek_mut()
            && wanted.set == segment.set
        {
            let matched = available.min(wanted.copies);
            available -= matched;
            wanted.copies -= matched;
            if wanted.copies > 0 {
                break;
            }
            unmatched.next();
        }

        if available > 0 {
            surplus.push(segment.set);
        }
    }
    if unmatched.peek().is_none() { Some(surplus) } else { None }
}
