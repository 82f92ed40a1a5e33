//! The meaning of `forall`, comprehensions, `maybe` with a body, and `converge`, by their
//! definitions (semantics §1).

use super::{Binding, Facts, apply, evaluate, instantiate, of, satisfy};
use crate::oracles::mixed::program::{
    Atom, CRASHED, Comprehension, Fact, Literal, Program, RelationId, Value,
};
use std::collections::{BTreeMap, BTreeSet};

impl Literal {
    /// Returns the atom of the literal, or all atoms inside a `forall` or a comprehension.
    pub fn atoms(&self) -> Vec<&Atom> {
        match self {
            Literal::Forall(left, right) => {
                left.iter().chain(right).flat_map(Literal::atoms).collect()
            }
            Literal::Collect(inner) => inner.body.iter().flat_map(Literal::atoms).collect(),
            other => Vec::from_iter(other.atom()),
        }
    }

    /// Returns the atoms that are written without `notin`.
    pub fn unnegated(&self) -> Vec<&Atom> {
        match self {
            Literal::Forall(left, right) => {
                left.iter().chain(right).flat_map(Literal::unnegated).collect()
            }
            Literal::Collect(inner) => inner.body.iter().flat_map(Literal::unnegated).collect(),
            Literal::Negated(_) => Vec::new(),
            other => other.atoms(),
        }
    }

    pub fn atoms_mut(&mut self) -> Vec<&mut Atom> {
        match self {
            Literal::Forall(left, right) => {
                left.iter_mut().chain(right).flat_map(Literal::atoms_mut).collect()
            }
            Literal::Collect(inner) => inner.body.iter_mut().flat_map(Literal::atoms_mut).collect(),
            other => Vec::from_iter(other.atom_mut()),
        }
    }
}

impl Comprehension {
    /// Returns the set or the map, given the variables of the enclosing bodies.
    pub(super) fn collect(&self, outer: &Binding, facts: &Facts) -> Value {
        let matches = extensions(&self.body, outer.clone(), facts);
        // The empty map is the same value as the empty set.
        if matches.is_empty() {
            return Value::Set(BTreeSet::new());
        }

        let elements = matches.iter().map(|binding| evaluate(&self.element, binding));
        let Some(value) = &self.value else { return Value::Set(elements.collect()) };
        let mut entries = BTreeMap::new();
        for (key, binding) in elements.zip(&matches) {
            let value = evaluate(value, binding);
            let earlier = entries.insert(key, value.clone());
            assert!(earlier.is_none_or(|earlier| earlier == value), "two values for one key");
        }
        Value::Map(entries)
    }
}

/// Returns the extensions of a binding that satisfy all literals.
pub(super) fn extensions(literals: &[Literal], binding: Binding, facts: &Facts) -> Vec<Binding> {
    let mut bindings = vec![binding];
    for literal in literals {
        bindings =
            bindings.into_iter().flat_map(|binding| satisfy(literal, binding, facts)).collect();
    }
    bindings
}

impl Program {
    /// Returns the facts that the body of the `maybe` rule derives, each with its step if it is an
    /// event.
    pub fn possible_facts(&self) -> Vec<(Fact, Option<u8>)> {
        let Some((rule, step)) = &self.maybe_rule else { return Vec::new() };
        let given = self.facts.iter().filter(|given| given.step.is_none());
        let given = given.map(|given| instantiate(&given.atom, &Binding::default()));
        let mut facts = Facts::new();
        for node in 0..self.nodes {
            facts.extend(apply(rule, &given.clone().filter(|fact| fact.node == node).collect()));
        }
        facts.into_iter().map(|fact| (fact, *step)).collect()
    }

    /// Returns whether all running replicas have the same facts of a relation in a snapshot.
    pub fn replicas_agree(&self, snapshot: &Facts, relation: RelationId) -> bool {
        let replicas = 0..if self.has_role { 2 } else { self.nodes };
        let running =
            replicas.filter(|&node| of(snapshot, CRASHED).all(|crash| crash.node != node));
        let rows = |node| {
            Vec::from_iter(
                of(snapshot, relation).filter(|fact| fact.node == node).map(|fact| &fact.values),
            )
        };
        Vec::from_iter(running.map(rows)).windows(2).all(|pair| pair[0] == pair[1])
    }
}
