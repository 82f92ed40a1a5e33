//! Sorts: the classes of slots whose values can be tested for equality.
//!
//! A *slot* is a place that holds values, such as a column, a variable, or the first field of the
//! tuples in another slot. Sorts are found by unification, as in Steensgaard, *Points-to analysis
//! in almost linear time* (POPL 1996, <https://doi.org/10.1145/237721.237727>). Uniting too much is
//! sound, and only costs cases.
//!
//! We also remember in which direction values flow, because types need that: if `reply` holds
//! either a balance or `refused`, the two columns have one sort, but the balance is still an
//! integer.

use petgraph::unionfind::UnionFind;
use std::collections::{BTreeMap, BTreeSet};

/// Identifies a slot. A sort is identified by one of its slots.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot(usize);

/// A position inside a tuple, a set or a map.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    /// The field with this index. Tuples of all lengths share it, because they can be ordered.
    Field(usize),
    /// An element of a set, or a key of a map.
    Member,
    /// A value of a map.
    Value,
}

impl Part {
    /// Returns the position of the entry with this index in [`dedalus::value::Compound::parts`].
    pub fn at(shape: dedalus::value::CompoundShape, index: usize) -> Part {
        use dedalus::value::CompoundShape::{Map, Set, Tuple};
        match shape {
            Tuple => Part::Field(index),
            Map if index % 2 == 1 => Part::Value,
            Set | Map => Part::Member,
        }
    }
}

#[derive(Debug)]
pub(super) struct Sorts {
    classes: UnionFind<usize>,
    /// For each sort, the slots of the parts of its values.
    parts: Vec<BTreeMap<Part, Slot>>,
    /// For each slot, the slots into which its values flow.
    targets: Vec<Vec<Slot>>,
    /// For each slot, the slots from which its values flow.
    sources: Vec<Vec<Slot>>,
}

impl Default for Sorts {
    fn default() -> Self {
        let classes = UnionFind::new_empty();
        Sorts { classes, parts: Vec::new(), targets: Vec::new(), sources: Vec::new() }
    }
}

impl Sorts {
    pub fn new_slot(&mut self) -> Slot {
        self.parts.push(BTreeMap::new());
        self.targets.push(Vec::new());
        self.sources.push(Vec::new());
        Slot(self.classes.new_set())
    }

    pub fn sort(&self, slot: Slot) -> Slot {
        Slot(self.classes.find(slot.0))
    }

    /// Returns the slot for a part of the values in `slot`, or `None` if none can have that part.
    pub fn existing_part(&self, slot: Slot, part: Part) -> Option<Slot> {
        self.parts[self.sort(slot).0].get(&part).copied()
    }

    /// Returns the slot for a part of the values in `slot`, which is created on first use.
    pub fn part(&mut self, slot: Slot, part: Part) -> Slot {
        self.existing_part(slot, part).unwrap_or_else(|| {
            let inner = self.new_slot();
            let Slot(sort) = self.sort(slot);
            self.parts[sort].insert(part, inner);
            inner
        })
    }

    /// Records that values are copied from one slot to another.
    pub fn flow(&mut self, from: Slot, to: Slot) {
        self.add_edge(from, to);
        self.unite(from, to);
    }

    fn add_edge(&mut self, from: Slot, to: Slot) {
        self.targets[from.0].push(to);
        self.sources[to.0].push(from);
    }

    /// Records that the values of two slots can be tested for equality, and so can their parts.
    pub fn unite(&mut self, left: Slot, right: Slot) {
        let mut pending = vec![(left, right)];
        while let Some((left, right)) = pending.pop() {
            let Slot(left) = self.sort(left);
            let Slot(right) = self.sort(right);
            if !self.classes.union(left, right) {
                continue;
            }

            let mut parts = std::mem::take(&mut self.parts[left]);
            for (part, inner) in std::mem::take(&mut self.parts[right]) {
                if let Some(other) = parts.insert(part, inner) {
                    // Inside compound values, we do not track the direction.
                    self.add_edge(inner, other);
                    self.add_edge(other, inner);
                    pending.push((inner, other));
                }
            }
            self.parts[self.classes.find(left)] = parts;
        }
    }

    /// Returns the sort of a slot, and those of its parts at any depth.
    pub fn with_inner_sorts(&self, slot: Slot) -> BTreeSet<Slot> {
        let mut sorts = BTreeSet::new();
        let mut pending = vec![slot];
        while let Some(slot) = pending.pop() {
            let sort = self.sort(slot);
            if sorts.insert(sort) {
                pending.extend(self.parts[sort.0].values());
            }
        }
        sorts
    }

    /// Returns the slots from which values are copied directly into this one.
    pub fn sources(&self, slot: Slot) -> &[Slot] {
        &self.sources[slot.0]
    }

    /// Returns these slots, and all into which their values can flow.
    pub fn downstream(&self, slots: impl IntoIterator<Item = Slot>) -> BTreeSet<Slot> {
        let mut reached = BTreeSet::new();
        let mut pending = Vec::from_iter(slots);
        while let Some(slot) = pending.pop() {
            if reached.insert(slot) {
                pending.extend(&self.targets[slot.0]);
            }
        }
        reached
    }
}
