//! `once m(X)@async :- B;` is edge-triggered: it sends a fact only if the body did not derive it in
//! the previous step. It stands for these rules:
//!
//! ```text
//! m_due(X) :- B;
//! m_sent(X)@next :- m_due(X);
//! m(X)@async :- m_due(X), notin m_sent(X);
//! ```
//!
//! A destination that the body binds is a column of `m_due`.

use super::{
    ConstDefinitions, RelationCatalog, VariableNames, as_term, generated_item, parse_generated,
    term_argument,
};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{
    Argument, Atom, HelperKind, Item, ItemKind, LiteralKind, Name, Rule, Term, TermKind, Time,
};
use crate::syntax::visit::read::{Part, Visitor};
use std::collections::BTreeSet;

/// Returns the rules that a rule with `once` stands for. `span` is its position.
pub(super) fn expand(
    rule: &Rule,
    span: Span,
    definitions: &ConstDefinitions,
    relations: &mut RelationCatalog,
) -> Result<Vec<Item>, Box<Diagnostic>> {
    let head = &rule.head;
    let name = &head.name.text;
    if !matches!(head.time, Some((Time::Async, _))) {
        let message = format!("`once` sends a message, but this rule for `{name}` has no `@async`");
        let error =
            Diagnostic::at(codes::MISPLACED_SHORTHAND, head.span, message, "expected `@async`");
        return Err(Box::new(error.help("write `@async` after the head, or remove `once`")));
    }

    let mut variables = VariableNames::of_rule(rule);
    let mut rule = Rule { shorthand: None, ..rule.clone() };
    if relations.merges(name) {
        // Unlike the message, `m_due` has no lattice column, so it cannot take a value that still
        // grows. The body therefore reads the final values of the step.
        for literal in &mut rule.body {
            if let LiteralKind::Positive(atom) = &mut literal.kind
                && relations.merges(&atom.name.text)
            {
                atom.exact = true;
            }
        }
    }

    // Collect the arguments of `m_due`.
    let mut arguments = Vec::new();
    let bound_destination = head.location.as_ref().filter(|location| is_bound(location, &rule));
    if let Some(destination) = bound_destination {
        arguments.push(term_argument(destination.kind.clone(), destination.span));
    }
    arguments.extend(head.arguments.iter().cloned());

    // The message has the same columns, and marks its destination with `#`.
    let columns = column_patterns(&arguments, definitions, &mut variables);
    let mut message = columns.clone();
    if bound_destination.is_some() {
        message[0].insert(0, '#');
    } else if let Some(location) = &head.location {
        message.insert(0, format!("#{location}"));
    }

    let due = relations.helper(HelperKind::Once, name, "due");
    let sent = relations.helper(HelperKind::Once, name, "sent");
    let columns = columns.join(", ");
    let message = message.join(", ");
    let sending_rules = format!(
        "{sent}({columns})@next :- {due}({columns}); \
         {name}({message})@async :- {due}({columns}), notin {sent}({columns});"
    );

    rule.head = Atom::plain(Name { text: due, span: head.name.span }, arguments, head.span);
    let mut items = vec![generated_item(ItemKind::Rule(Box::new(rule)), span)];
    items.extend(parse_generated(&sending_rules, span));
    Ok(items)
}

/// Returns terms with which a body can read the facts of a head with these arguments. For example,
/// `X, a, X + 1, X` gives `X, a, C3, C4`. The size of a role gets a variable too, because proofs
/// would not recognize a copy of its value.
fn column_patterns(
    arguments: &[Argument],
    definitions: &ConstDefinitions,
    variables: &mut VariableNames,
) -> Vec<String> {
    let is_size = |argument: &Argument| match argument {
        Argument::Expr(expr) => definitions.is_role_size(expr.span),
        Argument::Aggregate(_) => false,
    };

    let mut used = BTreeSet::new();
    let mut patterns = Vec::new();
    for (index, argument) in arguments.iter().enumerate() {
        patterns.push(match as_term(argument) {
            Some(TermKind::Variable(name)) if !used.contains(name) => {
                used.insert(name);
                name.clone()
            }
            Some(TermKind::Constant(constant)) if !is_size(argument) => constant.to_string(),
            _ => variables.fresh(&format!("C{}", index + 1)),
        });
    }
    patterns
}

/// Returns whether the body binds a destination. Any other occurrence of the variable counts,
/// because if none of them binds it, the rule is rejected with or without `once`. In particular, it
/// must not become local to a comprehension in the head.
fn is_bound(destination: &Term, rule: &Rule) -> bool {
    let TermKind::Variable(name) = &destination.kind else { return false };
    let mut occurs = false;
    let mut visitor = Visitor(|part: Part<'_>| {
        if part.variable() == Some(name) {
            occurs = true;
        }
    });
    visitor.literals(&rule.body);
    for argument in &rule.head.arguments {
        visitor.argument(argument);
    }
    occurs
}
