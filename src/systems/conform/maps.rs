//! Persistent, hash-consed maps from numbers to numbers, in which states keep their sets of facts.
//!
//! Maps share their common parts, so a small change to a large map takes little time and memory. A
//! map with few entries is a sorted list. A larger one is a trie that branches on the digits of its
//! keys, lowest first. Because the form depends only on the entries, and each list and trie is
//! interned, equal maps have equal identifiers.

use itertools::Itertools;
use search::words::SliceInterner;

/// A map with more entries is a trie.
const MAX_LIST_LEN: usize = 16;

const BITS_PER_DIGIT: u32 = 3;

const BRANCHES: usize = 1 << BITS_PER_DIGIT;

/// Identifies a map in a [`MapTable`]. The default is the empty map.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MapId(u32);

/// A key whose value differs between two maps.
#[derive(Debug, Clone, Copy)]
pub struct ChangedEntry {
    /// The key.
    pub key: u32,
    /// Its value in the old map, or 0 if it was added.
    pub old: u32,
    /// Its value in the new map, or 0 if it was removed.
    pub new: u32,
}

impl ChangedEntry {
    pub(crate) fn is_removal(self) -> bool {
        self.new == 0
    }
}

/// A table of immutable maps. A key without an entry has the value 0, and a *set* is a map in which
/// each member has the value 1.
///
/// ```
/// use conform::maps::{MapId, MapTable};
///
/// let mut maps = MapTable::default();
/// let empty = MapId::default();
/// let map = maps.with(empty, 7, 2);
/// assert_eq!(maps.get(map, 7), 2);
/// assert_eq!(maps.without(map, 7), empty);
/// ```
#[derive(Debug, Clone)]
pub struct MapTable {
    /// A list is stored as alternating keys and values, and a trie as its number of entries
    /// followed by its branches. The two cannot be confused, because only a trie has an odd length.
    parts: SliceInterner,
}

/// `[key, value]`. It is an array so that a stored list can be read in place.
type Entry = [u32; 2];

struct Trie {
    /// The number of entries in all branches.
    len: usize,
    branches: [MapId; BRANCHES],
}

impl Default for MapTable {
    fn default() -> Self {
        let mut parts = SliceInterner::default();
        // The empty list comes first, which makes it `MapId::default()`.
        parts.intern(&[]);
        MapTable { parts }
    }
}

impl MapTable {
    /// Returns the value of a key, or 0 if it has no entry.
    pub fn get(&self, mut map: MapId, key: u32) -> u32 {
        let mut depth = 0;
        while let Some(trie) = self.as_trie(map) {
            map = trie.branches[digit(key, depth)];
            depth += 1;
        }
        look_up(self.as_list(map), key)
    }

    /// Returns `map` with `key` set to `value`, in time logarithmic in the size of the map.
    pub fn with(&mut self, map: MapId, key: u32, value: u32) -> MapId {
        self.update(map, key, value, 0)
    }

    /// Returns `set` with `key` added to it.
    pub(crate) fn with_member(&mut self, set: MapId, key: u32) -> MapId {
        self.with(set, key, 1)
    }

    /// Returns `map` without an entry for `key`.
    pub fn without(&mut self, map: MapId, key: u32) -> MapId {
        self.with(map, key, 0)
    }

    /// Returns the set of these keys, which may repeat.
    pub fn set_of(&mut self, keys: impl IntoIterator<Item = u32>) -> MapId {
        let mut entries: Vec<Entry> = keys.into_iter().map(|key| [key, 1]).collect();
        entries.sort_unstable();
        entries.dedup();
        self.build(&entries, 0)
    }

    /// Returns the keys in ascending order. The iterator does not borrow the table.
    pub fn keys(&self, map: MapId) -> impl Iterator<Item = u32> + use<> {
        self.entries(map).into_iter().map(|[key, _]| key)
    }

    /// Appends the entries in which two maps differ to `changes`, without reading shared parts.
    pub fn diff(&self, old_map: MapId, new_map: MapId, changes: &mut Vec<ChangedEntry>) {
        if old_map == new_map {
            return;
        }
        if let Some(old_trie) = self.as_trie(old_map)
            && let Some(new_trie) = self.as_trie(new_map)
        {
            for branch in 0..BRANCHES {
                self.diff(old_trie.branches[branch], new_trie.branches[branch], changes);
            }
            return;
        }

        let old_entries = self.entries(old_map);
        let new_entries = self.entries(new_map);
        for &[key, old] in &old_entries {
            let new = look_up(&new_entries, key);
            if old != new {
                changes.push(ChangedEntry { key, old, new });
            }
        }
        for &[key, new] in &new_entries {
            if look_up(&old_entries, key) == 0 {
                changes.push(ChangedEntry { key, old: 0, new });
            }
        }
    }

