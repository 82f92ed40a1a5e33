//! `self`, the node that evaluates a rule (semantics §1, *The own node*).
//!
//! The parser reads the word as [`TermKind::OwnNode`] wherever a term can stand, because it sees
//! one file and cannot know whether the program uses `#`. After [`confine_to_rules`], that term
//! remains only in the rules of programs that do. The resolver replaces it by the location of the
//! rule, so a checked program looks as if its author had named the node with a variable.

use super::VariableNames;
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{Ast, Atom, Declaration, Item, ItemKind, Literal, Rule, Term, TermKind};
use crate::syntax::visit::{change, read};
use crate::value::OWN_NODE;

/// Replaces `self` by the symbol of that name wherever it cannot mean a node. In a program without
/// `#`, which may be written for Molly, that is everywhere. In one that `uses_hash`, it is outside
/// of rules, and each such use is an error.
pub fn confine_to_rules(tree: &mut Ast, uses_hash: bool) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    for item in &mut tree.items {
        if uses_hash && matches!(item.kind, ItemKind::Rule(_)) {
            continue;
        }
        let mut spans = Vec::new();
        change::parts([&mut *item], |part| {
            if let change::Part::Term(term @ TermKind::OwnNode, span) = part {
                *term = symbol();
                spans.push(span);
            }
        });
        if uses_hash {
            errors.extend(spans.into_iter().map(|span| outside_rule(item, span)));
            errors.extend(redefinition(item));
        }
    }
    errors
}

/// Returns the symbol `"self"`.
pub(super) fn symbol() -> TermKind {
    OWN_NODE.to_string().into()
}

fn outside_rule(item: &Item, span: Span) -> Diagnostic {
    let name_the_node = "name the node with a variable, as in `leader(#N, N)`";
    let (place, fix) = match &item.kind {
        ItemKind::Fact(_) => (
            "a fact without a body",
            Some(
                "to give each node a fact about itself, add a body: `owner(self)@1 :- node(self);`",
            ),
        ),
        ItemKind::Declaration(
            Declaration::Lemma(_)
            | Declaration::Hint(_)
            | Declaration::FinalHint(_)
            | Declaration::Rank(..),
        ) => ("a lemma", Some(name_the_node)),
        ItemKind::Declaration(Declaration::Premise(_)) => ("an assumption", Some(name_the_node)),
        ItemKind::Declaration(Declaration::Clause(_)) => {
            ("a function", Some("pass `self` as an argument from the rule that calls it"))
        }
        _ => ("a declaration", None),
    };
    misplaced(place, span, fix)
}

/// Returns an error for `const self = …`, which would not change what `self` means.
fn redefinition(item: &Item) -> Option<Diagnostic> {
    let ItemKind::Declaration(Declaration::Const(constants)) = &item.kind else { return None };
    let (name, _) = constants.iter().find(|(name, _)| name.text == OWN_NODE)?;
    let message = "`self` is the node that runs a rule, so it cannot be a `const`";
    let error = Diagnostic::at(codes::MISPLACED_SELF, name.span, message, "expected another name");
    Some(error.help("rename the constant"))
}

/// The error for `self` in a `place` that no node evaluates, such as "a lemma".
pub(crate) fn misplaced(place: &str, span: Span, fix: Option<&str>) -> Diagnostic {
    let message = format!("`self` has no meaning in {place}");
    let mut error = Diagnostic::at(codes::MISPLACED_SELF, span, message, "which node is this?");
    error.help.extend(fix.map(str::to_string));
    error.help("if you mean a symbol, write it in quotes: `\"self\"`")
}

/// Returns the position of the first `self` in a rule.
pub(crate) fn first_use(rule: &Rule) -> Option<Span> {
    let mut first = None;
    let mut visitor = read::Visitor(|part: read::Part<'_>| {
        if let read::Part::Term(TermKind::OwnNode, span) = part {
            first.get_or_insert(span);
        }
    });
    visitor.rule(rule);
    first
}

/// Returns the location of an atom in the hash spelling, unless it is `#self`, which means the same
/// as no location.
pub fn named_location(atom: &Atom) -> Option<&Term> {
    atom.location.as_ref().filter(|location| location.kind != TermKind::OwnNode)
}

/// Replaces each `self` in a rule by `node`.
pub(super) fn substitute(rule: &mut Rule, node: &TermKind) {
    let mut visitor = change::Visitor(|part: change::Part<'_>| {
        if let change::Part::Term(term @ TermKind::OwnNode, _) = part {
            term.clone_from(node);
        }
    });
    visitor.rule(rule);
}

/// Replaces each `self` by the location of its rule, which gets a name if it has none. For example,
/// `ask(#M, self)@async :- peer(M)` becomes `ask(#M, Self)@async :- peer(#Self, M)`. A rule stays
/// as it is if none of its atoms can have a location. All shorthands must be written out.
pub fn spell_out(items: &mut [Item]) {
    for item in items {
        if let ItemKind::Rule(rule) = &mut item.kind {
            spell_out_in_rule(rule);
        }
    }
}

fn spell_out_in_rule(rule: &mut Rule) {
    if first_use(rule).is_none() {
        return;
    }
    let fresh = TermKind::Variable(VariableNames::of_rule(rule).fresh("Self"));
    let atoms =
        rule.body.iter_mut().flat_map(Literal::atoms_mut).filter(|atom| !atom.is_built_in_node());
    // This prefers the first atom that names a location.
    let Some(atom) = atoms.min_by_key(|atom| named_location(atom).is_none()) else { return };

    let node = match named_location(atom) {
        Some(location) if location.kind != TermKind::Anonymous => location.kind.clone(),
        _ => fresh,
    };
    atom.location = Some(Term { kind: node.clone(), span: atom.name.span });
    substitute(rule, &node);
}
