//! The abstract domain of the [dataflow analysis](super::flow): which classes of symbols can occur
//! in which parts of a value.
//!
//! Keeping the parts apart matters for values such as the ballot `(3, a)`. A rule may order its
//! first field without breaking the symmetry of the nodes, which occur only in the second.

use dedalus::lattice::Lattice;
use dedalus::value::CompoundShape;

/// A set of classes of symbols, in which bit i stands for the class with index i.
pub(super) type ClassSet = u64;

pub(super) const NO_CLASSES: ClassSet = 0;
pub(super) const ALL_CLASSES: ClassSet = ClassSet::MAX;

/// The maximum number of classes that the analysis can track.
pub(super) const MAX_CLASSES: usize = ClassSet::BITS as usize;

/// Returns the set that has only the class with this index.
pub(super) fn single_class(index: usize) -> ClassSet {
    1 << index
}

/// The index of the part that stands for all elements of a set, or all keys of a map.
pub(super) const MEMBERS: usize = 0;

/// The index of the part that stands for all values of a map.
pub(super) const MAP_VALUES: usize = 1;

/// The index of the part for the first field of a tuple, which the other fields follow.
pub(super) const FIRST_FIELD: usize = 2;

// Parts beyond these limits are merged into the value around them, which keeps the domain finite.
const MAX_PARTS: usize = 10;
const MAX_DEPTH: usize = 3;

/// Which classes can occur in which parts of a value. The default has no class at all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct AbstractValue {
    /// The classes whose symbols can be the value itself, or occur anywhere in it.
    anywhere: ClassSet,
    /// What each part can contain in addition.
    parts: Vec<AbstractValue>,
}

impl AbstractValue {
    /// Describes a value that can have symbols of these classes anywhere.
    pub(super) fn containing(classes: ClassSet) -> Self {
        AbstractValue { anywhere: classes, parts: Vec::new() }
    }

    /// Describes a tuple, a set or a map with these items. In a map, keys and values alternate.
    pub(super) fn compound(shape: CompoundShape, items: impl IntoIterator<Item = Self>) -> Self {
        let mut compound = Self::default();
        for (position, item) in items.into_iter().enumerate() {
            let index = match shape {
                CompoundShape::Tuple => FIRST_FIELD + position,
                CompoundShape::Map if position % 2 == 1 => MAP_VALUES,
                CompoundShape::Set | CompoundShape::Map => MEMBERS,
            };
            compound.join_part(index, &item, MAX_DEPTH);
        }
        compound
    }

    /// Returns the classes that can occur somewhere in the value.
    pub(super) fn classes(&self) -> ClassSet {
        self.parts.iter().fold(self.anywhere, |classes, part| classes | part.classes())
    }

    /// Describes one part of the value, such as its [`MEMBERS`].
    pub(super) fn part(&self, index: usize) -> Self {
        let mut part = self.parts.get(index).cloned().unwrap_or_default();
        part.anywhere |= self.anywhere;
        part
    }

    /// Extends `self` to also describe the values of `other`. Returns whether it has grown.
    pub(super) fn join(&mut self, other: &Self) -> bool {
        self.join_to_depth(other, MAX_DEPTH)
    }

    /// Like [`Self::join`], but keeps only `depth` levels of parts apart.
    fn join_to_depth(&mut self, other: &Self, depth: usize) -> bool {
        let mut has_grown = self.add_anywhere(other.anywhere);
        for (index, part) in other.parts.iter().enumerate() {
            if self.join_part(index, part, depth) {
                has_grown = true;
            }
        }
        has_grown
    }

    fn join_part(&mut self, index: usize, part: &Self, depth: usize) -> bool {
        if depth == 0 || index >= MAX_PARTS {
            return self.add_anywhere(part.classes());
        }
        if self.parts.len() <= index {
            self.parts.resize(index + 1, Self::default());
        }
        self.parts[index].join_to_depth(part, depth - 1)
    }

    fn add_anywhere(&mut self, classes: ClassSet) -> bool {
        let before = self.anywhere;
        self.anywhere |= classes;
        self.anywhere != before
    }

    /// Describes the values that fit both `self` and `other`.
    pub(super) fn meet(&self, other: &Self) -> Self {
        let indices = 0..self.parts.len().max(other.parts.len());
        let parts = indices.map(|index| self.part(index).meet(&other.part(index))).collect();
        AbstractValue { anywhere: self.anywhere & other.anywhere, parts }
    }

    /// Returns the classes whose members a lattice can tell apart when it merges such values.
    pub(super) fn distinguished_by(&self, lattice: &Lattice) -> ClassSet {
        match lattice {
            // These compare values only for equality, with each other or with named symbols.
            Lattice::Set | Lattice::Bool(_) | Lattice::Finite(_) => NO_CLASSES,
            Lattice::Map(values) => self.part(MAP_VALUES).distinguished_by(values),
            Lattice::Record(fields) => {
                let mut classes = NO_CLASSES;
                for (index, field) in (FIRST_FIELD..).zip(fields) {
                    classes |= self.part(index).distinguished_by(field);
                }
                classes
            }
            Lattice::Max | Lattice::Min | Lattice::Dom(_) | Lattice::UserDefined(_) => {
                self.classes()
            }
        }
    }
}
