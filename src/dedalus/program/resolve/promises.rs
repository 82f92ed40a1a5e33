//! Turns `key` and `seal` declarations into invariants.
//!
//! Such a declaration is a *promise* about a relation. For example, `key owner(K, _);` expands to a
//! rule that derives a fact if one `K` has two owners, and to a `never` property about that fact.

use super::drafts::{Drafts, location_arguments};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{
    Key, Promise, Property, PropertyKind, Relation, RelationKind, Rule, RuleKind,
};
use crate::syntax::ast::{Ast, Helper, Name};
use crate::syntax::expand::ConstDefinitions;
use crate::syntax::expand::promises::{self, PromiseKind};

/// The declared promises, and the rules that check them.
pub(super) struct Promises {
    promises: Vec<promises::DesugaredPromise>,
    /// The generated relations.
    helpers: Vec<Helper>,
}

impl Promises {
    /// Reads the declarations in `trees`.
    pub(super) fn read(trees: &[Ast], diagnostics: &mut Vec<Diagnostic>) -> Self {
        let (promises, helpers) = promises::promises(trees, diagnostics);
        let roles = ConstDefinitions::of(trees).roles;
        for promise in &promises {
            let is_role = roles.iter().any(|role| role.name.text == promise.relation.text);
            if is_role && matches!(promise.kind, PromiseKind::Key(_)) {
                diagnostics.push(about_network(&promise.relation));
            }
        }
        Promises { promises, helpers }
    }

    /// Returns the rules that check the promises, or `None` if there are none.
    pub(super) fn checks(&self) -> Option<Ast> {
        if self.promises.is_empty() {
            return None;
        }
        let items = self.promises.iter().flat_map(|promise| promise.rules.clone()).collect();
        Some(Ast { items, helpers: self.helpers.clone(), ..Ast::default() })
    }

    /// Returns a property for each promise, and the keys. Reports seals on relations that can lose
    /// facts.
    pub(super) fn properties(
        &self,
        drafts: &Drafts<'_>,
        relations: &[Relation],
        rules: &[Rule],
        diagnostics: &mut Vec<Diagnostic>,
    ) -> (Vec<Property>, Vec<Key>) {
        let is_grow_only = grow_only(drafts, relations, rules);
        let mut properties = Vec::new();
        let mut keys = Vec::new();
        for promise in &self.promises {
            let Some(subject) = drafts.named(&promise.relation.text) else {
                // Only the built-in `node` can be read without being a named relation.
                diagnostics.push(about_network(&promise.relation));
                continue;
            };
            let Some(violation) = drafts.named(&promise.broken) else { continue };
            let span = promise.relation.span;
            let resolved = match &promise.kind {
                PromiseKind::Key(arguments) => {
                    // The location always belongs to the key, and is not counted as a column.
                    let location_count = location_arguments(drafts.spelling);
                    let columns = arguments
                        .iter()
                        .filter_map(|argument| argument.checked_sub(location_count))
                        .collect();
                    // The key of a `table` is generated, which shows in its rules having the same
                    // span as the name of the relation.
                    let is_implicit = promise.rules.iter().all(|rule| rule.span == span);
                    keys.push(Key { relation: subject, columns, is_implicit });
                    Promise::Key(subject)
                }
                PromiseKind::Seal(condition) => {
                    for name in [&promise.relation, condition] {
                        if let Some(id) = drafts.named(&name.text)
                            && !is_grow_only[id]
                            && !relations[id].observer
                        {
                            diagnostics.push(not_grow_only(name));
                        }
                    }
                    Promise::Seal(subject)
                }
            };
            properties.push(Property {
                kind: PropertyKind::Never,
                relation: violation,
                span,
                promise: Some(resolved),
            });
        }
        (properties, keys)
    }
}

fn about_network(name: &Name) -> Diagnostic {
    let message = format!("`{name}` describes the network, and is no relation of the program");
    Diagnostic::at(codes::NOT_DECLARED, name.span, message, "expected a relation")
        .help("to restrict the networks, write `assume never …`")
}

fn not_grow_only(name: &Name) -> Diagnostic {
    let message = format!("cannot seal `{}`, because it can lose facts", name.text);
    Diagnostic::at(codes::NOT_GROWING, name.span, message, "not grow-only")
        .help(format!("if its facts stay forever, write `keep {};`", name.text))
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
fn grow_only(drafts: &Drafts<'_>, relations: &[Relation], rules: &[Rule]) -> Vec<bool> {
    let mut is_constant: Vec<bool> = std::iter::zip(relations, &drafts.relations)
        .map(|(relation, entry)| match relation.kind {
            RelationKind::Static => true,
            RelationKind::Event => false,
            RelationKind::Idb => !relation.observer && !entry.has_timed_fact(),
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
