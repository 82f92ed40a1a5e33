//! A hash index from the entries of a table to their numbers. It uses open addressing, and probes buckets
//! linearly. A bucket is one cache line, whose slots are compared together without a branch.
//!
//! The index does not store the entries, because the table has them. A slot contains the upper half of a hash and a
//! number. So an entry is read only if it is almost certainly the wanted one, and the index grows without reading any.
//! The lower half of a hash is left for selecting one of several indexes, called *shards*.

use std::hint::{black_box, select_unpredictable};
use wide::{CmpEq as _, i32x8};

/// The number in an empty slot. No entry has it.
const VACANT: u32 = u32::MAX;

/// The number of slots in a bucket.
const SLOTS: usize = 8;

/// Returns the hash of a slice. It is the same on every machine.
#[inline]
pub fn hash(words: &[u32]) -> u64 {
    let pair = |low: u32, high: u32| u64::from(low) | u64::from(high) << 32;
    let mix = |hash: u64, &[a, b, c, d]: &[u32; 4]| {
        let product = u128::from(hash ^ pair(a, b)) * u128::from(0x9E37_79B9_7F4A_7C15 ^ pair(c, d));
        product as u64 ^ (product >> 64) as u64
    };
    let (fours, rest) = words.as_chunks();
    let hash = fours.iter().fold(0xD6E8_FEB8_6659_FD93, mix);
    let hash = mix(hash, &std::array::from_fn(|at| rest.get(at).copied().unwrap_or(0)));
    mix(hash, &[words.len() as u32, 0, 0, 0])
}

/// Whether two slices are equal. For a few words, this is faster than the call of `memcmp` that `==` makes.
#[inline]
pub fn equal(one: &[u32], other: &[u32]) -> bool {
    one.len() == other.len() && one.iter().zip(other).fold(0, |differ, (a, b)| differ | (a ^ b)) == 0
}

/// Returns the number of shards for a table that this many threads use. It is a power of two.
pub fn shards_for(threads: usize) -> usize {
    (8 * threads).next_power_of_two().min(256)
}

/// The number of lookups whose memory is read ahead together.
pub const WINDOW: usize = 32;

/// Loads up to [`WINDOW`] words into the processor's cache. The processor waits for all of them at the same time.
#[inline(always)]
pub fn read_ahead<'w>(words: impl Iterator<Item = &'w u32>) {
    // Loads overlap only if few instructions lie between them. So all addresses are computed first.
    let mut all = [&0; WINDOW];
    all.iter_mut().zip(words).for_each(|(place, word)| *place = word);
    black_box(black_box(&all).iter().fold(0, |sum, &word| sum ^ word));
}

/// Slots that are filled from the first to the last.
#[derive(Debug, Clone, Copy)]
#[repr(align(64))]
struct Bucket {
    tags: [u32; SLOTS],
    numbers: [u32; SLOTS],
}

const EMPTY: Bucket = Bucket { tags: [0; SLOTS], numbers: [VACANT; SLOTS] };

/// Returns a bit for each word that equals `wanted`.
#[inline(always)]
fn matches(words: [u32; SLOTS], wanted: u32) -> u32 {
    i32x8::new(words.map(u32::cast_signed)).cmp_eq(i32x8::splat(wanted.cast_signed())).move_mask().cast_unsigned()
}

impl Bucket {
    #[inline(always)]
    fn len(&self) -> usize {
        (matches(self.numbers, VACANT) | 1 << SLOTS).trailing_zeros() as usize
    }
}

fn tag(hash: u64) -> u32 {
    (hash >> 32) as u32
}

/// The index. At most four fifths of its slots are in use.
#[derive(Debug, Clone, Default)]
pub struct Index {
    buckets: Vec<Bucket>,
    len: usize,
}

impl Index {
    fn home(&self, tag: u32) -> usize {
        ((u64::from(tag) * self.buckets.len() as u64) >> 32) as usize
    }

    fn after(&self, bucket: usize) -> usize {
        if bucket + 1 < self.buckets.len() { bucket + 1 } else { 0 }
    }

    fn slots(&self) -> usize {
        SLOTS * self.buckets.len()
    }

    /// Makes room for `more` entries. Slots move only in this function.
    #[inline]
    pub fn reserve(&mut self, more: usize) {
        if 5 * (self.len + more) > 4 * self.slots() {
            self.grow(self.len + more);
        }
    }

    /// The number of slots that the next growth adds. Small indexes save time, and large ones save memory.
    fn step(&self) -> usize {
        if self.slots() < 1 << 16 { self.slots() } else { self.slots() / 2 }
    }

