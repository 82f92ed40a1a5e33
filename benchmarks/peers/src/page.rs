//! Replaces the section of a Markdown page between two marks.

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
    let renewed = renewed(&text, name, section)
        .ok_or_else(|| failed(io::Error::new(io::ErrorKind::InvalidData, "it has no marked section")))?;
    std::fs::write(path, renewed).map_err(failed)
}

fn renewed(text: &str, name: &str, section: &str) -> Option<String> {
    let [begin, end] = ["begin", "end"].map(|mark| format!("<!-- {name}: {mark} -->\n"));
    let (before, rest) = text.split_once(&begin)?;
    let (_, after) = rest.split_once(&end)?;
    Some(format!("{before}{begin}\n{section}\n{end}{after}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGIN: &str = "<!-- x: begin -->\n";
    const END: &str = "<!-- x: end -->\n";

    #[test]
    fn only_what_is_marked_changes() {
        let page = format!("a\n{BEGIN}old\n{END}b\n");
        let once = renewed(&page, "x", "new").expect("it has marks");
        assert_eq!(once, format!("a\n{BEGIN}\nnew\n{END}b\n"));
        assert_eq!(renewed(&once, "x", "new"), Some(once));
        assert_eq!(renewed(&format!("a\n{END}{BEGIN}"), "x", "new"), None);
    }
}
