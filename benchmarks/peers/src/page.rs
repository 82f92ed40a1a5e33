//! Replaces the section of a Markdown page between two marks, or rows of its tables.

use std::io;
use std::path::Path;

use crate::compare::CompareError;

/// Replaces the section with this name in the page at `path`.
///
/// # Errors
/// Returns an error if the page cannot be read or written, or lacks the marks.
pub fn update(path: &Path, name: &str, section: &str) -> Result<(), CompareError> {
    let failed = |source| CompareError::Page { path: path.to_owned(), source };
    let text = std::fs::read_to_string(path).map_err(failed)?;
    let renewed = renewed(&text, name, section).ok_or_else(|| {
        failed(io::Error::new(io::ErrorKind::InvalidData, "it has no marked section"))
    })?;
    std::fs::write(path, renewed).map_err(failed)
}

fn renewed(text: &str, name: &str, section: &str) -> Option<String> {
    let [begin, end] = ["begin", "end"].map(|mark| format!("<!-- {name}: {mark} -->\n"));
    let (before, rest) = text.split_once(&begin)?;
    let (_, after) = rest.split_once(&end)?;
    Some(format!("{before}{begin}\n{section}\n{end}{after}"))
}

/// Returns each line with the cells that identify it, if it is a row with words: the first two, and
/// all with letters. An empty first cell stands for the one above it.
fn rows(text: &str) -> impl Iterator<Item = (Option<Vec<&str>>, &str)> {
    let mut subject = "";
    text.split_inclusive('\n').map(move |line| {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let ["", first, second, ref rest @ ..] = cells[..] else { return (None, line) };
        subject = if first.is_empty() { subject } else { first };
        let words = rest.iter().copied().filter(|cell| cell.contains(char::is_alphabetic));
        (
            line.contains(char::is_alphabetic)
                .then(|| [subject, second].into_iter().chain(words).collect()),
            line,
        )
    })
}

/// Returns `text`, with the figures of `source` in each row of a table that both have.
pub fn with_rows_of(text: &str, source: &str) -> String {
    let newer =
        |key| rows(source).find(|(other, _)| other.as_ref() == Some(&key)).map(|(_, line)| line);
    rows(text).map(|(key, line)| key.and_then(newer).unwrap_or(line)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGIN: &str = "<!-- x: begin -->\n";
    const END: &str = "<!-- x: end -->\n";

    #[test]
    fn quoted_rows_get_the_new_figures() {
        let source = "| a | 1 | x | 5 |\n| | | y | 6 |\n| b | 1 | x | 7 |\n| | | y | 8 |\n";
        let quoted = |x, y| {
            format!("text\n|---|---|\n| b | 1 | x | {x} |\n| | | y | {y} |\n| c | 1 | x | 0 |\n")
        };
        assert_eq!(with_rows_of(&quoted(0, 0), source), quoted(7, 8));
    }

    #[test]
    fn only_what_is_marked_changes() {
        let page = format!("a\n{BEGIN}old\n{END}b\n");
        let once = renewed(&page, "x", "new").expect("it has marks");
        assert_eq!(once, format!("a\n{BEGIN}\nnew\n{END}b\n"));
        assert_eq!(renewed(&once, "x", "new"), Some(once));
        assert_eq!(renewed(&format!("a\n{END}{BEGIN}"), "x", "new"), None);
    }
}
