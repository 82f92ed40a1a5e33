//! Properties: what a program claims about all of its runs (semantics §3).

use super::{Convergence, Fact, NodeId, Program, RelationId, Value, When};
use crate::source::Span;
pub use crate::syntax::ast::PropertyKind;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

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
    /// Returns the `never` property whose violations are the runs that a `reachable` property asks
    /// for. Other properties stay as they are.
    #[must_use]
    pub fn as_searched(self) -> Property {
        if self.kind == PropertyKind::Reachable {
            Property { kind: PropertyKind::Never, ..self }
        } else {
            self
        }
    }

    /// Returns the relation that the declaration names.
    pub fn about(&self) -> RelationId {
        match self.promise {
            None | Some(Promise::Lemma) => self.relation,
            Some(Promise::Key(about) | Promise::Seal(about)) => about,
        }
    }
}

/// A declaration that restricts the facts of a relation (semantics §1, *Shorthands*). If it is
/// broken, a generated relation has a fact, so the promise is the property that this relation never
/// has one.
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
    /// Whether a `table` brings the key, so that the program does not state it.
    pub is_implicit: bool,
}

/// Two replicas that disagree. Each has its name, and the facts that it has and the other lacks, as
/// the program spells them.
pub type Difference = [(String, Vec<String>); 2];

impl Program {
    /// Marks the relations on which the `wanted` ones depend through any rules, including
    /// themselves and those that cancel their timers. The result is indexed by relation.
    pub fn cone_of_influence(&self, wanted: impl Iterator<Item = RelationId>) -> Vec<bool> {
        let mut is_needed = vec![false; self.relations.len()];
        let mut open: Vec<RelationId> = wanted.collect();
        while let Some(relation) = open.pop() {
            if !std::mem::replace(&mut is_needed[relation.0 as usize], true) {
                let cancelling =
                    self.environment.cancellations.iter().filter(|rule| rule.timer == relation);
                open.extend(cancelling.map(|rule| rule.helper));
                let deriving = self
                    .rules
                    .iter()
                    .chain(&self.observers)
                    .filter(|rule| rule.head.relation == relation);
                open.extend(deriving.flat_map(|rule| rule.reads()));
            }
        }
        is_needed
    }

    /// Returns the `converge` declaration for which a relation was generated.
    pub fn convergence(&self, relation: RelationId) -> Option<&Convergence> {
        self.convergences.iter().find(|one| one.differences == self.relation(relation).name)
    }

    /// Returns the first two replicas that disagree, given the facts that violate a property.
    /// `None` unless it is `converge`.
    pub fn difference(&self, facts: &[Fact]) -> Option<Difference> {
        let first = facts.first()?;
        let relation = self.relation_named(&self.convergence(first.relation)?.relation)?;
        Some([[first.values[0], first.values[1]], [first.values[1], first.values[0]]].map(|pair| {
            let rows = facts.iter().filter_map(|fact| fact.values.strip_prefix(&pair));
            (
                self.show_value(pair[0]),
                rows.map(|row| self.show_at(relation, pair[0], row)).collect(),
            )
        }))
    }

    /// Formats a property like its declaration, without columns: `finally never stale`, `key log`,
    /// `lemma 2`.
    pub fn show_property(&self, property: &Property) -> String {
        if let Some(Convergence { relation, role, .. }) = self.convergence(property.relation) {
            let among = role.as_ref().map(|role| format!(" among {role}")).unwrap_or_default();
            return format!("converge {relation}{among}");
        }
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
        let is_short = match self.convergence(property.relation) {
            Some(convergence) => {
                name.strip_prefix("converge ").unwrap_or(name) == convergence.relation
            }
            None => name == self.relation(property.about()).name,
        };
        is_short || name == self.show_property(property)
    }

    /// Returns whether a property is the key of a table for which the program declares no other
    /// key.
    pub fn is_implicit_key(&self, property: &Property) -> bool {
        let mut keys = self.keys.iter().filter(|key| key.relation == property.about());
        matches!(property.promise, Some(Promise::Key(_))) && keys.all(|key| key.is_implicit)
    }

    /// Returns whether input facts break a declared key. Then the program is not about this
    /// instance.
    ///
    /// A key is about the facts of a step, in which static facts and events are joined.
    pub fn breaks_key(&self) -> bool {
        self.keys.iter().filter(|key| self.relation(key.relation).is_edb()).any(|key| {
            let mut steps: BTreeMap<(NodeId, When), Vec<&Fact>> = BTreeMap::new();
            for given in self.facts.iter().filter(|given| given.fact.relation == key.relation) {
                steps.entry((given.node, given.when)).or_default().push(&given.fact);
            }
            steps.iter().any(|(&(node, _), own)| {
                let always = steps.get(&(node, When::Always)).into_iter().flatten();
                let facts = self.joined(own.iter().chain(always).copied());
                let named =
                    |fact: &Fact| key.columns.iter().map(|&column| fact.values[column]).collect();
                facts.iter().map(named).collect::<BTreeSet<Vec<Value>>>().len() < facts.len()
            })
        })
    }

    /// Iterates over the relations that are declared with `never`.
    pub fn nevers(&self) -> impl Iterator<Item = RelationId> + '_ {
        let nevers = self.properties.iter().filter(|property| property.kind == PropertyKind::Never);
        nevers.map(|property| property.relation)
    }

    /// Returns whether a property is about global snapshots: about the latest steps of all nodes at
    /// one time.
    pub fn is_global(&self, property: &Property) -> bool {
        property.kind.is_eventual() || self.relation(property.relation).observer
    }

    /// Returns whether the program asks if its outcome depends on when messages arrive. It does if
    /// it declares an output, or if it declares no property. Promises do not count.
    pub fn asks_for_outcome(&self) -> bool {
        self.outputs_declared || !self.properties_declared
    }
}
