//! The facts of the step that is being evaluated, with hash indexes for joins.
//!
//! The *extent* of a relation is the list of its facts, in the order of derivation. An extent only
//! grows while its fixpoint is computed, so a range of positions can serve as a semi-naive delta.
//! Indexes are lazy: a lookup first adds the rows that its index has not seen yet.
//!
//! The relations that the rules only read are *loaded* as a whole, and stay until they are
//! replaced. Those that the rules derive are the *heads*.

use super::{FactId, FactTable, HASH_SEED, mix};
use dedalus::program::{RelationId, Value};
use rustc_hash::FxHashSet;
use std::ops::Range;

/// Up to this many rows, a linear scan is faster than an index.
const MAX_LINEAR_SCAN: u32 = 12;

const END_OF_CHAIN: u32 = u32::MAX;

/// The facts of the step that is being evaluated.
#[derive(Debug)]
pub(crate) struct StepFacts {
    /// The number of calls of [`Self::begin`].
    epoch: u32,
    /// For each fact, the latest epoch in which it was inserted, or 0. This detects duplicates
    /// without a set that would have to be cleared each time.
    inserted_in: Vec<u32>,
    heads: Vec<RelationId>,
    /// The facts of all heads.
    derived: Vec<FactId>,
    /// Indexed by relation.
    extents: Vec<RelationExtent>,
}

impl StepFacts {
    /// Creates an empty set of facts, given the number of columns of each relation.
    pub(crate) fn new(arities: impl IntoIterator<Item = usize>) -> Self {
        StepFacts {
            epoch: 0,
            inserted_in: Vec::new(),
            heads: Vec::new(),
            derived: Vec::new(),
            extents: arities.into_iter().map(RelationExtent::new).collect(),
        }
    }

    /// Makes sure that a relation has an index on `columns`, and returns its number for
    /// [`Self::look_up`].
    pub(crate) fn declare_index(&mut self, relation: RelationId, columns: &[usize]) -> usize {
        let indexes = &mut self.extents[relation].indexes;
        if let Some(existing) = indexes.iter().position(|index| *index.columns == *columns) {
            return existing;
        }
        indexes.push(HashIndex::new(columns));
        indexes.len() - 1
    }

    /// Makes some relations the heads, and removes their facts.
    pub(crate) fn begin(&mut self, heads: &[RelationId]) {
        self.heads.clear();
        self.heads.extend_from_slice(heads);
        for &head in heads {
            self.extents[head].clear();
        }
        self.derived.clear();

        if self.epoch == u32::MAX {
            self.inserted_in.fill(0);
            self.epoch = 0;
        }
        self.epoch += 1;
    }

    /// Replaces the facts of a relation that is not a head.
    pub(crate) fn load(&mut self, table: &FactTable, relation: RelationId, ids: &[FactId]) {
        let extent = &mut self.extents[relation];
        extent.clear();
        for &id in ids {
            extent.push(id, &table.get(id).values);
        }
    }

    /// Adds a fact to a head, unless it has been added since [`Self::begin`].
    pub(crate) fn insert(&mut self, table: &FactTable, id: FactId) {
        if self.inserted_in.len() <= id.index() {
            self.inserted_in.resize(table.len(), 0);
        }
        if self.inserted_in[id] == self.epoch {
            return;
        }
        self.inserted_in[id] = self.epoch;
        self.derived.push(id);

        let fact = table.get(id);
        self.extents[fact.relation].push(id, &fact.values);
    }

    /// Removes facts of the heads for good. This shifts the positions in their extents.
    pub(crate) fn remove(&mut self, removed: &FxHashSet<FactId>) {
        if removed.is_empty() {
            return;
        }
        self.derived.retain(|id| !removed.contains(id));
        for &head in &self.heads {
            self.extents[head].remove(removed);
        }
    }

    /// The number of facts of all heads.
    pub(crate) fn count(&self) -> usize {
        self.derived.len()
    }

    /// The facts of all heads, sorted.
    pub(crate) fn sorted(&mut self) -> &[FactId] {
        self.derived.sort_unstable();
        &self.derived
    }

    pub(crate) fn extent(&self, relation: RelationId) -> &RelationExtent {
        &self.extents[relation]
    }

    /// Starts a lookup among some `positions` of an extent, which [`RelationExtent::next_match`]
    /// continues. `key` yields the columns of `index`, each with the value to look for.
    pub(crate) fn look_up(
        &mut self,
        relation: RelationId,
        index: Option<usize>,
        positions: Range<u32>,
        mut key: impl Iterator<Item = (usize, Value)> + Clone,
    ) -> ExtentCursor {
        let Range { start, end } = positions;
        match index {
            Some(index) if end - start > MAX_LINEAR_SCAN => {
                let extent = &mut self.extents[relation];
                let hash_index = &mut extent.indexes[index];
                hash_index.catch_up(&extent.rows, extent.arity, extent.ids.len());

                let bucket = hash_index.bucket(key.clone().map(|(_, value)| value));
                let position = hash_index.buckets[bucket];
                let index = Some(index as u32);
                ExtentCursor { position, start, end, index, first_key_column: key.next() }
            }
            _ => ExtentCursor {
                position: start,
                start,
                end,
                index: None,
                first_key_column: key.next(),
            },
        }
    }
}

/// A lookup in progress among the positions `start..end` of an extent. Unlike an iterator, it does
/// not borrow the extent, which may grow in the meantime.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ExtentCursor {
    /// Where the lookup goes on. When following a chain of a hash index, the cursor stays on its
    /// latest match, and lowers `end` so that this row does not match again.
    position: u32,
    start: u32,
    end: u32,
    /// The index whose chain the cursor follows, or `None` for a linear scan.
    index: Option<u32>,
    /// The first column of the key and its value. It is kept here for speed, because most keys have
    /// no other column.
    first_key_column: Option<(usize, Value)>,
}

