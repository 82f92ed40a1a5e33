//! Turns the *promises* `key` and `seal` into invariants (semantics §1, *Shorthands*).
//!
//! `key r(K, _);` promises a functional dependency, and `seal r(E, _) :- closed(E);` promises that
//! no new fact matches `r(E, _)` once `closed(E)` has held. Each promise gets a helper that has a
//! fact as soon as it is broken, which is then checked like `never`.

use crate::tree::build::{Builder, numbered, variable};
use crate::tree::names::FreshNames;
use crate::tree::visit::{Visit, ordered_variables};
use crate::tree::{Atom, ItemKind, PromiseKind, Relations, Tree};
use dedalus::program::{CheckPart, HelperKind, RelationId};
use itertools::Itertools;
use syntax::ast::{Comparator, Declaration, TermKind};
use syntax::visit::change::Part;

/// Gives each promise its helper, whose rules go to the end of the tree.
pub(super) fn expand(tree: &mut Tree) {
    let mut checks = Vec::new();
    for item in &mut tree.items {
        let ItemKind::Promise(promise) = &mut item.kind else { continue };
        let (violations, rules) = match &promise.kind {
            PromiseKind::Key { .. } => key_rules(&promise.subject, &mut tree.relations),
            PromiseKind::Seal(condition) => {
                seal_rules(&promise.subject, condition, &mut tree.relations)
            }
        };
        promise.violations = Some(violations);
        checks.push((item.source, rules));
    }

    for (source, rules) in checks {
        tree.append(source, rules);
    }
}

impl Atom {
    /// Returns the columns of the key that the atom describes.
    pub(crate) fn key_columns(&self) -> Vec<usize> {
        self.columns.iter().positions(|column| column.as_variable().is_some()).collect()
    }
}

/// Returns one rule for each column outside the key: `r_key(K) :- r(K, A), r(K, B), A != B;`.
fn key_rules(subject: &Atom, relations: &mut Relations) -> (RelationId, Vec<ItemKind>) {
    let build = Builder(subject.span);
    let key_columns = subject.key_columns();
    let key = numbered("K", key_columns.len());
    let kind = HelperKind::Check(CheckPart::Key);
    let violations = relations.add_helper(kind, subject.relation, "key", key.len());

    let mut pattern = vec![TermKind::Anonymous; subject.columns.len()];
    for (&column, variable) in key_columns.iter().zip(&key) {
        pattern[column] = variable.clone();
    }

    let [first, second] = ["A", "B"].map(variable);
    let mut rules = Vec::new();
    for column in (0..pattern.len()).filter(|column| !key_columns.contains(column)) {
        let has_value = |value: &TermKind| {
            let mut row = pattern.clone();
            row[column] = value.clone();
            build.atom(subject.relation, &row).settled(relations).holds()
        };
        let differ = build.compare(&first, Comparator::Ne, &second);
        let body = [has_value(&first), has_value(&second), differ];
        rules.push(build.derive(build.atom(violations, &key), body));
    }
    (violations, rules)
}

/// Returns the rules that check a seal. `r_before` and `r_sealed` remember the matches of its left
/// and right side in earlier steps, even if the node restarts. A fact is late if it first appears
/// after a step in which the matching right side held:
///
/// ```text
/// r_late(E, L2) :- r(E, L2), r_sealed(E), notin r_before(E, L2);
/// ```
fn seal_rules(
    subject: &Atom,
    condition: &Atom,
    relations: &mut Relations,
) -> (RelationId, Vec<ItemKind>) {
    let build = Builder(subject.span);
    let [mut left, mut right] = [subject, condition].map(|side| side.clone().settled(relations));
    name_wildcards(&mut left);
    for side in [&mut left, &mut right] {
        side.change(&mut |part| {
            if let Part::Span(span) = part {
                *span = subject.span;
            }
        });
    }

    let shared = ordered_variables([&right]);
    let mut helper = |part, suffix, arity| {
        relations.add_helper(HelperKind::Check(part), subject.relation, suffix, arity)
    };
    let late = helper(CheckPart::Seal, "late", left.columns.len());
    let before = helper(CheckPart::Memory, "before", left.columns.len());
    let sealed = helper(CheckPart::Memory, "sealed", shared.len());

    let with_row = |relation| Atom { columns: left.columns.clone(), ..build.atom(relation, &[]) };
    let is_sealed = build.atom(sealed, &shared);
    let memory = [before, sealed].map(|relation| relations.name_at(relation, subject.span));
    let is_late = [left.clone().holds(), is_sealed.clone().holds(), with_row(before).absent()];
    let rules = vec![
        ItemKind::Declaration(Declaration::Durable(memory.into())),
        build.keep(before, relations),
        build.store(with_row(before), [left.clone().holds()]),
        build.keep(sealed, relations),
        build.store(is_sealed, [right.holds()]),
        build.derive(with_row(late), is_late),
    ];
    (late, rules)
}

/// Replaces each `_` by a fresh variable that is named after its position, so that `r(E, _)`
/// becomes `r(E, L2)`.
fn name_wildcards(atom: &mut Atom) {
    let mut names = FreshNames::of_variables(atom.variables());
    let mut position = 0;
    atom.columns.change(&mut |part| {
        let Part::Term(term, _) = part else { return };
        position += 1;
        if *term == TermKind::Anonymous {
            *term = names.variable(&format!("L{position}"));
        }
    });
}
