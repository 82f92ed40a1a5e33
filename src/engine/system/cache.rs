//! Remembers the results of a function, and forgets some of them. The table is direct-mapped, so a new result may
//! replace an old one.
//!
//! Computing a result again must give the same value, so forgetting only costs time. The table doubles while many
//! results are replaced, up to a fixed size.

use search::words::equal;

/// The maximum number of entries.
pub const MAX_ENTRIES: usize = 1 << 18;

/// The results for keys of `N` words. The words of a key must not all be `u32::MAX`, which marks an empty entry.
#[derive(Debug, Clone)]
pub struct Cache<const N: usize, V> {
    entries: Vec<([u32; N], V)>,
    evicted: usize,
}

impl<const N: usize, V: Copy + Default> Default for Cache<N, V> {
    fn default() -> Self {
        Self::with_entries(1 << 6)
    }
}

impl<const N: usize, V: Copy + Default> Cache<N, V> {
    const VACANT: [u32; N] = [u32::MAX; N];

    fn with_entries(entries: usize) -> Self {
        Cache { entries: vec![(Self::VACANT, V::default()); entries], evicted: 0 }
    }

    #[inline]
    fn place(&self, key: [u32; N]) -> usize {
        let mix = |hash: u64, &word: &u32| hash.wrapping_add(word.into()).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        (key.iter().fold(0, mix) >> 40) as usize & (self.entries.len() - 1)
    }

    /// Returns the result for a key, if it is remembered.
    #[inline]
    pub fn get(&self, key: [u32; N]) -> Option<V> {
        let (known, value) = &self.entries[self.place(key)];
        equal(known, &key).then_some(*value)
    }

    /// Remembers the result for a key, and returns it.
    #[inline(never)]
    pub fn put(&mut self, key: [u32; N], value: V) -> V {
        if self.evicted > self.entries.len() / 2 && self.entries.len() < MAX_ENTRIES {
            let old = std::mem::replace(self, Self::with_entries(2 * self.entries.len()));
            for entry in old.entries.into_iter().filter(|entry| entry.0 != Self::VACANT) {
                let at = self.place(entry.0);
                self.entries[at] = entry;
            }
        }
        let at = self.place(key);
        self.evicted += usize::from(self.entries[at].0 != Self::VACANT);
        self.entries[at] = (key, value);
        value
    }
}
