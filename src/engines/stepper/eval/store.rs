//! Interns facts. A [`FactTable`] has all facts ever seen, and [`step`] has those of one step.
//!
//! A search meets the same few facts millions of times, so a fact is hashed only when it is
//! derived. Everywhere else, it is a [`FactId`] of 32 bits.

pub(super) mod step;

use bytemuck::{Pod, Zeroable};
use dedalus::program::{Fact, NodeId, RelationId, Value};
use hashbrown::HashTable;
pub use search::system::FactId;
use search::words::ListInterner;
use serde::{Deserialize, Serialize};

dedalus::define_id! {
    /// Identifies a set of facts, or a set of messages.
    pub struct SetId;
}

/// The set without members, in every table.
pub const EMPTY_SET: SetId = SetId(0);

/// Distinct sets of facts, as sorted lists.
pub(crate) type SetTable = ListInterner<FactId, SetId>;

/// An interned fact with its addressee. Sorting a list of these groups it by addressee.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Pod,
    Zeroable,
    Serialize,
    Deserialize,
)]
#[repr(C)]
pub struct AddressedFact {
    /// The node that gets the fact.
    pub to: NodeId,
    /// The payload.
    pub fact: FactId,
}

/// Assigns consecutive identifiers to distinct facts.
///
/// ```
/// use dedalus::program::{RelationId, Value};
/// use stepper::eval::store::FactTable;
///
/// let mut table = FactTable::new();
/// let id = table.intern_row(RelationId(0), &[Value::Int(7)]);
///
/// assert_eq!(table.intern_row(RelationId(0), &[Value::Int(7)]), id);
/// assert_eq!(table.get(id).values[0], Value::Int(7));
/// ```
#[derive(Debug, Clone, Default)]
pub struct FactTable {
    facts: Vec<Fact>,
    /// Hashed by the facts that they stand for, so that no fact is stored twice.
    ids: HashTable<FactId>,
}

impl FactTable {
    /// Creates an empty table.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the identifier of a fact, and adds the fact if it is new.
    ///
    /// # Panics
    /// Panics if there are more than 2³² facts. A search reaches its memory limit long before.
    pub fn intern(&mut self, fact: &Fact) -> FactId {
        self.intern_row(fact.relation, &fact.values)
    }

    /// Returns the identifier of the fact `relation(values…)`, and adds the fact if it is new.
    ///
    /// # Panics
    /// Panics if there are more than 2³² facts. A search reaches its memory limit long before.
    pub fn intern_row(&mut self, relation: RelationId, values: &[Value]) -> FactId {
        let hash = hash_row(relation, values);
        let is_same = |&id: &FactId| {
            let fact = &self.facts[id];
            fact.relation == relation && *fact.values == *values
        };
        if let Some(&id) = self.ids.find(hash, is_same) {
            return id;
        }

        let id = FactId::new(self.facts.len());
        self.ids.insert_unique(hash, id, |&id| hash_fact(&self.facts[id]));
        self.facts.push(Fact { relation, values: values.into() });
        id
    }

    /// The fact with this identifier.
    ///
    /// # Panics
    /// Panics if the identifier is not from this table.
    pub fn get(&self, id: FactId) -> &Fact {
        &self.facts[id]
    }

    /// Returns the identifier of a fact, if it is in the table.
    pub fn find(&self, fact: &Fact) -> Option<FactId> {
        self.ids.find(hash_fact(fact), |&id| self.facts[id] == *fact).copied()
    }

    /// Iterates over the facts, in the order of their identifiers.
    pub fn iter(&self) -> impl Iterator<Item = &Fact> {
        self.facts.iter()
    }

    /// The number of facts. All identifiers in use are smaller.
    pub fn len(&self) -> usize {
        self.facts.len()
    }

    /// Whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.facts.is_empty()
    }
}

/// An arbitrary constant: the fractional part of π.
const HASH_SEED: u64 = 0x243f_6a88_85a3_08d3;

/// 2⁶⁴ divided by the golden ratio, as in Fibonacci hashing.
const HASH_MULTIPLIER: u128 = 0x9e37_79b9_7f4a_7c15;

/// Returns a fast, non-cryptographic hash of the fact `relation(values…)`.
pub fn hash_row(relation: RelationId, values: &[Value]) -> u64 {
    let relation_hash = mix(HASH_SEED, u64::from(relation.0));
    values.iter().fold(relation_hash, |hash, &value| mix(hash, value.hash_word()))
}

fn hash_fact(fact: &Fact) -> u64 {
    hash_row(fact.relation, &fact.values)
}

/// Adds a word to a hash with a folded multiplication: combining both halves of the product lets
/// every bit of the word affect every bit of the hash.
fn mix(hash: u64, word: u64) -> u64 {
    let product = u128::from(hash ^ word) * HASH_MULTIPLIER;
    (product >> 64) as u64 ^ product as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use dedalus::program::SymbolId;

    #[test]
    fn facts_and_identifiers_correspond_one_to_one() {
        let mut table = FactTable::new();
        let mut facts = Vec::new();
        for relation in (0..3).map(RelationId) {
            for i in 0..200 {
                let symbol = Value::Symbol(SymbolId(i as u32));
                facts.push(Fact { relation, values: [Value::Int(i)].into() });
                facts.push(Fact::unary(relation, symbol));
                facts.push(Fact { relation, values: [Value::Int(i), Value::Int(-i)].into() });
            }
        }

        let ids: Vec<FactId> = facts.iter().map(|fact| table.intern(fact)).collect();
        assert_eq!(table.len(), facts.len());
        for (id, fact) in ids.iter().zip(&facts) {
            assert_eq!(table.get(*id), fact);
            assert_eq!(table.intern(fact), *id);
            assert_eq!(table.find(fact), Some(*id));
        }
        assert_eq!(table.find(&Fact { relation: RelationId(9), values: [].into() }), None);
    }
}
