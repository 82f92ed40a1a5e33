//! Stores the states of a search, and finds those that others cover. A state *covers* another if it
//! can match all its steps and violations.
//!
//! Only states of the same class ([`StateDigest::class`]) can cover each other. So the classes are
//! divided among *workers*, which can be in other processes, and each worker divides its classes
//! among *shards*, which threads update in parallel. A covered state is flagged but not deleted,
//! because it may lie on the path to a violation.

use super::index::{NO_BITS, SignatureTree};
use super::nth_state;
use super::order::{CoverOrder, StateDigest};
use crate::words::{growth_of, map_size, number};
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// Where a state is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateAddress {
    /// The upper half of the hash of its class. It selects the worker and the shard.
    pub class: u32,
    /// Its index in the shard.
    slot: u32,
}

/// States to be stored one after another, unless a stored state covers them.
#[derive(Debug, Serialize, Deserialize)]
pub struct OfferedBatch<'c> {
    /// The words of the states.
    pub words: Cow<'c, [u32]>,
    /// The digest of each state.
    pub digests: Cow<'c, [StateDigest]>,
    /// The number of states that were stored before.
    pub stored_before: u32,
    /// If this is false, a state that nothing covers is the error [`Bound::States`].
    pub may_add: bool,
}

/// A state of an offer that nothing covers.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct AcceptedState {
    /// Its index in the offer.
    pub index: u32,
    /// Whether it was not stored, because it can be joined with a stored state. Their *join* is one
    /// state that covers both.
    pub is_joinable: bool,
    /// Where it was stored. If it is joinable, this is the address of the state to join it with.
    pub address: StateAddress,
    /// A lower bound on the numbers of the states in its class. A search for ancestors in the class
    /// can stop there.
    pub class_start: u32,
}

/// The states that [`StateStore::fetch`] was asked for, in the same order.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct FetchedBatch {
    /// Their words, one state after another.
    pub words: Vec<u32>,
    /// For each state, whether a later one covers it.
    pub is_covered: Vec<bool>,
}

/// Holds the states of a search, in this process or across several.
pub trait StateStore {
    /// Returns the offered states that nothing covers, in the order of the offer, and stores those
    /// that are not joinable.
    ///
    /// # Errors
    /// Returns an error if a limit is reached. A store in this process is then unchanged.
    fn offer(
        &mut self,
        order: &CoverOrder,
        offer: &OfferedBatch<'_>,
        budget: &Budget,
    ) -> Result<Vec<AcceptedState>, Bound>;

    /// Returns the states at some addresses.
    ///
    /// # Errors
    /// Returns an error if another process does not reply.
    fn fetch(
        &mut self,
        order: &CoverOrder,
        addresses: &[StateAddress],
    ) -> Result<FetchedBatch, Bound>;

    /// Drops all states. The next call may use another covering order.
    fn clear(&mut self);
}

/// The number of shards of each worker.
const SHARDS: usize = 32;

/// When deciding whether threads pay off, an offered state counts as this many transitions.
const WORK_PER_STATE: usize = 16;

/// The states of one class that nothing covers.
#[derive(Debug, Serialize, Deserialize)]
struct Antichain {
    /// The number of states that were stored before the offer that created the class.
    class_start: u32,
    members: SignatureTree,
}

/// The states of some classes. The alignment keeps threads from sharing a cache line.
#[derive(Debug, Default, Serialize, Deserialize)]
#[repr(align(64))]
struct Shard {
    /// The words of the states, in the order of their slots.
    words: Vec<u32>,
    /// For each slot, whether a later state covers it.
    is_covered: Vec<bool>,
    classes: FxHashMap<u64, Antichain>,
    /// The indices of the states in the current offer that belong to this shard.
    #[serde(skip)]
    offered: Vec<u32>,
    /// Those of them that nothing covers.
    #[serde(skip)]
    accepted: Vec<AcceptedState>,
}

/// The states that one worker stores. By default, it is the only worker.
#[derive(Debug, Serialize, Deserialize)]
pub struct ShardedStore {
    shards: Vec<Shard>,
    /// The index of this worker.
    worker: usize,
    worker_count: usize,
}

impl StateAddress {
    fn new(digest: StateDigest, slot: u32) -> Self {
        StateAddress { class: (digest.class >> 32) as u32, slot }
    }

    fn shard(self) -> usize {
        self.class as usize % SHARDS
    }

    /// Which of this many workers stores the state.
    pub fn worker(self, workers: usize) -> usize {
        self.class as usize / SHARDS % workers
    }
}

impl Shard {
    /// Whether some stored state covers `state`.
    fn covers(&self, order: &CoverOrder, state: &[u32], digest: StateDigest) -> bool {
        let Some(class) = self.classes.get(&digest.class) else { return false };
        let stored = |slot: u32| nth_state(&self.words, state.len(), slot as usize);
        let covers_state = |slot| order.covers(stored(slot), state);
        class.members.find_superset(digest.signature, &covers_state).is_some()
    }