    #[cold]
    fn grow(&mut self, entries: usize) {
        let buckets = (entries.div_ceil(4) * 5).max(self.slots() + self.step()).div_ceil(SLOTS);
        let mut lens = vec![0u8; buckets];
        for old in &std::mem::replace(&mut self.buckets, vec![EMPTY; buckets]) {
            for (&tag, &number) in old.tags.iter().zip(&old.numbers).take(old.len()) {
                let mut at = self.home(tag);
                while usize::from(lens[at]) >= SLOTS {
                    at = self.after(at);
                }
                let (bucket, slot) = (&mut self.buckets[at], usize::from(lens[at]));
                lens[at] += 1;
                (bucket.tags[slot], bucket.numbers[slot]) = (tag, number);
            }
        }
    }

    /// Returns the number with this hash for which `is` returns true.
    ///
    /// # Errors
    /// If there is none, returns the slot for a new entry. There must be room for an entry.
    #[inline(always)]
    pub fn find(&self, hash: u64, is: impl Fn(u32) -> bool) -> Result<u32, usize> {
        let mut at = self.home(tag(hash));
        loop {
            let bucket = &self.buckets[at];
            let mut candidates = matches(bucket.tags, tag(hash));
            while candidates != 0 {
                let number = bucket.numbers[candidates.trailing_zeros() as usize % SLOTS];
                if number != VACANT && is(number) {
                    return Ok(number);
                }
                candidates &= candidates - 1;
            }
            if bucket.numbers[SLOTS - 1] == VACANT {
                return Err(at * SLOTS + bucket.len());
            }
            at = self.after(at);
        }
    }

    /// Stores a number in the slot that [`Self::find`] returned.
    #[inline]
    pub fn insert(&mut self, at: usize, hash: u64, number: u32) {
        let bucket = &mut self.buckets[at / SLOTS];
        (bucket.tags[at % SLOTS], bucket.numbers[at % SLOTS]) = (tag(hash), number);
        self.len += 1;
    }

    /// Returns the number with this hash for which `is` returns true. If there is none, stores the result of `new`.
    #[inline(always)]
    pub fn intern(&mut self, hash: u64, is: impl Fn(u32) -> bool, new: impl FnOnce() -> u32) -> u32 {
        self.reserve(1);
        self.find(hash, is).unwrap_or_else(|at| {
            let number = new();
            self.insert(at, hash, number);
            number
        })
    }

    /// Replaces the number in a slot.
    pub fn renumber(&mut self, at: usize, new: impl FnOnce(u32) -> u32) {
        let number = &mut self.buckets[at / SLOTS].numbers[at % SLOTS];
        *number = new(*number);
    }

    /// Returns a word of the first bucket for a hash. See [`read_ahead`].
    #[inline]
    pub fn start(&self, hash: u64) -> &u32 {
        self.buckets.get(self.home(tag(hash))).map_or(&0, |bucket| &bucket.tags[0])
    }

    /// Like [`Self::start`] for the second bucket, if the first one is full.
    #[inline]
    pub fn overflow(&self, hash: u64) -> &u32 {
        let at = self.home(tag(hash));
        let is_full = self.buckets.get(at).is_some_and(|bucket| bucket.numbers[SLOTS - 1] != VACANT);
        self.buckets.get(at + usize::from(is_full)).map_or(&0, |bucket| &bucket.tags[0])
    }

    /// Returns the number that a lookup of this hash probably finds. It reads only the first bucket, and no entry.
    #[inline(always)]
    pub fn guess(&self, hash: u64) -> Option<u32> {
        let bucket = self.buckets.get(self.home(tag(hash)))?;
        let slot = matches(bucket.tags, tag(hash)).trailing_zeros() as usize;
        let number = select_unpredictable(slot < SLOTS, bucket.numbers[slot % SLOTS], VACANT);
        (number != VACANT).then_some(number)
    }

    /// Returns all numbers, in any order.
    pub fn numbers(&self) -> impl Iterator<Item = u32> {
        self.buckets.iter().flat_map(|bucket| bucket.numbers).filter(|&number| number != VACANT)
    }

    /// Removes all entries. Keeps the slots, unless few of them were in use.
    pub fn clear(&mut self) {
        if self.len < self.slots() / 16 {
            self.buckets.truncate(self.buckets.len().div_ceil(4));
        }
        self.buckets.fill(EMPTY);
        self.len = 0;
    }

    /// The number of further bytes that the index uses if it grows soon.
    pub fn growth(&self) -> usize {
        if self.len < self.slots() / 4 * 3 { 0 } else { self.step() * size_of::<Bucket>() / SLOTS }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_with_the_same_hash_overflow_into_the_next_buckets() {
        // The first hash has the tag of an empty slot. The second one wraps around the end.
        let hash = |entry: u32| [0, u64::MAX, hash(&[entry])][entry as usize % 3];
        let mut index = Index::default();
        (0..300).for_each(|entry| assert_eq!(index.intern(hash(entry), |other| other == entry, || entry), entry));
        (0..300).for_each(|entry| assert_eq!(index.find(hash(entry), |other| other == entry), Ok(entry)));
        assert!(index.find(0, |other| other >= 300).is_err());
        assert_eq!(index.numbers().count(), 300);
    }
}
