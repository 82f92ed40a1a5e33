//! Suggests a similar relation ("did you mean …?") for an unknown one.

use super::drafts::Drafts;
use crate::diagnostic::Diagnostic;
use crate::diagnostic::typos::{MAX_NAME_BYTES, nearest};

/// Maximum number of unknown relations that are compared with all known ones. It keeps the time
/// linear in the size of the program.
const MAX_SEARCHES: usize = 16;

/// Suggests relations, up to [`MAX_SEARCHES`] times.
#[derive(Default)]
pub(super) struct Suggestions {
    searches: usize,
}

impl Suggestions {
    /// Adds a suggestion to the diagnostic of an unknown name, if a similar relation has facts,
    /// rules or an `input` declaration.
    pub(super) fn add_to(
        &mut self,
        drafts: &Drafts<'_>,
        name: &str,
        diagnostic: Diagnostic,
    ) -> Diagnostic {
        if self.searches == MAX_SEARCHES || name.len() > MAX_NAME_BYTES {
            return diagnostic;
        }
        self.searches += 1;

        let defined = drafts.relations.iter().filter(|entry| {
            entry.first_head.is_some()
                || entry.first_fact.is_some()
                || entry.declared_input.is_some()
        });
        match nearest(name, defined.map(|entry| entry.name)) {
            Some(near) => diagnostic.help(format!("did you mean `{near}`?")),
            None => diagnostic,
        }
    }
}
