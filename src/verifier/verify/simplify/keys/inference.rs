//! Guesses where each relation has its key. A guess counts only if it meets the
//! [conditions](super::conditions), so nothing here can cause a wrong verdict.
//!
//! We take one column as a *seed*, and follow its values. Downstream, every reader has to be
//! divided too, or else the seed is no key. Upstream, we divide whatever we can.

use super::conditions::{Division, KeyConditions, KeyedRule, Partition};
use super::terms::{KeyPosition, Occurrence};
use dedalus::program::{Program, RelationId};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// Only this many fields of a tuple can be its key.
const MAX_FIELDS: usize = 4;

/// How often a rule may be tested in all, which takes some tens of milliseconds.
const MAX_RULE_TESTS: usize = 1 << 19;

/// Returns the partitions that divide at least half of the relations that make up a state, starting
/// with the one that divides most.
pub(super) fn promising_partitions(conditions: &KeyConditions<'_>) -> Vec<Partition> {
    let program = conditions.program;
    let mut inference = Inference { conditions, tests_left: MAX_RULE_TESTS };
    let mut partitions: Vec<Partition> = Vec::new();

    for head in conditions.rules.iter().map(|rule| &rule.head) {
        for column in 0..head.columns.len() {
            let seed = Division::Keyed(KeyPosition { column, field: None });
            if partitions.iter().all(|known| known[head.relation] != seed) {
                partitions.extend(inference.grow(head.relation, seed));
            }
        }
    }

    let stateful = stateful_relations(program);
    let count_divided = |partition: &Partition| {
        stateful
            .iter()
            .filter(|&&relation| matches!(partition[relation], Division::Keyed(_)))
            .count()
    };
    partitions.retain(|partition| 2 * count_divided(partition) >= stateful.len().max(1));
    partitions.retain(|partition| divides_arrivals(program, partition));
    partitions.sort_by_key(|partition| Reverse(count_divided(partition)));
    partitions
}

/// Returns whether some message, timer or input has a key. Otherwise, each part has all schedules.
fn divides_arrivals(program: &Program, partition: &Partition) -> bool {
    program.async_heads().any(|relation| matches!(partition[relation], Division::Keyed(_)))
}

/// Returns the relations that are kept, sent or offered.
fn stateful_relations(program: &Program) -> BTreeSet<RelationId> {
    program.temporal_rules().map(|rule| rule.head.relation).collect()
}

struct Inference<'c, 'p> {
    conditions: &'c KeyConditions<'p>,
    tests_left: usize,
}

impl Inference<'_, '_> {
    /// Returns a partition with this seed in which all rules fit, and that divides as much as it
    /// can.
    fn grow(&mut self, relation: RelationId, seed: Division) -> Option<Partition> {
        let all_shared = vec![Division::Shared; self.conditions.program.relations.len()];
        let mut partition = self.divide(&all_shared, relation, seed)?;
        loop {
            let before = partition.clone();
            for rule in &self.conditions.rules {
                for atom in rule.body() {
                    let mut divisions = divisions_with_key(rule, atom, &partition).into_iter();
                    let finer = divisions.find_map(|by| self.divide(&partition, atom.relation, by));
                    partition = finer.unwrap_or(partition);
                }
            }
            if partition == before {
                return Some(partition);
            }
        }
    }

    /// Divides a relation that is shared so far, and then its readers, by backtracking.
    fn divide(
        &mut self,
        partition: &Partition,
        relation: RelationId,
        division: Division,
    ) -> Option<Partition> {
        if partition[relation] != Division::Shared || !self.conditions.allows(relation, division) {
            return None;
        }
        let rules = &self.conditions.rules;
        self.tests_left = self.tests_left.checked_sub(rules.len())?;

        let mut partition = partition.clone();
        partition[relation] = division;

        // A rule whose head is already divided cannot be repaired, so we look at those first.
        let misfits = rules.iter().filter(|rule| !rule.fits(&partition));
        let misfit = misfits.min_by_key(|rule| partition[rule.head.relation] == Division::Shared);
        let Some(rule) = misfit else { return Some(partition) };

        let mut divisions = divisions_with_key(rule, &rule.head, &partition);
        divisions.push(Division::Pooled);
        divisions.into_iter().find_map(|by| self.divide(&partition, rule.head.relation, by))
    }
}

/// Returns the divisions under which an atom or a head has the key of its rule.
fn divisions_with_key(
    rule: &KeyedRule<'_>,
    occurrence: &Occurrence,
    partition: &Partition,
) -> Vec<Division> {
    let Some(key) = rule.key(partition) else { return Vec::new() };

    let mut divisions = Vec::new();
    for column in 0..occurrence.columns.len() {
        for field in std::iter::once(None).chain((0..MAX_FIELDS).map(Some)) {
            let position = KeyPosition { column, field };
            if rule.equalities.are_equal(Some(key), occurrence.term_at(position)) {
                divisions.push(Division::Keyed(position));
            }
        }
    }
    divisions
}
