//! Formats diagnostics for a terminal, in the style of rustc.
//!
//! Only the lines around the labels are passed to `annotate_snippets`, so the cost does not depend
//! on the size of the file.

use super::{Diagnostic, Severity, SpanLabel};
use crate::escape;
use crate::source::{FileId, SourceFile, SourceMap, Span};
use annotate_snippets::{
    Annotation, AnnotationKind, Element, Group, Level, Origin, Renderer, Snippet,
};
use std::ops::Range;

/// Maximum length in bytes of a line that is drawn. For longer lines, only file, line and column
/// are printed.
const MAX_LINE_BYTES: usize = 2000;

/// Maximum number of lines for a label. A longer label is drawn at its first line only.
const MAX_LABEL_LINES: usize = 12;

/// Maximum distance in lines between labels of one *window*, an excerpt of consecutive lines.
/// Labels further apart are drawn in separate windows.
const WINDOW_GAP: usize = 10;

/// Formats diagnostics as text, with an empty line between two of them.
///
/// Diagnostics are sorted by file, position and code. Those without a position come first. With
/// `color`, the text contains ANSI color sequences. The text is empty if there are no diagnostics.
pub fn render(sources: &SourceMap, diagnostics: &[Diagnostic], color: bool) -> String {
    let mut sorted: Vec<&Diagnostic> = diagnostics.iter().collect();
    sorted.sort_by_key(|diagnostic| {
        let span = diagnostic.primary.as_ref().map(|label| label.span);
        let start = span.map(|span| (span.file, span.start));
        (start, diagnostic.code, span)
    });

    let renderer = if color { Renderer::styled() } else { Renderer::plain() };
    let mut text = String::new();
    for diagnostic in sorted {
        if !text.is_empty() {
            text.push('\n');
        }
        text.push_str(&renderer.render(&[lay_out(sources, diagnostic)]));
        text.push('\n');
    }
    text
}

/// Arranges the title, the source excerpts and the help of one diagnostic.
fn lay_out<'a>(sources: &'a SourceMap, diagnostic: &'a Diagnostic) -> Group<'a> {
    let level = match diagnostic.severity() {
        Severity::Error => Level::ERROR,
        Severity::Warning => Level::WARNING,
    };
    let title = level.primary_title(escape::line(&diagnostic.message)).id(diagnostic.code.0);

    let mut group = Group::with_title(title);
    for window in windows(sources, diagnostic) {
        group = group.element(window.draw(sources));
    }
    for help in &diagnostic.help {
        group = group.element(Level::HELP.message(escape::line(help)));
    }
    group
}

/// Consecutive lines of one file and the labels in them.
struct Window<'a> {
    file: FileId,
    /// The byte range of the lines, without the last line break.
    lines: Range<usize>,
    labels: Vec<ClippedLabel<'a>>,
}

/// A label with the part of its span that is underlined.
struct ClippedLabel<'a> {
    /// The byte range in the file.
    bytes: Range<usize>,
    text: &'a str,
    kind: AnnotationKind,
}

/// Groups the labels of a diagnostic into windows. The window of the primary label comes first,
/// then the others by position.
fn windows<'a>(sources: &SourceMap, diagnostic: &'a Diagnostic) -> Vec<Window<'a>> {
    let primary = diagnostic.primary.iter().map(|label| (label, AnnotationKind::Primary));
    let secondary = diagnostic.secondary.iter().map(|label| (label, AnnotationKind::Context));
    let mut labels: Vec<(&SpanLabel, AnnotationKind)> = primary.chain(secondary).collect();
    labels.sort_by_key(|(label, _)| label.span);

    let mut windows: Vec<Window<'a>> = Vec::new();
    for (label, kind) in labels {
        let file = sources.file(label.span.file);
        let bytes = clip(&file.text, label.span);
        let first_line = file.line(file.line_of(bytes.start));
        let last_line = file.line(file.line_of(bytes.end));
        let lines = first_line.start..last_line.end;
        let clipped = ClippedLabel { bytes, text: &label.text, kind };

        match windows.last_mut() {
            Some(last) if last.file == label.span.file && are_near(file, &last.lines, &lines) => {
                last.lines.end = last.lines.end.max(lines.end);
                last.labels.push(clipped);
            }
            _ => windows.push(Window { file: label.span.file, lines, labels: vec![clipped] }),
        }
    }

    if let Some(position) = windows.iter().position(|window| window.primary_label().is_some()) {
        let primary = windows.remove(position);
        windows.insert(0, primary);
    }
    windows
}

/// Returns whether `second` starts at most [`WINDOW_GAP`] lines after the end of `first`.
fn are_near(file: &SourceFile, first: &Range<usize>, second: &Range<usize>) -> bool {
    file.line_of(second.start).saturating_sub(file.line_of(first.end)) <= WINDOW_GAP
}

/// Returns the byte range of a span, limited to the text and to character boundaries. A span of
/// more than [`MAX_LABEL_LINES`] lines is cut at the end of its first line.
fn clip(text: &str, span: Span) -> Range<usize> {
    let start = floor_char_boundary(text, span.start as usize);
    let end = floor_char_boundary(text, span.end as usize).max(start);

    let spanned = &text[start..end];
    let is_too_long = spanned.split('\n').nth(MAX_LABEL_LINES).is_some();
    if is_too_long && let Some(line_break) = spanned.find('\n') {
        return start..start + line_break;
    }
    start..end
}

/// Rounds an offset down to a character boundary of `text`.
fn floor_char_boundary(text: &str, offset: usize) -> usize {
    let mut offset = offset.min(text.len());
    while !text.is_char_boundary(offset) {
        offset -= 1;
    }
    offset
}

impl<'a> Window<'a> {
    fn primary_label(&self) -> Option<&ClippedLabel<'a>> {
        self.labels.iter().find(|label| label.kind == AnnotationKind::Primary)
    }

    /// Returns the annotated lines, or only their position if one of them is too long to print.
    fn draw(&self, sources: &'a SourceMap) -> Element<'a> {
        let source = sources.file(self.file);
        let name = escape::line(&source.name);
        let first_line = source.line_of(self.lines.start);
        let last_line = source.line_of(self.lines.end);

        if (first_line..=last_line).any(|line| source.line(line).len() > MAX_LINE_BYTES) {
            let label = self.primary_label().or(self.labels.first());
            let offset = label.map_or(self.lines.start, |label| label.bytes.start);
            let (line, column) = sources.line_column(Span::new(self.file, offset, offset));
            return Origin::path(name).line(line).char_column(column).into();
        }

        // The library ends lines only at `\n`. The replacement keeps all offsets.
        let mut text = source.text[self.lines.clone()].to_string();
        for line in first_line..last_line {
            let end = source.line(line).end - self.lines.start;
            text.replace_range(end..=end, "\n");
        }

        Snippet::source(text)
            .line_start(first_line + 1)
            .path(name)
            .annotations(self.labels.iter().map(|label| self.annotation(label)))
            .into()
    }

    fn annotation(&self, label: &ClippedLabel<'_>) -> Annotation<'a> {
        let start = label.bytes.start - self.lines.start;
        let end = label.bytes.end - self.lines.start;
        let text = if label.text.is_empty() { None } else { Some(escape::line(label.text)) };
        label.kind.span(start..end).label(text)
    }
}
