//! Which states cover which, as data. So a process can compare states without the system that has
//! produced them.

use super::Monotone;
use crate::words::{growth_of, number};
use serde::{Deserialize, Serialize};

/// How a word of a state compares with the same word of a state that it covers. A number is the
/// kind of multiset that the word stands for, and is small.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Word {
    /// The words are equal.
    Equal,
    /// It includes the other multiset.
    More(u32),
    /// Like `More`, and states that differ only in such words are joined.
    Joined(u32),
    /// The other multiset includes it.
    Fewer(u32),
    /// The word is only stored.
    Ignored,
}

impl Word {
    fn kind(self) -> Option<u32> {
        match self {
            Word::More(kind) | Word::Joined(kind) | Word::Fewer(kind) => Some(kind),
            Word::Equal | Word::Ignored => None,
        }
    }
}

/// If a state covers another, both have the same class, and it has all bits of the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// A hash of the words that must be equal.
    pub class: u64,
    /// Hashes of the members of the multisets.
    pub bits: [u64; 2],
}

/// The words of a definition before its multiset: its kind, its word, the number of its members,
/// and its bits.
const HEADER: usize = 7;

const UNKNOWN: u32 = u32::MAX;

/// The multisets that the words of states stand for.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Order {
    /// See [`Monotone::words`].
    kinds: Vec<Word>,
    /// For each kind and word, where its definition starts.
    starts: Vec<Vec<u32>>,
    definitions: Vec<u32>,
}

fn mix(hash: u64, word: u32) -> u64 {
    (hash.rotate_left(26) ^ u64::from(word)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

impl Order {
    /// Creates the order of a system with these kinds of words. It knows no multiset yet.
    pub fn new(kinds: Vec<Word>) -> Self {
        let count =
            kinds.iter().filter_map(|word| word.kind()).max().map_or(0, |last| last as usize + 1);
        Order { kinds, starts: vec![Vec::new(); count], definitions: Vec::new() }
    }

    /// The number of words of a state.
    pub fn width(&self) -> usize {
        self.kinds.len()
    }

    /// See [`Monotone::words`].
    pub fn kinds(&self) -> &[Word] {
        &self.kinds
    }

    /// All multisets so far. The list only grows, and [`Self::define`] reads what was added to it.
    pub fn definitions(&self) -> &[u32] {
        &self.definitions
    }

    /// Adds definitions of multisets.
    pub fn define(&mut self, mut definitions: &[u32]) {
        while let [kind, word, members, ..] = *definitions {
            let starts = &mut self.starts[kind as usize];
            starts.resize(starts.len().max(word as usize + 1), UNKNOWN);
            starts[word as usize] = number(self.definitions.len());
            let (first, rest) = definitions.split_at(HEADER + 2 * members as usize);
            self.definitions.extend_from_slice(first);
            definitions = rest;
        }
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        growth_of(&self.definitions) + self.starts.iter().map(growth_of).sum::<usize>()
    }

    #[inline]
    fn definition(&self, kind: u32, word: u32) -> Option<&[u32]> {
        let start =
            *self.starts[kind as usize].get(word as usize).filter(|&&start| start != UNKNOWN)?;
        Some(&self.definitions[start as usize..])
    }

    /// Adds the multisets of a state, and returns its digest.
    pub fn learn(&mut self, system: &dyn Monotone, state: &[u32]) -> Digest {
        for (at, &word) in state.iter().enumerate() {
            let Some(kind) =
                self.kinds[at].kind().filter(|&kind| self.definition(kind, word).is_none())
            else {
                continue;
            };
            let members = system.multiset(kind, word);
            let mut bits = 0u128;
            // A count has a bit for each of its first units.
            for &[member, count] in &members {
                for unit in 0..count.min(3) {
                    bits |= 1 << (mix(mix(1, kind), member) << (7 * unit) >> 57);
                }
            }
            let header = [kind, word, number(members.len())]
                .into_iter()
                .chain([0, 32, 64, 96].map(|at| (bits >> at) as u32));
            self.define(&header.chain(members.into_iter().flatten()).collect::<Vec<u32>>());
        }
        self.digest(state).expect("all multisets are known")
    }

    /// Returns what rules out most pairs of states before [`Self::covers`] compares them. `None` if
    /// a multiset is unknown.
    #[inline]
    pub fn digest(&self, state: &[u32]) -> Option<Digest> {
        let mut class = 0;
        let mut bits = 0u128;
        for (&word, kind) in state.iter().zip(&self.kinds) {
            match *kind {
                Word::Equal => class = mix(class, word),
                Word::Ignored => {}
                Word::Fewer(kind) => _ = self.definition(kind, word)?,
                Word::More(kind) | Word::Joined(kind) => {
                    let own = &self.definition(kind, word)?[HEADER - 4..HEADER];
                    bits = bits.rotate_left(37)
                        | own.iter().rev().fold(0, |all, &word| all << 32 | u128::from(word));
                }
            }
        }
        Some(Digest { class, bits: [bits as u64, (bits >> 64) as u64] })
    }

    /// Whether a state covers another one. Each state covers itself.
    ///
    /// # Panics
    /// Panics if a multiset is unknown.
    #[inline]
    pub fn covers(&self, greater: &[u32], lesser: &[u32]) -> bool {
        let includes = |kind: u32, pair: [u32; 2]| {
            let [mut more, mut fewer] = pair.map(|word| {
                let definition = self
                    .definition(kind, word)
                    .expect("internal error: a multiset without a definition");
                definition[HEADER..][..2 * definition[2] as usize].as_chunks::<2>().0.iter()
            });
            fewer.all(|&[member, count]| {
                more.find(|other| other[0] >= member)
                    .is_some_and(|other| other[0] == member && other[1] >= count)
            })
        };
        let mut words = greater.iter().zip(lesser).zip(&self.kinds);
        words.all(|((&one, &other), &word)| match word {
            _ if one == other => true,
            Word::Equal => false,
            Word::More(kind) | Word::Joined(kind) => includes(kind, [one, other]),
            Word::Fewer(kind) => includes(kind, [other, one]),
            Word::Ignored => true,
        })
    }

    /// Whether states are ever joined.
    pub fn joins(&self) -> bool {
        self.kinds.iter().any(|word| matches!(word, Word::Joined(_)))
    }

    /// Whether two states differ only in words that are joined or ignored.
    pub fn can_join(&self, one: &[u32], other: &[u32]) -> bool {
        let mut words = one.iter().zip(other).zip(&self.kinds);
        words.all(|((one, other), word)| {
            one == other || matches!(word, Word::Joined(_) | Word::Ignored)
        })
    }
}
