//! The covering order on states. It is plain data, so that another process can compare states
//! without the system that has produced them.
//!
//! States are compared word by word. A word can stand for a multiset, such as the messages in a
//! buffer. The system may number several *kinds* of multisets independently, so it takes a kind,
//! which is a small integer, and a word to identify one.

use super::MonotoneSystem;
use super::index::Signature;
use crate::words::{growth_of, number};
use itertools::izip;
use serde::{Deserialize, Serialize};

/// How a word of a state compares with the same word of a state that it covers. The argument of a
/// variant is the kind of multiset that the word stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WordOrder {
    /// The words are equal.
    Equal,
    /// The multiset of the covering state includes that of the covered state.
    More(u32),
    /// Like `More`, and states that differ only in such words are joined.
    Joined(u32),
    /// The multiset of the covering state is included in that of the covered state.
    Fewer(u32),
    /// The word is stored, but not compared.
    Ignored,
}

impl WordOrder {
    fn multiset_kind(self) -> Option<u32> {
        match self {
            WordOrder::More(kind) | WordOrder::Joined(kind) | WordOrder::Fewer(kind) => Some(kind),
            WordOrder::Equal | WordOrder::Ignored => None,
        }
    }
}

/// A summary of a state, which rules out most pairs before [`CoverOrder::covers`] compares them. If
/// a state covers another, both have the same class, and its signature includes that of the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateDigest {
    /// A hash of the words that must be equal.
    pub class: u64,
    /// A Bloom filter of the members of the [`WordOrder::More`] and [`WordOrder::Joined`]
    /// multisets.
    pub signature: Signature,
}

/// A view of words that begin with the definition of a multiset:
///
/// ```text
/// kind, word, number of members, signature (4 words), member, count, member, count, …
/// ```
#[derive(Clone, Copy)]
struct Definition<'d>(&'d [u32]);

impl<'d> Definition<'d> {
    const LENGTH_OFFSET: usize = 2;
    const SIGNATURE_OFFSET: usize = 3;
    const MEMBERS_OFFSET: usize = 7;

    fn encode(kind: u32, word: u32, members: &[[u32; 2]]) -> Vec<u32> {
        let header = [kind, word, number(members.len())];
        let signature = multiset_signature(kind, members);
        let signature_words = [0, 32, 64, 96].map(|shift| (signature >> shift) as u32);
        [&header[..], &signature_words, members.as_flattened()].concat()
    }

    /// The number of words that belong to this definition.
    #[inline]
    fn size(self) -> usize {
        Self::MEMBERS_OFFSET + 2 * self.0[Self::LENGTH_OFFSET] as usize
    }

    #[inline]
    fn signature(self) -> u128 {
        let words = &self.0[Self::SIGNATURE_OFFSET..Self::MEMBERS_OFFSET];
        words.iter().rev().fold(0, |high, &word| (high << 32) | u128::from(word))
    }

    /// The pairs `[member, count]`, in ascending order.
    #[inline]
    fn members(self) -> &'d [[u32; 2]] {
        let (pairs, _) = self.0[Self::MEMBERS_OFFSET..self.size()].as_chunks();
        pairs
    }
}

/// Sets a bit for each of the first few copies of each member, so that a larger multiset has all
/// the bits of a smaller one.
fn multiset_signature(kind: u32, members: &[[u32; 2]]) -> u128 {
    const MAX_COPIES: u32 = 3;
    // Each copy uses up this many bits from the top of the hash to select one of 128 positions.
    const POSITION_BITS: u32 = 7;

    let mut signature = 0u128;
    for &[member, count] in members {
        let mut hash = mix(mix(1, kind), member);
        for _ in 0..count.min(MAX_COPIES) {
            let position = hash >> (u64::BITS - POSITION_BITS);
            signature |= 1 << position;
            hash <<= POSITION_BITS;
        }
    }
    signature
}

