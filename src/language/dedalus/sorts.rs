//! Infers sorts by unification, since Dedalus has no types.
//!
//! A *slot* is anything that holds values, such as a column, a variable, or the first field of the
//! tuples in another slot. Slots that exchange or compare values have the same *sort*, and then so
//! have their parts. See Steensgaard, *Points-to analysis in almost linear time* (POPL 1996,
//! <https://doi.org/10.1145/237721.237727>).

use petgraph::unionfind::UnionFind;
use std::collections::BTreeMap;

/// What a caller records about each sort, such as whether rules order its values.
pub trait SortFacts: Default {
    /// Adds what is known about a sort that turns out to be the same.
    fn absorb(&mut self, other: Self);
}

impl SortFacts for () {
    fn absorb(&mut self, (): ()) {}
}

/// Slots, numbered from 0, with their sorts. A `Part` names a place inside compound values.
///
/// ```
/// let mut sorts = dedalus::sorts::Unifier::<&str, ()>::with_slots(4);
/// sorts.part_or(0, "element", 2);
/// sorts.part_or(1, "element", 3);
/// sorts.unify(0, 1);
/// assert_eq!(sorts.sort(3), 2);
/// ```
#[derive(Debug)]
pub struct Unifier<Part, Facts> {
    sets: UnionFind<usize>,
    /// For each representative in `sets`, the least slot of its set.
    least: Vec<usize>,
    // Both are indexed by sort.
    parts: Vec<BTreeMap<Part, usize>>,
    facts: Vec<Facts>,
}

impl<Part: Ord, Facts: SortFacts> Unifier<Part, Facts> {
    /// Creates this many unrelated slots.
    pub fn with_slots(count: usize) -> Self {
        Unifier {
            sets: UnionFind::new(count),
            least: (0..count).collect(),
            parts: (0..count).map(|_| BTreeMap::new()).collect(),
            facts: (0..count).map(|_| Facts::default()).collect(),
        }
    }

    /// Adds a slot about which nothing is known yet.
    pub fn new_slot(&mut self) -> usize {
        self.least.push(self.least.len());
        self.parts.push(BTreeMap::new());
        self.facts.push(Facts::default());
        self.sets.new_set()
    }

    /// Returns the sort of a slot, which is identified by its least slot.
    pub fn sort(&self, slot: usize) -> usize {
        self.least[self.sets.find(slot)]
    }

    /// Iterates over all sorts.
    pub fn sorts(&self) -> impl Iterator<Item = usize> {
        (0..self.least.len()).filter(|&slot| self.sort(slot) == slot)
    }

    /// Returns what is known about the sort of a slot.
    pub fn facts(&self, slot: usize) -> &Facts {
        &self.facts[self.sort(slot)]
    }

    /// Like [`Self::facts`], for adding to them.
    pub fn facts_mut(&mut self, slot: usize) -> &mut Facts {
        let sort = self.sort(slot);
        &mut self.facts[sort]
    }

    /// Returns the slots inside the values of a slot.
    pub fn parts(&self, slot: usize) -> &BTreeMap<Part, usize> {
        &self.parts[self.sort(slot)]
    }

    /// Returns the slot for a part of the values in `slot`. If there is none yet, it is `unused`.
    pub fn part_or(&mut self, slot: usize, part: Part, unused: usize) -> usize {
        let sort = self.sort(slot);
        *self.parts[sort].entry(part).or_insert(unused)
    }

    /// Gives two slots the same sort. Returns the pairs of parts, at any depth, that this unifies
    /// too.
    pub fn unify(&mut self, left: usize, right: usize) -> Vec<(usize, usize)> {
        let mut unified_parts = Vec::new();
        let mut worklist = vec![(left, right)];
        while let Some((left, right)) = worklist.pop() {
            let kept = self.sort(left).min(self.sort(right));
            let absorbed = self.sort(left).max(self.sort(right));
            if kept == absorbed {
                continue;
            }
            self.sets.union(kept, absorbed);
            self.least[self.sets.find(kept)] = kept;

            let facts = std::mem::take(&mut self.facts[absorbed]);
            self.facts[kept].absorb(facts);
            for (part, inner) in std::mem::take(&mut self.parts[absorbed]) {
                let counterpart = self.part_or(kept, part, inner);
                if counterpart != inner {
                    worklist.push((counterpart, inner));
                    unified_parts.push((counterpart, inner));
                }
            }
        }
        unified_parts
    }
}
