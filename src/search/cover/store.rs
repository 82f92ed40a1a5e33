//! Stores the states of a search, and finds those that others cover.

use super::index::Index;
use super::order::{Digest, Order};
use crate::sorting::SharedSort;
use crate::words::{growth_of, map_growth, number};
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// Where a state is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Address {
    /// A part of the hash of its class. It selects the worker and the shard.
    pub class: u32,
    /// Its index in the shard.
    slot: u32,
}

/// States to be stored one after another, unless a stored state covers them.
#[derive(Debug, Serialize, Deserialize)]
pub struct Offer<'c> {
    /// The words of the states.
    pub words: Cow<'c, [u32]>,
    /// The digest of each state.
    pub digests: Cow<'c, [Digest]>,
    /// The number of states that were stored before.
    pub known: u32,
    /// If this is false, a state that nothing covers is the error [`Bound::States`].
    pub may_add: bool,
}

/// A state of an offer that nothing covers.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Added {
    /// Its index in the offer.
    pub index: u32,
    /// Whether it was not stored, because it can be joined with a stored state.
    pub is_joinable: bool,
    /// Where it is now, or else where that state is.
    pub address: Address,
    /// At least this many states were stored before the first one of its class.
    pub first: u32,
}

/// Stored states.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Fetched {
    /// Their words, one state after another.
    pub words: Vec<u32>,
    /// For each state, whether a later one covers it.
    pub is_covered: Vec<bool>,
}

/// The place of the states of a search: this process, or several.
pub trait Store {
    /// Stores the states that nothing covers, and returns them in their order.
    ///
    /// # Errors
    /// Returns an error if a limit is reached. A store in this process is then unchanged.
    fn offer(
        &mut self,
        order: &Order,
        offer: &Offer<'_>,
        budget: &Budget,
    ) -> Result<Vec<Added>, Bound>;

    /// Returns the states at some addresses.
    ///
    /// # Errors
    /// Returns an error if another process does not reply.
    fn fetch(&mut self, order: &Order, addresses: &[Address]) -> Result<Fetched, Bound>;

    /// Drops all states. The next call may have another order.
    fn clear(&mut self);
}

/// Threads work on different shards.
const SHARDS: usize = 32;

/// The states of one class that nothing covers.
#[derive(Debug, Serialize, Deserialize)]
struct Antichain {
    /// See [`Added::first`].
    first: u32,
    members: Index,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[repr(align(64))]
struct Shard {
    words: Vec<u32>,
    is_covered: Vec<bool>,
    classes: FxHashMap<u64, Antichain>,
    /// The indices of the offered states that belong to this shard, and those that were stored.
    #[serde(skip)]
    offered: Vec<u32>,
    #[serde(skip)]
    added: Vec<Added>,
}

/// The states that one worker stores.
#[derive(Debug, Serialize, Deserialize)]
pub struct Shards {
    shards: Vec<Shard>,
    /// The number of this worker, and the number of all workers.
    worker: (usize, usize),
}

fn short(class: u64) -> u32 {
    (class >> 32) as u32
}

impl Address {
    /// Which of this many workers stores the state.
    pub fn worker(self, workers: usize) -> usize {
        self.class as usize / SHARDS % workers
    }
}

impl Shard {
    fn is_covered(&self, order: &Order, state: &[u32], digest: Digest) -> bool {
        let stored = |slot: u32| &self.words[slot as usize * state.len()..][..state.len()];
        let covers = |slot| order.covers(stored(slot), state);
        self.classes
            .get(&digest.class)
            .is_some_and(|class| class.members.find_superset(digest.bits, &covers).is_some())
    }

    fn add(&mut self, order: &Order, state: &[u32], digest: Digest, (index, known): (u32, u32)) {
        let class = self
            .classes
            .entry(digest.class)
            .or_insert_with(|| Antichain { first: known, members: Index::new() });
        let stored = |slot: u32| &self.words[slot as usize * state.len()..][..state.len()];
        let is_partner =
            |slot| order.can_join(stored(slot), state) && !order.covers(state, stored(slot));
        let partner =
            order.joins().then(|| class.members.find_superset([0; 2], &is_partner)).flatten();
        let address = Address {
            class: short(digest.class),
            slot: partner.unwrap_or(number(self.is_covered.len())),
        };
        self.added.push(Added {
            index,
            is_joinable: partner.is_some(),
            address,
            first: class.first,
        });
        if partner.is_none() {
            class.members.remove_subsets(digest.bits, &mut |other| {
                self.is_covered[other as usize] = order.covers(state, stored(other));
                self.is_covered[other as usize]
            });
            class.members.insert(digest.bits, address.slot);
            self.words.extend_from_slice(state);
            self.is_covered.push(false);
        }
    }
}

impl Shards {
    /// Creates the empty store of one among several workers. It ignores the states of the others.
    pub fn of(worker: usize, workers: usize) -> Self {
        Shards {
            shards: (0..SHARDS).map(|_| Shard::default()).collect(),
            worker: (worker, workers),
        }
    }

    fn is_own(&self, address: Address) -> bool {
        self.worker.1 == 1 || address.worker(self.worker.1) == self.worker.0
    }
}

impl Default for Shards {
    fn default() -> Self {
        Shards::of(0, 1)
    }
}

impl Store for Shards {
    fn offer(
        &mut self,
        order: &Order,
        offer: &Offer<'_>,
        budget: &Budget,
    ) -> Result<Vec<Added>, Bound> {
        let state = |index: u32| &offer.words[index as usize * order.width()..][..order.width()];
        if offer.digests.len() >= SHARDS {
            budget.check_growth(
                self.shards
                    .iter()
                    .map(|own| growth_of(&own.words) + map_growth(&own.classes))
                    .sum(),
            )?;
        }
        for shard in &mut self.shards {
            shard.offered.clear();
        }
        for (index, &digest) in (0..).zip(&*offer.digests) {
            let class = short(digest.class);
            if self.is_own(Address { class, slot: 0 }) {
                let shard = &mut self.shards[class as usize % SHARDS];
                if offer.may_add {
                    shard.offered.push(index);
                } else if !shard.is_covered(order, state(index), digest) {
                    return Err(Bound::States);
                }
            }
        }
        budget.threads.for_work(16 * offer.digests.len()).share(&mut self.shards, |_, shard| {
            for at in 0..shard.offered.len() {
                let index = shard.offered[at];
                let digest = offer.digests[index as usize];
                if !shard.is_covered(order, state(index), digest) {
                    shard.add(order, state(index), digest, (index, offer.known));
                }
            }
        });
        let mut added: Vec<Added> =
            self.shards.iter_mut().flat_map(|shard| shard.added.drain(..)).collect();
        added.shared_sort_by_key(|added| added.index);
        Ok(added)
    }

    fn fetch(&mut self, order: &Order, addresses: &[Address]) -> Result<Fetched, Bound> {
        let mut fetched = Fetched::default();
        for address in addresses.iter().filter(|&&address| self.is_own(address)) {
            let shard = &self.shards[address.class as usize % SHARDS];
            let slot = address.slot as usize;
            fetched.words.extend_from_slice(&shard.words[slot * order.width()..][..order.width()]);
            fetched.is_covered.push(shard.is_covered[slot]);
        }
        Ok(fetched)
    }

    fn clear(&mut self) {
        *self = Shards::of(self.worker.0, self.worker.1);
    }
}
