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
    ClausalProgram, ClauseLiteral, NormalClause, PredicateIndex, PredicateKind, Statement,
    TimeDomain,
};
use dedalus::program::cube::{Aspect, Cube, Operand};
use std::collections::BTreeSet;

/// Removes the first column of each shared predicate, wherever the predicate occurs.
pub fn drop_locations(rules: &mut ClausalProgram) {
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
    for hint in &mut rules.hints {
        drop_locations_in_hint(hint, &shared);
    }
}

/// Returns the greatest set of candidates that are derived in the same way at each node.
fn shared_predicates(rules: &ClausalProgram) -> BTreeSet<PredicateIndex> {
    let mut shared = candidates(rules);
    loop {
        let stays_shared = |&index: &PredicateIndex| match rules.predicates[index].members() {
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
fn candidates(rules: &ClausalProgram) -> BTreeSet<PredicateIndex> {
    let mut candidates = BTreeSet::new();
    for (index, predicate) in rules.predicates.iter().enumerate() {
        let is_derived = !matches!(predicate.kind, PredicateKind::Input | PredicateKind::Arbitrary);
        if predicate.time == TimeDomain::Static && predicate.is_located && is_derived {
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
fn ignores_location(clause: &NormalClause, shared: &BTreeSet<PredicateIndex>) -> bool {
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

/// Drops the location of each shared atom in a hint (a lemma that only proofs read), unless the
/// hint could lose a match by that. An atom that keeps its location has more columns than its
/// predicate, so the prover will not use the hint.
fn drop_locations_in_hint(hint: &mut Cube, shared: &BTreeSet<PredicateIndex>) {
    let original = hint.clone();
    for ((_, predicate), row) in &mut hint.present {
        if shared.contains(predicate)
            && (is_wildcard(row[0], &original) || stays_bound(row[0], &original, shared))
        {
            row.remove(0);
        }
    }
    for ((_, predicate), row) in &mut hint.absent {
        if shared.contains(predicate)
            && (is_wildcard(row[0], &original) || is_known_node(row[0], &original, shared))
        {
            row.remove(0);
        }
    }
}

/// Whether an operand is a variable that occurs only once in the atoms of a hint.
fn is_wildcard(operand: Operand, hint: &Cube) -> bool {
    let occurrences = hint.atoms().flat_map(|(_, row)| row).filter(|&&column| column == operand);
    operand.variable().is_some() && occurrences.count() == 1
}

/// Whether a positive atom still has an operand once the shared locations are gone.
fn stays_bound(operand: Operand, hint: &Cube, shared: &BTreeSet<PredicateIndex>) -> bool {
    hint.present.iter().any(|((_, predicate), row)| {
        let remaining = if shared.contains(predicate) { &row[1..] } else { &row[..] };
        remaining.contains(&operand)
    })
}

/// Whether an operand must be a node, because it is the location of a positive atom.
fn is_known_node(operand: Operand, hint: &Cube, shared: &BTreeSet<PredicateIndex>) -> bool {
    hint.present.iter().any(|((aspect, predicate), row)| {
        // Other plain atoms may read history, which has no location.
        let has_location = *aspect != Aspect::Plain || shared.contains(predicate);
        has_location && row[0] == operand
    })
}
