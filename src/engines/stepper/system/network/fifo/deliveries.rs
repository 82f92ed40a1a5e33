//! Lists the deliveries in which no message overtakes another on its channel.
//!
//! Channels are independent, so a delivery picks one *cut* of each, which divides it into a
//! delivered prefix and the rest. A channel is a queue of *segments*, each a set of facts from one
//! step with the number of times that it was sent in a row. For example, `{p, q}×1 {r}×1` has five
//! cuts, which deliver `{}`, `{p}`, `{q}`, `{p, q}` and `{p, q, r}`. The [parent module](super)
//! explains the cases with ω.

use super::{Channel, EMPTY_SET, FifoBuffers, OVERFLOW, Segment, SendKeys, SetId};
use crate::eval::store::FactId;
use crate::system::network::EMPTY_INBOX;
use crate::system::network::deliveries::{
    BufferDelivery, counts_after_taking_at_least, counts_after_taking_one, for_each_combination,
};
use dedalus::program::{NodeId, SendKey};
use search::system::{BufferId, CopyCount, OMEGA, TransitionError};
use std::ops::Range;

/// One way to deliver messages from a channel.
struct Cut {
    delivered: SetId,
    rest: Channel,
}

/// Where in a channel a delivery ends.
struct CutPoint {
    /// The position of the last segment from which something is delivered.
    position: usize,
    /// The rest of a partly delivered set, or else the empty set.
    leftover: SetId,
    /// How many whole sets of the segment stay in flight.
    remaining: CopyCount,
}

impl FifoBuffers {
    /// Returns all deliveries from a buffer, in a fixed order that starts with the empty delivery.
    /// [`OVERFLOW`] has none, not even that one.
    ///
    /// # Errors
    /// Fails if there may be too many deliveries, or if the budget runs out.
    pub(crate) fn deliveries(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
        send_key: SendKeys<'_>,
    ) -> Result<&[BufferDelivery], TransitionError> {
        let range = match self.deliveries.find(buffer, addressee) {
            Some(range) => range,
            None => self.list_deliveries(buffer, addressee, send_key)?,
        };
        Ok(&self.deliveries.all[range])
    }

    #[cold]
    fn list_deliveries(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
        send_key: SendKeys<'_>,
    ) -> Result<Range<usize>, TransitionError> {
        let start = self.deliveries.all.len();
        if buffer != OVERFLOW {
            if self.deliveries.is_serial(addressee) {
                self.push_serial_deliveries(buffer, addressee, send_key);
            } else {
                self.push_batch_deliveries(buffer, addressee, send_key)?;
            }
        }
        Ok(self.deliveries.finish_list(buffer, addressee, start))
    }

    /// Appends the empty delivery, and those of a single fact from the first set of a channel.
    fn push_serial_deliveries(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
        send_key: SendKeys<'_>,
    ) {
        self.deliveries.all.push(BufferDelivery { inbox: EMPTY_INBOX, rest: buffer });

        let channels = self.channels(buffer);
        for (index, channel) in channels.iter().enumerate() {
            let Segment { set, copies } = channel.segments[0];
            let remaining_counts = counts_after_taking_one(copies, self.cap);
            let facts = self.sets.get(set).to_vec();
            for &fact in &facts {
                if facts.iter().any(|&other| SendKey::is_before(send_key(other), send_key(fact))) {
                    continue;
                }
                let inbox = self.singleton_inbox(fact, Some(channel.lane));
                let delivered = self.sets.intern(&[fact]);
                let leftover = self.difference(set, delivered);

                for &remaining in &remaining_counts {
                    let point = CutPoint { position: 0, leftover, remaining };
                    let mut rest = channels.clone();
                    rest[index] = self.rest_after(channel, addressee, point);
                    let rest = self.intern(&rest);
                    self.deliveries.all.push(BufferDelivery { inbox, rest });
                }
            }
        }
    }

    /// Appends a delivery for each combination of cuts.
    fn push_batch_deliveries(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
        send_key: SendKeys<'_>,
    ) -> Result<(), TransitionError> {
        let channels = self.channels(buffer);
        self.deliveries
            .check_combinations(channels.iter().map(|channel| self.max_cuts(channel, send_key)))?;

        let cuts_by_channel: Vec<Vec<Cut>> =
            channels.iter().map(|channel| self.cuts(channel, addressee, send_key)).collect();
        for_each_combination(&cuts_by_channel, |cuts| {
            let inbox = self.intern_inbox(cuts.iter().map(|cut| (cut.rest.lane, cut.delivered)));
            let rest: Vec<Channel> = cuts.iter().map(|cut| cut.rest.clone()).collect();
            let rest = self.intern(&rest);
            self.deliveries.push_within_budget(BufferDelivery { inbox, rest })
        })
    }

    /// An upper bound on the length of [`Self::cuts`].
    fn max_cuts(&self, channel: &Channel, send_key: SendKeys<'_>) -> u64 {
        // With ω copies and the cap K, the three cases in `cuts` can leave 2, K + 2 and K + 2
        // different counts.
        let counts_after_omega = 2 * u64::from(self.cap) + 6;

        let mut total: u64 = 1;
        for &Segment { set, copies } in &channel.segments {
            let parts = count_parts(self.sets.get(set), send_key);
            let counts = if copies == OMEGA { counts_after_omega } else { u64::from(copies) };
            total = total.saturating_add(parts.saturating_mul(counts));
        }
        total
    }

