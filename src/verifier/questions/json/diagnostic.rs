//! Diagnostics with their places in the source.

use crate::keywords::Level;
use dedalus::diagnostic::Diagnostic;
use dedalus::escape;
use dedalus::source::{SourceMap, Span};
use schemars::JsonSchema;
use serde::Serialize;

/// A place in a source file. Lines and columns start at 1, and columns count characters. All fields
/// are `null` if there is no place.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct SpanObject {
    /// The source file, as the user wrote it.
    pub file: Option<String>,
    /// The first line.
    pub line: Option<usize>,
    /// The column of the first character.
    pub column: Option<usize>,
    /// The last line.
    pub end_line: Option<usize>,
    /// The column after the last character.
    pub end_column: Option<usize>,
}

impl SpanObject {
    /// Returns the place of a span.
    pub fn new(sources: &SourceMap, span: Span) -> Self {
        let (line, column) = sources.line_column(span);
        let (end_line, end_column) =
            sources.line_column(Span { start: span.end.max(span.start), ..span });
        SpanObject {
            file: Some(sources.file(span.file).name.clone()),
            line: Some(line),
            column: Some(column),
            end_line: Some(end_line),
            end_column: Some(end_column),
        }
    }

    /// Returns the place as `file:line:column`, if there is one.
    pub fn short(&self) -> Option<String> {
        Some(format!("{}:{}:{}", escape::line(self.file.as_ref()?), self.line?, self.column?))
    }
}

/// An error or a warning.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(transform = super::require_only_promised_fields)]
pub struct DiagnosticObject {
    /// The code, such as `W0301`.
    #[schemars(regex(pattern = "^[EW][0-9]{4}$"))]
    pub code: &'static str,
    /// `error` or `warning`.
    pub severity: Level,
    /// The message, which is one sentence.
    pub message: String,
    /// The place in the source.
    #[serde(flatten)]
    pub place: SpanObject,
    /// Ways to solve the problem.
    pub help: Vec<String>,
    /// The place for SARIF, which must be in one of the user's files.
    #[serde(skip)]
    pub own_place: SpanObject,
}

impl DiagnosticObject {
    /// Converts a diagnostic whose spans refer to `sources`.
    pub fn new(sources: &SourceMap, diagnostic: &Diagnostic) -> Self {
        let start = sources.files().next().map(|(file, _)| Span::new(file, 0, 0));
        let own_span = diagnostic.primary.as_ref().map(|label| sources.in_own_text(label.span));
        DiagnosticObject {
            own_place: own_span
                .or(start)
                .map(|span| SpanObject::new(sources, span))
                .unwrap_or_default(),
            code: diagnostic.code.0,
            severity: diagnostic.severity().into(),
            message: diagnostic.message.clone(),
            place: diagnostic
                .primary
                .as_ref()
                .map(|label| SpanObject::new(sources, label.span))
                .unwrap_or_default(),
            help: diagnostic.help.clone(),
        }
    }
}
