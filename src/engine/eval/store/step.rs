//! The facts of the step that is being evaluated, by relation and in the order of derivation, with hash indexes on
//! columns.
//!
//! The extent of a relation contains its facts. Extents only grow during a step, so a range of positions can serve as
//! a semi-naive delta. An index is built when it is first needed, and updated at each lookup. Small extents are
//! scanned, which is faster than hashing. Memory is reused for the next step. The cost of starting a step depends on
//! the number of facts in the previous step, not on all facts ever seen.

use super::{FactId, FactTable, SEED, mix};
use dedalus::program::{RelationId, Value};
use rustc_hash::FxHashSet;

/// Extents up to this size are scanned, without an index.
const SCAN_UP_TO: u32 = 12;

/// Marks the end of a chain.
const END: u32 = u32::MAX;

/// The facts of the step that is being evaluated.
#[derive(Debug, Clone)]
pub struct StepFacts {
    /// For each fact in the table, the latest step in which it held.
    stamps: Vec<u32>,
    step: u32,
    all: Vec<FactId>,
    extents: Vec<Extent>,
    touched: Vec<RelationId>,
}

/// The facts of one relation.
#[derive(Debug, Clone)]
pub struct Extent {
    arity: usize,
    ids: Vec<FactId>,
    rows: Vec<Value>,
    indexes: Vec<Index>,
}

/// A hash index on some columns of an extent. The positions of rows with the same hash form a chain, with later
/// positions first.
#[derive(Debug, Clone)]
struct Index {
    columns: Box<[usize]>,
    /// The first position of each chain. Only `buckets[..=mask]` is in use.
    buckets: Vec<u32>,
    mask: usize,
    next: Vec<u32>,
}

/// Iterates over the positions in `low..high` of an extent that may match a lookup.
#[derive(Debug, Clone, Copy, Default)]
pub struct Cursor {
    position: u32,
    low: u32,
    high: u32,
    chain: Option<u32>,
    /// The first column with a known value, and that value. Most lookups have only one such column.
    first: Option<(usize, Value)>,
}

impl StepFacts {
    /// Creates an empty set of facts. `arities` contains the number of columns of each relation.
    pub fn new(arities: impl IntoIterator<Item = usize>) -> Self {
        let extent = |arity| Extent { arity, ids: Vec::new(), rows: Vec::new(), indexes: Vec::new() };
        StepFacts {
            stamps: Vec::new(),
            step: 0,
            all: Vec::new(),
            extents: arities.into_iter().map(extent).collect(),
            touched: Vec::new(),
        }
    }

    /// Returns the number of the index of a relation on `columns`. Creates the index if it does not exist.
    pub fn index(&mut self, relation: RelationId, columns: &[usize]) -> usize {
        let indexes = &mut self.extents[relation.0 as usize].indexes;
        if let Some(found) = indexes.iter().position(|index| *index.columns == *columns) {
            return found;
        }
        indexes.push(Index { columns: columns.into(), buckets: Vec::new(), mask: 0, next: Vec::new() });
        indexes.len() - 1
    }

    /// Removes all facts, to start a new step.
    pub fn begin(&mut self) {
        for relation in self.touched.drain(..) {
            let extent = &mut self.extents[relation.0 as usize];
            extent.ids.clear();
            extent.rows.clear();
            for index in &mut extent.indexes {
                index.clear();
            }
        }
        self.all.clear();
        self.step = self.step.wrapping_add(1);
        if self.step == 0 {
            self.stamps.fill(0);
            self.step = 1;
        }
    }

    /// Adds a fact. Returns whether it is new.
    pub fn insert(&mut self, table: &FactTable, id: FactId) -> bool {
        let at = id.0 as usize;
        if self.stamps.len() <= at {
            self.stamps.resize(table.len().max(at + 1), 0);
        }
        if self.stamps[at] == self.step {
            return false;
        }
        self.stamps[at] = self.step;
        self.all.push(id);
        let fact = table.get(id);
        // A fact with the wrong number of columns holds, but no atom can match it.
        if let Some(extent) = self.extents.get_mut(fact.relation.0 as usize)
            && extent.arity == fact.values.len()
        {
            if extent.ids.is_empty() {
                self.touched.push(fact.relation);
            }
            extent.ids.push(id);
            extent.rows.extend_from_slice(&fact.values);
        }
        true
    }

