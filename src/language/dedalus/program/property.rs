//! Properties: what a program claims about all of its runs (semantics §3).

use super::Rule;
use super::{Fact, NodeId, Program, RelationId, Value, When};
use crate::graph::reachable;
use crate::source::Span;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
pub use syntax::ast::PropertyKind;

/// A property that the program declares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Property {
    /// What it claims about `relation`, such as `never` or `finally`.
    pub kind: PropertyKind,
    /// The relation whose facts decide the property. For a `key`, `seal` or `lemma`, it is a
    /// generated relation that collects the violations.
    pub relation: RelationId,
    /// The position of the relation's name in the declaration.
    pub span: Span,
    /// The `key`, `seal` or `lemma` from which the property was generated, if any.
    pub promise: Option<Promise>,
}

impl Property {
    /// Turns `reachable r` into `never r`, because a counterexample to the latter is a witness for
    /// the former. Other properties stay as they are.
    #[must_use]
    pub fn as_searched(self) -> Property {
        if self.kind == PropertyKind::Reachable {
            Property { kind: PropertyKind::Never, ..self }
        } else {
            self
        }
    }

    /// Returns whether it is only a hint for the prover, and nothing that the user requires.
    pub fn is_lemma(&self) -> bool {
        self.promise == Some(Promise::Lemma)
    }

    /// Returns the relation that the declaration names. For `key r(K, _);`, this is `r`, and not
    /// the generated relation of its violations.
    pub fn declared_relation(&self) -> RelationId {
        match self.promise {
            None | Some(Promise::Lemma) => self.relation,
            Some(Promise::Key(relation) | Promise::Seal(relation)) => relation,
        }
    }
}

/// A declaration that restricts the facts of a relation (semantics §1, *Shorthands*). It is checked
/// as the property that a generated relation, which collects its violations, never has a fact.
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
    /// Whether the key comes from a `table` declaration instead of a `key` declaration.
    pub is_implicit: bool,
}

/// What a `converge` declaration says about one relation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Convergence {
    /// The relation whose facts must become equal.
    pub relation: RelationId,
    /// The role after `among`, or `None` for all nodes.
    pub role: Option<String>,
    /// The generated relation, which has `(#A, B, X̄)` if A has the fact with the columns X̄ and B
    /// does not.
    pub differences: RelationId,
}

/// Two replicas that disagree. Each has its name, and the facts that it has and the other lacks, as
/// the program spells them.
pub type ReplicaDifference = [(String, Vec<String>); 2];

impl Program {
    /// Marks the `wanted` relations, and all relations on which they depend through any rules. A
    /// timer also depends on the helpers of the `delete` rules that cancel it. The result is
    /// indexed by relation.
    pub fn cone_of_influence(&self, wanted: impl Iterator<Item = RelationId>) -> Vec<bool> {
        let cone = reachable(wanted, |relation| {
            let cancellations = self.environment.cancellations.iter();
            let canceling = cancellations.filter(move |rule| rule.timer == relation);
            let helpers = canceling.map(|rule| rule.helper);
            self.rules_deriving(relation).flat_map(Rule::reads).chain(helpers)
        });
        self.relation_ids().map(|id| cone.contains(&id)).collect()
    }

    /// Iterates over the operational and observer rules with this head.
    pub fn rules_deriving(&self, relation: RelationId) -> impl Iterator<Item = &Rule> {
        self.rules_and_observers().filter(move |rule| rule.head.relation == relation)
    }

    /// Iterates over those [`Self::rules`] that have this head.
    pub fn operational_rules_for(&self, relation: RelationId) -> impl Iterator<Item = &Rule> {
        self.rules.iter().filter(move |rule| rule.head.relation == relation)
    }

    /// Returns the `converge` declaration for which a relation was generated.
    pub fn convergence(&self, relation: RelationId) -> Option<&Convergence> {
        self.convergences.iter().find(|convergence| convergence.differences == relation)
    }

    /// Returns the first two replicas that disagree, given the facts that violate a property.
    /// Returns `None` unless the property comes from `converge`.
    pub fn replica_difference(&self, facts: &[Fact]) -> Option<ReplicaDifference> {
        let first = facts.first()?;
        let relation = self.convergence(first.relation)?.relation;

        // Each fact consists of a replica that has a row, a replica that lacks it, and that row.
        let extra_rows = |has: Value, lacks: Value| {
            let rows = facts.iter().filter_map(|fact| fact.values.strip_prefix(&[has, lacks]));
            let rows = rows.map(|row| self.show_at(relation, has, row)).collect();
            (self.show_value(has), rows)
        };
        let replica = first.values[0];
        let peer = first.values[1];
        Some([extra_rows(replica, peer), extra_rows(peer, replica)])
    }

    /// Formats a property like its declaration, without columns: `finally never stale`, `key log`,
    /// `lemma 2`.
    pub fn show_property(&self, property: &Property) -> String {
        if let Some(Convergence { relation, role, .. }) = self.convergence(property.relation) {
            let among = role.as_ref().map(|role| format!(" among {role}")).unwrap_or_default();
            return format!("converge {}{among}", self.relation(*relation).name);
        }
        if let Some(outcome) = self.stated_outcome(property.relation) {
            return self.show_outcome(outcome);
        }
        let keyword = match property.promise {
            None => property.kind.name(),
            Some(Promise::Key(_)) => "key",
            Some(Promise::Seal(_)) => "seal",
            Some(Promise::Lemma) => return self.relation(property.relation).name.clone(),
        };
        format!("{keyword} {}", self.relation(property.declared_relation()).name)
    }

