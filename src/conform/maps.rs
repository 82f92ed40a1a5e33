//! Maps that share their common parts, so that a small change of a large map takes little time and
//! memory.
//!
//! A map with few entries is a sorted list. A larger one is a trie that splits its keys by their
//! lowest digits. The form depends only on the entries, and each part is stored once. So equal maps
//! have equal numbers.

use search::words::Slices;

/// The maximum number of entries of a list.
const MAX_LIST: usize = 16;

/// The number of bits of a digit.
const BITS: u32 = 3;

const BRANCHES: usize = 1 << BITS;

/// The number of a map in [`Maps`]. The default is the empty map.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Map(u32);

/// A table of maps from numbers to numbers. A key without an entry has the value 0.
///
/// ```
/// use search::words::{Map, Maps};
///
/// let mut maps = Maps::default();
/// let one = maps.with(Map::default(), 7, 1);
/// assert_eq!(maps.get(one, 7), 1);
/// assert_eq!(maps.with(one, 7, 0), Map::default());
/// ```
#[derive(Debug, Clone)]
pub struct Maps {
    /// A list has keys and values in turn. A trie has its number of entries and then its branches,
    /// so its length is odd.
    parts: Slices,
}

impl Default for Maps {
    fn default() -> Self {
        let mut parts = Slices::default();
        parts.intern(&[]);
        Maps { parts }
    }
}

fn digit(key: u32, depth: u32) -> usize {
    (key >> (BITS * depth)) as usize % BRANCHES
}

impl Maps {
    /// Returns the value of a key.
    pub fn get(&self, mut map: Map, key: u32) -> u32 {
        let mut depth = 0;
        while let Some(trie) = self.trie(map) {
            map = Map(trie[1 + digit(key, depth)]);
            depth += 1;
        }
        self.list(map).iter().find(|entry| entry[0] == key).map_or(0, |entry| entry[1])
    }

    /// Returns the map in which a key has this value. The time is logarithmic in the size of the
    /// map.
    pub fn with(&mut self, map: Map, key: u32, value: u32) -> Map {
        self.changed(map, [key, value], 0)
    }

    /// Returns the map in which these keys have the value 1.
    pub fn set_of(&mut self, keys: impl IntoIterator<Item = u32>) -> Map {
        let mut entries: Vec<[u32; 2]> = keys.into_iter().map(|key| [key, 1]).collect();
        entries.sort_unstable();
        entries.dedup();
        self.built(&entries, 0)
    }

    /// Returns the keys with their values, sorted.
    pub fn entries(&self, map: Map) -> Vec<[u32; 2]> {
        let Some(trie) = self.trie(map) else { return self.list(map).to_vec() };
        let mut entries: Vec<[u32; 2]> =
            trie[1..].iter().flat_map(|&branch| self.entries(Map(branch))).collect();
        entries.sort_unstable();
        entries
    }

    /// Appends each key whose values differ, with its value in `old` and in `new`. Common parts are
    /// not read.
    pub fn differences(&self, old: Map, new: Map, found: &mut Vec<[u32; 3]>) {
        if old == new {
            return;
        }
        if let (Some(old), Some(new)) = (self.trie(old), self.trie(new)) {
            for at in 1..=BRANCHES {
                self.differences(Map(old[at]), Map(new[at]), found);
            }
            return;
        }
        let old = self.entries(old);
        let new = self.entries(new);
        let value = |entries: &[[u32; 2]], key| {
            entries.binary_search_by_key(&key, |entry| entry[0]).map_or(0, |at| entries[at][1])
        };
        found.extend(
            old.iter()
                .map(|&[key, was]| [key, was, value(&new, key)])
                .filter(|[_, was, is]| was != is),
        );
        found.extend(
            new.iter().filter(|entry| value(&old, entry[0]) == 0).map(|&[key, is]| [key, 0, is]),
        );
    }

    /// Returns the number of bytes that the table may allocate at its next growth.
    pub fn growth(&self) -> usize {
        self.parts.growth()
    }

    fn trie(&self, map: Map) -> Option<[u32; 1 + BRANCHES]> {
        self.parts.get(map.0).try_into().ok()
    }

    fn list(&self, map: Map) -> &[[u32; 2]] {
        self.parts.get(map.0).as_chunks().0
    }

    fn size(&self, map: Map) -> u32 {
        self.trie(map).map_or(self.list(map).len() as u32, |trie| trie[0])
    }

    fn changed(&mut self, map: Map, entry @ [key, value]: [u32; 2], depth: u32) -> Map {
        if let Some(mut trie) = self.trie(map) {
            let at = 1 + digit(key, depth);
            let branch = self.changed(Map(trie[at]), entry, depth + 1);
            trie[0] = trie[0] - self.size(Map(trie[at])) + self.size(branch);
            trie[at] = branch.0;
            if trie[0] as usize > MAX_LIST {
                return Map(self.parts.intern(&trie));
            }
        }
        let mut entries = self.entries(map);
        entries.retain(|other| other[0] != key);
        if value != 0 {
            entries.insert(entries.partition_point(|other| other[0] < key), entry);
        }
        self.built(&entries, depth)
    }

    fn built(&mut self, sorted: &[[u32; 2]], depth: u32) -> Map {
        if sorted.len() <= MAX_LIST {
            return Map(self.parts.intern(sorted.as_flattened()));
        }
        let mut trie = [sorted.len() as u32; 1 + BRANCHES];
        for branch in 0..BRANCHES {
            let own: Vec<_> =
                sorted.iter().copied().filter(|entry| digit(entry[0], depth) == branch).collect();
            trie[1 + branch] = self.built(&own, depth + 1).0;
        }
        Map(self.parts.intern(&trie))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    proptest! {
        #[test]
        fn equal_maps_have_equal_numbers(changes in prop::collection::vec((0..60u32, 0..3u32, 0..2u32), 0..300)) {
            let mut maps = Maps::default();
            let mut plain = BTreeMap::new();
            let mut versions = vec![(Map::default(), plain.clone())];
            for (key, value, spread) in changes {
                let key = key << (24 * spread);
                plain.insert(key, value);
                plain.retain(|_, value| *value != 0);
                let map = maps.with(versions[versions.len() - 1].0, key, value);
                prop_assert_eq!(maps.get(map, key), value);
                let entries: Vec<[u32; 2]> = plain.iter().map(|(&key, &value)| [key, value]).collect();
                prop_assert_eq!(map, maps.built(&entries, 0));
                let (old, mut patched) = versions[versions.len() / 2].clone();
                let mut found = Vec::new();
                maps.differences(old, map, &mut found);
                for [key, was, is] in found {
                    prop_assert!(patched.insert(key, is).unwrap_or(0) == was && was != is);
                }
                patched.retain(|_, value| *value != 0);
                prop_assert_eq!(&patched, &plain);
                versions.push((map, patched));
            }
        }
    }
}
