//! The relations with which a program asks Molly's question (semantics §5).

use super::{Program, RelationId, Value};
use crate::graph::reachable;
use crate::source::Span;
use std::collections::BTreeSet;

impl Program {
    /// Returns `pre` and `post`, if the program has both. Together they are a goal.
    pub fn pre_and_post(&self) -> Option<[RelationId; 2]> {
        Some([self.relation_named("pre")?, self.relation_named("post")?])
    }

    /// Returns `pre` and `post` if only synchronous rounds compare them. A property that reads both
    /// states their goal for the other commands.
    pub fn goal_only_for_rounds(&self) -> Option<[RelationId; 2]> {
        let relations = self.pre_and_post()?;
        let is_restated = self.properties.iter().any(|property| {
            let read = self.read_in_rounds([property.relation]);
            relations.iter().all(|relation| read.contains(relation))
        });
        (!is_restated).then_some(relations)
    }

    /// Returns the `roots` and all relations on which they depend, also through the rules that
    /// only synchronous rounds allow.
    pub fn read_in_rounds(
        &self,
        roots: impl IntoIterator<Item = RelationId>,
    ) -> BTreeSet<RelationId> {
        reachable(roots, |head| {
            let rules = self.all_rules().filter(move |rule| rule.head.relation == head);
            rules.flat_map(|rule| rule.reads())
        })
    }

    /// Finds Molly's relation `crash`: an observer relation that no rule derives, with two columns
    /// and a location.
    pub fn crash_relation(&self) -> Option<RelationId> {
        let id = self.relation_named("crash")?;
        let relation = self.relation(id);
        let derived = self.observers.iter().any(|rule| rule.head.relation == id);
        if relation.observer && relation.arity == 2 && !derived { Some(id) } else { None }
    }

    /// Returns the constants that an atom of [`crash`](Self::crash_relation) has for the observer
    /// or for the node that crashes, each with the position of that atom.
    pub fn nodes_in_crash_atoms(&self) -> Vec<(Value, Span)> {
        let Some(crash) = self.crash_relation() else { return Vec::new() };
        let mut nodes = Vec::new();
        for rule in self.observers.iter().chain(&self.synchronous) {
            for atom in rule.positive.iter().filter(|atom| atom.relation == crash) {
                let named = atom.terms.iter().take(2).filter_map(|term| term.constant());
                nodes.extend(named.map(|node| (node, atom.span)));
            }
            for atom in rule.negative.iter().filter(|atom| atom.relation == crash) {
                let named = atom.terms.iter().take(2).filter_map(|term| term.to_term().constant());
                nodes.extend(named.map(|node| (node, atom.span)));
            }
        }
        nodes
    }
}
