//! Finds the sets of atoms that violate a property: a single fact, or facts of several nodes that an observer sees.

use super::Atom;
use crate::eval::ground::Ground;
use dedalus::program::{NodeId, Program, RelationId, Rule, Term, Value, When};
use std::collections::BTreeMap;

/// The maximum number of sets.
const MOST: usize = 10_000;

/// The facts of each relation: a location and columns, and the atom. Facts that always hold have no atom.
type Facts = BTreeMap<RelationId, Vec<(Vec<Value>, Option<Atom>)>>;

/// Returns the sets of atoms that derive a fact of `relation`. Negated atoms and comparisons do not count. `first` has the
/// number of the first atom of each node.
pub(super) fn goals(program: &Program, ground: &Ground, first: &[Atom], relation: RelationId) -> Vec<Vec<Atom>> {
    let mut facts = Facts::new();
    for node in program.node_ids() {
        let certain = ground.certain(node);
        for (fact, number) in ground.atoms(node).iter().zip(0..) {
            let is_certain = certain.get(number as usize / 64).is_some_and(|word| word >> (number % 64) & 1 > 0);
            let atom = (!is_certain).then(|| first[node.0 as usize] + number);
            facts.entry(fact.relation).or_default().push((located(program, node, &fact.values), atom));
        }
    }
    for given in program.facts.iter().filter(|given| given.when == When::Always) {
        let known = facts.entry(given.fact.relation).or_default();
        let row = located(program, given.node, &given.fact.values);
        if !known.iter().any(|(values, _)| *values == row) {
            known.push((row, None));
        }
    }
    if !program.relation(relation).observer {
        return facts.remove(&relation).into_iter().flatten().map(|(_, atom)| atom.into_iter().collect()).collect();
    }
    let mut found = Vec::new();
    for rule in program.observers.iter().filter(|rule| rule.head.relation == relation) {
        let mut values = vec![None; rule.variables.len()];
        join(rule, 0, &facts, &mut values, &mut Vec::new(), &mut found);
    }
    found
}

fn located(program: &Program, node: NodeId, values: &[Value]) -> Vec<Value> {
    std::iter::once(program.node_value(node)).chain(values.iter().copied()).collect()
}

/// Matches the positive atoms of an observer rule from number `at` on.
fn join(
    rule: &Rule,
    at: usize,
    facts: &Facts,
    values: &mut Vec<Option<Value>>,
    chosen: &mut Vec<Atom>,
    found: &mut Vec<Vec<Atom>>,
) {
    let Some(atom) = rule.positive.get(at) else {
        found.push(chosen.clone());
        return;
    };
    for (row, number) in facts.get(&atom.relation).into_iter().flatten() {
        if found.len() >= MOST {
            return;
        }
        let before = values.clone();
        let is_match = row.len() == atom.terms.len()
            && atom.terms.iter().zip(row).all(|(term, value)| match term {
                Term::Anonymous => true,
                Term::Constant(constant) => constant == value,
                Term::Variable(variable) => *values[variable.0 as usize].get_or_insert(*value) == *value,
            });
        if is_match {
            let length = chosen.len();
            chosen.extend(number);
            join(rule, at + 1, facts, values, chosen, found);
            chosen.truncate(length);
        }
        *values = before;
    }
}
