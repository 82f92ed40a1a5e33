//! Program texts with numbered lines, to which other parts of a page link.

use crate::page::visible;
use dedalus::escape;
use dedalus::source::{FileId, SourceMap, Span};
use maud::{Markup, html};
use std::collections::BTreeSet;

/// Returns the target of links to a line.
pub fn anchor(file: FileId, line: usize) -> String {
    format!("file-{}-line-{line}", file.0)
}

/// Returns all texts of a program. The lines at `points` are marked as points of order.
pub fn listing(sources: &SourceMap, points: &[Span]) -> Markup {
    let marked: BTreeSet<(FileId, usize)> =
        points.iter().map(|span| (span.file, sources.line_column(*span).0)).collect();
    html! {
        @if !marked.is_empty() { p .note { "◆ marks a point of order: a place where the order of messages can matter." } }
        @for (id, file) in sources.files() {
            h3 { (escape::line(&file.name)) }
            (numbered(&file.text, |line| anchor(id, line), |line| if marked.contains(&(id, line)) { "◆" } else { "" }))
        }
    }
}

/// Returns a text with the number of each line. `mark` returns the mark before a line.
pub fn numbered(
    text: &str,
    anchor: impl Fn(usize) -> String,
    mark: impl Fn(usize) -> &'static str,
) -> Markup {
    html! {
        pre .listing {
            @for (index, line) in text.lines().enumerate() {
                @let (number, mark) = (index + 1, mark(index + 1));
                span id=(anchor(number)) .line .marked[!mark.is_empty()] {
                    span .number { (format!("{mark} {number}")) }
                    " " (visible(&line.replace('\t', "    "))) "\n"
                }
            }
        }
    }
}
