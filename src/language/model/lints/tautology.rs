//! Rejects a deductive rule whose head is also in its body, such as `seen(X) :- seen(X);`. It
//! derives nothing, and is almost always meant to keep a fact for the next step.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use syntax::ast::{Atom, Item, ItemKind, LiteralKind};

pub(super) fn check(program: &Program, written: &[Item], diagnostics: &mut Vec<Diagnostic>) {
    for item in written {
        let ItemKind::Rule(rule) = &item.kind else { continue };
        if rule.head.time.is_some() || rule.shorthand.is_some() {
            continue;
        }
        // With a lattice the two atoms may have different values, and history has no `@next`.
        let is_plain = |id| !program.merges(id) && !program.is_history(id);
        if !program.relation_named(&rule.head.name.text).is_some_and(is_plain) {
            continue;
        }
        let repeated = rule.body.iter().find(|literal| match &literal.kind {
            LiteralKind::Positive(atom) => is_same(atom, &rule.head),
            _ => false,
        });
        if let Some(literal) = repeated {
            let message = format!("this rule derives no new fact of `{}`", rule.head.name);
            let error =
                Diagnostic::at(codes::TAUTOLOGY, rule.head.span, message, "missing `@next`")
                    .with_label(literal.span, "the body already has this fact");
            diagnostics.push(
                error.help("to keep the fact for the next step, write `@next` after the head"),
            );
        }
    }
}

/// Compares the texts of two atoms, because their positions differ.
fn is_same(left: &Atom, right: &Atom) -> bool {
    left.name.text == right.name.text && left.to_string() == right.to_string()
}