    /// Stores the offered state with this index, unless it is covered or can be joined.
    fn add_if_uncovered(&mut self, order: &CoverOrder, offer: &OfferedBatch<'_>, index: u32) {
        let state = nth_state(&offer.words, order.width(), index as usize);
        let digest = offer.digests[index as usize];
        if self.covers(order, state, digest) {
            return;
        }

        let new_class =
            || Antichain { class_start: offer.stored_before, members: SignatureTree::new() };
        let class = self.classes.entry(digest.class).or_insert_with(new_class);
        let class_start = class.class_start;
        let stored = |slot: u32| nth_state(&self.words, state.len(), slot as usize);

        // Only the system can compute a join, so the caller does that and offers the result. A
        // partner can have any signature, and every signature includes `NO_BITS`.
        let is_partner =
            |slot| order.can_join(stored(slot), state) && !order.covers(state, stored(slot));
        if order.has_joins()
            && let Some(partner) = class.members.find_superset(NO_BITS, &is_partner)
        {
            let address = StateAddress::new(digest, partner);
            self.accepted.push(AcceptedState { index, is_joinable: true, address, class_start });
            return;
        }

        // The new state displaces those that it covers from the antichain.
        class.members.remove_subsets(digest.signature, &mut |slot| {
            let is_covered = order.covers(state, stored(slot));
            self.is_covered[slot as usize] = is_covered;
            is_covered
        });

        let address = StateAddress::new(digest, number(self.is_covered.len()));
        class.members.insert(digest.signature, address.slot);
        self.words.extend_from_slice(state);
        self.is_covered.push(false);
        self.accepted.push(AcceptedState { index, is_joinable: false, address, class_start });
    }

    /// The number of bytes that the current offer may make the tables allocate. All shards are
    /// nearly full at the same time, but only a few of them grow in one offer.
    fn growth(&self) -> usize {
        let may_overflow = self.classes.len() + self.offered.len() > self.classes.capacity();
        let new_classes = if may_overflow { 2 * map_size(&self.classes) } else { 0 };
        growth_of(&self.words) + new_classes
    }
}

impl ShardedStore {
    /// Creates the empty store of one among several workers. It ignores the states of the others.
    pub fn for_worker(worker: usize, worker_count: usize) -> Self {
        let shards = (0..SHARDS).map(|_| Shard::default()).collect();
        ShardedStore { shards, worker, worker_count }
    }

    fn owns(&self, address: StateAddress) -> bool {
        self.worker_count == 1 || address.worker(self.worker_count) == self.worker
    }

    /// Assigns the offered states to their shards. If the offer may not add states, this only
    /// checks that all of them are covered.
    fn distribute(&mut self, order: &CoverOrder, offer: &OfferedBatch<'_>) -> Result<(), Bound> {
        for shard in &mut self.shards {
            shard.offered.clear();
        }

        for (index, &digest) in offer.digests.iter().enumerate() {
            // The worker and the shard do not depend on the slot.
            let address = StateAddress::new(digest, 0);
            if !self.owns(address) {
                continue;
            }

            let shard = &mut self.shards[address.shard()];
            if offer.may_add {
                shard.offered.push(index as u32);
            } else if !shard.covers(order, nth_state(&offer.words, order.width(), index), digest) {
                return Err(Bound::States);
            }
        }
        Ok(())
    }
}

impl Default for ShardedStore {
    fn default() -> Self {
        ShardedStore::for_worker(0, 1)
    }
}

impl StateStore for ShardedStore {
    fn offer(
        &mut self,
        order: &CoverOrder,
        offer: &OfferedBatch<'_>,
        budget: &Budget,
    ) -> Result<Vec<AcceptedState>, Bound> {
        self.distribute(order, offer)?;
        // Measuring every shard is not worth it for a small offer.
        if offer.digests.len() >= SHARDS {
            budget.check_growth(self.shards.iter().map(Shard::growth).sum())?;
        }

        let threads = budget.threads.for_work(WORK_PER_STATE * offer.digests.len());
        threads.share(&mut self.shards, |_, shard| {
            for position in 0..shard.offered.len() {
                shard.add_if_uncovered(order, offer, shard.offered[position]);
            }
        });

        let mut accepted = Vec::new();
        for shard in &mut self.shards {
            accepted.append(&mut shard.accepted);
        }
        accepted.sort_by_key(|state| state.index);
        Ok(accepted)
    }

    fn fetch(
        &mut self,
        order: &CoverOrder,
        addresses: &[StateAddress],
    ) -> Result<FetchedBatch, Bound> {
        let mut fetched = FetchedBatch::default();
        for address in addresses.iter().filter(|&&address| self.owns(address)) {
            let shard = &self.shards[address.shard()];
            let slot = address.slot as usize;
            fetched.words.extend_from_slice(nth_state(&shard.words, order.width(), slot));
            fetched.is_covered.push(shard.is_covered[slot]);
        }
        Ok(fetched)
    }

    fn clear(&mut self) {
        *self = ShardedStore::for_worker(self.worker, self.worker_count);
    }
}
