//! Memoizes small joins. A rule reads only a few relations, so it sees the same facts in many
//! different steps.
//!
//! To use the memo, fill in [`JoinMemo::key`] and call [`JoinMemo::look_up`]. On a miss, run the
//! join, [`record`](JoinMemo::record) each fact that it derives, and then
//! [`store`](JoinMemo::store) the result.

use crate::eval::store::FactId;
use dedalus::program::NodeId;
use search::words::SliceInterner;
use std::ops::Range;

/// A join is not memoized if its key, which lists the facts that it reads, would outgrow this.
pub(super) const MAX_KEY_WORDS: usize = 1 << 7;

/// A join is not memoized if it derives more facts than this.
const MAX_DERIVED_FACTS: usize = 1 << 7;

/// After this many keys we start afresh, so that the table stays in the processor's cache.
const MAX_KEYS: usize = 1 << 13;

/// The results of recent joins.
#[derive(Debug, Clone, Default)]
pub(super) struct JoinMemo {
    /// Everything that the current join depends on.
    pub key: Vec<u32>,
    /// The facts that the current join has derived, each with its addressee.
    derived: Vec<(NodeId, FactId)>,
    keys: SliceInterner,
    /// For each of `keys`, its part of `stored_facts`, unless the join has failed or was too large.
    results: Vec<Option<Range<u32>>>,
    stored_facts: Vec<(NodeId, FactId)>,
}

/// What the memo knows about a join.
pub(super) enum MemoLookup {
    /// The result is in [`JoinMemo::derived`].
    Hit,
    /// The result is unknown, and can be stored in this slot.
    Miss { slot: usize },
    /// The join reads too many facts to be memoized.
    KeyTooLong,
}

impl JoinMemo {
    /// Looks up [`Self::key`], and begins a new recording on a miss.
    pub(super) fn look_up(&mut self) -> MemoLookup {
        if self.results.len() == MAX_KEYS {
            self.keys.clear();
            self.results.clear();
            self.stored_facts.clear();
        }

        let slot = self.keys.intern(&self.key) as usize;
        self.results.resize(self.keys.len(), None);
        self.derived.clear();

        let Some(Range { start, end }) = self.results[slot] else {
            return MemoLookup::Miss { slot };
        };
        self.derived.extend_from_slice(&self.stored_facts[start as usize..end as usize]);
        MemoLookup::Hit
    }

    /// After a hit, the facts that the join derives, each with its addressee.
    #[inline]
    pub(super) fn derived(&self) -> &[(NodeId, FactId)] {
        &self.derived
    }

    /// Notes that the current join has derived a fact.
    #[inline]
    pub(super) fn record(&mut self, addressee: NodeId, fact: FactId) {
        // One fact beyond the limit is enough for `store` to see that there were too many.
        if self.derived.len() <= MAX_DERIVED_FACTS {
            self.derived.push((addressee, fact));
        }
    }

    /// Stores the recorded facts as the result of the current join, unless there are too many.
    pub(super) fn store(&mut self, slot: usize) {
        if self.derived.len() <= MAX_DERIVED_FACTS {
            let start = self.stored_facts.len() as u32;
            self.stored_facts.append(&mut self.derived);
            self.results[slot] = Some(start..self.stored_facts.len() as u32);
        }
    }
}
