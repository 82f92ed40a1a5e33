//! `once m(X)@async :- B;` remembers for one step what it derived:
//!
//! ```text
//! m_due(X) :- B;
//! m_sent(X)@next :- m_due(X);
//! m(X)@async :- m_due(X), notin m_sent(X);
//! ```
//!
//! A destination that the body binds is a column of `m_due`. In the first-column spelling, so is
//! the sender.

use super::{Relations, Variables, item, plain_at, term};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{
    Argument, Atom, Expr, ExprKind, Item, ItemKind, LiteralKind, Name, Rule, Term, TermKind, Time,
};
use crate::syntax::visit::read::{Part, Visitor};
use std::collections::BTreeSet;

/// Returns the rules that a rule with `once` stands for. `span` is its position.
pub fn rules(
    rule: &Rule,
    span: Span,
    relations: &mut Relations,
) -> Result<Vec<Item>, Box<Diagnostic>> {
    let head = &rule.head;
    let name = &head.name.text;
    if !matches!(head.time, Some((Time::Async, _))) {
        let message = format!("`once` sends a message, but this rule for `{name}` has no `@async`");
        let finding =
            Diagnostic::at(codes::MISPLACED_SHORTHAND, head.span, message, "expected `@async`");
        return Err(Box::new(finding.help("write `@async` after the head, or remove `once`")));
    }
    let mut variables = Variables::default();
    Visitor(|part| variables.see(&part)).rule(rule);
    let mut rule = Rule { shorthand: None, ..rule.clone() };
    if relations.merges(name) {
        // The message carries the final values of the step, but `m_due` does not merge.
        for literal in &mut rule.body {
            if let LiteralKind::Positive(atom) = &mut literal.kind {
                atom.exact |= relations.merges(&atom.name.text);
            }
        }
    }
    let sender =
        if relations.first_column { Some(sender(&mut rule, &mut variables)?) } else { None };
    let bound = head.location.as_ref().filter(|location| is_bound(location, &rule));
    let destination = bound
        .map(|to| Argument::Expr(Expr { kind: ExprKind::Term(to.kind.clone()), span: to.span }));
    let mut used = BTreeSet::new();
    let values: Vec<Argument> =
        sender.iter().chain(&destination).chain(&head.arguments).cloned().collect();
    let column = |(number, value): (usize, &Argument)| match term(value) {
        Some(TermKind::Variable(name)) if used.insert(name.clone()) => name.clone(),
        Some(TermKind::Constant(constant)) => constant.to_string(),
        _ => variables.fresh(&format!("C{number}")),
    };
    let columns: Vec<String> = (1..).zip(&values).map(column).collect();
    let mut message = columns[usize::from(sender.is_some())..].to_vec();
    match &head.location {
        Some(_) if bound.is_some() => message[0].insert(0, '#'),
        Some(location) => message.insert(0, format!("#{location}")),
        None => {}
    }
    let [due, sent] = ["due", "sent"].map(|suffix| relations.fresh(&format!("{name}_{suffix}")));
    let (columns, message) = (columns.join(", "), message.join(", "));
    let text = format!(
        "{sent}({columns})@next :- {due}({columns}); \
         {name}({message})@async :- {due}({columns}), notin {sent}({columns});"
    );
    let name = Name { text: due, span: head.name.span };
    rule.head =
        Atom { exact: false, name, location: None, arguments: values, time: None, span: head.span };
    Ok(std::iter::once(item(ItemKind::Rule(Box::new(rule)), span))
        .chain(plain_at(&text, span))
        .collect())
}

/// Returns whether the body binds a destination. This is so for each variable that occurs in it: if
/// the body does not bind such a variable, the rule is unsafe with and without `once`.
fn is_bound(destination: &Term, rule: &Rule) -> bool {
    let TermKind::Variable(name) = &destination.kind else { return false };
    let mut occurs = false;
    Visitor(|part: Part<'_>| occurs |= part.variable() == Some(name)).literals(&rule.body);
    occurs
}

/// Returns the location of the body in the first-column spelling. If it is `_`, it gets a name.
fn sender(rule: &mut Rule, variables: &mut Variables) -> Result<Argument, Box<Diagnostic>> {
    let first = rule.body.iter_mut().find_map(|literal| match &mut literal.kind {
        LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => atom.arguments.first_mut(),
        LiteralKind::Comparison(..) | LiteralKind::Member(..) | LiteralKind::Forall(..) => None,
    });
    let Some(first) = first else {
        let message =
            "`once` needs to know which node sends, but no atom of this body has a location";
        let finding =
            Diagnostic::at(codes::MISPLACED_SHORTHAND, rule.head.span, message, "unknown sender");
        return Err(Box::new(
            finding
                .help("add an atom whose first column is the sender, or mark locations with `#`"),
        ));
    };
    if let Argument::Expr(Expr { kind: ExprKind::Term(location @ TermKind::Anonymous), .. }) = first
    {
        *location = TermKind::Variable(variables.fresh("Sender"));
    }
    Ok(first.clone())
}
