//! Finds singleton variables: those that occur only once in a rule, an assumption or a lemma.
//!
//! Such a variable matches any value, so it often stands for a typo or a forgotten comparison.

use super::ast::{Ast, Item, TermKind, all_items};
use super::visit::read::{Part, Visitor, parts};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use rustc_hash::{FxHashMap, FxHashSet};

/// Warns about each singleton variable, unless the program is in Molly's dialect (it has no `#`),
/// where it is customary to name every column.
pub(super) fn warnings(trees: &[Ast]) -> Vec<Diagnostic> {
    if !trees.iter().any(Ast::marks_locations) {
        return Vec::new();
    }
    let warning = |(name, span)| {
        let message = format!("the variable `{name}` occurs only once");
        Diagnostic::at(codes::SINGLETON_VARIABLE, span, message, "nothing uses its value")
            .help("look for a misspelled variable or a missing condition")
            .help(format!("if you intend this, write `_{name}`"))
    };
    all_items(trees).flat_map(singletons).map(warning).collect()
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
