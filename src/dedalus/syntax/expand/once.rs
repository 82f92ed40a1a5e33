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
//!
//! A lemma reads this memory as `once m(#To, X) from S`. That stands for `kept m_once(#S, To, X)`,
//! where the view `m_once` has a rule for each `once` rule of m.

use super::{
    ConstDefinitions, RelationCatalog, VariableNames, as_term, generated_item, parse_generated,
    term_argument,
};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::aspect::Aspect;
use crate::syntax::ast::{
    Argument, Ast, Atom, Declaration, HelperKind, HintLiteral, Item, ItemKind, LiteralKind, Name,
    Rule, Shorthand, Term, TermKind, Time, all_items,
};
use crate::syntax::visit::read::{Part, Visitor};
use itertools::Itertools as _;
use std::collections::{BTreeMap, BTreeSet};

/// For each message whose memory a lemma reads, the name of the view that has it.
pub(super) type MemoryViews = BTreeMap<String, String>;

/// Redirects the atoms with `once` in lemmas and ranks to views, to which [`expand`] gives rules.
/// An atom that does not fit a `once` rule stays as it is, for the resolver to report.
pub(super) fn redirect_lemmas(trees: &mut [Ast], relations: &mut RelationCatalog) -> MemoryViews {
    let mut messages = BTreeSet::new();
    for item in all_items(trees) {
        if let ItemKind::Rule(rule) = &item.kind
            && rule.shorthand == Some(Shorthand::Once)
        {
            messages.insert(rule.head.name.text.clone());
        }
    }

    let mut redirector = Redirector { messages, relations, views: MemoryViews::new() };
    for item in trees.iter_mut().flat_map(|tree| &mut tree.items) {
        if let ItemKind::Declaration(
            Declaration::Hint(body) | Declaration::FinalHint(body) | Declaration::Rank(_, _, body),
        ) = &mut item.kind
        {
            redirector.redirect_all(body);
        }
    }
    redirector.views
}

struct Redirector<'r> {
    /// The relations that have a `once` rule.
    messages: BTreeSet<String>,
    relations: &'r mut RelationCatalog,
    views: MemoryViews,
}

impl Redirector<'_> {
    fn redirect_all(&mut self, body: &mut [HintLiteral]) {
        for literal in body {
            match literal {
                HintLiteral::Simple(aspect @ Aspect::Once, literal, [sender, None]) => {
                    if let LiteralKind::Positive(atom) | LiteralKind::Negative(atom) =
                        &mut literal.kind
                        && self.fits(atom)
                    {
                        self.redirect(atom, sender.take());
                        *aspect = Aspect::Kept;
                    }
                }
                HintLiteral::Simple(..) => {}
                HintLiteral::Not(nested) => self.redirect_all(nested),
                HintLiteral::Forall(left, right) => {
                    self.redirect_all(left);
                    self.redirect_all(right);
                }
            }
        }
    }

    fn fits(&self, atom: &Atom) -> bool {
        let name = &atom.name.text;
        self.messages.contains(name)
            && atom.location.is_some()
            && self.relations.arity(name) == Some(atom.arguments.len())
    }

    /// Turns `m(#To, X)` into `m_once(#Sender, To, X)`.
    fn redirect(&mut self, atom: &mut Atom, sender: Option<Term>) {
        let sender = sender.unwrap_or(Term { kind: TermKind::Anonymous, span: atom.span });
        if let Some(destination) = atom.location.replace(sender) {
            atom.arguments.insert(0, term_argument(destination.kind, destination.span));
        }

        let message = &atom.name.text;
        let new_view = || self.relations.helper(HelperKind::OnceMemory, message, "once");
        atom.name.text = self.views.entry(message.clone()).or_insert_with(new_view).clone();
    }
}

/// Returns the rules that a rule with `once` stands for. `span` is its position.
pub(super) fn expand(
    rule: &Rule,
    span: Span,
    definitions: &ConstDefinitions,
    views: &MemoryViews,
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
    let view_rule = views.get(name).map(|view| {
        let memory = format!("{sent}({})", columns.join(", "));
        let (destination, body) = match head.location.as_ref().map(|location| &location.kind) {
            _ if bound_destination.is_some() => (None, memory),
            None => (Some("self".to_string()), memory),
            Some(TermKind::Variable(_) | TermKind::Anonymous) => {
                let anyone = variables.fresh("To");
                (Some(anyone.clone()), format!("{memory}, node({anyone})"))
            }
            Some(constant) => (Some(constant.to_string()), memory),
        };
        format!("{view}({}) :- {body};", destination.iter().chain(&columns).join(", "))
    });
    let columns = columns.join(", ");
    let message = message.join(", ");
    let sending_rules = format!(
        "{sent}({columns})@next :- {due}({columns}); \
         {name}({message})@async :- {due}({columns}), notin {sent}({columns});"
    );

    rule.head = Atom::plain(Name { text: due, span: head.name.span }, arguments, head.span);
    let mut items = vec![generated_item(ItemKind::Rule(Box::new(rule)), span)];
    items.extend(parse_generated(&sending_rules, span));
    items.extend(view_rule.iter().flat_map(|text| parse_generated(text, span)));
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
