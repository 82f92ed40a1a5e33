//! Warns about liveness properties that a crash can satisfy (semantics §3, *Crashed nodes*).
//!
//! `finally` sees no fact of a crashed node, so a premise such as
//! `forall (node(N) => proposed(#N))` turns false at the first crash, and the property passes
//! without testing anything. If a crash works against the property instead, the counterexample
//! shows it, so that case needs no warning.

use super::moments::{atoms, plain};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{
    Atom, Expr, Feature, HeadTerm, NegatedAtom, Program, PropertyKind, RelationId, Rule, RuleKind,
    Term,
};
use std::collections::{BTreeMap, BTreeSet};

/// Returns a warning for each negated atom that a crash makes true, if that helps a `finally` or
/// `finally never` property to hold.
pub fn vacuous_premises(program: &Program) -> Vec<Diagnostic> {
    if !program.has(Feature::Crashes) {
        return Vec::new();
    }
    let mut definitions: BTreeMap<RelationId, Vec<&Rule>> = BTreeMap::new();
    for rule in program.observers.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
        definitions.entry(rule.head.relation).or_default().push(rule);
    }
    let rules = |relation| definitions.get(&relation).map_or(&[][..], Vec::as_slice);
    // An aggregate has no polarity, and a rule with `notin crashed(#_)` is meant for runs without
    // crashes.
    let any_crash = program.environment.crashed.map(|crashed| (crashed, Term::Anonymous));
    let excludes_crashes = |rule: &Rule| {
        any_crash.is_some_and(|atom| atoms(rule)[rule.positive.len()..].contains(&atom))
    };
    let liveness = program.properties.iter().filter(|property| property.kind.is_eventual());
    let mut open: Vec<_> = liveness
        .map(|property| (property.relation, property.kind == PropertyKind::Finally))
        .collect();
    let mut visited = BTreeSet::new();
    let mut spans = BTreeSet::new();
    while let Some((relation, helps)) = open.pop() {
        if !visited.insert((relation, helps)) {
            continue;
        }
        for rule in rules(relation)
            .iter()
            .filter(|rule| !rule.head.is_aggregated() && !excludes_crashes(rule))
        {
            open.extend(rule.positive.iter().map(|atom| (atom.relation, helps)));
            open.extend(rule.negative.iter().map(|atom| (atom.relation, !helps)));
            let turns_true = |atom: &&NegatedAtom| {
                let mut nodes = (0..atom.terms.len())
                    .filter(|&at| is_node_column(program, atom.relation, rules(atom.relation), at));
                nodes.any(|at| may_have_crashed(program, rule, plain(&atom.terms[at])))
            };
            spans.extend(
                rule.negative.iter().filter(|_| helps).find(turns_true).map(|atom| atom.span),
            );
        }
    }
    let warning = |span| {
        let message =
            "a crash hides these facts from `finally`, so the property may pass vacuously";
        let help = "record them in a `history` relation, which survives the node, or skip such nodes with `notin crashed`";
        Diagnostic::at(codes::HIDDEN_BY_CRASH, span, message, "matches nothing at a crashed node")
            .help(help)
    };
    spans.into_iter().map(warning).collect()
}

/// Returns whether a column of a relation only ever has running nodes. Column 0 is the location,
/// and `rules` are the observer rules that derive the relation.
fn is_node_column(program: &Program, relation: RelationId, rules: &[&Rule], column: usize) -> bool {
    let is_local = |relation| {
        !program.relation(relation).observer && Some(relation) != program.environment.crashed
    };
    let copies_location = |rule: &&Rule| {
        let Some(&HeadTerm::Expr(Expr::Variable(node))) = rule.head.terms.get(column) else {
            return false;
        };
        rule.positive
            .iter()
            .any(|atom| is_local(atom.relation) && atom.terms[0] == Term::Variable(node))
    };
    if rules.is_empty() {
        column == 0 && is_local(relation)
    } else {
        rules.iter().all(copies_location)
    }
}

/// Returns whether a rule can apply although `node` has crashed, and does not ask about that. A
/// node that comes from another observer rule or from an equation gets the benefit of the doubt.
fn may_have_crashed(program: &Program, rule: &Rule, node: Term) -> bool {
    let can_crash = match node {
        Term::Anonymous => false,
        Term::Constant(value) => {
            program.node_of(value).is_some_and(|node| program.faults.allow(node))
        }
        Term::Variable(_) => rule.positive.iter().any(|atom| atom.terms.contains(&node)),
    };
    let is_guard = |atom: &Atom| match program.relation(atom.relation).observer {
        true => !program.is_history(atom.relation) && atom.terms.contains(&node),
        false => atom.terms[0] == node,
    };
    let is_same = |outer: &Rule, other: Term| match (node, other) {
        (Term::Variable(own), Term::Variable(other)) => {
            rule.variables[own.0 as usize] == outer.variables[other.0 as usize]
        }
        _ => node == other,
    };
    // The rules of a `forall` have the position and the variables of the enclosing rule, but do not
    // repeat its negations.
    let asks = |outer: &Rule| {
        outer.span == rule.span
            && atoms(outer)
                .iter()
                .any(|&(read, at)| Some(read) == program.environment.crashed && is_same(outer, at))
    };
    can_crash && !rule.positive.iter().any(is_guard) && !program.observers.iter().any(asks)
}
