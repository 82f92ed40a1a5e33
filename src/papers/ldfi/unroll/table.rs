//! The facts that may hold in one round, with indexes on their columns.

use crate::circuit::GateId;
use dedalus::program::{Fact, RelationId, Value};
use rustc_hash::FxHashMap;

/// Identifies a fact by its position in the table.
pub(super) type EntryId = u32;

/// A fact that may hold, with the gate that says whether it does.
#[derive(Debug, Clone)]
pub(super) struct PossibleFact {
    pub fact: Fact,
    pub gate: GateId,
    /// Whether the fact is known never to hold.
    pub is_impossible: bool,
}

/// The facts of one round, in the order in which they were found.
#[derive(Debug, Clone, Default)]
pub(super) struct PossibleFacts {
    entries: Vec<PossibleFact>,
    ids: FxHashMap<Fact, EntryId>,
    /// The facts of each relation, in order.
    extents: Vec<Vec<EntryId>>,
    indexes: FxHashMap<(RelationId, ColumnSet), Index>,
}

/// The facts of a relation, indexed by the values of some columns.
#[derive(Debug, Clone, Default)]
struct Index {
    /// The number of facts of the relation that are already in the index.
    indexed: usize,
    by_key: FxHashMap<Vec<Value>, Vec<EntryId>>,
}

impl PossibleFacts {
    pub(super) fn new(relations: usize) -> Self {
        PossibleFacts { extents: vec![Vec::new(); relations], ..PossibleFacts::default() }
    }

    pub(super) fn relation_count(&self) -> usize {
        self.extents.len()
    }

    pub(super) fn entries(&self) -> &[PossibleFact] {
        &self.entries
    }

    /// The number of facts, including impossible ones.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn entry(&self, id: EntryId) -> &PossibleFact {
        &self.entries[id as usize]
    }

    pub(super) fn find(&self, fact: &Fact) -> Option<EntryId> {
        self.ids.get(fact).copied()
    }

    /// Adds a fact, which must not be in the table yet.
    pub(super) fn add(&mut self, fact: Fact, gate: GateId) -> EntryId {
        let id = self.entries.len() as EntryId;
        self.extents[fact.relation].push(id);
        self.ids.insert(fact.clone(), id);
        self.entries.push(PossibleFact { fact, gate, is_impossible: false });
        id
    }

    /// Marks a fact that never holds, so that it is ignored from now on.
    pub(super) fn mark_impossible(&mut self, id: EntryId) {
        self.entries[id as usize].is_impossible = true;
    }

    /// Returns all facts of a relation, in order.
    pub(super) fn extent(&self, relation: RelationId) -> &[EntryId] {
        &self.extents[relation]
    }

    /// Returns the facts of a relation that have the values `key` in `columns`, in order. The index
    /// for these columns is created or updated on demand.
    pub(super) fn matching(
        &mut self,
        relation: RelationId,
        columns: ColumnSet,
        key: &[Value],
    ) -> Vec<EntryId> {
        let extent = &self.extents[relation];
        if columns.count() == 0 {
            return extent.clone();
        }
        let index = self.indexes.entry((relation, columns)).or_default();
        for &id in &extent[index.indexed..] {
            let values = &self.entries[id as usize].fact.values;
            let key = columns.iter().filter_map(|column| values.get(column).copied()).collect();
            index.by_key.entry(key).or_default().push(id);
        }
        index.indexed = extent.len();
        index.by_key.get(key).cloned().unwrap_or_default()
    }
}

/// The columns of an index, with one bit for each. Columns beyond the first 64 are left out, so
/// whoever looks up facts must compare their values again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct ColumnSet(u64);

impl ColumnSet {
    const CAPACITY: usize = u64::BITS as usize;

    pub(super) fn new(columns: impl Iterator<Item = usize>) -> Self {
        let mut bits = 0;
        for column in columns {
            if column < Self::CAPACITY {
                bits |= 1 << column;
            }
        }
        ColumnSet(bits)
    }

    pub(super) fn count(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Iterates over the columns in ascending order.
    pub(super) fn iter(self) -> impl Iterator<Item = usize> {
        let end = Self::CAPACITY - self.0.leading_zeros() as usize;
        (0..end).filter(move |column| self.0 & (1 << column) != 0)
    }
}
