//! Adds the rules that check `key` and `seal` declarations, and makes a property of each.

use super::persistence::is_exact_persistence;
use super::relations::Drafts;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{
    Key, Kind, Promise, Property, PropertyKind, Relation, RelationId, Rule, RuleKind, Spelling,
};
use crate::syntax::ast::{Ast, Name};
use crate::syntax::expand::promises::{self, PromiseKind};

/// The declared promises, and the rules that check them.
pub struct Promises {
    promises: Vec<promises::Promise>,
    helpers: Vec<String>,
}

impl Promises {
    /// Reads the declarations in `trees`.
    pub fn read(trees: &[Ast], diagnostics: &mut Vec<Diagnostic>) -> Self {
        let (promises, helpers) = promises::promises(trees, diagnostics);
        Promises { promises, helpers }
    }

    /// Returns the rules that check the promises, or `None` if there are none.
    pub fn checks(&self) -> Option<Ast> {
        let items = self.promises.iter().flat_map(|promise| promise.rules.clone()).collect();
        (!self.promises.is_empty()).then(|| Ast {
            items,
            helpers: self.helpers.clone(),
            ..Ast::default()
        })
    }

    /// Returns a property for each promise, and the keys. Reports seals on relations that can lose
    /// facts.
    pub fn properties(
        &self,
        drafts: &Drafts<'_>,
        relations: &[Relation],
        rules: &[Rule],
        diagnostics: &mut Vec<Diagnostic>,
    ) -> (Vec<Property>, Vec<Key>) {
        let growing = grow_only(drafts, relations, rules);
        let mut check = |name: &Name| {
            let Some(id) = drafts.named(&name.text) else { return };
            if !growing[id.0 as usize] {
                let message = format!("cannot seal `{}`, because it can lose facts", name.text);
                let finding =
                    Diagnostic::at(codes::NOT_GROWING, name.span, message, "not grow-only");
                diagnostics.push(
                    finding.help(format!("if its facts stay forever, write `keep {};`", name.text)),
                );
            }
        };
        let (mut properties, mut keys) = (Vec::new(), Vec::new());
        for promise in &self.promises {
            let (Some(about), Some(relation)) =
                (drafts.named(&promise.about.text), drafts.named(&promise.broken))
            else {
                continue;
            };
            let kind = match &promise.kind {
                PromiseKind::Key(columns) => {
                    let skipped = usize::from(drafts.spelling == Spelling::FirstColumn);
                    let columns =
                        columns.iter().filter_map(|column| column.checked_sub(skipped)).collect();
                    // All parts of a generated declaration have the same position.
                    let is_implicit =
                        promise.rules.iter().all(|rule| rule.span == promise.about.span);
                    keys.push(Key { relation: about, columns, is_implicit });
                    Promise::Key(about)
                }
                PromiseKind::Seal(right) => {
                    check(&promise.about);
                    check(right);
                    Promise::Seal(about)
                }
            };
            let span = promise.about.span;
            properties.push(Property {
                kind: PropertyKind::Never,
                relation,
                span,
                promise: Some(kind),
            });
        }
        (properties, keys)
    }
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
    let is_static = |relation: &Relation| relation.kind == Kind::Static;
    let is_given =
        |id: usize| drafts.relations[id].event.is_some() || drafts.relations[id].first_step_fact;
    let is_possible = |(id, relation): (usize, &Relation)| {
        is_static(relation) || relation.kind == Kind::Idb && !relation.observer && !is_given(id)
    };
    let mut constant: Vec<bool> = relations.iter().enumerate().map(is_possible).collect();
    let mut growing = constant.clone();
    let mut memory = vec![false; relations.len()];
    for rule in rules.iter().filter(|rule| is_exact_persistence(rule, rule.head.relation)) {
        memory[rule.head.relation.0 as usize] = true;
    }
    loop {
        let before = (constant.clone(), growing.clone());
        for rule in rules {
            let head = rule.head.relation.0 as usize;
            let holds = |known: &[bool], id: RelationId| known[id.0 as usize];
            let plain = rule.kind == RuleKind::Deductive && !rule.head.is_aggregated();
            let negative = rule.negative.iter().all(|atom| holds(&constant, atom.relation));
            let stays = rule
                .positive
                .iter()
                .all(|atom| holds(&growing, atom.relation) || memory[atom.relation.0 as usize]);
            let is_constant = rule.positive.iter().all(|atom| holds(&constant, atom.relation));
            growing[head] &= plain && negative && stays;
            constant[head] &= rule.kind == RuleKind::Deductive && negative && is_constant;
        }
        if before == (constant.clone(), growing.clone()) {
            break;
        }
    }
    growing.iter().zip(memory).map(|(&growing, memory)| growing || memory).collect()
}
