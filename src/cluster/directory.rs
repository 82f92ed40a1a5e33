//! Finds the number of a state by its fingerprint. Each worker has one shard of this *directory*.
//!
//! **Why collisions are unlikely.** Each word of a state has a 128-bit SipHash of its column and its packed form, with a
//! key that is drawn at random for each search. The fingerprint is the XOR of these hashes (tabulation hashing). Two
//! different states differ in some column, so one of them has a hash that the other lacks. If SipHash is a pseudorandom
//! function, their fingerprints are therefore equal with probability 2⁻¹²⁸, whatever the program is. A search has fewer
//! than 2³² states, and so fewer than 2⁶³ pairs. The probability of any collision is below 2⁻⁶⁵, or 3 · 10⁻²⁰.

use search::system::portable::Portable;
use search::words::{Index, WINDOW, read_ahead};
use siphasher::sip128::{Hasher128 as _, SipHasher13};
use std::hash::{BuildHasher as _, Hasher as _, RandomState};

/// The fingerprint of a state. It is the same for all workers of a search.
pub type Fingerprint = [u32; 4];

/// The key of the hash function.
pub type Key = [u64; 2];

/// Returns a new key, derived from the randomness of the operating system.
pub fn random_key() -> Key {
    [0, 1].map(|half| RandomState::new().hash_one(half))
}

/// Returns the worker whose directory has a fingerprint.
#[inline]
pub fn home(fingerprint: &Fingerprint, workers: usize) -> usize {
    ((u64::from(fingerprint[0]) * workers as u64) >> 32) as usize
}

/// The maximum number of hashes that are remembered for one column.
const REMEMBERED: usize = 1 << 12;

/// An unused entry. No word is `u32::MAX`.
const VACANT: (u32, Fingerprint) = (u32::MAX, [0; 4]);

/// Computes fingerprints.
pub struct Fingerprints {
    hasher: SipHasher13,
    /// For each column, recent words with their hashes. The lowest bits of a word are its index.
    recent: Vec<Vec<(u32, Fingerprint)>>,
    packed: Vec<u32>,
}

impl Fingerprints {
    pub fn new(width: usize, [low, high]: Key) -> Self {
        Fingerprints {
            hasher: SipHasher13::new_with_keys(low, high),
            recent: vec![vec![VACANT]; width],
            packed: Vec::new(),
        }
    }

    #[inline]
    pub fn of(&mut self, system: &mut dyn Portable, state: &[u32]) -> Fingerprint {
        loop {
            let (mut all, mut unknown) = ([0; 4], 0);
            for (recent, &word) in self.recent.iter().zip(state) {
                let (known, hash) = &recent[word as usize & (recent.len() - 1)];
                unknown |= known ^ word;
                all = std::array::from_fn(|at| all[at] ^ hash[at]);
            }
            if unknown == 0 {
                return all;
            }
            self.remember(system, state);
        }
    }

    /// Makes all words of a state recent.
    #[inline(never)]
    fn remember(&mut self, system: &mut dyn Portable, state: &[u32]) {
        for (column, (recent, &word)) in self.recent.iter_mut().zip(state).enumerate() {
            if recent.len() <= (word as usize).min(REMEMBERED - 1) {
                recent.resize(2 * recent.len(), VACANT);
            }
            let at = word as usize & (recent.len() - 1);
            if recent[at].0 != word {
                self.packed.clear();
                self.packed.push(column as u32);
                system.pack(column, word, &mut self.packed);
                let mut hasher = self.hasher;
                self.packed.iter().for_each(|word| hasher.write_u32(word.to_le()));
                let hash = hasher.finish128().as_u128();
                recent[at] = (word, [0, 32, 64, 96].map(|shift| (hash >> shift) as u32));
            }
        }
    }
}

/// The number of entries in a chunk. Chunks never move.
const CHUNK: usize = 1 << 10;

/// The number of indexes. They grow one after another, which needs less memory.
const INDEXES: usize = 16;

/// The fingerprints whose home is one worker, with the numbers of their states. Each needs about 28 bytes.
#[derive(Default)]
pub struct Directory {
    /// A slot has the last word of a fingerprint, and the place of its entry.
    indexes: [Index; INDEXES],
    /// An entry has the other words of a fingerprint, and a number.
    chunks: Vec<Vec<([u32; 3], u32)>>,
    len: usize,
}

/// Returns the index that has a fingerprint, and its hash there.
#[inline]
fn address(fingerprint: &Fingerprint) -> (usize, u64) {
    (fingerprint[1] as usize % INDEXES, u64::from(fingerprint[3]) << 32)
}

impl Directory {
    /// Loads what the lookups of these fingerprints need into the processor's cache.
    #[inline]
    pub fn read_ahead(&self, fingerprints: &[Fingerprint; WINDOW]) {
        let addresses = || fingerprints.iter().map(address);
        read_ahead(addresses().map(|(index, hash)| self.indexes[index].start(hash)));
        read_ahead(addresses().map(|(index, hash)| self.indexes[index].overflow(hash)));
        let places = addresses().map(|(index, hash)| self.indexes[index].guess(hash).unwrap_or(0) as usize);
        read_ahead(places.map(|place| self.chunks.get(place / CHUNK).map_or(&0, |chunk| &chunk[place % CHUNK].1)));
    }

    /// Returns the number of a fingerprint. An unknown one is stored with the number `new`.
    #[inline(always)]
    pub fn intern(&mut self, fingerprint: &Fingerprint, new: u32) -> u32 {
        let ((index, hash), &[rest @ .., _]) = (address(fingerprint), fingerprint);
        let entry = |place: u32| &self.chunks[place as usize / CHUNK][place as usize % CHUNK];
        let place = self.indexes[index].intern(hash, |place| entry(place).0 == rest, || self.len as u32);
        if (place as usize) < self.len {
            return entry(place).1;
        }
        if self.len.is_multiple_of(CHUNK) {
            self.chunks.push(Vec::with_capacity(CHUNK));
        }
        self.chunks[self.len / CHUNK].push((rest, new));
        self.len += 1;
        new
    }

    /// Replaces the numbers of the fingerprints that were stored last.
    pub fn renumber(&mut self, numbers: &[u32]) {
        for (place, &number) in (self.len - numbers.len()..).zip(numbers) {
            self.chunks[place / CHUNK][place % CHUNK].1 = number;
        }
    }

    /// The number of bytes that the directory may allocate at its next growth.
    pub fn growth(&self) -> usize {
        self.indexes.iter().map(Index::growth).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_bit_of_a_fingerprint_is_compared() {
        let with_bit = |bit: u32| std::array::from_fn(|at| u32::from(bit / 32 == at as u32) << (bit % 32));
        let mut directory = Directory::default();
        (0..=128).for_each(|bit| assert_eq!(directory.intern(&with_bit(bit), bit), bit));
        (0..=128).for_each(|bit| assert_eq!(directory.intern(&with_bit(bit), 999), bit));
    }

    #[test]
    fn each_search_has_another_key() {
        assert_ne!(random_key(), random_key());
    }
}
