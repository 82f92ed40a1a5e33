//! Suggests a similar name ("did you mean …?") for an unknown one.
//!
//! Names are compared by their optimal string alignment distance (restricted Damerau–Levenshtein),
//! which counts insertions, deletions, replacements and swaps of neighboring letters.

use super::drafts::Drafts;
use crate::diagnostic::Diagnostic;
use strsim::osa_distance;

/// Maximum number of unknown relations that are compared with all known ones. It keeps the time
/// linear in the size of the program.
const MAX_SEARCHES: usize = 16;

/// Maximum length of the names that are compared.
const MAX_NAME_BYTES: usize = 64;

/// The length of the longest character in UTF-8.
const MAX_BYTES_PER_LETTER: usize = 4;

/// Suggests relations, up to [`MAX_SEARCHES`] times.
#[derive(Default)]
pub struct Suggestions {
    searches: usize,
}

impl Suggestions {
    /// Adds a suggestion to the diagnostic of an unknown name, if a similar relation has facts,
    /// rules or an `input` declaration.
    pub fn add_to(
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

/// Returns the candidate that is most similar to `name` without being equal, or `None` if all
/// differ too much. Ties go to the first in byte order.
///
/// It allows one edit for every three letters, but at least one and at most three. A name of a
/// single letter gets no suggestion, because all such names are equally similar.
///
/// ```
/// use dedalus::program::resolve::nearest;
///
/// assert_eq!(nearest("laeder", ["leader", "follower"].into_iter()), Some("leader"));
/// assert_eq!(nearest("client", ["leader", "follower"].into_iter()), None);
/// ```
pub fn nearest<'n>(name: &str, candidates: impl Iterator<Item = &'n str>) -> Option<&'n str> {
    let max_edits = match name.chars().count() {
        0 | 1 => return None,
        letters => (letters / 3).clamp(1, 3),
    };
    let (distance, closest) = candidates
        .filter(|candidate| *candidate != name && candidate.len() <= MAX_NAME_BYTES)
        .filter(|candidate| {
            candidate.len().abs_diff(name.len()) <= MAX_BYTES_PER_LETTER * max_edits
        })
        .map(|candidate| (osa_distance(candidate, name), candidate))
        .min()?;
    if distance <= max_edits { Some(closest) } else { None }
}

/// Returns whether a single edit turns one name into the other.
pub fn is_one_typo_apart(name: &str, candidate: &str) -> bool {
    name.len() <= MAX_NAME_BYTES
        && name.len().abs_diff(candidate.len()) <= 1
        && osa_distance(name, candidate) == 1
}
