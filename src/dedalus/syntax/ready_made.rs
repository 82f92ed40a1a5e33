//! Properties that come with Watershed. A program includes one by name:
//! `include "watershed/linearizable";`.
//!
//! Each is a file in `ready_made/`, which says why its rules are right. The files are part of the
//! binary, so they can be included where no file can be read.

use super::ast::{Ast, Helper};
use super::expand::RelationCatalog;
use super::visit::change::{Part, parts};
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
