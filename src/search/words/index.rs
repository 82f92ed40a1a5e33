//! A hash index from the entries of a table to their numbers.
//!
//! The table has the entries, so a slot contains only half a hash and a number. An entry is read
//! only if it is almost certainly the wanted one, and the index grows without reading any.

use hashbrown::HashTable;

/// Returns the hash of a slice. It is the same on every machine.
#[inline]
pub fn hash(words: &[u32]) -> u64 {
    let pair = |low: u32, high: u32| u64::from(low) | u64::from(high) << 32;
    let mix = |hash: u64, &[a, b, c, d]: &[u32; 4]| {
        let product =
            u128::from(hash ^ pair(a, b)) * u128::from(0x9E37_79B9_7F4A_7C15 ^ pair(c, d));
        product as u64 ^ (product >> 64) as u64
    };
    let (fours, rest) = words.as_chunks();
    let hash = fours.iter().fold(0xD6E8_FEB8_6659_FD93, mix);
    let hash = mix(hash, &std::array::from_fn(|at| rest.get(at).copied().unwrap_or(0)));
    mix(hash, &[words.len() as u32, 0, 0, 0])
}

/// Whether two slices are equal. For a few words, this is faster than the call of `memcmp` that
/// `==` makes.
#[inline]
pub fn equal(one: &[u32], other: &[u32]) -> bool {
    one.len() == other.len()
        && one.iter().zip(other).fold(0, |differ, (a, b)| differ | (a ^ b)) == 0
}

/// The index.
#[derive(Debug, Clone, Default)]
pub struct Index(HashTable<[u32; 2]>);

/// Spreads the stored half of a hash over a whole one.
#[inline]
fn spread(tag: u32) -> u64 {
    u64::from(tag).wrapping_mul(0x9E37_79B9_7F4A_7C15)
}

impl Index {
    /// Removes all entries.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Returns the number with this hash for which `is` returns true.
    #[inline]
    pub fn get(&self, hash: u64, is: impl Fn(u32) -> bool) -> Option<u32> {
        let tag = (hash >> 32) as u32;
        self.0.find(spread(tag), |&[own, number]| own == tag && is(number)).map(|slot| slot[1])
    }

    /// Like [`Self::get`], but stores the result of `new` if there is no such number.
    #[inline]
    pub fn intern(
        &mut self,
        hash: u64,
        is: impl Fn(u32) -> bool,
        new: impl FnOnce() -> u32,
    ) -> u32 {
        let tag = (hash >> 32) as u32;
        self.get(hash, is).unwrap_or_else(|| {
            self.0.insert_unique(spread(tag), [tag, new()], |slot| spread(slot[0])).get()[1]
        })
    }

    /// The number of further bytes that the index uses if it grows soon.
    pub fn growth(&self) -> usize {
        if self.0.len() < self.0.capacity() / 8 * 7 { 0 } else { 2 * self.0.allocation_size() }
    }
}
