//! Writes out the two shorthands that have a *nested* body, `forall` and comprehensions (semantics
//! §1, *Shorthands*). A `forall` becomes a double negation:
//!
//! ```text
//! done(K) :- sent(K), forall (peer(M) => acked(M, N), N >= K);
//!
//! done(K) :- sent(K), notin done_missing(K);
//! done_missing(K) :- sent(K), peer(M), notin done_match(K, M);
//! done_match(K, M) :- sent(K), peer(M), acked(M, N), N >= K;
//! ```
//!
//! A comprehension becomes a column that merges (`writer::comprehension`).
//!
//! The atoms of a nested body belong to the enclosing rule, so they must be read at the same node
//! and the same moment after they have moved to other rules. That depends on the whole program. So
//! we first lower the rules of an *outline*, in which each nested body is replaced by the negations
//! of its atoms. The outline tells which rules are observer rules and which relations are events,
//! and its errors about locations and strata have no generated names.

mod order;
mod outline;
mod types;
mod writer;

use crate::instance::Instance;
use crate::lower::Context;
use crate::tree::names::FreshNames;
use crate::tree::visit::Visit;
use crate::tree::{Clause, Literal, LiteralKind, Tree};
use dedalus::diagnostic::Diagnostic;
use outline::Outline;
use std::collections::BTreeSet;
use syntax::ast::TermKind;
use writer::NestedWriter;

/// Replaces each `forall` and each comprehension in a rule by plain rules. Of the instance, only
/// the facts of derived relations matter, which all instances share.
///
/// # Errors
/// Fails if the rules have errors.
pub(crate) fn expand(
    mut tree: Tree,
    instance: &Instance,
    context: Context<'_>,
) -> Result<Tree, Box<Unexpanded>> {
    if !tree.clauses().any(has_nested_body) {
        return Ok(tree);
    }

    tree.clauses_mut().filter(|clause| has_nested_body(clause)).for_each(rename_local_locations);
    let negations = outline::with_negations(&tree);
    let outline = match Outline::of(&negations, instance, context) {
        Ok(outline) => outline,
        Err(in_outline) => {
            return Err(Box::new(Unexpanded {
                outline: negations,
                errors: Vec::new(),
                in_outline,
            }));
        }
    };

    let mut errors = Vec::new();
    let expanded = NestedWriter::write(tree.clone(), &outline, &mut errors);
    if errors.is_empty() {
        errors = types::ambiguous_orders(tree, &outline, instance, context);
    }
    if errors.is_empty() {
        Ok(expanded)
    } else {
        Err(Box::new(Unexpanded { outline: negations, errors, in_outline: Vec::new() }))
    }
}

/// A tree whose nested bodies cannot be expanded. It has at least one error.
pub(crate) struct Unexpanded {
    /// What to lower in its place, to find the other errors. It means something else.
    pub outline: Tree,
    /// The errors in nested bodies.
    pub errors: Vec<Diagnostic>,
    /// The errors of the outline itself, which lowering it should find again.
    pub in_outline: Vec<Diagnostic>,
}

fn has_nested_body(clause: &Clause) -> bool {
    clause.body.iter().any(Literal::is_nested)
}

fn nested_literals(body: &[Literal]) -> impl Iterator<Item = &Literal> {
    body.iter().filter(|literal| literal.is_nested())
}

fn plain_literals(body: &[Literal]) -> impl Iterator<Item = &Literal> {
    body.iter().filter(|literal| !literal.is_nested())
}

/// Renames location variables that are local to a nested body, so that no two bodies share one.
/// Otherwise the outline of `forall (p(#N) => q(#N)), forall (r(#N) => s(#N))` would seem to be at
/// a single node.
fn rename_local_locations(clause: &mut Clause) {
    // All other variables keep the names by which errors refer to them.
    let mut kept = &clause.body.variables() - &location_variables(&clause.body);
    kept.extend(clause.head.variables());
    kept.extend(location_variables(plain_literals(&clause.body)));

    let mut names = FreshNames::of_clause(clause);
    rename_apart(&mut clause.body, &kept, BTreeSet::new(), &mut names);
}

/// Renames all variables that are local to a nested body, so that no two bodies share one.
fn rename_local_variables(clause: &mut Clause) {
    // A negated atom or the head can bind the location.
    let kept = &variables(plain_literals(&clause.body)) | &clause.head.variables();
    let mut names = FreshNames::of_clause(clause);
    rename_apart(&mut clause.body, &kept, BTreeSet::new(), &mut names);
}

/// Renames the local variables of each nested body if they clash with others. `kept` has the
/// variables that keep their names, and `taken` the names that are in use elsewhere.
fn rename_apart(
    body: &mut [Literal],
    kept: &BTreeSet<String>,
    mut taken: BTreeSet<String>,
    names: &mut FreshNames,
) {
    let kept = kept | &bound_variables(body);
    // A variable that occurs only under `notin` is local to its atom.
    taken.extend(variables(plain_literals(body)));

    for nested in body.iter_mut().filter(|literal| literal.is_nested()) {
        for name in &nested.variables() - &kept {
            if taken.contains(&name) {
                rename(nested, &name, names);
            } else {
                taken.insert(name);
            }
        }

        if let LiteralKind::Comprehension(comprehension) = &mut nested.kind {
            rename_apart(&mut comprehension.body, &kept, BTreeSet::new(), names);
        }
        let LiteralKind::Forall(left, right) = &mut nested.kind else { continue };
        rename_apart(left, &kept, right.variables(), names);

        // A name on both sides of `=>` is one variable only if it is bound by then.
        let bound = &kept | &bound_variables(left);
        let on_both_sides = &left.variables() & &right.variables();
        for name in on_both_sides.difference(&bound) {
            rename(right, name, names);
        }
        rename_apart(right, &bound, left.variables(), names);
    }
}

/// Gives a variable a fresh name in a part of a rule.
fn rename(part: &mut impl Visit, name: &str, names: &mut FreshNames) {
    part.substitute(&TermKind::Variable(name.to_string()), &names.variable(name));
}

fn location_variables<'a>(literals: impl IntoIterator<Item = &'a Literal>) -> BTreeSet<String> {
    let atoms = literals.into_iter().flat_map(Literal::atoms);
    atoms.filter_map(|atom| atom.location.variable()).map(str::to_string).collect()
}

/// Returns whether all variables of a literal have values when the negations of its body are
/// evaluated.
fn is_binding(literal: &&Literal) -> bool {
    !matches!(literal.kind, LiteralKind::Negative(_)) && !literal.is_nested()
}

fn bound_variables(body: &[Literal]) -> BTreeSet<String> {
    let mut names = variables(body.iter().filter(is_binding));
    for literal in body {
        if let LiteralKind::Comprehension(comprehension) = &literal.kind {
            names.extend(comprehension.variable.variables());
        }
    }
    names
}

fn variables<'a>(literals: impl IntoIterator<Item = &'a Literal>) -> BTreeSet<String> {
    literals.into_iter().flat_map(Literal::variables).collect()
}
