//! The node of a `may` or `must` rule that only its head names.
//!
//! An input happens at the node that evaluates its guard, so `may pick(#client, S) :- server(S);`
//! can only mean `may pick(#client, S) :- server(#client, S);`. For any other rule, the same draft
//! could also be meant as a message, and stays an error.

use std::collections::BTreeSet;
use syntax::ast::{Atom, Comparator, Literal, LiteralKind, Rule, Shorthand, Term, TermKind};
use syntax::visit::read::{Part, Visitor};

/// Gives the location of its head to a guard that names none. The relations in `history` have no
/// location.
pub(super) fn move_to_body(rule: &mut Rule, history: &BTreeSet<String>) {
    if let Some(location) = location_of_head_alone(rule) {
        let has_node = |atom: &Atom| !atom.is_built_in_node() && !history.contains(&atom.name.text);
        locate_body(rule, location, has_node);
    }
}

/// Returns the location of an input whose guard has atoms, but none with a location.
fn location_of_head_alone(rule: &Rule) -> Option<Term> {
    let location = rule.head.named_location()?;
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
    let lacks_location = !atoms.is_empty() && atoms.iter().all(|it| it.named_location().is_none());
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

    let kind = LiteralKind::Comparison(
        TermKind::OwnNode.expr(span),
        Comparator::Eq,
        location.kind.expr(span),
    );
    rule.body.push(Literal { kind, span, leading: Vec::new() });
    rule.head.location = Some(Term { kind: TermKind::OwnNode, span });
}
