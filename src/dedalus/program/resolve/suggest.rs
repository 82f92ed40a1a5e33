//! Suggests a similar name ("did you mean …?") for an unknown relation.

use super::relations::{Drafts, Entry};
use crate::diagnostic::Diagnostic;

/// Maximum number of names that get a suggestion. It keeps the search linear in the size of the
/// program.
const MOST: usize = 16;

/// Maximum length in bytes of names that are compared.
const LONGEST: usize = 64;

#[derive(Default)]
pub struct Suggestions {
    made: usize,
}

impl Suggestions {
    /// Adds a suggestion to the diagnostic of an unknown name, if a similar relation has facts,
    /// rules or an `input` declaration.
    pub fn unknown(
        &mut self,
        drafts: &Drafts<'_>,
        name: &str,
        diagnostic: Diagnostic,
    ) -> Diagnostic {
        if self.made == MOST || name.len() > LONGEST {
            return diagnostic;
        }
        self.made += 1;
        let known =
            |entry: &&Entry<'_>| entry.derived.or(entry.fact).or(entry.declared_input).is_some();
        match nearest(name, drafts.relations.iter().filter(known).map(|entry| entry.name)) {
            Some(near) => diagnostic.help(format!("did you mean `{near}`?")),
            None => diagnostic,
        }
    }
}

/// Returns the name that is most similar to `name`, or `None` if all differ too much.
///
/// The limit is a third of the letters, but at least one and at most three. Insertions, deletions,
/// replacements and swaps of neighboring letters count.
pub fn nearest<'n>(name: &str, known: impl Iterator<Item = &'n str>) -> Option<&'n str> {
    // All names with one letter are equally similar, so they get no suggestion.
    let most = match name.chars().count() {
        0 | 1 => 0,
        letters => (letters / 3).clamp(1, 3),
    };
    known
        .filter(|near| {
            *near != name && near.len() <= LONGEST && near.len().abs_diff(name.len()) <= 4 * most
        })
        .map(|near| (distance(near, name), near))
        .filter(|(distance, _)| *distance <= most)
        .min()
        .map(|(_, near)| near)
}

/// Returns whether a single insertion, deletion, replacement or swap turns one name into the other.
pub fn is_one_typo_apart(name: &str, other: &str) -> bool {
    name.len() <= LONGEST && name.len().abs_diff(other.len()) <= 1 && distance(name, other) == 1
}

/// Returns the restricted Damerau–Levenshtein distance of two names: the number of insertions,
/// deletions, replacements and swaps of neighboring letters.
fn distance(a: &str, b: &str) -> usize {
    let (a, b): (Vec<char>, Vec<char>) = (a.chars().collect(), b.chars().collect());
    let mut before: Vec<usize> = vec![0; b.len() + 1];
    let mut last: Vec<usize> = (0..=b.len()).collect();
    for i in 0..a.len() {
        let mut row = vec![i + 1; b.len() + 1];
        for j in 0..b.len() {
            let replaced = last[j] + usize::from(a[i] != b[j]);
            row[j + 1] = replaced.min(last[j + 1] + 1).min(row[j] + 1);
            if i > 0 && j > 0 && a[i] == b[j - 1] && a[i - 1] == b[j] {
                row[j + 1] = row[j + 1].min(before[j - 1] + 1);
            }
        }
        before = std::mem::replace(&mut last, row);
    }
    last[b.len()]
}

#[cfg(test)]
mod tests {
    use super::distance;

    #[test]
    fn distances() {
        assert_eq!(distance("", "abc"), 3);
        assert_eq!(distance("runaway", "runaway"), 0);
        assert_eq!(distance("runaway", "runawya"), 1);
        assert_eq!(distance("seen", "sen"), 1);
        assert_eq!(distance("log", "leg"), 1);
        assert_eq!(distance("kitten", "sitting"), 3);
    }
}
