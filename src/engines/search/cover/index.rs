//! An index of states by their signatures, which finds the few that can cover a given state or be
//! covered by it. A *signature* is a set of bits, and a state can cover (subsume) another only if
//! it has all the bits of the other.
//!
//! It is a signature tree (Deppisch, *S-tree: a dynamic balanced signature index for office
//! retrieval*, SIGIR 1986): each branch knows which bits some or all of its members have, so a
//! search for supersets or subsets skips most branches. Most classes have so few states that their
//! index is a single leaf.

use serde::{Deserialize, Serialize};

/// The 128-bit signature in a [`StateDigest`](super::StateDigest). Two halves need less padding
/// than `u128`.
pub(super) type Signature = [u64; 2];

/// The signature that every signature includes.
pub(super) const NO_BITS: Signature = [0; 2];
const ALL_BITS: Signature = [u64::MAX; 2];

/// A leaf is split at each multiple of this size, unless all its members have the same signature.
const LEAF_SIZE: usize = 32;

/// A set of states with their signatures. Every level tests another bit, so the depth is at
/// most 128.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum SignatureTree {
    /// The members, oldest first.
    Leaf(Vec<SignatureEntry>),
    Branch(Box<SignatureBranch>),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SignatureEntry {
    signature: Signature,
    /// The index of the state in its shard.
    slot: u32,
}

/// An inner node, which divides its members by one bit of their signatures.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SignatureBranch {
    bit: usize,
    /// Indexed by the value of that bit.
    children: [Child; 2],
}

/// A subtree, with bounds on all signatures that were ever inserted into it. Removing a member
/// leaves the bounds valid, although less tight.
#[derive(Debug, Serialize, Deserialize)]
struct Child {
    tree: SignatureTree,
    union: Signature,
    intersection: Signature,
}

impl Child {
    fn new() -> Self {
        Child { tree: SignatureTree::new(), union: NO_BITS, intersection: ALL_BITS }
    }

    fn insert(&mut self, signature: Signature, slot: u32) {
        for (half, bits) in signature.into_iter().enumerate() {
            self.union[half] |= bits;
            self.intersection[half] &= bits;
        }
        self.tree.insert(signature, slot);
    }
}

fn includes(superset: Signature, subset: Signature) -> bool {
    let missing_bits = (subset[0] & !superset[0]) | (subset[1] & !superset[1]);
    missing_bits == 0
}

/// Returns 1 if `signature` has this bit, and 0 otherwise.
fn bit_value(signature: Signature, bit: usize) -> usize {
    (signature[bit / 64] >> (bit % 64)) as usize & 1
}

/// Returns the bit that divides `members` most evenly, unless all have the same signature.
fn dividing_bit(members: &[SignatureEntry]) -> Option<usize> {
    let count_members_with =
        |bit| -> usize { members.iter().map(|member| bit_value(member.signature, bit)).sum() };
    let (bit, _) = (0..128)
        .map(|bit| (bit, count_members_with(bit)))
        .filter(|&(_, count)| 0 < count && count < members.len())
        .min_by_key(|(_, count)| count.abs_diff(members.len() / 2))?;
    Some(bit)
}

impl SignatureTree {
    pub(super) fn new() -> Self {
        Self::Leaf(Vec::with_capacity(1))
    }

    pub(super) fn insert(&mut self, signature: Signature, slot: u32) {
        match self {
            Self::Leaf(members) => {
                members.push(SignatureEntry { signature, slot });
                if members.len().is_multiple_of(LEAF_SIZE)
                    && let Some(bit) = dividing_bit(members)
                {
                    *self = Self::split(members, bit);
                }
            }
            Self::Branch(branch) => {
                branch.children[bit_value(signature, branch.bit)].insert(signature, slot);
            }
        }
    }

    /// Returns a branch that divides the members of a leaf by `bit`.
    fn split(members: &[SignatureEntry], bit: usize) -> Self {
        let children = [Child::new(), Child::new()];
        let mut tree = Self::Branch(Box::new(SignatureBranch { bit, children }));
        for member in members {
            tree.insert(member.signature, member.slot);
        }
        tree
    }

    /// Returns a slot whose signature includes `query`, and for which `accept` returns true.
    pub(super) fn find_superset(
        &self,
        query: Signature,
        accept: &impl Fn(u32) -> bool,
    ) -> Option<u32> {
        match self {
            Self::Leaf(members) => members
                .iter()
                .rfind(|member| includes(member.signature, query) && accept(member.slot))
                .map(|member| member.slot),
            Self::Branch(branch) => branch
                .children
                .iter()
                .filter(|child| includes(child.union, query))
                .find_map(|child| child.tree.find_superset(query, accept)),
        }
    }

    /// Calls `should_remove` once for each slot whose signature is included in `query`, and removes
    /// those for which it returns true.
    pub(super) fn remove_subsets(
        &mut self,
        query: Signature,
        should_remove: &mut impl FnMut(u32) -> bool,
    ) {
        match self {
            Self::Leaf(members) => members.retain(|member| {
                let is_removed = includes(query, member.signature) && should_remove(member.slot);
                !is_removed
            }),
            Self::Branch(branch) => {
                for child in &mut branch.children {
                    if includes(query, child.intersection) {
                        child.tree.remove_subsets(query, should_remove);
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_index_agrees_with_a_list(
            sets in prop::collection::vec([0..256u64, 0..256u64], 0..600)
        ) {
            let mut index = SignatureTree::new();
            let mut list: Vec<u32> = Vec::new();
            for (slot, &bits) in (0..).zip(&sets) {
                let is_even = |other: u32| other.is_multiple_of(2);
                let is_superset = |other: u32| includes(sets[other as usize], bits);
                let has_superset = list.iter().any(|&other| is_even(other) && is_superset(other));
                prop_assert_eq!(index.find_superset(bits, &is_even).is_some(), has_superset);

                let mut removed = Vec::new();
                index.remove_subsets(bits, &mut |other| {
                    removed.push(other);
                    true
                });
                removed.sort_unstable();
                let subsets: Vec<u32> =
                    list.extract_if(.., |other| includes(bits, sets[*other as usize])).collect();
                prop_assert_eq!(removed, subsets);

                index.insert(bits, slot);
                list.push(slot);
            }
        }
    }
}