/// Adds a word to a multiplicative hash.
fn mix(hash: u64, word: u32) -> u64 {
    (hash.rotate_left(26) ^ u64::from(word)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// The signature of a state is rotated by this many bits between two multisets, so that a member
/// sets different bits in each.
const ROTATION: u32 = 37;

/// The start of a multiset that has no definition yet.
const UNKNOWN: u32 = u32::MAX;

/// The covering order of a system: how each word is compared, and the multisets seen so far.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CoverOrder {
    word_orders: Vec<WordOrder>,
    /// For each kind and word, where its multiset starts in `definitions`.
    starts: Vec<Vec<u32>>,
    /// The [`Definition`]s of all multisets, concatenated.
    definitions: Vec<u32>,
}

impl CoverOrder {
    /// Creates the order for the result of [`MonotoneSystem::words`]. It knows no multiset yet.
    pub fn new(word_orders: Vec<WordOrder>) -> Self {
        let max_kind = word_orders.iter().filter_map(|order| order.multiset_kind()).max();
        let kinds = max_kind.map_or(0, |kind| kind as usize + 1);
        CoverOrder { word_orders, starts: vec![Vec::new(); kinds], definitions: Vec::new() }
    }

    /// The number of words of a state.
    pub fn width(&self) -> usize {
        self.word_orders.len()
    }

    /// How each word of a state is compared.
    pub fn word_orders(&self) -> &[WordOrder] {
        &self.word_orders
    }

    /// The encoding of all known multisets. It only grows, so a copy of the order can be kept up to
    /// date by passing the new suffix to [`Self::define`].
    pub fn definitions(&self) -> &[u32] {
        &self.definitions
    }

    /// Adds multisets, which are encoded as in [`Self::definitions`].
    pub fn define(&mut self, mut definitions: &[u32]) {
        while let [kind, word, _length, ..] = *definitions {
            let starts = &mut self.starts[kind as usize];
            if starts.len() <= word as usize {
                starts.resize(word as usize + 1, UNKNOWN);
            }
            starts[word as usize] = number(self.definitions.len());

            let (first, rest) = definitions.split_at(Definition(definitions).size());
            self.definitions.extend_from_slice(first);
            definitions = rest;
        }
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        growth_of(&self.definitions) + self.starts.iter().map(growth_of).sum::<usize>()
    }

    #[inline]
    fn definition(&self, kind: u32, word: u32) -> Option<Definition<'_>> {
        let start = *self.starts[kind as usize].get(word as usize)?;
        if start == UNKNOWN {
            return None;
        }
        Some(Definition(&self.definitions[start as usize..]))
    }

    /// Asks `system` for the unknown multisets of a state, and returns the digest of the state.
    pub fn learn(&mut self, system: &dyn MonotoneSystem, state: &[u32]) -> StateDigest {
        for (position, &word) in state.iter().enumerate() {
            if let Some(kind) = self.word_orders[position].multiset_kind()
                && self.definition(kind, word).is_none()
            {
                let members = system.multiset(kind, word);
                self.define(&Definition::encode(kind, word, &members));
            }
        }
        self.digest(state).expect("all multisets are known")
    }

    /// Returns the digest of a state, or `None` if one of its multisets is unknown.
    #[inline]
    pub fn digest(&self, state: &[u32]) -> Option<StateDigest> {
        let mut class = 0;
        let mut signature = 0u128;
        for (&word, order) in state.iter().zip(&self.word_orders) {
            match *order {
                WordOrder::Equal => class = mix(class, word),
                WordOrder::Ignored => {}
                WordOrder::Fewer(kind) => {
                    // It adds nothing to the digest, but `covers` will need its definition.
                    self.definition(kind, word)?;
                }
                WordOrder::More(kind) | WordOrder::Joined(kind) => {
                    let multiset = self.definition(kind, word)?;
                    signature = signature.rotate_left(ROTATION) | multiset.signature();
                }
            }
        }
        Some(StateDigest { class, signature: [signature as u64, (signature >> 64) as u64] })
    }

    /// Whether the state `greater` covers the state `lesser`. Each state covers itself.
    ///
    /// # Panics
    /// Panics if a multiset is unknown.
    #[inline]
    pub fn covers(&self, greater: &[u32], lesser: &[u32]) -> bool {
        izip!(greater, lesser, &self.word_orders).all(|(&greater, &lesser, &order)| {
            if greater == lesser {
                return true;
            }
            match order {
                WordOrder::Equal => false,
                WordOrder::More(kind) | WordOrder::Joined(kind) => {
                    self.includes(kind, greater, lesser)
                }
                WordOrder::Fewer(kind) => self.includes(kind, lesser, greater),
                WordOrder::Ignored => true,
            }
        })
    }

    /// Whether the multiset `superset` has at least as many copies of each member as `subset`.
    #[inline]
    fn includes(&self, kind: u32, superset: u32, subset: u32) -> bool {
        let members = |word| {
            let definition = self.definition(kind, word);
            definition.expect("internal error: a multiset without a definition").members()
        };

        // Both lists are sorted, so one pass over each is enough.
        let mut available = members(superset).iter();
        for &[member, needed] in members(subset) {
            match available.find(|&&[candidate, _]| candidate >= member) {
                Some(&[candidate, count]) if candidate == member && count >= needed => {}
                _ => return false,
            }
        }
        true
    }

    /// Whether states are ever joined.
    pub(crate) fn has_joins(&self) -> bool {
        self.word_orders.iter().any(|order| matches!(order, WordOrder::Joined(_)))
    }

    /// Whether two states differ only in words that are joined or ignored.
    pub fn can_join(&self, left: &[u32], right: &[u32]) -> bool {
        izip!(left, right, &self.word_orders).all(|(left, right, order)| {
            left == right || matches!(order, WordOrder::Joined(_) | WordOrder::Ignored)
        })
    }
}
