//! Tables that store each distinct slice of words once, and identify it by a small number.
//!
//! Numbers are assigned in order of first appearance. A set of small numbers is stored as bits or
//! as a sorted list, whichever is shorter. So a dense set needs one bit per member, and a sparse
//! set one word.

mod index;
mod lists;

pub use index::{Index, equal, hash};
pub use lists::Lists;
use serde::{Deserialize, Serialize};

/// The number of bytes that a vector allocates if it grows soon. The new memory has twice the
/// capacity, and the old memory is in use until the contents are copied.
pub fn growth_of<T>(vector: &Vec<T>) -> usize {
    if vector.len() < vector.capacity() / 8 * 7 {
        0
    } else {
        2 * vector.capacity() * size_of::<T>()
    }
}

/// Like [`growth_of`], for a hash map.
pub fn map_growth<K, V, H>(map: &std::collections::HashMap<K, V, H>) -> usize {
    if map.len() < map.capacity() / 8 * 7 {
        0
    } else {
        2 * map.capacity() * (size_of::<(K, V)>() + 1)
    }
}

/// A table of distinct slices of any length.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(from = "StoredSlices")]
pub struct Slices {
    words: Vec<u32>,
    ends: Vec<usize>,
    #[serde(skip)]
    index: Index,
}

/// The stored form of [`Slices`]. The index is rebuilt from it.
#[derive(Deserialize)]
struct StoredSlices {
    words: Vec<u32>,
    ends: Vec<usize>,
}

impl From<StoredSlices> for Slices {
    fn from(StoredSlices { words, ends }: StoredSlices) -> Self {
        let mut index = Index::default();
        for id in 0..ends.len() as u32 {
            index.intern(hash(slice_of(&words, &ends, id)), |_| false, || id);
        }
        Slices { words, ends, index }
    }
}

impl Slices {
    /// Removes all slices, but keeps their memory.
    pub fn clear(&mut self) {
        self.words.clear();
        self.ends.clear();
        self.index.clear();
    }

    /// Creates a table in which `first` has number 0.
    pub fn starting_with(first: &[u32]) -> Self {
        let mut slices = Slices::default();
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

/// Returns the next number of a table with `len` entries.
///
/// # Panics
/// Panics if there are 2³² entries. They would need more than 64 GiB here, so a search reaches its
/// memory limit long before.
pub fn number(len: usize) -> u32 {
    u32::try_from(len).expect("internal error: a table of 2^32 entries")
}

/// A table of distinct sets of numbers. Each set has a small number as its mark: a local clock,
/// or 0.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Sets {
    slices: Slices,
    #[serde(skip)]
    scratch: Vec<u32>,
}

const BITS: u32 = 0;
const LIST: u32 = 1;

impl Sets {
    /// Returns the number of a set with mark 0. `sorted` contains its members, sorted and without
    /// duplicates.
    pub fn intern(&mut self, sorted: &[u32]) -> u32 {
        self.intern_marked(0, sorted)
    }

    /// Returns the number of a set with this mark, which must be below 2³¹. `sorted` contains its
    /// members, sorted and without duplicates.
    pub fn intern_marked(&mut self, mark: u32, sorted: &[u32]) -> u32 {
        debug_assert!(sorted.is_sorted_by(|a, b| a < b));
        let mut scratch = std::mem::take(&mut self.scratch);
        scratch.clear();
        let dense_words = sorted.last().map_or(0, |&last| last as usize / 32 + 1);
        if dense_words <= sorted.len() {
            scratch.resize(dense_words + 1, 0);
            scratch[0] = mark << 1 | BITS;
            for &member in sorted {
                scratch[member as usize / 32 + 1] |= 1 << (member % 32);
            }
        } else {
            scratch.push(mark << 1 | LIST);
            scratch.extend_from_slice(sorted);
        }
        let id = self.slices.intern(&scratch);
        self.scratch = scratch;
        id
    }

    /// The mark of a set.
    pub fn mark(&self, id: u32) -> u32 {
        self.slices.get(id)[0] >> 1
    }

    /// Appends the members of a set to `members`, sorted.
    pub fn read(&self, id: u32, members: &mut Vec<u32>) {
        let slice = self.slices.get(id);
        match slice.split_first() {
            Some((tag, list)) if tag & 1 == LIST => members.extend_from_slice(list),
            Some((_, words)) => {
                for (at, &word) in words.iter().enumerate() {
                    let mut word = word;
                    while word != 0 {
                        members.push(at as u32 * 32 + word.trailing_zeros());
                        word &= word - 1;
                    }
                }
            }
            None => {}
        }
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub fn growth(&self) -> usize {
        self.slices.growth()
    }

    /// Returns the members of a set, sorted.
    pub fn members(&self, id: u32) -> Vec<u32> {
        let mut members = Vec::new();
        self.read(id, &mut members);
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
            let mut table = Sets::default();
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
