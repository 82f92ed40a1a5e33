//! Properties that come with Watershed. A program includes one by name:
//! `include "watershed/linearizable";`.
//!
//! Each is a file in `ready_made/`, which says why its rules are right. The files are part of the
//! binary, so they can be included where no file can be read.

use super::ast::{Ast, Declaration, Helper, ItemKind, TermKind, all_items};
use super::expand::RelationCatalog;
use super::visit::change::{Part, parts};
use super::visit::read;
use crate::diagnostic::{Diagnostic, codes};
use std::collections::BTreeMap;

/// The name and the text of each file.
const FILES: [(&str, &str); 5] = [
    ("watershed/linearizable", include_str!("ready_made/linearizable.ded")),
    ("watershed/read-your-writes", include_str!("ready_made/read-your-writes.ded")),
    ("watershed/monotonic-reads", include_str!("ready_made/monotonic-reads.ded")),
    ("watershed/operations", include_str!("ready_made/operations.ded")),
    ("watershed/sessions", include_str!("ready_made/sessions.ded")),
];

/// The relations that the files share with the program: the client operations that the program
/// reports, and the violations that the files derive.
const PUBLIC_RELATIONS: [&str; 8] = [
    "begins_write",
    "ends_write",
    "begins_read",
    "ends_read",
    "misused_operation",
    "not_linearizable",
    "misses_own_write",
    "reads_backward",
];

/// The help for an include that seems to mean a ready-made property, but names none.
pub(super) const UNKNOWN_NAME_HELP: &str = "the ready-made properties are \
    `watershed/linearizable`, `watershed/read-your-writes` and `watershed/monotonic-reads`";

/// Returns the text of the file that an include names, or `None` if it is not ready-made.
pub fn text(include: &str) -> Option<&'static str> {
    FILES.iter().find(|(name, _)| *name == include).map(|(_, text)| *text)
}

/// Returns the name that messages use for the file that an include names.
pub(super) fn source_name(include: &str) -> String {
    format!("<{include}>")
}

/// Returns whether a source with this name is a ready-made file, which is not on disk.
pub fn is_ready_made(source: &str) -> bool {
    FILES.iter().any(|(name, _)| source_name(name) == source)
}

/// Gives the private relations of the ready-made files names that the program does not write.
/// Returns these relations.
pub(super) fn rename_private_relations(program: &[Ast], ready_made: &mut [Ast]) -> Vec<Helper> {
    let mut relations = RelationCatalog::collect(program);
    let mut new_names = BTreeMap::new();
    parts(ready_made.iter_mut().flat_map(|tree| &mut tree.items), |part| {
        if let Part::Relation(name) = part
            && !PUBLIC_RELATIONS.contains(&name.as_str())
        {
            let new_name = new_names.entry(name.clone()).or_insert_with(|| relations.fresh(name));
            name.clone_from(new_name);
        }
    });
    relations.added
}

/// Returns an error if the program has a symbol that only the ready-made files declare as a
/// constant, since including a property must not change the program's rules.
pub(super) fn captured_symbol_error(program: &[Ast], ready_made: &[Ast]) -> Option<Diagnostic> {
    let own = declared_constants(program);
    let mut defaults = declared_constants(ready_made);
    defaults.retain(|name, _| !own.contains_key(name));

    let mut first_use = None;
    read::parts(all_items(program), |part| {
        if let read::Part::Term(term, span) = part
            && let Some(default) = term.symbol().and_then(|name| defaults.get_key_value(name))
        {
            first_use.get_or_insert((span, default));
        }
    });

    let (span, (name, value)) = first_use?;
    let message = format!("`{name}` is a constant of the ready-made properties");
    let error = Diagnostic::at(codes::NO_VALUE, span, message, "not declared in your program");
    Some(error.help(format!("add `const {name} = {value};`, or rename this symbol")))
}

fn declared_constants(trees: &[Ast]) -> BTreeMap<&str, &TermKind> {
    let mut constants = BTreeMap::new();
    for item in all_items(trees) {
        if let ItemKind::Declaration(Declaration::Const(list)) = &item.kind {
            constants.extend(list.iter().map(|(name, value)| (name.text.as_str(), &value.kind)));
        }
    }
    constants
}
