//! Which facts of a node a snapshot shows (semantics §3, *Snapshots*).

use super::{Kind, Program, RelationId, Rule, RuleKind, When};
use std::collections::BTreeSet;

/// The moment at which a snapshot reads a relation of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Visibility {
    /// An event relation, whose facts are those of the node's latest step.
    During,
    /// A relation that no arrival can change within a step, such as a table or a view of tables.
    /// Its facts are those of the node's next idle step, so they depend on the local state alone.
    After,
    /// Any other relation. A fact is read like an event if an arrival made it true or false in the
    /// latest step, and like a row of a table otherwise.
    Mixed,
}

impl Program {
    /// Returns whether a relation is an event relation: one that can hold only when something
    /// happens.
    pub fn is_event(&self, relation: RelationId) -> bool {
        self.environment.events.contains(&relation)
    }

    /// Returns how snapshots read each relation, indexed by [`RelationId`].
    pub fn visibility(&self) -> Vec<Visibility> {
        let readers = self.deductive_readers();
        let mut visibility = vec![Visibility::After; self.relations.len()];
        let arriving = self.rules.iter().filter(|rule| rule.kind == RuleKind::Async);
        let mut open: Vec<RelationId> = arriving.map(|rule| rule.head.relation).collect();
        while let Some(RelationId(relation)) = open.pop() {
            if std::mem::replace(&mut visibility[relation as usize], Visibility::Mixed)
                == Visibility::After
            {
                open.extend(readers[relation as usize].iter().map(|rule| rule.head.relation));
            }
        }
        for event in &self.environment.events {
            visibility[event.0 as usize] = Visibility::During;
        }
        visibility
    }

    /// Finds the event relations. They are the greatest set that satisfies the definition, so a
    /// recursive view of messages belongs to them.
    pub(super) fn find_events(&self) -> BTreeSet<RelationId> {
        let ids = || (0..self.relations.len() as u32).map(RelationId);
        let mut is_event = vec![true; self.relations.len()];
        let is_lasting =
            |&id: &RelationId| self.relation(id).kind == Kind::Static || self.relation(id).observer;
        let needs_no_event = |rule: &&Rule| match rule.kind {
            RuleKind::Inductive => true,
            RuleKind::Deductive => rule.positive.is_empty(),
            RuleKind::Async => false,
        };
        let mut open: Vec<RelationId> = ids().filter(is_lasting).collect();
        open.extend(self.rules.iter().filter(needs_no_event).map(|rule| rule.head.relation));
        open.extend(
            self.given_in_any_instance()
                .filter(|(_, when)| *when == When::Always)
                .map(|(id, _)| id),
        );
        let readers = self.deductive_readers();
        while let Some(RelationId(relation)) = open.pop() {
            if std::mem::replace(&mut is_event[relation as usize], false) {
                let lacks_event = |rule: &&&Rule| {
                    !rule.positive.iter().any(|atom| is_event[atom.relation.0 as usize])
                };
                open.extend(
                    readers[relation as usize]
                        .iter()
                        .filter(lacks_event)
                        .map(|rule| rule.head.relation),
                );
            }
        }
        ids().filter(|id| is_event[id.0 as usize]).collect()
    }

    /// Returns for each relation the deductive rules of nodes that read it.
    fn deductive_readers(&self) -> Vec<Vec<&Rule>> {
        let mut readers = vec![Vec::new(); self.relations.len()];
        for rule in self.rules.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
            for relation in rule.reads() {
                readers[relation.0 as usize].push(rule);
            }
        }
        readers
    }
}
