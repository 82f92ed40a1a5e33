//! Stores located facts by relation, in order of arrival, with hash indexes that are built on demand.
//!
//! The rows of a relation are numbered and stored in one array. The set of rows and all indexes only contain row
//! numbers. An index links the rows with the same key to a chain in ascending order. So it needs one number for each
//! row and one entry for each key. A new row is appended to its chains.

use dedalus::program::{Fact, LocatedFact, NodeId, RelationId, Value};
use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use rustc_hash::FxHasher;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

/// The columns of an index, in ascending order.
pub type Columns = Box<[usize]>;

/// Marks the end of a chain.
const NONE: u32 = u32::MAX;

#[derive(Debug)]
struct Table {
    arity: usize,
    nodes: Vec<NodeId>,
    values: Vec<Value>,
    seen: HashTable<u32>,
    indexes: Vec<Index>,
}

#[derive(Debug)]
struct Index {
    columns: Columns,
    chains: HashTable<Chain>,
    /// For each row, the next row with the same key.
    next: Vec<u32>,
}

/// The first and the last row with the same key.
#[derive(Debug, Clone, Copy)]
struct Chain {
    first: u32,
    last: u32,
}

/// Iterates over the numbers of the rows with the same key, in ascending order.
#[derive(Debug, Clone)]
pub struct Rows<'a> {
    next: &'a [u32],
    at: u32,
    end: u32,
}

impl Rows<'_> {
    /// Returns only the rows with numbers below `end`.
    #[must_use]
    pub fn below(self, end: u32) -> Self {
        Rows { end, ..self }
    }
}

impl Iterator for Rows<'_> {
    type Item = u32;

    fn next(&mut self) -> Option<u32> {
        let found = self.at;
        if found >= self.end {
            return None;
        }
        self.at = self.next[found as usize];
        Some(found)
    }
}

fn hash<'a>(node: NodeId, values: impl Iterator<Item = &'a Value>) -> u64 {
    let mut hasher = FxHasher::default();
    node.hash(&mut hasher);
    values.for_each(|value| value.hash(&mut hasher));
    hasher.finish()
}

impl Table {
    fn row(&self, number: u32) -> (NodeId, &[Value]) {
        let start = number as usize * self.arity;
        (self.nodes[number as usize], &self.values[start..start + self.arity])
    }

    fn hash_of(&self, number: u32, columns: &Columns) -> u64 {
        let (node, values) = self.row(number);
        hash(node, columns.iter().map(|&column| &values[column]))
    }

    /// Adds a row to the chains of an index.
    fn chain(&self, index: &mut Index, number: u32) {
        let Index { columns, chains, next } = index;
        let (node, values) = self.row(number);
        let same = |chain: &Chain| {
            let (other, there) = self.row(chain.first);
            other == node && columns.iter().all(|&column| there[column] == values[column])
        };
        let hash_of = |chain: &Chain| self.hash_of(chain.first, columns);
        next.push(NONE);
        match chains.entry(self.hash_of(number, columns), same, hash_of) {
            Entry::Occupied(mut entry) => {
                let chain = entry.get_mut();
                next[chain.last as usize] = number;
                chain.last = number;
            }
            Entry::Vacant(entry) => {
                entry.insert(Chain { first: number, last: number });
            }
        }
    }
}

/// The tables of all relations.
#[derive(Debug)]
pub struct Tables {
    tables: Vec<Table>,
}

impl Tables {
    /// Creates empty tables for relations with these numbers of columns.
    pub fn new(arities: impl Iterator<Item = usize>) -> Self {
        let table =
            |arity| Table { arity, nodes: Vec::new(), values: Vec::new(), seen: HashTable::new(), indexes: Vec::new() };
        Tables { tables: arities.map(table).collect() }
    }

    /// Adds a fact. Returns whether it is new.
    ///
    /// # Panics
    /// Panics if a relation has 2³² facts, which would not fit into memory.
    pub fn insert(&mut self, relation: RelationId, node: NodeId, values: &[Value]) -> bool {
        let table = &mut self.tables[relation.0 as usize];
        let number = u32::try_from(table.nodes.len()).expect("internal error: a relation has 2³² facts");
        let Table { arity, nodes, values: all, seen, .. } = table;
        let row = |number: u32| {
            let start = number as usize * *arity;
            (nodes[number as usize], &all[start..start + *arity])
        };
        let hash_of = |&number: &u32| {
            let (node, values) = row(number);
            hash(node, values.iter())
        };
        match seen.entry(hash(node, values.iter()), |&other| row(other) == (node, values), hash_of) {
            Entry::Occupied(_) => return false,
            Entry::Vacant(entry) => entry.insert(number),
        };
        table.nodes.push(node);
        table.values.extend_from_slice(values);
        let mut indexes = std::mem::take(&mut table.indexes);
        indexes.iter_mut().for_each(|index| table.chain(index, number));
        table.indexes = indexes;
        true
    }

