//! Remembers what joins have derived. A rule reads only a few relations, so it sees the same facts
//! in many different steps.

use crate::eval::store::FactId;
use dedalus::program::NodeId;
use search::words::Slices;

/// A join is remembered only if it reads and derives at most this many facts.
pub const MAX_FACTS: usize = 1 << 7;

/// After this many joins we start afresh, so that the table stays in the processor's cache.
const MAX_JOINS: usize = 1 << 13;

/// The results of recent joins.
#[derive(Debug, Clone, Default)]
pub struct Memo {
    /// Everything that the current join depends on.
    pub key: Vec<u32>,
    /// What it has derived so far, each fact with its addressee. Recording stops beyond
    /// [`MAX_FACTS`].
    pub derived: Vec<(NodeId, FactId)>,
    keys: Slices,
    /// For each key, its part of `facts`, unless the join has failed or was too large.
    results: Vec<Option<[u32; 2]>>,
    facts: Vec<(NodeId, FactId)>,
}

impl Memo {
    /// Fills `derived` with the result for `key` if that is known. Otherwise, returns the slot for
    /// [`Self::store`].
    pub fn load(&mut self) -> Result<(), usize> {
        if self.results.len() == MAX_JOINS {
            self.keys.clear();
            self.results.clear();
            self.facts.clear();
        }
        let slot = self.keys.intern(&self.key) as usize;
        self.results.resize(self.keys.len(), None);
        self.derived.clear();
        let [start, end] = self.results[slot].ok_or(slot)?;
        self.derived.extend_from_slice(&self.facts[start as usize..end as usize]);
        Ok(())
    }

    /// Remembers `derived` as the result of a join.
    pub fn store(&mut self, slot: usize) {
        if self.derived.len() <= MAX_FACTS {
            let start = self.facts.len() as u32;
            self.facts.append(&mut self.derived);
            self.results[slot] = Some([start, self.facts.len() as u32]);
        }
    }
}
