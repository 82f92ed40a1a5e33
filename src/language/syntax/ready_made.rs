//! Properties that come with Watershed. A program includes one by name:
//! `include "watershed/linearizable";`.
//!
//! Each is a file in `ready_made/`, which says why its rules are right. The files are part of the
//! binary, so they can be included where no file can be read.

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
pub const PUBLIC_RELATIONS: [&str; 8] = [
    "begins_write",
    "ends_write",
    "begins_read",
    "ends_read",
    "misused_operation",
    "not_linearizable",
    "misses_own_write",
    "reads_backward",
];

/// The relations of the properties that say what a read may return.
pub const CONSISTENCY_MODELS: [&str; 3] =
    ["not_linearizable", "misses_own_write", "reads_backward"];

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