    /// Returns the number of bytes that the table may allocate when it next grows.
    pub fn growth(&self) -> usize {
        self.parts.growth()
    }

    fn as_trie(&self, map: MapId) -> Option<Trie> {
        let [len, branches @ ..]: [u32; 1 + BRANCHES] = self.parts.get(map.0).try_into().ok()?;
        Some(Trie { len: len as usize, branches: branches.map(MapId) })
    }

    /// The map must not be a trie.
    fn as_list(&self, map: MapId) -> &[Entry] {
        let (entries, _) = self.parts.get(map.0).as_chunks();
        entries
    }

    fn len(&self, map: MapId) -> usize {
        match self.as_trie(map) {
            Some(trie) => trie.len,
            None => self.as_list(map).len(),
        }
    }

    /// Returns all entries, sorted by key.
    fn entries(&self, map: MapId) -> Vec<Entry> {
        let Some(trie) = self.as_trie(map) else { return self.as_list(map).to_vec() };
        trie.branches.iter().flat_map(|&branch| self.entries(branch)).sorted_unstable().collect()
    }

    /// Like [`Self::with`], for a branch that is `depth` levels below the root.
    fn update(&mut self, map: MapId, key: u32, value: u32, depth: u32) -> MapId {
        if let Some(mut trie) = self.as_trie(map) {
            let branch = &mut trie.branches[digit(key, depth)];
            trie.len -= self.len(*branch);
            *branch = self.update(*branch, key, value, depth + 1);
            trie.len += self.len(*branch);
            if trie.len > MAX_LIST_LEN {
                return self.intern_trie(&trie);
            }
        }

        // The map is a list or is about to become one, so it is cheap to rebuild.
        let mut entries = self.entries(map);
        entries.retain(|&[existing, _]| existing != key);
        if value != 0 {
            let position = entries.partition_point(|&[existing, _]| existing < key);
            entries.insert(position, [key, value]);
        }
        self.build(&entries, depth)
    }

    /// Builds a branch that is `depth` levels below the root.
    fn build(&mut self, sorted: &[Entry], depth: u32) -> MapId {
        if sorted.len() <= MAX_LIST_LEN {
            return MapId(self.parts.intern(sorted.as_flattened()));
        }
        let branches = std::array::from_fn(|branch| {
            let entries: Vec<Entry> =
                sorted.iter().copied().filter(|&[key, _]| digit(key, depth) == branch).collect();
            self.build(&entries, depth + 1)
        });
        self.intern_trie(&Trie { len: sorted.len(), branches })
    }

    fn intern_trie(&mut self, trie: &Trie) -> MapId {
        let mut words = [0; 1 + BRANCHES];
        words[0] = trie.len as u32;
        words[1..].copy_from_slice(&trie.branches.map(|branch| branch.0));
        MapId(self.parts.intern(&words))
    }
}

/// Returns the branch to which a key belongs, `depth` levels below the root.
fn digit(key: u32, depth: u32) -> usize {
    (key >> (BITS_PER_DIGIT * depth)) as usize % BRANCHES
}

fn look_up(sorted: &[Entry], wanted: u32) -> u32 {
    let Ok(position) = sorted.binary_search_by_key(&wanted, |&[key, _]| key) else { return 0 };
    let [_, value] = sorted[position];
    value
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    proptest! {
        #[test]
        fn equal_maps_have_equal_identifiers(
            updates in prop::collection::vec((0..60u32, 0..3u32, any::<bool>()), 0..300)
        ) {
            let mut maps = MapTable::default();
            let mut map = MapId::default();
            let mut expected = BTreeMap::new();
            let mut versions = vec![(map, expected.clone())];
            for (key, value, is_high) in updates {
                // Keys that differ only in their high digits make the trie deep.
                let key = if is_high { key << 24 } else { key };
                expected.insert(key, value);
                expected.retain(|_, value| *value != 0);
                map = maps.with(map, key, value);
                prop_assert_eq!(maps.get(map, key), value);
                let entries = Vec::from_iter(expected.iter().map(|(&key, &value)| [key, value]));
                prop_assert_eq!(map, maps.build(&entries, 0));

                // Patching an earlier version with the diff must give the current one.
                let (earlier, mut patched) = versions[versions.len() / 2].clone();
                let mut changes = Vec::new();
                maps.diff(earlier, map, &mut changes);
                for ChangedEntry { key, old, new } in changes {
                    prop_assert_ne!(old, new);
                    prop_assert_eq!(patched.insert(key, new).unwrap_or(0), old);
                }
                patched.retain(|_, value| *value != 0);
                prop_assert_eq!(&patched, &expected);
                versions.push((map, patched));
            }
        }
    }
}
