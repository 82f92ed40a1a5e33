//! Colors, by which [symmetry reduction](super::renaming) sorts interchangeable values.
//!
//! The *color* of a value is a hash of everything that a state says about it, in which the names of
//! all interchangeable values are hidden. This is one round of color refinement, as in algorithms
//! for graph isomorphism. For example, if `a` and `b` are interchangeable, `voted(#a, b)` adds "I
//! have voted for another one" to the color of `a`, and "another one has voted for me" to that of
//! `b`. Renaming a state therefore permutes the colors along with the values.
//!
//! A color is a sum with a term for each occurrence of the value, so the share of each word of a
//! state (the number of one local state or buffer, for example) can be cached, and so can that of
//! each set in a local state. A collision of hashes can only make the reduction less effective.

use dedalus::program::{NodeId, Value};
use dedalus::value::CompoundShape;
use rustc_hash::FxHashMap;
use search::words::map_growth;
use stepper::Inline;
use stepper::eval::store::{EMPTY_SET, SetId};
use stepper::system::asynchronous::parts::{Parts, StateItem, StatePart};

/// Each occurrence adds this to a color, along with a much smaller hash. Values are thus sorted by
/// how often they occur, for example in messages, before their other differences count.
const OCCURRENCE_WEIGHT: u64 = 1 << 48;

/// The size of that hash.
const OCCURRENCE_HASH_BITS: u32 = 40;

// Seeds that keep the hashes of different kinds of values apart.
const SUBJECT_SEED: u64 = 1;
const CLASS_SEED: u64 = 2;
const CONSTANT_SEED: u64 = 3;
const GROUP_SEED: u64 = 4;
const COMPOUND_SEED: u64 = 5;

/// What one word of a state adds to the color of one value.
#[derive(Debug, Clone, Copy)]
pub(super) struct ColorShare {
    /// The value, as [`Palette::index_of`] numbers it.
    pub index: u32,
    pub color: u64,
}

#[derive(Debug, Clone, Copy)]
struct Member {
    index: u32,
    class: u32,
}

/// Numbers the interchangeable values, and computes their colors.
#[derive(Debug)]
pub(super) struct Palette {
    members: FxHashMap<Value, Member>,
    /// What each set of facts adds to the colors if this node carries it.
    shares_of_sets: FxHashMap<(NodeId, SetId), Box<[ColorShare]>>,
}

impl Palette {
    /// Creates a palette for disjoint classes of interchangeable values.
    pub(super) fn new(classes: &[Vec<Value>]) -> Self {
        let mut members = FxHashMap::default();
        for (class, values) in (0..).zip(classes) {
            for &value in values {
                let index = members.len() as u32;
                members.insert(value, Member { index, class });
            }
        }
        Palette { members, shares_of_sets: FxHashMap::default() }
    }

    /// Returns the index of a value in the concatenation of the classes, if it is in one.
    pub(super) fn index_of(&self, value: Value) -> Option<u32> {
        self.members.get(&value).map(|member| member.index)
    }

    /// Returns what a word of a state adds to the colors of the values that occur in it.
    pub(super) fn color_shares(
        &mut self,
        system: &dyn Parts,
        part: StatePart,
        word: u32,
    ) -> Box<[ColorShare]> {
        let mut shares = Inline::new();
        system.visit(part, word, &mut |item| self.add_item(&mut shares, system, part, item));
        let StatePart::Local(node) = part else { return shares[..].into() };

        for &set in system.carried(node, word).iter().filter(|&&set| set != EMPTY_SET) {
            for &share in self.shares_of_set(system, node, set) {
                add_share(&mut shares, share);
            }
        }
        shares[..].into()
    }

    fn shares_of_set(&mut self, system: &dyn Parts, node: NodeId, set: SetId) -> &[ColorShare] {
        if !self.shares_of_sets.contains_key(&(node, set)) {
            let mut shares = Inline::new();
            let part = StatePart::Local(node);
            system.visit_set(node, set, &mut |item| self.add_item(&mut shares, system, part, item));
            self.shares_of_sets.insert((node, set), shares[..].into());
        }
        &self.shares_of_sets[&(node, set)]
    }