/// The facts of one relation in the current step.
#[derive(Debug, Clone)]
pub(crate) struct RelationExtent {
    arity: usize,
    ids: Vec<FactId>,
    /// The values of the facts in `ids`, one row after another.
    rows: Vec<Value>,
    indexes: Vec<HashIndex>,
}

impl RelationExtent {
    fn new(arity: usize) -> Self {
        RelationExtent { arity, ids: Vec::new(), rows: Vec::new(), indexes: Vec::new() }
    }

    /// The number of facts.
    pub(crate) fn size(&self) -> u32 {
        self.ids.len() as u32
    }

    /// The values of the fact at a position.
    pub(crate) fn row(&self, position: u32) -> &[Value] {
        let start = position as usize * self.arity;
        &self.rows[start..start + self.arity]
    }

    /// Advances a lookup, and returns the position of its next match. The cursor compares only the
    /// first column of the key, so `rest_matches` must test everything else.
    pub(crate) fn next_match(
        &self,
        cursor: &mut ExtentCursor,
        rest_matches: impl Fn(&[Value]) -> bool,
    ) -> Option<u32> {
        let is_match = |position: u32| {
            let row = self.row(position);
            cursor.first_key_column.is_none_or(|(column, value)| row[column] == value)
                && rest_matches(row)
        };

        match cursor.index {
            None => {
                while cursor.position < cursor.end {
                    let position = cursor.position;
                    cursor.position += 1;
                    if is_match(position) {
                        return Some(position);
                    }
                }
            }
            Some(index) => {
                // A chain lists positions in descending order, so we skip those from `end` on, and
                // stop at the first one below `start`.
                let next_in_chain = &self.indexes[index as usize].next_in_chain;
                while cursor.position != END_OF_CHAIN && cursor.position >= cursor.start {
                    let position = cursor.position;
                    if position < cursor.end && is_match(position) {
                        // The cursor stays on this row, because its successor may have another key,
                        // and would move to another chain if an inner loop made the index grow.
                        cursor.end = position;
                        return Some(position);
                    }
                    cursor.position = next_in_chain[position as usize];
                }
            }
        }
        None
    }

    /// Appends a fact. One with the wrong number of columns is left out, since no atom matches it.
    #[inline]
    fn push(&mut self, id: FactId, values: &[Value]) {
        if values.len() == self.arity {
            self.ids.push(id);
            self.rows.extend_from_slice(values);
        }
    }

    #[inline]
    fn clear(&mut self) {
        self.ids.clear();
        self.rows.clear();
        for index in &mut self.indexes {
            index.clear();
        }
    }

    fn remove(&mut self, removed: &FxHashSet<FactId>) {
        if !self.ids.iter().any(|id| removed.contains(id)) {
            return;
        }

        let mut remaining_rows = Vec::new();
        for (position, id) in (0..).zip(&self.ids) {
            if !removed.contains(id) {
                remaining_rows.extend_from_slice(self.row(position));
            }
        }
        self.rows = remaining_rows;
        self.ids.retain(|id| !removed.contains(id));

        for index in &mut self.indexes {
            index.clear();
        }
    }
}

/// A hash index on some columns of an extent, with separate chaining. A chain links the positions
/// of the rows in one bucket, in descending order.
#[derive(Debug, Clone)]
struct HashIndex {
    columns: Box<[usize]>,
    /// The first position in each chain. Only `buckets[..=mask]` is in use.
    buckets: Vec<u32>,
    /// The number of buckets in use, which is a power of two, minus 1.
    mask: usize,
    /// Has an entry for each row that is indexed so far.
    next_in_chain: Vec<u32>,
}

impl HashIndex {
    fn new(columns: &[usize]) -> Self {
        HashIndex {
            columns: columns.into(),
            buckets: Vec::new(),
            mask: 0,
            next_in_chain: Vec::new(),
        }
    }

    fn clear(&mut self) {
        if !self.next_in_chain.is_empty() {
            self.buckets[..=self.mask].fill(END_OF_CHAIN);
            self.next_in_chain.clear();
        }
    }

    /// Adds the rows that are not indexed yet. If there are more rows than buckets, it rebuilds all
    /// chains, after which each row still leads to all earlier rows with its key.
    #[inline]
    fn catch_up(&mut self, rows: &[Value], arity: usize, row_count: usize) {
        if self.next_in_chain.len() >= row_count {
            return;
        }
        if self.next_in_chain.is_empty() || row_count > self.mask + 1 {
            self.reset((row_count * 2).next_power_of_two());
        }

        for position in self.next_in_chain.len()..row_count {
            let row = &rows[position * arity..];
            let bucket = self.bucket(self.columns.iter().map(|&column| row[column]));
            self.next_in_chain.push(self.buckets[bucket]);
            self.buckets[bucket] = position as u32;
        }
    }

    /// Empties the index, and sets its number of buckets.
    fn reset(&mut self, bucket_count: usize) {
        self.clear();
        self.mask = bucket_count - 1;
        if self.buckets.len() < bucket_count {
            self.buckets.resize(bucket_count, END_OF_CHAIN);
        }
    }

    fn bucket(&self, key: impl Iterator<Item = Value>) -> usize {
        let hash = key.fold(HASH_SEED, |hash, value| mix(hash, value.hash_word()));
        hash as usize & self.mask
    }
}
