//! Numbers the relations in the order in which the rules, declarations and facts first have them.
//!
//! Searches and proofs try things in the order of these numbers. So they take the same course for a
//! program and for the text that `expand` prints of it.

use super::Plain;
use super::observers::Roles;
use super::premises::PremiseRules;
use crate::tree::{ItemKind, PromiseKind, Relations, Tree, atoms_mut};
use dedalus::program::connections::Connections;
use dedalus::program::{Environment, RelationId, RelationOrigin};
use dedalus::source::Span;
use itertools::Itertools;
use syntax::ast::{Declaration, Name};

/// Returns the items of a tree with the new numbers. They have no locations or roles yet.
pub(super) fn number(mut tree: Tree, mut premises: PremiseRules, late_inputs: &[String]) -> Plain {
    let used = first_appearances(&tree, late_inputs);
    let order = used.iter().map(|&(id, _)| id).chain(tree.relations.ids()).unique().collect_vec();
    let mut numbers = vec![RelationId::default(); order.len()];
    for (number, &id) in RelationId::enumerate(&order) {
        numbers[id] = number;
    }

    let mut entries = order.iter().map(|&id| tree.relations[id].clone()).collect_vec();
    for (entry, &(_, span)) in entries.iter_mut().zip(&used) {
        entry.span = span;
    }
    for entry in &mut entries {
        entry.first_head = None;
        if let RelationOrigin::Helper(_, owner) = &mut entry.origin {
            *owner = numbers[*owner];
        }
    }
    let in_items = tree.items.iter_mut().flat_map(|item| relations_mut(&mut item.kind));
    for relation in in_items.chain(premises.relations_mut()) {
        *relation = numbers[*relation];
    }

    let mut clauses = Vec::new();
    let mut items = Vec::new();
    for item in tree.items {
        let ItemKind::Clause(clause) = item.kind else {
            items.push(item);
            continue;
        };
        entries[clause.head.relation].first_head.get_or_insert(clause.head.span);
        clauses.push(clause);
    }

    Plain {
        spelling: tree.spelling,
        unused: entries.split_off(used.len()),
        relations: Relations::of(entries),
        numbers,
        clauses,
        locations: Vec::new(),
        roles: Roles::default(),
        items,
        premises,
        environment: Environment::default(),
        outlined_comprehensions: tree.outlined_comprehensions,
    }
}

/// Gives the new numbers to the relations of the connections.
pub(super) fn renumber_connections(mut connections: Connections, plain: &Plain) -> Connections {
    let Connections { awaiting_timers, peers, connected, disconnected, .. } = &mut connections;
    for relation in awaiting_timers.iter_mut().chain([peers]).chain(connected).chain(disconnected) {
        *relation = plain.numbers[*relation];
    }
    connections
}

/// Returns the relations that the checked program needs, each with its first position.
fn first_appearances(tree: &Tree, late_inputs: &[String]) -> Vec<(RelationId, Span)> {
    let relations = &tree.relations;
    let as_is = |id: RelationId| (id, relations[id].span);
    let declared = |name: &Name| Some((relations.named(&name.text)?, name.span));
    let first_facts = relations.ids().filter_map(|id| Some((relations[id].given.first?, id)));
    let mut first_facts = first_facts.sorted().peekable();

    let mut all = Vec::new();
    for item in &tree.items {
        let earlier = first_facts.peeking_take_while(|&(fact, _)| fact < item.source);
        all.extend(earlier.map(|(_, id)| as_is(id)));
        match &item.kind {
            ItemKind::Clause(clause) => {
                let atoms = std::iter::once(&clause.head).chain(clause.atoms());
                all.extend(atoms.map(|atom| (atom.relation, atom.name_span)));
            }
            ItemKind::Declaration(Declaration::Input(inputs)) => {
                let early = inputs.iter().filter(|(name, _)| !late_inputs.contains(&name.text));
                all.extend(early.filter_map(|(name, _)| declared(name)));
            }
            ItemKind::Declaration(Declaration::Lattice(lattice)) => {
                all.extend(declared(&lattice.name))
            }
            _ => {}
        }
    }
    all.extend(first_facts.map(|(_, id)| as_is(id)));

    // Only a declaration may have an event, and only a cancellation a timer.
    let events = relations.ids().filter(|&id| relations[id].given.declared_event.is_some());
    let events = events.chain(late_inputs.iter().filter_map(|name| relations.named(name)));
    let owners = all.iter().filter_map(|&(id, _)| relations[id].origin.owner()).collect_vec();
    all.extend(events.chain(owners).map(as_is));
    all.into_iter().unique_by(|&(id, _)| id).collect()
}

/// Returns all places at which an item has a relation.
fn relations_mut(item: &mut ItemKind) -> Vec<&mut RelationId> {
    let (head, body) = match item {
        ItemKind::Clause(clause) => (Some(&mut clause.head), &mut clause.body),
        ItemKind::FactRule(rule) => (Some(&mut rule.head), &mut rule.body),
        ItemKind::Assumption(body)
        | ItemKind::Lemma(body)
        | ItemKind::Hint(_, body)
        | ItemKind::Rank(_, _, body) => (None, body),
        ItemKind::Promise(promise) => {
            let mut relations = vec![&mut promise.subject.relation];
            relations.extend(&mut promise.violations);
            if let PromiseKind::Seal(condition) = &mut promise.kind {
                relations.push(&mut condition.relation);
            }
            return relations;
        }
        ItemKind::Convergence(it) => return vec![&mut it.relation, &mut it.differences],
        ItemKind::Declaration(_) => return Vec::new(),
    };
    head.into_iter().chain(atoms_mut(body)).map(|atom| &mut atom.relation).collect()
}