    /// The number of bytes that the palette may allocate at its next growth.
    pub(super) fn growth(&self) -> usize {
        map_growth(&self.shares_of_sets)
    }

    /// Adds an occurrence for each interchangeable value in an item.
    fn add_item(
        &self,
        shares: &mut Inline<ColorShare>,
        system: &dyn Parts,
        part: StatePart,
        item: StateItem<'_>,
    ) {
        // The location and the sender count like further columns of the fact.
        let nodes = item.node.into_iter().chain(item.sender);
        let mut row = Inline::from_iter(nodes.map(|node| system.program().nodes[node]));
        if let Some(fact) = item.fact {
            row.extend(&fact.values);
        }

        let seed = hash_without_values(part, &item);
        let mut worklist = row.clone();
        while let Some(subject) = worklist.pop() {
            if let Some(compound) = subject.compound() {
                worklist.extend(compound.parts());
            } else if let Some(index) = self.index_of(subject) {
                let color = occurrence_color(self.hash_sequence(seed, &row, subject));
                add_share(shares, ColorShare { index, color });
            }
        }
    }

    fn hash_sequence(&self, seed: u64, values: &[Value], subject: Value) -> u64 {
        values.iter().fold(seed, |hash, &value| mix(hash, self.hash_value(value, subject)))
    }

    /// Hashes a value from the viewpoint of `subject`, which recognizes itself, but knows other
    /// interchangeable values only by their classes.
    fn hash_value(&self, value: Value, subject: Value) -> u64 {
        let Some(compound) = value.compound() else {
            return match self.members.get(&value) {
                Some(_) if value == subject => SUBJECT_SEED,
                Some(member) => mix(CLASS_SEED, member.class.into()),
                None => mix(CONSTANT_SEED, value.hash_word()),
            };
        };

        // The order of the elements of a set or the entries of a map depends on names, so their
        // hashes are added up. Order counts only within a tuple, or within a key and its value.
        let group_size = match compound.shape() {
            CompoundShape::Tuple => compound.parts().len().max(1),
            CompoundShape::Set => 1,
            CompoundShape::Map => 2,
        };
        compound
            .parts()
            .chunks(group_size)
            .map(|group| self.hash_sequence(GROUP_SEED, group, subject))
            .fold(COMPOUND_SEED, u64::wrapping_add)
    }
}

/// Hashes the parts of an item that no renaming changes.
fn hash_without_values(part: StatePart, item: &StateItem<'_>) -> u64 {
    let part_tag = match part {
        StatePart::Snapshot(_) => 1,
        _ => 0,
    };
    let relation_tag = item.fact.map_or(0, |fact| fact.relation.0 + 1);
    mix(mix(part_tag, relation_tag.into()), item.amount.into())
}

fn occurrence_color(hash: u64) -> u64 {
    OCCURRENCE_WEIGHT + (hash >> (u64::BITS - OCCURRENCE_HASH_BITS))
}

fn add_share(shares: &mut Inline<ColorShare>, added: ColorShare) {
    match shares.iter_mut().find(|share| share.index == added.index) {
        Some(share) => share.color = share.color.wrapping_add(added.color),
        None => shares.push(added),
    }
}

/// Mixes a word into a hash, by multiplying and folding the two halves of the product.
fn mix(hash: u64, word: u64) -> u64 {
    const PI_DIGITS: u64 = 0x243f_6a88_85a3_08d3;
    const GOLDEN_RATIO_DIGITS: u128 = 0x9e37_79b9_7f4a_7c15;
    let product = u128::from(hash ^ word ^ PI_DIGITS) * GOLDEN_RATIO_DIGITS;
    (product >> 64) as u64 ^ product as u64
}
