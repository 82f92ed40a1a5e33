//! Interning: tables that store each distinct slice of words (`u32`) once, and identify it by a
//! small number. Numbers are assigned in order of first appearance.
//!
//! The `growth` functions predict how much a table is about to allocate, so that a search can stop
//! before it exceeds its memory limit.

mod index;
mod lists;

pub use index::{HashIndex, equal, hash};
pub use lists::ListInterner;
use serde::{Deserialize, Serialize};

/// Whether a table has filled 31/32 of its capacity, so that it will probably grow soon.
#[inline]
fn is_nearly_full(len: usize, capacity: usize) -> bool {
    len >= capacity - capacity / 32
}

/// The number of further bytes that a vector needs at once if it grows soon.
///
/// On Linux, that is none: allocators remap the pages of a large vector, and its spare capacity
/// takes no physical memory. Elsewhere, the limit counts the whole new allocation.
pub fn growth_of<T>(vector: &Vec<T>) -> usize {
    if !cfg!(target_os = "linux") && is_nearly_full(vector.len(), vector.capacity()) {
        2 * vector.capacity() * size_of::<T>()
    } else {
        0
    }
}

/// The number of bytes that a hash map allocates if it grows soon. The new memory has twice the
/// capacity, and the old memory is in use until the entries are moved.
pub fn map_growth<K, V, H>(map: &std::collections::HashMap<K, V, H>) -> usize {
    if is_nearly_full(map.len(), map.capacity()) { 2 * map_size(map) } else { 0 }
}

/// The number of bytes that a hash map has allocated.
pub(crate) fn map_size<K, V, H>(map: &std::collections::HashMap<K, V, H>) -> usize {
    // An eighth of the buckets stay empty, and each has a control byte besides its entry.
    map.capacity() / 7 * 8 * (size_of::<(K, V)>() + 1)
}

/// A table of distinct slices of any length.
///
/// ```
/// use search::words::SliceInterner;
///
/// let mut states = SliceInterner::default();
/// assert_eq!(states.intern(&[7, 8]), 0);
/// assert_eq!(states.intern(&[9]), 1);
/// assert_eq!(states.intern(&[7, 8]), 0);
/// assert_eq!(states.get(1), [9]);
/// ```
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(from = "StoredSlices")]
pub struct SliceInterner {
    /// All slices, concatenated.
    words: Vec<u32>,
    /// For each slice, where it ends in `words`.
    ends: Vec<usize>,
    #[serde(skip)]
    index: HashIndex,
}

/// The stored form of [`SliceInterner`]. The index is rebuilt from it.
#[derive(Deserialize)]
struct StoredSlices {
    words: Vec<u32>,
    ends: Vec<usize>,
}

impl From<StoredSlices> for SliceInterner {
    fn from(StoredSlices { words, ends }: StoredSlices) -> Self {
        let mut index = HashIndex::default();
        for id in 0..ends.len() as u32 {
            // The slices are distinct, so there is no need to compare them.
            index.intern(hash(slice_of(&words, &ends, id)), |_| false, || id);
        }
        SliceInterner { words, ends, index }
    }
}

impl SliceInterner {
    /// Removes all slices, but keeps their memory.
    pub fn clear(&mut self) {
        self.words.clear();
        self.ends.clear();
        self.index.clear();
    }

    /// Creates a table in which `first` has number 0.
    pub fn starting_with(first: &[u32]) -> Self {
        let mut slices = SliceInterner::default();
        slices.intern(first);
        slices
    }

    /// Returns the number of a slice, if it has one.
    pub fn find(&self, slice: &[u32]) -> Option<u32> {
        self.index.get(hash(slice), |id| equal(self.get(id), slice))
    }

