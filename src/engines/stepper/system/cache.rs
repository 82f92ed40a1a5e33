//! A lossy cache for the results of a deterministic function, where forgetting only costs time.

use std::hash::{Hash, Hasher};

const INITIAL_SLOTS: usize = 1 << 6;
const MAX_SLOTS: usize = 1 << 18;

/// A direct-mapped cache for keys of a few words: each key has one possible slot, from which it
/// evicts any other key. The cache doubles while evictions are frequent, up to a fixed size.
#[derive(Debug, Clone)]
pub struct DirectMappedCache<K, V> {
    /// The length is a power of two.
    slots: Vec<Option<(K, V)>>,
    /// How many entries were overwritten since the cache last grew.
    evictions: usize,
}

impl<K: Copy + Eq + Hash, V: Copy> Default for DirectMappedCache<K, V> {
    fn default() -> Self {
        Self::with_slots(INITIAL_SLOTS)
    }
}

impl<K: Copy + Eq + Hash, V: Copy> DirectMappedCache<K, V> {
    fn with_slots(count: usize) -> Self {
        Self { slots: vec![None; count], evictions: 0 }
    }

    /// Returns the value for a key, unless it was never stored or has been evicted.
    #[inline]
    pub fn get(&self, key: K) -> Option<V> {
        match &self.slots[self.slot_of(key)] {
            Some((stored_key, value)) if *stored_key == key => Some(*value),
            _ => None,
        }
    }

    /// Stores the value for a key, and returns that value.
    #[inline(never)]
    pub fn put(&mut self, key: K, value: V) -> V {
        let is_crowded = self.evictions > self.slots.len() / 2;
        if is_crowded && self.slots.len() < MAX_SLOTS {
            self.grow();
        }

        let slot = self.slot_of(key);
        if self.slots[slot].is_some() {
            self.evictions += 1;
        }
        self.slots[slot] = Some((key, value));
        value
    }

    fn grow(&mut self) {
        let mut larger = Self::with_slots(2 * self.slots.len());
        for &(key, value) in self.slots.iter().flatten() {
            let slot = larger.slot_of(key);
            larger.slots[slot] = Some((key, value));
        }
        *self = larger;
    }

    #[inline]
    fn slot_of(&self, key: K) -> usize {
        let mut hasher = WordHasher(0);
        key.hash(&mut hasher);
        let mask = self.slots.len() - 1;
        hasher.finish() as usize & mask
    }
}

/// Fibonacci hashing, with one multiplication for each word.
struct WordHasher(u64);

impl WordHasher {
    /// 2⁶⁴ divided by the golden ratio.
    const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;
    /// Only the high bits of a product are well mixed, and this many suffice for [`MAX_SLOTS`].
    const HASH_BITS: u32 = 24;
}

impl Hasher for WordHasher {
    #[inline]
    fn write_u32(&mut self, word: u32) {
        self.0 = self.0.wrapping_add(word.into()).wrapping_mul(Self::MULTIPLIER);
    }

    fn write(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            self.write_u32(byte.into());
        }
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.0 >> (u64::BITS - Self::HASH_BITS)
    }
}
