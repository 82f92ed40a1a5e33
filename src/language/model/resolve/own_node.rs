//! `self`, the node that evaluates a rule (semantics §1, *The own node*).
//!
//! The parser reads the word as [`TermKind::OwnNode`] wherever a term can stand, because it sees
//! one file and cannot know whether the program uses `#`. After [`confine_to_rules`], that term
//! remains only in the rules of programs that do. Lowering replaces it by the location of the
//! rule, so a checked program looks as if its author had named the node with a variable.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::Span;
use dedalus::value::OWN_NODE;
use syntax::ast::{Ast, Declaration, Item, ItemKind, TermKind};
use syntax::visit::change;

/// Replaces `self` by the symbol of that name wherever it cannot mean a node. In a program without
/// `#`, which may be written for Molly, that is everywhere. In one that `uses_hash`, it is outside
/// of rules, and each such use is an error.
pub(crate) fn confine_to_rules(tree: &mut Ast, uses_hash: bool) -> Vec<Diagnostic> {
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
