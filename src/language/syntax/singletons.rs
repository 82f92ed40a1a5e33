//! Finds singleton variables: those that occur only once in a rule, an assumption or a lemma.
//!
//! Such a variable matches any value, so it often stands for a typo or a forgotten comparison.

use super::ast::{Ast, Item, TermKind, all_items};
use super::visit::read::{Part, Visitor, parts};
use crate::diagnostic::typos::is_surely_typo;
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use rustc_hash::{FxHashMap, FxHashSet};

/// Reports each singleton variable, unless the program is in Molly's dialect (it has no `#`),
/// where it is customary to name every column.
pub(super) fn warnings(trees: &[Ast]) -> Vec<Diagnostic> {
    if !trees.iter().any(Ast::marks_locations) {
        return Vec::new();
    }
    let of_item = |item| singletons(item).into_iter().map(move |it| diagnostic(item, it));
    all_items(trees).flat_map(of_item).collect()
}

/// Returns an error if the variable is a typo of another, and otherwise a warning.
fn diagnostic(item: &Item, (name, span): (&str, Span)) -> Diagnostic {
    // Two columns of one atom often have similar names.
    let atom = item.atoms().into_iter().find(|atom| span.starts_within(atom.span));
    let mut siblings = Vec::new();
    if let Some(atom) = atom {
        Visitor(|part: Part<'_>| siblings.extend(part.variable().map(str::to_string))).atom(atom);
    }
    let mut meant = None;
    parts([item], |part| {
        let is_meant =
            |other: &&str| is_surely_typo(name, other) && siblings.iter().all(|it| it != other);
        meant = meant.or(part.variable().filter(is_meant));
    });

    let (code, help) = match meant {
        Some(meant) => (codes::MISSPELLED_VARIABLE, format!("is it the same as `{meant}`?")),
        None => {
            let help = "look for a misspelled variable or a missing condition";
            (codes::SINGLETON_VARIABLE, help.to_string())
        }
    };
    let message = format!("the variable `{name}` occurs only once");
    Diagnostic::at(code, span, message, "nothing uses its value")
        .help(help)
        .help(format!("if you intend this, write `_{name}`"))
}

/// Returns the names and positions of the singleton variables in the body of an item. Locations and
/// names that start with `_` are exempt.
pub fn singletons<'a>(item: &'a Item) -> Vec<(&'a str, Span)> {
    let body = item.body();
    if body.is_empty() {
        return Vec::new();
    }

    let mut occurrences: FxHashMap<&str, usize> = FxHashMap::default();
    parts([item], |part| {
        if let Some(name) = part.variable() {
            *occurrences.entry(name).or_default() += 1;
        }
    });
    let mut locations = FxHashSet::default();
    for location in body.iter().flat_map(|literal| literal.atoms()).flat_map(|atom| &atom.location)
    {
        if let TermKind::Variable(name) = &location.kind {
            locations.insert(name);
        }
    }

    let mut singletons = Vec::new();
    let mut visitor = Visitor(|part: Part<'a>| {
        if let Part::Term(TermKind::Variable(name), span) = part
            && occurrences[name.as_str()] == 1
            && !name.starts_with('_')
            && !locations.contains(name)
        {
            singletons.push((name.as_str(), span));
        }
    });
    for literal in body {
        visitor.literal(&literal.kind);
    }
    singletons
}
