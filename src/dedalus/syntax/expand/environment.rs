//! Gives each `may` or `must` rule, and each `delete` rule of a timer, a helper relation
//! ([`crate::program::environment`]):
//!
//! ```text
//! may 2 put(X) :- item(X);
//! delete retry(V, _)@next :- ack(V);
//! ```
//!
//! These become the following rules, where `may put` and `delete retry` are single names. A fact of
//! `may put` is an *offer*: an input that the node could take.
//!
//! ```text
//! may put(X)@next :- item(X);
//! put(X) :- may put(X);
//! delete retry(V)@next :- ack(V);
//! ```
//!
//! The name of a helper contains a space, so no program can write it. The rules have `@next`,
//! because their heads must be at the node of their bodies. The resolver turns them into `@async`
//! rules.

use super::{as_term, numbered_variables, parse_generated};
use crate::source::Span;
use crate::syntax::ast::{
    Ast, Atom, Helper, HelperKind, Item, ItemKind, LiteralKind, Name, Rule, Shorthand, Term,
    TermKind, Time, all_items,
};

/// A helper relation.
pub(crate) struct EnvironmentHelper {
    /// Its name. If several rules have the same head, the later names end with `#` and a number.
    pub name: String,
    /// The relation in the head of the rule.
    pub relation: Name,
    /// The kind of rule.
    pub kind: EnvironmentHelperKind,
    /// The position of the rule.
    pub span: Span,
}

/// The kind of rule that has a helper relation.
pub(crate) enum EnvironmentHelperKind {
    /// A `may` or `must` rule.
    Offer {
        /// The number after `may`.
        limit: Option<Term>,
        is_must: bool,
    },
    /// A `delete` rule.
    Cancellation {
        /// For each argument of the head, whether the helper has it. It lacks the `_` of
        /// `delete retry(K, _)`.
        is_in_helper: Vec<bool>,
    },
}

/// Returns a copy of the trees with helper relations, or `None` if they need none.
/// [`super::expand`] must have run, so that all remaining `delete` rules cancel timers.
pub(crate) fn with_helpers(trees: &[Ast]) -> Option<(Vec<Ast>, Vec<EnvironmentHelper>)> {
    let needs_helpers = all_items(trees)
        .any(|item| matches!(&item.kind, ItemKind::Rule(rule) if needs_helper(rule)));
    if !needs_helpers {
        return None;
    }

    let mut trees = trees.to_vec();
    let mut helpers = Vec::new();
    for tree in &mut trees {
        for mut item in std::mem::take(&mut tree.items) {
            let mut copy = None;
            if let ItemKind::Rule(rule) = &mut item.kind
                && needs_helper(rule)
            {
                let helper = redirect_to_helper(rule, item.span, &helpers);
                if matches!(helper.kind, EnvironmentHelperKind::Offer { .. }) {
                    copy = copy_rule(&helper, rule);
                }
                helpers.push(helper);
            }
            tree.items.push(item);
            tree.items.extend(copy);
        }
    }

    for helper in &helpers {
        let origin = Some((HelperKind::Environment, helper.relation.text.clone()));
        trees[0].helpers.push(Helper { name: helper.name.clone(), origin });
    }
    Some((trees, helpers))
}

fn needs_helper(rule: &Rule) -> bool {
    matches!(rule.shorthand, Some(Shorthand::May(_) | Shorthand::Must | Shorthand::Delete))
}

/// Makes a rule derive a new helper relation.
fn redirect_to_helper(
    rule: &mut Rule,
    span: Span,
    earlier: &[EnvironmentHelper],
) -> EnvironmentHelper {
    let head = &mut rule.head;
    let (keyword, kind) = match rule.shorthand.take() {
        Some(Shorthand::May(limit)) => {
            ("may", EnvironmentHelperKind::Offer { limit, is_must: false })
        }
        Some(Shorthand::Must) => {
            ("must", EnvironmentHelperKind::Offer { limit: None, is_must: true })
        }
        _ => {
            let is_in_helper = remove_wildcards(head);
            ("delete", EnvironmentHelperKind::Cancellation { is_in_helper })
        }
    };

    let relation = head.name.clone();
    head.name.text =
        match earlier.iter().filter(|helper| helper.relation.text == relation.text).count() {
            0 => format!("{keyword} {relation}"),
            count => format!("{keyword} {relation}#{count}"),
        };
    head.time.get_or_insert((Time::Next, head.span));
    EnvironmentHelper { name: head.name.text.clone(), relation, kind, span }
}

/// Removes the arguments `_` from a head. Returns whether each of the original ones remains.
fn remove_wildcards(head: &mut Atom) -> Vec<bool> {
    let mut remains = Vec::new();
    for argument in std::mem::take(&mut head.arguments) {
        let is_kept = as_term(&argument) != Some(&TermKind::Anonymous);
        remains.push(is_kept);
        if is_kept {
            head.arguments.push(argument);
        }
    }
    remains
}

/// Returns the rule `put(X) :- may put(X);`, which turns an accepted offer into the input.
fn copy_rule(helper: &EnvironmentHelper, rule: &Rule) -> Option<Item> {
    let columns = numbered_variables("X", rule.head.arguments.len()).join(", ");
    // The parser would reject the helper's name, so it is filled in afterwards.
    let mut item = parse_generated(
        &format!("{0}({columns}) :- {0}({columns});", helper.relation),
        helper.span,
    )
    .pop()?;
    let ItemKind::Rule(copy) = &mut item.kind else { return None };
    let LiteralKind::Positive(offer) = &mut copy.body[0].kind else { return None };
    offer.name.text.clone_from(&helper.name);
    // Other modules identify a rule by the position of its head. The copy takes the span of the
    // name alone, which differs from that of the original head.
    copy.head.name.span = helper.relation.span;
    copy.head.span = helper.relation.span;
    Some(item)
}
