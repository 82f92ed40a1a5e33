//! A hash index from the entries of a table to their numbers.
//!
//! The table has the entries, so a slot contains only half a hash and a number. An entry is read
//! only if it is almost certainly the wanted one, and the index grows without reading any.

use super::is_nearly_full;
use hashbrown::HashTable;

/// 2⁶⁴ divided by the golden ratio, the usual multiplier of Fibonacci hashing.
const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;

const SEED: u64 = 0xD6E8_FEB8_6659_FD93;

/// Returns the hash of a slice. It is the same on every machine.
#[inline]
pub fn hash(words: &[u32]) -> u64 {
    let (blocks, rest) = words.as_chunks();
    let padded_rest = std::array::from_fn(|index| rest.get(index).copied().unwrap_or(0));

    let hash = blocks.iter().fold(SEED, mix);
    let hash = mix(hash, &padded_rest);
    // The length distinguishes trailing zeros from padding.
    mix(hash, &[words.len() as u32, 0, 0, 0])
}

/// Mixes four words into a hash by a folded multiply: the XOR of the halves of a 128-bit product.
#[inline]
fn mix(hash: u64, &[a, b, c, d]: &[u32; 4]) -> u64 {
    let pack = |low: u32, high: u32| u64::from(low) | (u64::from(high) << 32);
    let product = u128::from(hash ^ pack(a, b)) * u128::from(MULTIPLIER ^ pack(c, d));
    product as u64 ^ (product >> 64) as u64
}

/// Whether two slices are equal. For a few words, this is faster than the call of `memcmp` that
/// `==` makes.
#[inline]
pub fn equal(left: &[u32], right: &[u32]) -> bool {
    if left.len() != right.len() {
        return false;
    }
    let differing_bits = left.iter().zip(right).fold(0, |bits, (a, b)| bits | (a ^ b));
    differing_bits == 0
}

/// Finds the number of an entry by its hash. The caller stores the entries, and compares them.
#[derive(Debug, Clone, Default)]
pub struct HashIndex {
    slots: HashTable<Slot>,
}

#[derive(Debug, Clone, Copy)]
struct Slot {
    /// The upper half of the entry's hash.
    tag: u32,
    number: u32,
}

#[inline]
fn tag_of(hash: u64) -> u32 {
    (hash >> 32) as u32
}

/// Spreads a tag over 64 bits, because `HashTable` uses both ends of a hash.
#[inline]
fn spread(tag: u32) -> u64 {
    u64::from(tag).wrapping_mul(MULTIPLIER)
}

impl HashIndex {
    /// Removes all entries.
    pub fn clear(&mut self) {
        self.slots.clear();
    }

    /// Returns the number of the entry that has this hash, and whose number `is_match` accepts.
    #[inline]
    pub fn get(&self, hash: u64, is_match: impl Fn(u32) -> bool) -> Option<u32> {
        let tag = tag_of(hash);
        let slot = self.slots.find(spread(tag), |slot| slot.tag == tag && is_match(slot.number))?;
        Some(slot.number)
    }

    /// Like [`Self::get`], but stores and returns `new_number()` if there is no such entry.
    #[inline]
    pub fn intern(
        &mut self,
        hash: u64,
        is_match: impl Fn(u32) -> bool,
        new_number: impl FnOnce() -> u32,
    ) -> u32 {
        if let Some(number) = self.get(hash, is_match) {
            return number;
        }
        let slot = Slot { tag: tag_of(hash), number: new_number() };
        self.slots.insert_unique(spread(slot.tag), slot, |slot| spread(slot.tag));
        slot.number
    }

    /// The number of further bytes that the index uses if it grows soon.
    pub fn growth(&self) -> usize {
        if is_nearly_full(self.slots.len(), self.slots.capacity()) {
            2 * self.slots.allocation_size()
        } else {
            0
        }
    }
}
