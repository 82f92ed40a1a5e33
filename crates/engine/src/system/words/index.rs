//! A hash index from the entries of a table to their numbers. It uses open addressing with linear probing.
//!
//! The index does not store the entries, because the table has them. A slot contains the upper half of a hash and a
//! number. So an entry is read only if it is almost certainly the wanted one, and the index grows without reading any.
//! The lower half of a hash is left for selecting one of several indexes, called *shards*.

/// Marks an empty slot. No entry has the greatest number.
const VACANT: u64 = u64::MAX;

/// The bits of a slot that come from the hash.
const TAG: u64 = !0 << 32;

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

/// The index. At most four fifths of its slots are in use.
#[derive(Debug, Clone, Default)]
pub struct Index {
    slots: Vec<u64>,
    len: usize,
}

impl Index {
    fn home(&self, hash: u64) -> usize {
        (((hash >> 32) * self.slots.len() as u64) >> 32) as usize
    }

    /// Makes room for `more` entries. Slots move only in this function.
    #[inline]
    pub fn reserve(&mut self, more: usize) {
        if self.len + more > self.slots.len() / 5 * 4 {
            self.grow(self.len + more);
        }
    }

    /// The number of slots that the next growth adds. Small indexes save time, and large ones save memory.
    fn step(&self) -> usize {
        if self.slots.len() < 1 << 13 { self.slots.len().max(8) } else { self.slots.len() / 2 }
    }

    #[cold]
    fn grow(&mut self, entries: usize) {
        let slots = (entries.div_ceil(4) * 5).max(self.slots.len() + self.step());
        for slot in std::mem::replace(&mut self.slots, vec![VACANT; slots]) {
            if slot != VACANT
                && let Err(at) = self.find(slot, |_| false)
            {
                self.slots[at] = slot;
            }
        }
    }

    /// Returns the number with this hash for which `is` returns true, or else the slot for a new entry. There must be
    /// room for an entry.
    #[inline]
    pub fn find(&self, hash: u64, is: impl Fn(u32) -> bool) -> Result<u32, usize> {
        let mut at = self.home(hash);
        loop {
            let slot = self.slots[at];
            if slot == VACANT {
                return Err(at);
            }
            if (slot ^ hash) & TAG == 0 && is(slot as u32) {
                return Ok(slot as u32);
            }
            at = if at + 1 < self.slots.len() { at + 1 } else { 0 };
        }
    }

    /// Stores a number in the slot that [`Self::find`] returned.
    #[inline]
    pub fn insert(&mut self, at: usize, hash: u64, number: u32) {
        self.slots[at] = hash & TAG | u64::from(number);
        self.len += 1;
    }

    /// Returns the number with this hash for which `is` returns true. If there is none, stores the result of `new`.
    #[inline]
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
        let slot = &mut self.slots[at];
        *slot = *slot & TAG | u64::from(new(*slot as u32));
    }

    /// Reads the first slot for a hash, which loads it into the processor's cache.
    #[inline]
    pub fn touch(&self, hash: u64) -> u32 {
        self.slots[self.home(hash)] as u32
    }

    /// Returns all numbers, in any order.
    pub fn numbers(&self) -> impl Iterator<Item = u32> {
        self.slots.iter().filter(|&&slot| slot != VACANT).map(|&slot| slot as u32)
    }

    /// Removes all entries. Keeps the slots, unless few of them were in use.
    pub fn clear(&mut self) {
        if self.len < self.slots.len() / 16 {
            self.slots.truncate((self.slots.len() / 4).max(8));
        }
        self.slots.fill(VACANT);
        self.len = 0;
    }

    /// The number of further bytes that the index uses if it grows soon.
    pub fn growth(&self) -> usize {
        if self.len < self.slots.len() / 4 * 3 { 0 } else { self.step() * size_of::<u64>() }
    }
}
