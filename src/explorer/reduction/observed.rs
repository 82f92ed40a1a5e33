//! How `never` properties across nodes read the relations of nodes, which tells when one snapshot
//! can stand for another.

use crate::eval::store::FactId;
use dedalus::program::{Program, RelationId, Rule};

/// How observer rules read a relation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reading {
    /// More facts of the relation can make more observer facts true.
    pub needed: bool,
    /// More facts of the relation can make fewer observer facts true.
    pub forbidden: bool,
}

/// Iterates over the relations that `never` properties look up in snapshots. A node
/// can have given facts of such a relation, which decide the property although no rule reads them.
fn looked_up(program: &Program) -> impl Iterator<Item = RelationId> + '_ {
    let global = program.properties.iter().filter(|property| program.is_global(property));
    global.filter(|property| !property.kind.is_eventual()).map(|property| property.relation)
}

/// Returns the observer rules on which `never` relations depend. A
/// runtime error counts like a violation of `never`, because a single snapshot can show it.
fn deciding(program: &Program) -> Vec<&Rule> {
    let mut open: Vec<RelationId> = looked_up(program).collect();
    open.extend(
        program.observers.iter().filter(|rule| rule.can_err).map(|rule| rule.head.relation),
    );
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

/// Returns how `never` properties and their observer rules read each relation, by relation number.
/// If one of these rules negates an observer relation, aggregates, or names a round, all that they
/// read counts as both needed and forbidden.
pub fn readings(program: &Program) -> Vec<Reading> {
    let mut readings = vec![Reading::default(); program.relations.len()];
    for relation in looked_up(program) {
        readings[relation.0 as usize].needed = true;
    }
    let rules = deciding(program);
    let twisted = rules.iter().any(|rule| {
        rule.head.is_aggregated()
            || rule.positive.iter().any(|atom| atom.time.is_some())
            || rule
                .negative
                .iter()
                .any(|atom| atom.time.is_some() || program.relation(atom.relation).observer)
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

/// Whether observers may find less if a node shows the facts `after` instead of the facts `before`.
/// `relation` returns the relation of a fact. Both lists must be sorted.
pub fn is_seen_early(
    readings: &[Reading],
    before: &[FactId],
    after: &[FactId],
    relation: impl Fn(FactId) -> RelationId,
) -> bool {
    let reading =
        |&fact: &FactId| readings.get(relation(fact).0 as usize).copied().unwrap_or_default();
    let lost = before.iter().any(|fact| reading(fact).needed && after.binary_search(fact).is_err());
    lost || after.iter().any(|fact| reading(fact).forbidden && before.binary_search(fact).is_err())
}
