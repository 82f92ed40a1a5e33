//! Remembers the results of a function, and forgets some of them. The table is direct-mapped, so a
//! new result may replace an old one.
//!
//! Computing a result again must give the same value, so forgetting only costs time. The table
//! doubles while many results are replaced, up to a fixed size.

use std::hash::{Hash, Hasher};

/// The maximum number of entries.
pub const MAX_ENTRIES: usize = 1 << 18;

/// Hashes words with one multiplication each.
struct WordHasher(u64);

impl Hasher for WordHasher {
    #[inline]
    fn write_u32(&mut self, word: u32) {
        self.0 = self.0.wrapping_add(word.into()).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    }

    fn write(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            self.write_u32(byte.into());
        }
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.0 >> 40
    }
}

/// The results for keys that consist of a few words.
#[derive(Debug, Clone)]
pub struct Cache<K, V> {
    entries: Vec<Option<(K, V)>>,
    evicted: usize,
}

impl<K: Copy + Eq + Hash, V: Copy> Default for Cache<K, V> {
    fn default() -> Self {
        Self::with_entries(1 << 6)
    }
}

impl<K: Copy + Eq + Hash, V: Copy> Cache<K, V> {
    fn with_entries(entries: usize) -> Self {
        Cache { entries: vec![None; entries], evicted: 0 }
    }

    #[inline]
    fn slot(&self, key: K) -> usize {
        let mut hasher = WordHasher(0);
        key.hash(&mut hasher);
        hasher.finish() as usize & (self.entries.len() - 1)
    }

    /// Returns the result for a key, if it is remembered.
    #[inline]
    pub fn get(&self, key: K) -> Option<V> {
        let (known, value) = self.entries[self.slot(key)].as_ref()?;
        (*known == key).then_some(*value)
    }

    /// Remembers the result for a key, and returns it.
    #[inline(never)]
    pub fn put(&mut self, key: K, value: V) -> V {
        if self.evicted > self.entries.len() / 2 && self.entries.len() < MAX_ENTRIES {
            let old = std::mem::replace(self, Self::with_entries(2 * self.entries.len()));
            for entry in old.entries.into_iter().flatten() {
                let at = self.slot(entry.0);
                self.entries[at] = Some(entry);
            }
        }
        let at = self.slot(key);
        self.evicted += usize::from(self.entries[at].is_some());
        self.entries[at] = Some((key, value));
        value
    }
}
