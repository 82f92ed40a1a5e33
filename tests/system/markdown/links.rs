//! Checks the references of a page of the book: links to pages and headings, and names of files in
//! the repository.

use super::{Piece, pieces};
use std::collections::HashMap;
use std::path::Path;
use support::repository::read_text;

/// The folders of the repository. If text in code style starts with one of them, it must name an
/// existing file.
const FOLDERS: [&str; 8] = [
    "benchmarks/",
    "docs/",
    "examples/",
    "paper-artifacts/",
    "src/",
    "tests/",
    "theories/",
    "tools/",
];

/// Returns an error message for each wrong link and file name of a page.
pub(crate) fn mistakes(page: &Path, root: &Path) -> Vec<String> {
    let text = read_text(page);
    let directory = page.parent().expect("a page is in a directory");
    let mut mistakes = Vec::new();
    for line in prose(&text) {
        let (plain, code) = apart(&line);
        for name in code.iter().filter(|name| FOLDERS.iter().any(|folder| name.starts_with(folder)))
        {
            if !name.contains([' ', '*', '<']) && !root.join(name).exists() {
                mistakes.push(format!("{}: there is no {name}", page.display()));
            }
        }
        for target in targets(&plain).into_iter().filter(|target| !target.contains("://")) {
            let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
            let file = if file.is_empty() { page.to_path_buf() } else { directory.join(file) };
            if !file.is_file() {
                mistakes.push(format!("{}: the link {target} leads nowhere", page.display()));
            } else if !anchor.is_empty() && !anchors(&file).iter().any(|known| known == anchor) {
                mistakes.push(format!("{}: the link {target} leads to no heading", page.display()));
            }
        }
    }
    mistakes
}

/// Returns the lines outside of blocks. A line that includes another page stays as it is.
fn prose(text: &str) -> Vec<String> {
    pieces(text)
        .into_iter()
        .filter_map(|piece| if let Piece::Line(line) = piece { Some(line) } else { None })
        .collect()
}

/// Splits a line into the text without code, and the parts in code style.
fn apart(line: &str) -> (String, Vec<&str>) {
    let (mut plain, mut code) = (String::new(), Vec::new());
    for (index, part) in line.split('`').enumerate() {
        if index % 2 == 0 {
            plain.push_str(part);
        } else {
            code.push(part);
        }
    }
    (plain, code)
}

/// Returns the targets of the links in a line.
pub(crate) fn targets(line: &str) -> Vec<&str> {
    line.split("](")
        .skip(1)
        .filter_map(|rest| rest.split_once(')'))
        .map(|(target, _)| target)
        .collect()
}

/// Returns the link names of all headings of a page.
fn anchors(page: &Path) -> Vec<String> {
    let text = read_text(page);
    let (mut anchors, mut met) = (Vec::new(), HashMap::new());
    for line in prose(&text) {
        let Some(heading) = line
            .strip_prefix('#')
            .map(|rest| rest.trim_start_matches('#'))
            .filter(|rest| rest.starts_with(' '))
        else {
            continue;
        };
        let anchor = slug(heading.trim());
        let before = met.entry(anchor.clone()).or_insert(0);
        anchors.push(if *before == 0 { anchor } else { format!("{anchor}-{before}") });
        *before += 1;
    }
    anchors
}

/// Returns the name that mdBook and GitHub give to a heading in links.
pub(crate) fn slug(heading: &str) -> String {
    let kept = |c: char| match c {
        ' ' => Some('-'),
        c if c.is_alphanumeric() || c == '-' || c == '_' => Some(c),
        _ => None,
    };
    heading.to_lowercase().chars().filter_map(kept).collect()
}
