//! Drops the location of *shared* predicates, which have the same static facts at all nodes.
//!
//! This simplification is our own, and is closest to redundant argument filtering in logic
//! programs. With `assume shared member`, the facts `member(#a, M)` and `member(#b, M)` both become
//! `member(M)`. A view such as `total(count<M>) :- member(M)` is then shared too, so the solver
//! need not prove that a and b count the same set.
//!
//! **Soundness.** An atom with a location also says that this location is a node. That is not lost,
//! because each atom whose location might not be a node already has a `node` literal beside it.

use super::rules::{
    ClausalProgram, ClauseLiteral, NormalClause, PredicateId, PredicateKind, PredicateSet,
    Statement,
};
use dedalus::program::cube::{Aspect, Cube, Operand, RelationAspect};
use std::collections::BTreeSet;

/// Removes the first column of each shared predicate, wherever the predicate occurs.
pub(super) fn drop_locations(rules: &mut ClausalProgram) {
    let shared = shared_predicates(rules);
    for &predicate in &shared {
        rules.predicates[predicate].classes.remove(0);
        rules.predicates[predicate].is_located = false;
    }

    for clause in &mut rules.clauses {
        if shared.contains(&clause.head.predicate) {
            clause.location = None;
            clause.head.arguments.remove(0);
        }
    }
    for literal in rules.literals_mut() {
        if let ClauseLiteral::Positive(atom) | ClauseLiteral::Negative(atom) = literal
            && shared.contains(&atom.predicate)
        {
            atom.arguments.remove(0);
        }
    }

    for (_, statement) in &mut rules.assumptions {
        if let Statement::Key(predicate, columns) = statement
            && shared.contains(predicate)
        {
            // A key starts with the location. Without that, the other columns move left by one.
            *columns = columns[1..].iter().map(|column| column - 1).collect();
        }
    }
    let node = rules.node;
    let hints = rules.hints.iter_mut().map(|hint| &mut hint.cube);
    let lemmas = rules.restated_lemmas.values_mut().chain(rules.static_lemmas.values_mut());
    for cube in hints.chain(lemmas) {
        drop_locations_in_cube(cube, &[], &shared, node);
    }
    for rule in &mut rules.ranks {
        drop_locations_in_cube(&mut rule.body, &rule.columns, &shared, node);
    }
}

/// Returns the greatest set of candidates that are derived in the same way at each node.
fn shared_predicates(rules: &ClausalProgram) -> PredicateSet {
    let mut shared = candidates(rules);
    loop {
        let stays_shared = |&index: &PredicateId| match rules[index].members() {
            Some(members) => shared.contains(&members),
            None => rules.clauses_of(index).all(|clause| ignores_location(clause, &shared)),
        };
        let remaining: BTreeSet<_> = shared.iter().copied().filter(stays_shared).collect();
        if remaining == shared {
            return shared;
        }
        shared = remaining;
    }
}

/// Returns the predicates that are static and derived, or assumed to be shared.
fn candidates(rules: &ClausalProgram) -> PredicateSet {
    let mut candidates = BTreeSet::new();
    for (index, predicate) in PredicateId::enumerate(&rules.predicates) {
        let is_derived = !matches!(predicate.kind, PredicateKind::Input | PredicateKind::Arbitrary);
        if predicate.is_static() && predicate.is_located && is_derived {
            candidates.insert(index);
        }
    }
    for (_, statement) in &rules.assumptions {
        if let Statement::Shared(predicate) = statement {
            candidates.insert(*predicate);
        }
    }

    // The axioms about a ring need its location.
    for (_, statement) in &rules.assumptions {
        if let Statement::Ring(ring) = statement {
            candidates.remove(ring);
        }
    }
    candidates
}

/// Whether the node of a clause is a variable that occurs only as the location of the head and of
/// shared atoms.
fn ignores_location(clause: &NormalClause, shared: &PredicateSet) -> bool {
    let mut terms = Vec::from_iter(&clause.head.arguments[1..]);
    for literal in &clause.body {
        match literal.atom() {
            Some(atom) if shared.contains(&atom.predicate) => {
                terms.extend(atom.arguments.iter().skip(1))
            }
            _ => terms.extend(literal.terms()),
        }
    }

    let mut used = Vec::new();
    for term in terms {
        term.collect_free_variables(&mut used);
    }
    clause.location.as_ref().is_some_and(|node| node.is_variable() && !used.contains(node))
}

/// Replaces each shared atom `r(#N, X)` of a cube by `r(X), node(N)`, or by `r(X)` alone if N has
/// no other use. The variables in `exported` are used outside of the cube.
fn drop_locations_in_cube(
    cube: &mut Cube,
    exported: &[usize],
    shared: &PredicateSet,
    node: PredicateId,
) {
    let occurrences = [&cube.variables(), exported].concat();
    let translate = |(table @ (_, predicate), mut row): (RelationAspect, Vec<Operand>)| {
        if !shared.contains(&predicate) {
            return vec![(table, row)];
        }
        let location = row.remove(0);
        let uses = occurrences.iter().filter(|&&used| location == Operand::Variable(used)).count();
        let mut atoms = vec![(table, row)];
        if uses != 1 {
            atoms.push(((Aspect::Plain, node), vec![location]));
        }
        atoms
    };

    cube.visit_scopes(&mut |scope| {
        scope.present = scope.present.drain(..).flat_map(translate).collect();
        for atom in std::mem::take(&mut scope.absent) {
            scope.conjoin(Cube { present: translate(atom), ..Cube::default() }.negated());
        }
    });
}
