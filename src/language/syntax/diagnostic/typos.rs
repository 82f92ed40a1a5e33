//! Finds the name that a misspelled one was meant to be.
//!
//! Names are compared by their optimal string alignment distance (restricted Damerau–Levenshtein),
//! which counts insertions, deletions, replacements and swaps of neighboring letters.

use strsim::osa_distance;

/// Maximum length of the names that are compared.
pub const MAX_NAME_BYTES: usize = 64;

/// Shorter names, such as `req` and `rep`, often differ by one letter on purpose.
const MIN_TYPO_LETTERS: usize = 4;

/// Up to this length, replacing a letter often gives another word.
const SHORT_WORD: usize = 5;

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

/// Returns whether two names differ in a way that is hardly ever meant: by a single edit that is
/// neither at their start nor an ending, and involves no digit and no capital.
///
/// ```
/// use syntax::diagnostic::typos::is_surely_typo;
///
/// assert!(is_surely_typo("laeder", "leader") && !is_surely_typo("vote", "voted"));
/// assert!(!is_surely_typo("sync", "async") && !is_surely_typo("node_a", "node_b"));
/// ```
pub fn is_surely_typo(name: &str, other: &str) -> bool {
    if name.len().max(other.len()) < MIN_TYPO_LETTERS || !is_one_typo_apart(name, other) {
        return false;
    }
    let common = name.bytes().zip(other.bytes()).take_while(|(left, right)| left == right).count();
    let mut rests = [&name.as_bytes()[common..], &other.as_bytes()[common..]];
    rests.sort_by_key(|rest| rest.len());
    let [shorter, longer] = rests;

    let is_swap = shorter.len() == longer.len() && shorter[1..] != longer[1..];
    if is_swap {
        return longer[..2].iter().all(u8::is_ascii_lowercase);
    }
    // Words such as `sent` and `send`, or `lock` and `look`, differ by a replaced letter.
    let is_replaced = shorter.len() == longer.len();
    if is_replaced {
        let is_inside =
            |rest: &[u8]| rest.len() > 2 && rest[..2].iter().all(u8::is_ascii_lowercase);
        return common > 0 && name.len() > SHORT_WORD && is_inside(shorter) && is_inside(longer);
    }
    let is_ending = shorter.is_empty() && b"dsrnye".contains(&longer[0]);
    common > 0 && !is_ending && longer[0].is_ascii_lowercase()
}

/// Returns whether a single edit turns one name into the other.
pub fn is_one_typo_apart(name: &str, candidate: &str) -> bool {
    name.len() <= MAX_NAME_BYTES
        && name.len().abs_diff(candidate.len()) <= 1
        && osa_distance(name, candidate) == 1
}
