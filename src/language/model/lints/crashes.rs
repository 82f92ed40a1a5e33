//! Warns about liveness properties that a crash can satisfy (semantics §3, *Crashed nodes*).
//!
//! `finally` sees no fact of a crashed node, so a premise such as
//! `forall (node(N) => proposed(#N))` turns false at the first crash, and the property passes
//! without testing anything. If a crash works against the property instead, the counterexample
//! shows it, so that case needs no warning.

use crate::lower::moments::{as_term, located_atoms};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Atom, Expr, Feature, HeadTerm, Program, PropertyKind, RelationId, Rule, RuleKind, Term,
};
use dedalus::source::Span;
use std::collections::BTreeSet;

/// Warns about each negated atom that a crash makes true, if that helps a `finally` or
/// `finally never` property to hold.
pub(crate) fn check(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if !program.has(Feature::Crashes) {
        return;
    }
    let mut rules_of: Vec<Vec<&Rule>> = vec![Vec::new(); program.relations.len()];
    for rule in program.observers.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
        rules_of[rule.head.relation].push(rule);
    }

    // Walk down from the properties, and track the polarity of each relation: whether having more
    // facts helps the property to hold.
    let liveness =
        program.properties.iter().filter(|property| !program.sees_crashed_nodes(property));
    let mut worklist: Vec<_> = liveness
        .map(|property| (property.relation, property.kind == PropertyKind::Finally))
        .collect();
    let mut visited = BTreeSet::new();
    let mut spans = BTreeSet::new();
    while let Some((relation, helps)) = worklist.pop() {
        if !visited.insert((relation, helps)) {
            continue;
        }
        for rule in &rules_of[relation] {
            // An aggregate has no polarity.
            if rule.head.is_aggregated() || excludes_crashes(program, rule) {
                continue;
            }
            worklist.extend(rule.positive.iter().map(|atom| (atom.relation, helps)));
            worklist.extend(rule.negative.iter().map(|atom| (atom.relation, !helps)));
            if helps && let Some(span) = negation_satisfied_by_crash(program, rule, &rules_of) {
                spans.insert(span);
            }
        }
    }
    diagnostics.extend(spans.into_iter().map(warning));
}

fn warning(span: Span) -> Diagnostic {
    let message = "a crash hides these facts from `finally`, so the property may pass vacuously";
    let help = "record them in a `history` relation, which survives the node, or skip such nodes \
                with `notin crashed`";
    Diagnostic::at(codes::HIDDEN_BY_CRASH, span, message, "matches nothing at a crashed node")
        .help(help)
}

/// Returns whether a rule has `notin crashed(#_)`, and so is meant for runs without crashes.
fn excludes_crashes(program: &Program, rule: &Rule) -> bool {
    rule.negative.iter().any(|atom| {
        Some(atom.relation) == program.environment.crashed
            && as_term(&atom.terms[0]) == Term::Anonymous
    })
}

/// Finds the first negated atom of a rule that asks for a fact about a node that may have crashed.
fn negation_satisfied_by_crash(
    program: &Program,
    rule: &Rule,
    rules_of: &[Vec<&Rule>],
) -> Option<Span> {
    for atom in &rule.negative {
        let definition = &rules_of[atom.relation];
        for (column, term) in atom.terms.iter().enumerate() {
            if has_only_running_nodes(program, atom.relation, definition, column)
                && may_have_crashed(program, rule, as_term(term))
            {
                return Some(atom.span);
            }
        }
    }
    None
}

/// Returns whether a column of a relation only ever has running nodes. Column 0 is the location,
/// and `rules` are the observer rules that derive the relation.
fn has_only_running_nodes(
    program: &Program,
    relation: RelationId,
    rules: &[&Rule],
    column: usize,
) -> bool {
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

/// Returns whether a rule can apply although `node` has crashed, without testing `crashed(#node)`.
/// A node that comes from another observer rule or from an equation counts as running.
fn may_have_crashed(program: &Program, rule: &Rule, node: Term) -> bool {
    let can_crash = match node {
        Term::Anonymous => false,
        Term::Constant(value) => {
            program.node_of(value).is_some_and(|node| program.faults.allow_at(node))
        }
        Term::Variable(_) => rule.positive.iter().any(|atom| atom.terms.contains(&node)),
    };
    // A positive atom at the node matches only while it is running.
    let implies_running = |atom: &Atom| {
        if program.relation(atom.relation).observer {
            !program.is_history(atom.relation) && atom.terms.contains(&node)
        } else {
            atom.terms[0] == node
        }
    };
    can_crash && !rule.positive.iter().any(implies_running) && !tests_crashed(program, rule, node)
}

/// Returns whether the rule, as the user wrote it, has an atom `crashed(#node)`.
///
/// A `forall` splits a rule into parts, which do not repeat its negations. So we search all rules
/// with the same span, and compare variables by name, because each part numbers them anew.
fn tests_crashed(program: &Program, rule: &Rule, node: Term) -> bool {
    for part in program.observers.iter().filter(|part| part.span == rule.span) {
        for atom in located_atoms(part) {
            let is_same_node = match (node, atom.location) {
                (Term::Variable(in_rule), Term::Variable(in_part)) => {
                    rule.variables[in_rule] == part.variables[in_part]
                }
                _ => node == atom.location,
            };
            if is_same_node && Some(atom.relation) == program.environment.crashed {
                return true;
            }
        }
    }
    false
}