    /// Reserves memory for `more` additional facts of a relation.
    pub fn reserve(&mut self, relation: RelationId, more: usize) {
        let table = &mut self.tables[relation.0 as usize];
        let Table { arity, nodes, values, seen, .. } = table;
        let hash_of = |&number: &u32| {
            let start = number as usize * *arity;
            hash(nodes[number as usize], values[start..start + *arity].iter())
        };
        seen.reserve(more, hash_of);
        nodes.reserve_exact(more);
        values.reserve_exact(more * *arity);
    }

    /// Returns whether a fact is in its table.
    pub fn contains(&self, relation: RelationId, node: NodeId, values: &[Value]) -> bool {
        let table = &self.tables[relation.0 as usize];
        table.seen.find(hash(node, values.iter()), |&number| table.row(number) == (node, values)).is_some()
    }

    /// Returns the number of facts of each relation.
    pub fn lengths(&self) -> Vec<u32> {
        self.tables.iter().map(|table| table.nodes.len() as u32).collect()
    }

    /// Returns the number of facts of a relation.
    pub fn length(&self, relation: RelationId) -> u32 {
        self.tables[relation.0 as usize].nodes.len() as u32
    }

    /// Builds the index of a relation on these columns, unless it exists.
    pub fn index(&mut self, relation: RelationId, columns: &Columns) {
        let table = &mut self.tables[relation.0 as usize];
        if table.indexes.iter().any(|index| index.columns == *columns) {
            return;
        }
        let mut index = Index { columns: columns.clone(), chains: HashTable::new(), next: Vec::new() };
        (0..table.nodes.len() as u32).for_each(|number| table.chain(&mut index, number));
        table.indexes.push(index);
    }

    /// Returns the fact with this number.
    pub fn row(&self, relation: RelationId, number: u32) -> (NodeId, &[Value]) {
        self.tables[relation.0 as usize].row(number)
    }

    /// Returns the facts at `node` that have these values in the columns of an index.
    ///
    /// # Panics
    /// Panics if the index does not exist.
    pub fn lookup(&self, relation: RelationId, columns: &Columns, node: NodeId, values: &[Value]) -> Rows<'_> {
        match self.chain_of(relation, columns, node, values) {
            Some((index, chain)) => Rows { next: &index.next, at: chain.first, end: NONE },
            None => Rows { next: &[], at: NONE, end: NONE },
        }
    }

    fn chain_of(
        &self,
        relation: RelationId,
        columns: &Columns,
        node: NodeId,
        values: &[Value],
    ) -> Option<(&Index, &Chain)> {
        let table = &self.tables[relation.0 as usize];
        let index = table.indexes.iter().find(|index| index.columns == *columns);
        let index = index.expect("internal error: an index that was not built");
        let chain = index.chains.find(hash(node, values.iter()), |chain| {
            let (other, there) = table.row(chain.first);
            other == node && columns.iter().zip(values).all(|(&column, value)| there[column] == *value)
        });
        chain.map(|chain| (index, chain))
    }

    /// Returns the last fact at `node` that has these values in the columns of an index.
    pub fn last(&self, relation: RelationId, columns: &Columns, node: NodeId, values: &[Value]) -> Option<&[Value]> {
        let last = self.chain_of(relation, columns, node, values)?.1.last;
        Some(self.tables[relation.0 as usize].row(last).1)
    }

    /// Removes all facts but the last one with the same values in the columns of an index. The others get new numbers.
    pub fn keep_last(&mut self, relation: RelationId, columns: &Columns) {
        let table = &mut self.tables[relation.0 as usize];
        let Some(index) = table.indexes.iter().find(|index| index.columns == *columns) else { return };
        let mut last: Vec<u32> = index.chains.iter().map(|chain| chain.last).collect();
        last.sort_unstable();
        let empty = Tables::new(std::iter::once(table.arity)).tables.pop().expect("internal error: one table");
        let old = std::mem::replace(table, empty);
        self.index(relation, columns);
        for number in last {
            let (node, values) = old.row(number);
            self.insert(relation, node, values);
        }
    }

    /// Returns all facts of the relations for which `wanted` is true.
    pub fn into_facts(self, wanted: impl Fn(RelationId) -> bool) -> BTreeSet<LocatedFact> {
        let mut facts = Vec::new();
        for (relation, table) in (0..).map(RelationId).zip(self.tables) {
            if wanted(relation) {
                let located = |number| {
                    let (node, values) = table.row(number);
                    LocatedFact { node, fact: Fact { relation, values: values.into() } }
                };
                facts.extend((0..table.nodes.len() as u32).map(located));
            }
        }
        facts.into_iter().collect()
    }
}
