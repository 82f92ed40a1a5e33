//! The node of a `may` or `must` rule that only its head names.
//!
//! An input happens at the node that evaluates its guard, so `may pick(#client, S) :- server(S);`
//! can only mean `may pick(#client, S) :- server(#client, S);`. For any other rule, the same draft
//! could also be meant as a message, and stays an error.

use super::own_node::named_location;
use crate::syntax::ast::{
    Ast, Atom, Comparator, Declaration, Expr, ExprKind, ItemKind, Literal, LiteralKind, Rule,
    Shorthand, Term, TermKind, all_items,
};
use crate::syntax::visit::read::{Part, Visitor};
use std::collections::BTreeSet;

/// Gives the location of its head to each guard that names none.
pub(super) fn move_to_bodies(trees: &mut [Ast]) {
    let mut history = BTreeSet::new();
    for item in all_items(trees) {
        if let ItemKind::Declaration(Declaration::History(names)) = &item.kind {
            history.extend(names.iter().map(|name| name.text.clone()));
        }
    }

    for item in trees.iter_mut().flat_map(|tree| &mut tree.items) {
        if let ItemKind::Rule(rule) = &mut item.kind
            && let Some(location) = location_of_head_alone(rule)
        {
            let has_node =
                |atom: &Atom| !atom.is_built_in_node() && !history.contains(&atom.name.text);
            locate_body(rule, location, has_node);
        }
    }
}

/// Returns the location of an input whose guard has atoms, but none with a location.
fn location_of_head_alone(rule: &Rule) -> Option<Term> {
    let location = named_location(&rule.head)?;
    let is_known = match &location.kind {
        TermKind::Variable(name) => {
            let mut is_in_body = false;
            Visitor(|part: Part<'_>| is_in_body |= part.variable() == Some(name))
                .literals(&rule.body);
            is_in_body
        }
        kind => kind.is_constant(),
    };

    let is_input = matches!(rule.shorthand, Some(Shorthand::May(_) | Shorthand::Must));
    let atoms = rule.atoms_read();
    let lacks_location = !atoms.is_empty() && atoms.iter().all(|it| named_location(it).is_none());
    if is_input && is_known && lacks_location { Some(location.clone()) } else { None }
}

fn locate_body(rule: &mut Rule, location: Term, has_node: impl Fn(&Atom) -> bool) {
    for literal in &mut rule.body {
        if let LiteralKind::Positive(atom) | LiteralKind::Negative(atom) = &mut literal.kind
            && has_node(atom)
        {
            atom.location = Some(location);
            return;
        }
    }

    // No atom can take the location, so we write `pick(#self, S) :- node(S), self == client`.
    let span = location.span;
    let term = |kind| Expr { kind: ExprKind::Term(kind), span };
    let kind =
        LiteralKind::Comparison(term(TermKind::OwnNode), Comparator::Eq, term(location.kind));
    rule.body.push(Literal { kind, span, leading: Vec::new() });
    rule.head.location = Some(Term { kind: TermKind::OwnNode, span });
}
