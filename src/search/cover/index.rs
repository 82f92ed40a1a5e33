//! An index of states by their bits, which finds the few that can cover a given state or be covered
//! by it.
//!
//! It is a signature tree (Deppisch, *S-tree*, 1986): each branch knows which bits some or all of
//! its members have, so a search for supersets or subsets skips most branches. Most classes have so
//! few states that their index is a single leaf.

use serde::{Deserialize, Serialize};

/// The bits of a [`Digest`](super::Digest). Two words need less padding than one wide integer.
pub type Bits = [u64; 2];

/// A leaf is split at each multiple of this size, unless all its members have the same bits.
const LEAF: usize = 32;

/// A set of slots, each with its bits. Every level tests another bit, so the depth is at most 128.
#[derive(Debug, Serialize, Deserialize)]
pub enum Index {
    /// The members, oldest first.
    Leaf(Vec<(Bits, u32)>),
    Branch(Box<Branch>),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Branch {
    /// The members without this bit, and those with it.
    bit: usize,
    children: [Index; 2],
    /// For each child, at least the bits that some member has, and at most those that all have.
    some: [Bits; 2],
    all: [Bits; 2],
}

fn includes(more: Bits, fewer: Bits) -> bool {
    (fewer[0] & !more[0]) | (fewer[1] & !more[1]) == 0
}

fn side(bits: Bits, bit: usize) -> usize {
    (bits[bit / 64] >> (bit % 64)) as usize & 1
}

/// Returns the bit that divides members most evenly, unless all have the same bits.
fn dividing_bit(members: &[(Bits, u32)]) -> Option<usize> {
    let counts =
        (0..128).map(|bit| (bit, members.iter().map(|member| side(member.0, bit)).sum::<usize>()));
    let dividing = counts.filter(|(_, count)| (1..members.len()).contains(count));
    dividing.min_by_key(|(_, count)| count.abs_diff(members.len() / 2)).map(|(bit, _)| bit)
}

impl Index {
    pub fn new() -> Self {
        Index::Leaf(Vec::with_capacity(1))
    }

    pub fn insert(&mut self, bits: Bits, slot: u32) {
        match self {
            Index::Leaf(members) => {
                members.push((bits, slot));
                if members.len().is_multiple_of(LEAF)
                    && let Some(bit) = dividing_bit(members)
                {
                    let members = std::mem::take(members);
                    let children = [Index::new(), Index::new()];
                    *self = Index::Branch(Box::new(Branch {
                        bit,
                        children,
                        some: [[0; 2]; 2],
                        all: [[!0; 2]; 2],
                    }));
                    for (bits, slot) in members {
                        self.insert(bits, slot);
                    }
                }
            }
            Index::Branch(branch) => {
                let side = side(bits, branch.bit);
                branch.some[side] = [0, 1].map(|at| branch.some[side][at] | bits[at]);
                branch.all[side] = [0, 1].map(|at| branch.all[side][at] & bits[at]);
                branch.children[side].insert(bits, slot);
            }
        }
    }

    /// Returns a member that has all of `bits`, and passes a test.
    pub fn find_superset(&self, bits: Bits, test: &impl Fn(u32) -> bool) -> Option<u32> {
        match self {
            Index::Leaf(members) => members
                .iter()
                .rfind(|&&(own, slot)| includes(own, bits) && test(slot))
                .map(|found| found.1),
            Index::Branch(branch) => {
                let mut sides = (0..2).filter(|&side| includes(branch.some[side], bits));
                sides.find_map(|side| branch.children[side].find_superset(bits, test))
            }
        }
    }

    /// Removes the members that have only some of `bits`, and pass a test.
    pub fn remove_subsets(&mut self, bits: Bits, test: &mut impl FnMut(u32) -> bool) {
        match self {
            Index::Leaf(members) => {
                members.retain(|&(own, slot)| !(includes(bits, own) && test(slot)))
            }
            Index::Branch(branch) => {
                for side in (0..2).filter(|&side| includes(bits, branch.all[side])) {
                    branch.children[side].remove_subsets(bits, test);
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
        fn the_index_agrees_with_a_list(sets in prop::collection::vec([0..256u64, 0..256u64], 0..600)) {
            let mut index = Index::new();
            let mut list: Vec<u32> = Vec::new();
            for (slot, &bits) in (0..).zip(&sets) {
                let is_even = |other: u32| other.is_multiple_of(2);
                let has_superset = list.iter().any(|&other| is_even(other) && includes(sets[other as usize], bits));
                prop_assert_eq!(index.find_superset(bits, &is_even).is_some(), has_superset);
                let mut removed = Vec::new();
                index.remove_subsets(bits, &mut |other| {
                    removed.push(other);
                    true
                });
                removed.sort_unstable();
                let subsets: Vec<u32> = list.extract_if(.., |other| includes(bits, sets[*other as usize])).collect();
                prop_assert_eq!(removed, subsets);
                index.insert(bits, slot);
                list.push(slot);
            }
        }
    }
}
