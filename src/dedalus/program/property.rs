//! Properties: what a program claims about all of its runs (semantics §3).

use super::{NodeId, Program, RelationId, Value, When};
use crate::source::Span;
pub use crate::syntax::ast::PropertyKind;
use serde::{Deserialize, Serialize};

/// A property that the program declares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Property {
    /// What it says.
    pub kind: PropertyKind,
    /// The relation that it is about.
    pub relation: RelationId,
    /// The position of the relation's name in the declaration.
    pub span: Span,
    /// The promise that has this property, if the program does not declare the property itself.
    pub promise: Option<Promise>,
}

impl Property {
    /// Returns the `never` property whose violations are the runs that a `reachable` property asks for. Other
    /// properties stay as they are.
    #[must_use]
    pub fn as_searched(self) -> Property {
        if self.kind == PropertyKind::Reachable { Property { kind: PropertyKind::Never, ..self } } else { self }
    }

    /// Returns the relation that the declaration names.
    pub fn about(&self) -> RelationId {
        match self.promise {
            None | Some(Promise::Lemma) => self.relation,
            Some(Promise::Key(about) | Promise::Seal(about)) => about,
        }
    }
}

/// A declaration that restricts the facts of a relation (semantics §1, *Shorthands*). If it is broken, a generated
/// relation has a fact, so the promise is the property that this relation never has one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Promise {
    /// `key r(K, _);`
    Key(RelationId),
    /// `seal r(E, _) :- closed(E);`
    Seal(RelationId),
    /// `lemma never …;`. If it negates a relation that changes, only the end of a run can break it.
    Lemma,
}

/// A declared key: two facts of the relation at one node that agree in these columns are equal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    /// The relation.
    pub relation: RelationId,
    /// The columns, without the location.
    pub columns: Vec<usize>,
}

impl Program {
    /// Formats a property like its declaration, without columns: `finally never stale`, `key log`, `lemma 2`.
    pub fn show_property(&self, property: &Property) -> String {
        let words = match property.promise {
            None => property.kind.name(),
            Some(Promise::Key(_)) => "key",
            Some(Promise::Seal(_)) => "seal",
            Some(Promise::Lemma) => return self.relation(property.relation).name.clone(),
        };
        format!("{words} {}", self.relation(property.about()).name)
    }

    /// Returns whether `name` names a property: `never two`, or `two` for short.
    pub fn is_named(&self, property: &Property, name: &str) -> bool {
        name == self.show_property(property) || name == self.relation(property.about()).name
    }

    /// Returns whether input facts break a declared key. Then the program is not about this instance.
    ///
    /// The time is linear in the number of facts, except for sorting.
    pub fn breaks_key(&self) -> bool {
        self.keys.iter().filter(|key| self.relation(key.relation).is_edb()).any(|key| {
            let row = |(node, when, values): (NodeId, When, Vec<Value>)| {
                let named: Vec<Value> = key.columns.iter().map(|&column| values[column]).collect();
                (node, named, values, when)
            };
            let mut rows: Vec<_> = self.merged_facts(key.relation).into_iter().map(row).collect();
            rows.sort_unstable_by(|a, b| (a.0, &a.1).cmp(&(b.0, &b.1)));
            rows.chunk_by(|a, b| (a.0, &a.1) == (b.0, &b.1)).any(|group| {
                let meet = |a: When, b: When| a == b || a == When::Always || b == When::Always;
                group.iter().enumerate().any(|(i, a)| group[..i].iter().any(|b| a.2 != b.2 && meet(a.3, b.3)))
            })
        })
    }

    /// Returns the given facts of a relation as steps see them: the values that a cell gets at the same time are joined.
    fn merged_facts(&self, relation: RelationId) -> Vec<(NodeId, When, Vec<Value>)> {
        let lattice = self.relation(relation).lattice.as_ref();
        let mut merged: Vec<(NodeId, When, Vec<Value>)> = Vec::new();
        // The facts are sorted, so those of a cell are adjacent.
        for given in self.facts.iter().filter(|given| given.fact.relation == relation) {
            if let Some((lattice, (node, when, known))) = lattice.zip(merged.last_mut())
                && let Some(((old, cell), (&new, other))) = known.split_last_mut().zip(given.fact.values.split_last())
                && (*node, *when, &*cell) == (given.node, given.when, other)
                && let Ok(joined) = lattice.join(*old, new)
            {
                *old = joined;
            } else {
                merged.push((given.node, given.when, given.fact.values.to_vec()));
            }
        }
        merged
    }

    /// Iterates over the relations that are declared with `never`.
    pub fn nevers(&self) -> impl Iterator<Item = RelationId> + '_ {
        let nevers = self.properties.iter().filter(|property| property.kind == PropertyKind::Never);
        nevers.map(|property| property.relation)
    }

    /// Returns whether a property is about global snapshots: about the latest steps of all nodes at one time.
    pub fn is_global(&self, property: &Property) -> bool {
        property.kind.is_eventual() || self.relation(property.relation).observer
    }

    /// Returns whether the program asks if its outcome depends on when messages arrive. It does if it declares an
    /// output, or if it declares no property. Promises do not count.
    pub fn asks_for_outcome(&self) -> bool {
        self.outputs_declared || self.properties.iter().all(|property| property.promise.is_some())
    }
}