    /// Returns the number of a slice. A new slice is stored.
    pub fn intern(&mut self, slice: &[u32]) -> u32 {
        let next = number(self.ends.len());
        let id = self.index.intern(
            hash(slice),
            |id| equal(slice_of(&self.words, &self.ends, id), slice),
            || next,
        );
        if id == next {
            self.words.extend_from_slice(slice);
            self.ends.push(self.words.len());
        }
        id
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub fn growth(&self) -> usize {
        growth_of(&self.words) + growth_of(&self.ends) + self.index.growth()
    }

    /// The approximate number of bytes that the slices and their index take.
    pub fn bytes(&self) -> usize {
        size_of_val(&self.words[..]) + 3 * size_of_val(&self.ends[..])
    }

    /// The slice with this number.
    #[inline]
    pub fn get(&self, id: u32) -> &[u32] {
        slice_of(&self.words, &self.ends, id)
    }

    /// The number of slices.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }
}

#[inline]
fn slice_of<'a>(words: &'a [u32], ends: &[usize], id: u32) -> &'a [u32] {
    let id = id as usize;
    let start = if id == 0 { 0 } else { ends[id - 1] };
    &words[start..ends[id]]
}

/// Converts the length of a table to `u32`, for example to number its next entry.
///
/// # Panics
/// Panics if there are 2³² entries. They would need more than 64 GiB here, so a search reaches its
/// memory limit long before.
pub fn number(len: usize) -> u32 {
    u32::try_from(len).expect("internal error: a table of 2^32 entries")
}

/// A table of distinct sets of numbers.
///
/// A set is stored as a header word followed by a bitmap or a sorted list, whichever is shorter.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SetInterner {
    slices: SliceInterner,
    #[serde(skip)]
    scratch: Vec<u32>,
}

/// The headers that tell how a set is stored.
const BITMAP_FORMAT: u32 = 0;
const LIST_FORMAT: u32 = 1;

impl SetInterner {
    /// Returns the number of a set. `sorted` contains its members, sorted and without duplicates.
    pub fn intern(&mut self, sorted: &[u32]) -> u32 {
        debug_assert!(sorted.is_sorted_by(|a, b| a < b));
        let encoded = &mut self.scratch;
        encoded.clear();

        let bitmap_words = sorted.last().map_or(0, |&last| last as usize / 32 + 1);
        if bitmap_words <= sorted.len() {
            encoded.resize(1 + bitmap_words, 0);
            encoded[0] = BITMAP_FORMAT;
            let bitmap = &mut encoded[1..];
            for &member in sorted {
                bitmap[member as usize / 32] |= 1 << (member % 32);
            }
        } else {
            encoded.push(LIST_FORMAT);
            encoded.extend_from_slice(sorted);
        }
        self.slices.intern(encoded)
    }

    /// Appends the members of a set to `members`, sorted.
    pub fn append_members(&self, id: u32, members: &mut Vec<u32>) {
        let Some((header, body)) = self.slices.get(id).split_first() else { return };
        if *header == LIST_FORMAT {
            members.extend_from_slice(body);
            return;
        }

        for (index, &word) in body.iter().enumerate() {
            let mut remaining = word;
            while remaining != 0 {
                members.push(index as u32 * 32 + remaining.trailing_zeros());
                // Clear the lowest set bit.
                remaining &= remaining - 1;
            }
        }
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub fn growth(&self) -> usize {
        self.slices.growth()
    }

    /// Returns the members of a set, sorted.
    pub fn members(&self, id: u32) -> Vec<u32> {
        let mut members = Vec::new();
        self.append_members(id, &mut members);
        members
    }

    /// The number of sets.
    pub fn len(&self) -> usize {
        self.slices.len()
    }

    /// Whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.slices.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn a_set_is_read_back_and_equal_sets_have_one_number(
            sets in prop::collection::vec(prop::collection::btree_set(0u32..200, 0..40), 1..40)
        ) {
            let mut table = SetInterner::default();
            let ids: Vec<u32> =
                sets.iter().map(|s| table.intern(&s.iter().copied().collect::<Vec<_>>())).collect();
            for (set, &id) in sets.iter().zip(&ids) {
                prop_assert_eq!(&table.members(id).into_iter().collect::<BTreeSet<_>>(), set);
            }
            let distinct: BTreeSet<_> = sets.iter().collect();
            prop_assert_eq!(table.len(), distinct.len());
        }
    }
}
