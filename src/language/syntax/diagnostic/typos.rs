//! Finds the name that a misspelled one was meant to be.
//!
//! Names are compared by their optimal string alignment distance (restricted Damerau–Levenshtein),
//! which counts insertions, deletions, replacements and swaps of neighboring letters.

use strsim::osa_distance;

/// Maximum length of the names that are compared.
pub const MAX_NAME_BYTES: usize = 64;

/// The length of the longest character in UTF-8.
const MAX_BYTES_PER_LETTER: usize = 4;

/// Returns the candidate that is most similar to `name` without being equal, or `None` if all
/// differ too much. Ties go to the first in byte order.
///
/// It allows one edit for every three letters, but at least one and at most three. A name of a
/// single letter gets no suggestion, because all such names are equally similar.
///
/// ```
/// use syntax::diagnostic::typos::nearest;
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
