//! Decides whether observer rules can notice the order in which different nodes take steps.
//!
//! Observer rules read a snapshot, in which each node's part depends only on its own latest step. Some reductions move a step
//! of one node before steps of other nodes, and then the snapshots after those steps contain newer facts of the first node.
//!
//! The order cannot be noticed if the newer part has all facts of the older one that observers need, and no new facts that
//! they forbid ([`is_seen_early`]), because observers then find at least as much as before.
//! There is also a simpler case: all facts that observers read are grow-only and needed. Then they may find something
//! later, but never miss it ([`is_order_unobserved`]).

use super::atoms::{Atom, Atoms};
use crate::eval::ground::Ground;
use dedalus::program::{Program, RelationId, Rule};

/// How observer rules read a relation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reading {
    /// More facts of the relation can make more observer facts true.
    pub needed: bool,
    /// More facts of the relation can make fewer observer facts true.
    pub forbidden: bool,
}

/// Iterates over the relations that `never` properties look up in snapshots, or those that `finally` properties do. A node
/// can have given facts of such a relation, which decide the property although no rule reads them.
fn looked_up(program: &Program, eventual: bool) -> impl Iterator<Item = RelationId> + '_ {
    let global = program.properties.iter().filter(|property| program.is_global(property));
    global.filter(move |property| property.kind.is_eventual() == eventual).map(|property| property.relation)
}

/// Returns the observer rules on which `never` relations depend, or those on which `finally` properties depend. A
/// runtime error counts like a violation of `never`, because a single snapshot can show it.
fn deciding(program: &Program, eventual: bool) -> Vec<&Rule> {
    let mut open: Vec<RelationId> = looked_up(program, eventual).collect();
    open.extend(program.observers.iter().filter(|rule| rule.can_err && !eventual).map(|rule| rule.head.relation));
    let mut known = vec![false; program.relations.len()];
    let mut rules = Vec::new();
    while let Some(relation) = open.pop() {
        if !std::mem::replace(&mut known[relation.0 as usize], true) {
            for rule in program.observers.iter().filter(|rule| rule.head.relation == relation) {
                open.extend(rule.reads());
                rules.push(rule);
            }
        }
    }
    rules
}

/// Returns which relations of nodes decide `finally` properties, by relation number.
///
/// Such a property depends only on what holds from some point on. If a reduction changes only finitely many snapshots
/// of a run, it preserves the property. So it must treat these relations like outputs.
pub fn lasting(program: &Program) -> Vec<bool> {
    let mut lasting = vec![false; program.relations.len()];
    let of_rules = deciding(program, true).into_iter().flat_map(Rule::reads);
    for relation in looked_up(program, true).chain(of_rules) {
        lasting[relation.0 as usize] = true;
    }
    lasting
}

/// Returns how `never` properties and their observer rules read each relation, by relation number. If one of these rules
/// negates an observer relation, aggregates, or names a round, all that they read counts as both needed and forbidden.
pub fn readings(program: &Program) -> Vec<Reading> {
    let mut readings = vec![Reading::default(); program.relations.len()];
    for relation in looked_up(program, false) {
        readings[relation.0 as usize].needed = true;
    }
    let rules = deciding(program, false);
    let twisted = rules.iter().any(|rule| {
        rule.head.is_aggregated()
            || rule.positive.iter().any(|atom| atom.time.is_some())
            || rule.negative.iter().any(|atom| atom.time.is_some() || program.relation(atom.relation).observer)
    });
    for rule in rules {
        for atom in &rule.positive {
            let reading = &mut readings[atom.relation.0 as usize];
            reading.needed = true;
            reading.forbidden |= twisted;
        }
        for atom in &rule.negative {
            let reading = &mut readings[atom.relation.0 as usize];
            reading.forbidden = true;
            reading.needed |= twisted;
        }
    }
    readings
}

/// Whether observer rules read only grow-only atoms, and none of them negated. This is also true if there are no
/// observer rules.
///
/// Then observers see permanently what they see at some time. So the order of steps of different nodes does not
/// matter to them. Steps that change nothing can be added and left out.
pub fn is_order_unobserved(program: &Program, ground: &Ground, atoms: &Atoms) -> bool {
    let readings = readings(program);
    (0..).zip(relations(program, ground)).all(|(atom, relation): (Atom, RelationId)| {
        let Reading { needed, forbidden } = readings.get(relation.0 as usize).copied().unwrap_or_default();
        !forbidden && (!needed || atoms.is_shown_up(atom))
    })
}

/// Whether observers may find less if a node shows the facts `after` instead of the facts `before`. `relation` returns
/// the relation of a fact. Both lists must be sorted.
pub fn is_seen_early(
    readings: &[Reading],
    before: &[u32],
    after: &[u32],
    relation: impl Fn(u32) -> RelationId,
) -> bool {
    let reading = |&fact: &u32| readings.get(relation(fact).0 as usize).copied().unwrap_or_default();
    let lost = before.iter().any(|fact| reading(fact).needed && after.binary_search(fact).is_err());
    lost || after.iter().any(|fact| reading(fact).forbidden && before.binary_search(fact).is_err())
}

/// Returns the relation of each atom, for all nodes. Hidden atoms have relation numbers beyond those of the program.
pub fn relations(program: &Program, ground: &Ground) -> Vec<RelationId> {
    program.node_ids().flat_map(|node| ground.atoms(node).iter().map(|fact| fact.relation)).collect()
}