    /// Removes facts. The positions of the other facts of their relations change.
    pub fn remove(&mut self, gone: &FxHashSet<FactId>) {
        if gone.is_empty() {
            return;
        }
        self.all.retain(|id| !gone.contains(id));
        for relation in &self.touched {
            let Extent { arity, ids, rows, indexes } = &mut self.extents[relation.0 as usize];
            if ids.iter().all(|id| !gone.contains(id)) {
                continue;
            }
            let stay: Vec<usize> = (0..ids.len()).filter(|&at| !gone.contains(&ids[at])).collect();
            *rows = stay.iter().flat_map(|&at| &rows[at * *arity..(at + 1) * *arity]).copied().collect();
            *ids = stay.into_iter().map(|at| ids[at]).collect();
            for index in indexes.iter_mut() {
                index.clear();
            }
        }
    }

    /// All facts, in the order in which they were added.
    pub fn all(&self) -> &[FactId] {
        &self.all
    }

    /// The facts of one relation.
    pub fn extent(&self, relation: RelationId) -> &Extent {
        &self.extents[relation.0 as usize]
    }

    /// Starts a lookup among the positions `low..high` of a relation. `key` contains the columns with known values.
    /// Uses the index if that is faster than scanning. [`Extent::advance`] compares the first known column by itself,
    /// and leaves the others to its caller.
    pub fn open(
        &mut self,
        relation: RelationId,
        index: Option<usize>,
        (low, high): (u32, u32),
        mut key: impl Iterator<Item = (usize, Value)> + Clone,
    ) -> Cursor {
        let extent = &mut self.extents[relation.0 as usize];
        match index {
            Some(index) if high - low > SCAN_UP_TO => {
                let values = key.clone().map(|(_, value)| value);
                let position = extent.indexes[index].first(extent.arity, &extent.rows, extent.ids.len(), values);
                Cursor { position, low, high, chain: Some(index as u32), first: key.next() }
            }
            _ => Cursor { position: low, low, high, chain: None, first: key.next() },
        }
    }
}

impl Extent {
    /// The number of facts.
    pub fn size(&self) -> u32 {
        self.ids.len() as u32
    }

    /// The numbers of the facts, in the order in which they were added.
    pub fn ids(&self) -> &[FactId] {
        &self.ids
    }

    /// The columns of the fact at a position.
    pub fn row(&self, position: u32) -> &[Value] {
        let start = position as usize * self.arity;
        &self.rows[start..start + self.arity]
    }

    /// Returns the next position of a lookup. `matches` must check everything except the first known column.
    pub fn advance(&self, cursor: &mut Cursor, matches: impl Fn(&[Value]) -> bool) -> Option<u32> {
        let accepts = |position: u32| {
            let row = self.row(position);
            cursor.first.is_none_or(|(column, value)| row[column] == value) && matches(row)
        };
        match cursor.chain {
            None => {
                while cursor.position < cursor.high {
                    let position = cursor.position;
                    cursor.position += 1;
                    if accepts(position) {
                        return Some(position);
                    }
                }
            }
            Some(index) => {
                let next = &self.indexes[index as usize].next;
                while cursor.position != END && cursor.position >= cursor.low {
                    let position = cursor.position;
                    if position < cursor.high && accepts(position) {
                        // The cursor stays on this row, because its successor may have another key,
                        // and would move to another chain if an inner loop made the index grow.
                        cursor.high = position;
                        return Some(position);
                    }
                    cursor.position = next[position as usize];
                }
            }
        }
        None
    }
}

impl Index {
    fn clear(&mut self) {
        if !self.next.is_empty() {
            self.buckets[..=self.mask].fill(END);
            self.next.clear();
        }
    }

    /// Updates the index for the first `len` rows. Returns the last position in the chain of a key.
    fn first(&mut self, arity: usize, rows: &[Value], len: usize, key: impl Iterator<Item = Value>) -> u32 {
        if self.next.len() < len {
            if self.next.is_empty() || len > self.mask + 1 {
                self.grow((len * 2).next_power_of_two());
            }
            for position in self.next.len()..len {
                let row = &rows[position * arity..];
                let bucket = self.bucket(self.columns.iter().map(|&column| row[column]));
                self.next.push(self.buckets[bucket]);
                self.buckets[bucket] = position as u32;
            }
        }
        self.buckets[self.bucket(key)]
    }

    /// Clears the index and sets the number of buckets. Lookups in progress stay correct. After the index is updated
    /// again, each chain still contains all equal keys at lower positions, in descending order.
    fn grow(&mut self, buckets: usize) {
        self.clear();
        self.mask = buckets - 1;
        if self.buckets.len() < buckets {
            self.buckets.resize(buckets, END);
        }
    }

    fn bucket(&self, key: impl Iterator<Item = Value>) -> usize {
        key.fold(SEED, |hash, value| mix(hash, value.hash_word())) as usize & self.mask
    }
}