    /// Like [`Self::show_property`], between backticks.
    pub fn quote_property(&self, property: &Property) -> String {
        format!("`{}`", self.show_property(property))
    }

    /// Returns the name of the `key` or `seal` whose violations a relation collects, such as
    /// `key log`. A second key of the same relation is `key log 2`.
    pub fn promise_name(&self, violations: RelationId) -> Option<String> {
        let property = self.properties.iter().find(|property| property.relation == violations)?;
        if !matches!(property.promise, Some(Promise::Key(_) | Promise::Seal(_))) {
            return None;
        }

        // Commands remove properties, so we count their helpers, which stay.
        let origin = self.relation(violations).origin;
        let earlier = &self.relations[..violations.index()];
        let namesakes = earlier.iter().filter(|relation| relation.origin == origin).count();
        let name = self.show_property(property);
        Some(if namesakes == 0 { name } else { format!("{name} {}", namesakes + 1) })
    }

    /// Returns whether `name` names a property: `never two`, or `two` for short.
    pub fn is_named(&self, property: &Property, name: &str) -> bool {
        let is_short_name = if let Some(convergence) = self.convergence(property.relation) {
            name.strip_prefix("converge ").unwrap_or(name)
                == self.relation(convergence.relation).name
        } else if let Some(outcome) = self.stated_outcome(property.relation) {
            name.strip_prefix("output ").unwrap_or(name) == self.relation(outcome.output).name
        } else {
            name == self.relation(property.declared_relation()).name
        };
        is_short_name || name == self.show_property(property)
    }

    /// Returns whether a property is the key of a table for which the program declares no other
    /// key.
    pub fn is_implicit_key(&self, property: &Property) -> bool {
        let mut keys = self.keys.iter().filter(|key| key.relation == property.declared_relation());
        matches!(property.promise, Some(Promise::Key(_))) && keys.all(|key| key.is_implicit)
    }

    /// Returns a key of a free input that the given facts break. Such a key is an assumption, so
    /// answers about all instances leave this instance out.
    pub fn broken_key(&self) -> Option<&Key> {
        let mut input_keys = self.keys.iter().filter(|key| self.is_free_input(key.relation));
        input_keys.find(|key| self.given_facts_break(key))
    }

    /// Returns whether some step of some node is given two facts that agree on the key.
    fn given_facts_break(&self, key: &Key) -> bool {
        let mut facts_by_step: BTreeMap<(NodeId, When), Vec<&Fact>> = BTreeMap::new();
        for given in self.facts_of(key.relation) {
            facts_by_step.entry((given.node, given.when)).or_default().push(&given.fact);
        }

        let key_values =
            |fact: &Fact| key.columns.iter().map(|&column| fact.values[column]).collect();
        for (&(node, _), step_facts) in &facts_by_step {
            // A step sees its events together with the static facts, after lattices have merged.
            let static_facts = facts_by_step.get(&(node, When::Always)).into_iter().flatten();
            let facts = self.join_cells(step_facts.iter().chain(static_facts).copied());
            let distinct_keys: BTreeSet<Vec<Value>> = facts.iter().map(key_values).collect();
            if distinct_keys.len() < facts.len() {
                return true;
            }
        }
        false
    }

    /// Returns whether a `never` property is about global snapshots, rather than the steps of one
    /// node.
    pub fn has_global_invariants(&self) -> bool {
        self.never_relations().any(|relation| self.is_observer(relation))
    }

    /// Iterates over the relations that are declared with `never`.
    pub fn never_relations(&self) -> impl Iterator<Item = RelationId> + '_ {
        self.invariants().map(|property| property.relation)
    }

    /// Iterates over the relation of each property.
    pub fn property_relations(&self) -> impl Iterator<Item = RelationId> + Clone {
        self.properties.iter().map(|property| property.relation)
    }

    /// Returns whether a property is about global snapshots: about the latest steps of all nodes at
    /// one time.
    pub fn is_global(&self, property: &Property) -> bool {
        property.kind.is_eventual() || self.is_observer(property.relation)
    }

    /// Iterates over the [global](Self::is_global) properties.
    pub fn global_properties(&self) -> impl Iterator<Item = &Property> {
        self.properties.iter().filter(|property| self.is_global(property))
    }

    /// Returns whether a property is [global](Self::is_global).
    pub fn has_global_properties(&self) -> bool {
        self.global_properties().next().is_some()
    }

    /// Iterates over the `never` properties.
    pub fn invariants(&self) -> impl Iterator<Item = &Property> {
        self.properties.iter().filter(|property| property.kind == PropertyKind::Never)
    }

    /// Iterates over the properties that do not check a [promise](Property::promise).
    pub fn stated_properties(&self) -> impl Iterator<Item = &Property> {
        self.properties.iter().filter(|property| property.promise.is_none())
    }

    /// Returns whether the program asks for a check of confluence. It does if it declares an
    /// output, or if it declares no property. Promises do not count.
    pub fn asks_for_confluence(&self) -> bool {
        self.outputs_declared || !self.properties_declared
    }

    /// Iterates over the declared outputs whose outcome is not stated, so that only a comparison of
    /// runs can check them.
    pub fn outputs_to_compare(&self) -> impl Iterator<Item = RelationId> {
        let outputs = self.outputs.iter().copied();
        outputs.filter(|&output| self.outputs_declared && self.outcome_property(output).is_none())
    }
}
