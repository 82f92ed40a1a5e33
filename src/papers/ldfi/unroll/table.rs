//! The facts that may hold in one round, with indexes on their columns.

use crate::circuit::GateId;
use dedalus::program::{Fact, RelationId, Value};
use rustc_hash::FxHashMap;

/// Identifies a fact by its position in the table.
pub type EntryId = u32;

/// A fact that may hold, with the gate that says whether it does.
#[derive(Debug, Clone)]
pub struct Entry {
    pub fact: Fact,
    pub gate: GateId,
    /// Whether the fact is known never to hold.
    pub dead: bool,
}

/// The facts of one round, in the order in which they were found.
#[derive(Debug, Clone, Default)]
pub struct Table {
    entries: Vec<Entry>,
    ids: FxHashMap<Fact, EntryId>,
    /// The facts of each relation, in order.
    extents: Vec<Vec<EntryId>>,
    indexes: FxHashMap<(RelationId, u64), Index>,
}

/// The facts of a relation, indexed by the values of some columns.
#[derive(Debug, Clone, Default)]
struct Index {
    /// The number of facts of the relation that are already in the index.
    indexed: usize,
    by_key: FxHashMap<Vec<Value>, Vec<EntryId>>,
}

impl Table {
    pub fn new(relations: usize) -> Self {
        Table { extents: vec![Vec::new(); relations], ..Table::default() }
    }

    pub fn relations(&self) -> usize {
        self.extents.len()
    }

    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The number of facts, including dead ones.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn entry(&self, id: EntryId) -> &Entry {
        &self.entries[id as usize]
    }

    pub fn find(&self, fact: &Fact) -> Option<EntryId> {
        self.ids.get(fact).copied()
    }

    /// Adds a fact, which must not be in the table yet.
    pub fn add(&mut self, fact: Fact, gate: GateId) -> EntryId {
        let id = self.entries.len() as EntryId;
        self.extents[fact.relation.0 as usize].push(id);
        self.ids.insert(fact.clone(), id);
        self.entries.push(Entry { fact, gate, dead: false });
        id
    }

    /// Marks a fact that never holds, so that it is ignored from now on.
    pub fn bury(&mut self, id: EntryId) {
        self.entries[id as usize].dead = true;
    }

    pub fn extent(&self, relation: RelationId) -> &[EntryId] {
        &self.extents[relation.0 as usize]
    }

    /// Returns the facts of a relation that have the values `key` in the columns of `mask`. Bit i
    /// of the mask stands for column i.
    pub fn matching(&mut self, relation: RelationId, mask: u64, key: &[Value]) -> Vec<EntryId> {
        let extent = &self.extents[relation.0 as usize];
        if mask == 0 {
            return extent.clone();
        }
        let index = self.indexes.entry((relation, mask)).or_default();
        for &id in &extent[index.indexed..] {
            let values = &self.entries[id as usize].fact.values;
            let key = columns(mask).filter_map(|column| values.get(column).copied()).collect();
            index.by_key.entry(key).or_default().push(id);
        }
        index.indexed = extent.len();
        index.by_key.get(key).cloned().unwrap_or_default()
    }
}

fn columns(mask: u64) -> impl Iterator<Item = usize> {
    (0..64).filter(move |column| mask >> column & 1 == 1)
}
