//! Program texts with numbered lines, to which other parts of a page link.

use dedalus::escape;
use dedalus::source::{self, FileId, SourceMap, Span};
use maud::{Html, html};
use std::collections::BTreeSet;

/// Returns the target of links to a line.
pub(super) fn anchor(file: FileId, line: usize) -> String {
    format!("file-{}-line-{line}", file.0)
}

/// Renders all source files of a program, and marks the lines with points of order.
pub(super) fn program(sources: &SourceMap, points_of_order: &[Span]) -> Html {
    let mut marked = BTreeSet::new();
    for &span in points_of_order {
        let (line, _) = sources.line_column(span);
        marked.insert((span.file, line));
    }

    html! {
        @if !marked.is_empty() {
            p .note { "◆ marks a point of order: a place where the order of messages can matter." }
        }
        @for (id, file) in sources.files() {
            @let mark_of = |line| if marked.contains(&(id, line)) { "◆" } else { "" };
            h3 { (escape::line(&file.name)) }
            (numbered_lines(&file.text, |line| anchor(id, line), mark_of))
        }
    }
}

/// Renders a program that Watershed wrote, with a `+` before the marked lines.
pub(super) fn rewritten_program(text: &str, marked_lines: &[usize]) -> Html {
    let mark_of = |line| if marked_lines.contains(&line) { "+" } else { "" };
    numbered_lines(text, |line| format!("written-line-{line}"), mark_of)
}

/// Renders a listing. Both functions take the number of a line, counted from 1.
fn numbered_lines(
    text: &str,
    anchor_of: impl Fn(usize) -> String,
    mark_of: impl Fn(usize) -> &'static str,
) -> Html {
    html! {
        pre .listing {
            @for (number, line) in (1..).zip(source::lines(text)) {
                @let line = line.trim_end_matches(['\n', '\r']);
                @let mark = mark_of(number);
                span id=(anchor_of(number)) .line .marked[!mark.is_empty()] {
                    span .number { (mark) " " (number) }
                    " " (escape::lines(&line.replace('\t', "    "))) "\n"
                }
            }
        }
    }
}
