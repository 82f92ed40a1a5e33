//! Which facts of a node a snapshot shows (semantics §3, *Snapshots*).
//!
//! If a server stores a value and acknowledges it in one step, no property should see the
//! acknowledgment without the value. A snapshot therefore combines the events *during* a node's
//! latest step with its state *after* that step. It reads this state from the *idle step*, which
//! the node would take next if nothing arrived.

use super::{Program, RelationId, RelationKind, Rule, RuleKind, When};
use crate::graph::reachable;
use std::collections::BTreeSet;

/// The moment at which a snapshot reads a relation of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Visibility {
    /// An event relation, whose facts are those of the node's latest step.
    During,
    /// A relation that no arrival can change within a step, such as a table or a view of tables.
    /// Its facts are those of the node's next idle step, so they depend on the local state alone.
    After,
    /// Any other relation. If an arrival made a fact true or false in the latest step, that fact is
    /// read as for `During`, and otherwise as for `After`.
    Mixed,
}

impl Program {
    /// Returns whether a relation is an event relation: one that can hold only when something
    /// happens, such as a message, a timer, or a view of those.
    pub fn is_event(&self, relation: RelationId) -> bool {
        self.environment.events.contains(&relation)
    }

    /// Returns how snapshots read each relation, indexed by [`RelationId`].
    pub fn visibility(&self) -> Vec<Visibility> {
        let readers = self.deductive_readers();
        let mut visibility = vec![Visibility::After; self.relations.len()];

        // An arrival can change the heads of `@async` rules, and all that is deduced from them.
        let views = |relation: RelationId| readers[relation].iter().map(|rule| rule.head.relation);
        for relation in reachable(self.async_heads(), views) {
            visibility[relation] = Visibility::Mixed;
        }

        for &event in &self.environment.events {
            visibility[event] = Visibility::During;
        }
        visibility
    }

    /// Finds the event relations, as a greatest fixpoint so that recursive views of messages count.
    /// A relation drops out once one of its deductive rules has no positive atom of an event.
    pub fn find_events(&self) -> BTreeSet<RelationId> {
        let readers = self.deductive_readers();
        let mut is_event = vec![true; self.relations.len()];
        let mut non_events = self.obvious_non_events();
        while let Some(relation) = non_events.pop() {
            if !is_event[relation] {
                continue;
            }
            is_event[relation] = false;

            for rule in &readers[relation] {
                let needs_event = rule.positive.iter().any(|atom| is_event[atom.relation]);
                if !needs_event {
                    non_events.push(rule.head.relation);
                }
            }
        }
        self.relation_ids().filter(|&relation| is_event[relation]).collect()
    }

    /// Returns the relations that cannot be event relations, whatever the other relations are.
    /// These are the observer relations, and those that can have a fact although nothing happens.
    fn obvious_non_events(&self) -> Vec<RelationId> {
        let mut non_events = Vec::new();
        for (id, relation) in RelationId::enumerate(&self.relations) {
            if relation.kind == RelationKind::Static || relation.observer {
                non_events.push(id);
            }
        }

        for rule in &self.rules {
            let holds_without_event = match rule.kind {
                RuleKind::Inductive => true,
                RuleKind::Deductive => rule.positive.is_empty(),
                RuleKind::Async => false,
            };
            if holds_without_event {
                non_events.push(rule.head.relation);
            }
        }

        for (relation, when) in self.given_in_any_instance() {
            if when == When::Always {
                non_events.push(relation);
            }
        }
        non_events
    }

    /// Returns for each relation the operational deductive rules that read it.
    fn deductive_readers(&self) -> Vec<Vec<&Rule>> {
        let mut readers = vec![Vec::new(); self.relations.len()];
        for rule in self.rules_of_kind(RuleKind::Deductive) {
            for relation in rule.reads() {
                readers[relation].push(rule);
            }
        }
        readers
    }
}