    /// Lists all cuts of a channel. The first one delivers nothing.
    fn cuts(&mut self, channel: &Channel, addressee: NodeId, send_key: SendKeys<'_>) -> Vec<Cut> {
        let mut cuts = vec![Cut { delivered: EMPTY_SET, rest: channel.clone() }];

        // The facts of all segments before the one in which the delivery ends.
        let mut prefix = EMPTY_SET;
        for (position, &Segment { set, copies }) in channel.segments.iter().enumerate() {
            let prefix_and_set = self.union(prefix, set);
            let counts_after_first_set = counts_after_taking_one(copies, self.cap);
            let counts_after_later_set = counts_after_taking_at_least(2, copies, self.cap);

            for part in self.nonempty_proper_parts(set, send_key) {
                let leftover = self.difference(set, part);

                // The delivery ends within the first set of the segment.
                let delivered = self.union(prefix, part);
                for &remaining in &counts_after_first_set {
                    let point = CutPoint { position, leftover, remaining };
                    let rest = self.rest_after(channel, addressee, point);
                    cuts.push(Cut { delivered, rest });
                }

                // It ends within a later set, so it includes all facts of the first.
                for &remaining in &counts_after_later_set {
                    let point = CutPoint { position, leftover, remaining };
                    let rest = self.rest_after(channel, addressee, point);
                    cuts.push(Cut { delivered: prefix_and_set, rest });
                }
            }

            // It takes only whole sets.
            for remaining in counts_after_taking_at_least(1, copies, self.cap) {
                let point = CutPoint { position, leftover: EMPTY_SET, remaining };
                let rest = self.rest_after(channel, addressee, point);
                cuts.push(Cut { delivered: prefix_and_set, rest });
            }
            prefix = prefix_and_set;
        }
        cuts
    }

    /// Returns what stays in a channel if everything up to `point` is delivered.
    fn rest_after(&self, channel: &Channel, addressee: NodeId, point: CutPoint) -> Channel {
        let front = [
            Segment { set: point.leftover, copies: 1 },
            Segment { set: channel.segments[point.position].set, copies: point.remaining },
        ];
        let untouched = &channel.segments[point.position + 1..];

        let segments = Vec::with_capacity(front.len() + untouched.len());
        let mut rest = Channel { lane: channel.lane, segments };
        for &segment in front.iter().chain(untouched) {
            if segment.set != EMPTY_SET && segment.copies > 0 {
                self.push_segment(&mut rest, addressee, segment);
            }
        }
        rest
    }

    /// Returns the subsets of a set that can arrive before the rest of it. There must be few, which
    /// the limit on [`Self::max_cuts`] ensures.
    fn nonempty_proper_parts(&mut self, set: SetId, send_key: SendKeys<'_>) -> Vec<SetId> {
        let mut facts = self.sets.get(set).to_vec();
        facts.sort_by_key(|&fact| send_key(fact));

        // Each fact in turn extends the parts that have all facts ahead of it.
        let mut parts: Vec<Vec<FactId>> = vec![Vec::new()];
        for &fact in &facts {
            let mut ahead = facts.clone();
            ahead.retain(|&other| SendKey::is_before(send_key(other), send_key(fact)));
            for index in 0..parts.len() {
                if ahead.iter().all(|other| parts[index].contains(other)) {
                    parts.push([&parts[index][..], &[fact]].concat());
                }
            }
        }

        parts.retain(|part| !part.is_empty() && part.len() < facts.len());
        let intern = |mut part: Vec<FactId>| {
            part.sort_unstable();
            self.sets.intern(&part)
        };
        parts.into_iter().map(intern).collect()
    }

    fn union(&mut self, left: SetId, right: SetId) -> SetId {
        let mut facts = [self.sets.get(left), self.sets.get(right)].concat();
        facts.sort_unstable();
        facts.dedup();
        self.sets.intern(&facts)
    }

    fn difference(&mut self, set: SetId, removed: SetId) -> SetId {
        let removed = self.sets.get(removed);
        let stays = |fact: &FactId| removed.binary_search(fact).is_err();
        let facts: Vec<FactId> = self.sets.get(set).iter().copied().filter(stays).collect();
        self.sets.intern(&facts)
    }
}

/// Returns the number of subsets of a set that can arrive before the rest of it, including the
/// empty and the full one.
fn count_parts(facts: &[FactId], send_key: SendKeys<'_>) -> u64 {
    let mut keys = Vec::from_iter(facts.iter().map(|&fact| send_key(fact)));
    keys.sort_unstable();

    // Each declaration has a queue of its own. A part ends somewhere among its equal keys.
    let declaration = |key: &Option<SendKey>| Some(key.as_ref()?.rank?.0);
    let mut count: u64 = 1;
    for queue in keys.chunk_by(|a, b| declaration(a) == declaration(b)) {
        let mut ends: u64 = 1;
        for equals in queue.chunk_by(|a, b| a == b) {
            ends = ends.saturating_add(2u64.saturating_pow(equals.len() as u32) - 1);
        }
        count = count.saturating_mul(ends);
    }
    count
}
