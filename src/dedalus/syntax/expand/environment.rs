//! Gives each `may` or `must` rule, and each `delete` rule of a timer, a helper relation
//! ([`crate::program::environment`]):
//!
//! ```text
//! may 2 put(X) :- item(X);             may put(X)@next :- item(X);    put(X) :- may put(X);
//! delete retry(V, _)@next :- ack(V);   delete retry(V)@next :- ack(V);
//! ```
//!
//! The name of a helper contains a space, so no program can write it. The rules have `@next`,
//! because their heads must be at the node of their bodies. The resolver turns them into `@async`
//! rules.

use super::{numbered, plain_at, term};
use crate::source::Span;
use crate::syntax::ast::{
    Ast, Item, ItemKind, LiteralKind, Name, Rule, Shorthand, Term, TermKind, Time,
};

/// A helper relation.
pub struct Helper {
    /// Its name. If several rules have the same head, the later names end with `#` and a number.
    pub name: String,
    /// The relation in the head of the rule.
    pub about: Name,
    /// The kind of rule.
    pub kind: HelperKind,
    /// The position of the rule.
    pub span: Span,
}

/// The kind of rule that has a helper relation.
pub enum HelperKind {
    /// A `may` or `must` rule, with its limit, and whether it is a `must` rule.
    Offer(Option<Term>, bool),
    /// A `delete` rule. For each argument of its head, whether the helper has it.
    Cancellation(Vec<bool>),
}

/// Returns the trees with helper relations, or `None` if they need none. Their shorthands must be
/// written out.
pub fn with_helpers(trees: &[Ast]) -> Option<(Vec<Ast>, Vec<Helper>)> {
    let is_marked = |item: &Item| matches!(&item.kind, ItemKind::Rule(rule) if matches!(rule.shorthand, Some(Shorthand::May(_) | Shorthand::Must | Shorthand::Delete)));
    trees.iter().flat_map(|tree| &tree.items).find(|item| is_marked(item))?;
    let first_column = !trees.iter().any(Ast::marks_locations);
    let (mut trees, mut helpers) = (trees.to_vec(), Vec::<Helper>::new());
    for tree in &mut trees {
        for mut item in std::mem::take(&mut tree.items) {
            let (is_marked, span) = (is_marked(&item), item.span);
            let mut copy = None;
            if let (ItemKind::Rule(rule), true) = (&mut item.kind, is_marked) {
                let helper = rename(rule, span, first_column, &helpers);
                copy = matches!(helper.kind, HelperKind::Offer(..))
                    .then(|| copying(&helper, rule))
                    .flatten();
                helpers.push(helper);
            }
            tree.items.extend(std::iter::once(item).chain(copy));
        }
    }
    trees[0].helpers.extend(helpers.iter().map(|helper| helper.name.clone()));
    Some((trees, helpers))
}

/// Makes a rule derive a new helper relation.
fn rename(rule: &mut Rule, span: Span, first_column: bool, earlier: &[Helper]) -> Helper {
    let head = &mut rule.head;
    let (word, kind) = match rule.shorthand.take() {
        Some(Shorthand::May(limit)) => ("may", HelperKind::Offer(limit, false)),
        Some(Shorthand::Must) => ("must", HelperKind::Offer(None, true)),
        _ => {
            let is_named = |(at, argument)| {
                term(argument) != Some(&TermKind::Anonymous) || first_column && at == 0
            };
            let named: Vec<bool> = head.arguments.iter().enumerate().map(is_named).collect();
            let mut keeps = named.iter();
            head.arguments.retain(|_| keeps.next() == Some(&true));
            ("delete", HelperKind::Cancellation(named))
        }
    };
    let about = head.name.clone();
    head.name.text = match earlier.iter().filter(|helper| helper.about.text == about.text).count() {
        0 => format!("{word} {about}"),
        others => format!("{word} {about}#{others}"),
    };
    head.time.get_or_insert((Time::Next, head.span));
    Helper { name: head.name.text.clone(), about, kind, span }
}

/// Returns the rule that copies the offers of a `may` rule to its head.
fn copying(helper: &Helper, rule: &Rule) -> Option<Item> {
    let columns = numbered("X", rule.head.arguments.len()).join(", ");
    let mut item =
        plain_at(&format!("{0}({columns}) :- {0}({columns});", helper.about), helper.span).pop()?;
    let ItemKind::Rule(copy) = &mut item.kind else { return None };
    let LiteralKind::Positive(offer) = &mut copy.body[0].kind else { return None };
    offer.name.text.clone_from(&helper.name);
    // Other modules identify a rule by the position of its head.
    (copy.head.name.span, copy.head.span) = (helper.about.span, helper.about.span);
    Some(item)
}
