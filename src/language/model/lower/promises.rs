//! Turns `key` and `seal` declarations into invariants.
//!
//! Such a declaration is a *promise* about a relation. For example, `key owner(K, _);` expands to a
//! rule that derives a fact if one `K` has two owners, and to a `never` property about that fact.

use crate::plain::Plain;
use crate::tree::{self, ItemKind, PromiseKind};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Key, Promise, Property, PropertyKind, Relation, RelationKind, Rule, RuleKind,
};
use dedalus::source::Span;

/// Returns a property for each promise, and the keys. Reports seals on relations that can lose
/// facts.
pub(super) fn read(
    plain: &Plain,
    relations: &[Relation],
    rules: &[Rule],
    diagnostics: &mut Vec<Diagnostic>,
) -> (Vec<Property>, Vec<Key>) {
    let is_grow_only = grow_only(plain, relations, rules);
    let mut properties = Vec::new();
    let mut keys = Vec::new();
    for item in &plain.items {
        let ItemKind::Promise(tree::Promise { subject, kind, violations }) = &item.kind else {
            continue;
        };
        let relation = subject.relation;

        let promise = match kind {
            &PromiseKind::Key { is_implicit } => {
                keys.push(Key { relation, columns: subject.key_columns(), is_implicit });
                Promise::Key(relation)
            }
            PromiseKind::Seal(condition) => {
                for atom in [subject, condition] {
                    let Relation { name, observer, .. } = &relations[atom.relation];
                    if !is_grow_only[atom.relation] && !observer {
                        diagnostics.push(not_grow_only(name, atom.name_span));
                    }
                }
                Promise::Seal(relation)
            }
        };
        properties.push(Property {
            kind: PropertyKind::Never,
            relation: violations.expect("an expanded promise"),
            span: subject.name_span,
            promise: Some(promise),
        });
    }
    (properties, keys)
}

fn not_grow_only(name: &str, span: Span) -> Diagnostic {
    let message = format!("cannot seal `{name}`, because it can lose facts");
    Diagnostic::at(codes::NOT_GROWING, span, message, "not grow-only")
        .help(format!("if its facts stay forever, write `keep {name};`"))
}

/// Returns for each relation whether it is grow-only: once a fact holds at a node, it holds there
/// at all later steps.
///
/// There are three kinds of such relations:
///
/// - static relations,
/// - relations with the rule `r(X̄)@next :- r(X̄)`,
/// - relations without facts `@k` whose rules are all deductive and have no aggregates. These rules
///   may read grow-only relations in positive atoms, and constant relations in any atom.
///
/// A relation is constant if it is static, or if deductive rules derive it only from constant
/// relations.
fn grow_only(plain: &Plain, relations: &[Relation], rules: &[Rule]) -> Vec<bool> {
    let mut is_constant: Vec<bool> = std::iter::zip(relations, plain.relations.entries())
        .map(|(relation, entry)| match relation.kind {
            RelationKind::Static => true,
            RelationKind::Event => false,
            RelationKind::Idb => !relation.observer && !entry.given.has_timed(),
        })
        .collect();
    let mut is_grow_only = is_constant.clone();
    let mut is_persisted = vec![false; relations.len()];
    for rule in rules.iter().filter(|rule| rule.is_exact_persistence()) {
        is_persisted[rule.head.relation] = true;
        is_grow_only[rule.head.relation] = true;
    }

    // A greatest fixpoint: withdraw these optimistic guesses until every rule agrees with them.
    let mut changed = true;
    while changed {
        changed = false;
        for rule in rules {
            let head = rule.head.relation;
            let is_deductive = rule.kind == RuleKind::Deductive;
            let derives_constant = is_deductive && rule.reads().all(|read| is_constant[read]);
            let is_monotonic = is_deductive
                && !rule.head.is_aggregated()
                && rule.positive.iter().all(|atom| is_grow_only[atom.relation])
                && rule.negative.iter().all(|atom| is_constant[atom.relation]);

            if is_constant[head] && !derives_constant {
                is_constant[head] = false;
                changed = true;
            }
            if is_grow_only[head] && !is_monotonic && !is_persisted[head] {
                is_grow_only[head] = false;
                changed = true;
            }
        }
    }
    is_grow_only
}
