//! Sorts: the classes of slots whose values can be tested for equality.
//!
//! They are found by [unification](dedalus::sorts). Uniting too much is sound, and only costs
//! cases.
//!
//! We also remember in which direction values flow, because types need that: if `reply` holds
//! either a balance or `refused`, the two columns have one sort, but the balance is still an
//! integer.

use dedalus::graph::reachable;
use dedalus::sorts::Unifier;
use std::collections::BTreeSet;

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
    pub(crate) fn at(shape: dedalus::value::CompoundShape, index: usize) -> Part {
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
    classes: Unifier<Part, ()>,
    /// For each slot, the slots into which its values flow.
    targets: Vec<Vec<Slot>>,
    /// For each slot, the slots from which its values flow.
    sources: Vec<Vec<Slot>>,
}

impl Default for Sorts {
    fn default() -> Self {
        Sorts { classes: Unifier::with_slots(0), targets: Vec::new(), sources: Vec::new() }
    }
}

impl Sorts {
    pub(crate) fn new_slot(&mut self) -> Slot {
        self.targets.push(Vec::new());
        self.sources.push(Vec::new());
        Slot(self.classes.new_slot())
    }

    pub(crate) fn sort(&self, slot: Slot) -> Slot {
        Slot(self.classes.sort(slot.0))
    }

    /// Returns the slot for a part of the values in `slot`, or `None` if none can have that part.
    pub(crate) fn existing_part(&self, slot: Slot, part: Part) -> Option<Slot> {
        self.classes.parts(slot.0).get(&part).copied().map(Slot)
    }

    /// Returns the slot for a part of the values in `slot`, which is created on first use.
    pub(crate) fn part(&mut self, slot: Slot, part: Part) -> Slot {
        self.existing_part(slot, part).unwrap_or_else(|| {
            let inner = self.new_slot();
            Slot(self.classes.part_or(slot.0, part, inner.0))
        })
    }

    /// Records that values are copied from one slot to another.
    pub(crate) fn flow(&mut self, from: Slot, to: Slot) {
        self.add_edge(from, to);
        self.unite(from, to);
    }

    fn add_edge(&mut self, from: Slot, to: Slot) {
        self.targets[from.0].push(to);
        self.sources[to.0].push(from);
    }

    /// Records that the values of two slots can be tested for equality, and so can their parts.
    pub(crate) fn unite(&mut self, left: Slot, right: Slot) {
        for (inner, other) in self.classes.unify(left.0, right.0) {
            // Inside compound values, we do not track the direction.
            self.add_edge(Slot(inner), Slot(other));
            self.add_edge(Slot(other), Slot(inner));
        }
    }

    /// Returns the sort of a slot, and those of its parts at any depth.
    pub(crate) fn with_inner_sorts(&self, slot: Slot) -> BTreeSet<Slot> {
        reachable([self.sort(slot)], |sort| {
            self.classes.parts(sort.0).values().map(|&inner| self.sort(Slot(inner)))
        })
    }

    /// Returns the slots from which values are copied directly into this one.
    pub(crate) fn sources(&self, slot: Slot) -> &[Slot] {
        &self.sources[slot.0]
    }

    /// Returns these slots, and all into which their values can flow.
    pub(crate) fn downstream(&self, slots: impl IntoIterator<Item = Slot>) -> BTreeSet<Slot> {
        reachable(slots, |slot| self.targets[slot.0].iter().copied())
    }
}
