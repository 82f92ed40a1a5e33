//! Diagnostics: errors and warnings about the user's input, with a code, a position and help.
//!
//! Parsing and name resolution do not stop at the first error, but return their result together
//! with a list of diagnostics. [`codes`] lists all codes and explains how to add one, and
//! [`render`] formats diagnostics for a terminal.

pub mod codes;
pub mod render;
pub mod typos;

use crate::source::Span;
pub use codes::Code;
use serde::{Deserialize, Serialize};

/// How serious a diagnostic is. Errors lead to exit code 2. So do warnings, but only with `--deny`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// The input is invalid.
    Error,
    /// The input is valid, but it may not mean what the author intended.
    Warning,
}

impl Severity {
    /// Returns `error` or `warning`.
    pub fn name(self) -> &'static str {
        match self {
            Severity::Error => "error",
            Severity::Warning => "warning",
        }
    }
}

/// A position in the source, with a short text about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpanLabel {
    /// The position.
    pub span: Span,
    /// The text, a few words long. It may be empty.
    pub text: String,
}

/// A message to the user about the input.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnostic {
    /// The code, which has an entry in the table of codes.
    pub code: Code,
    /// The message: one sentence with a lower-case first letter and without a full stop.
    pub message: String,
    /// The position of the problem. Usage errors have none.
    pub primary: Option<SpanLabel>,
    /// Other positions that help to explain the problem.
    pub secondary: Vec<SpanLabel>,
    /// Suggestions that solve the problem.
    pub help: Vec<String>,
}

impl Diagnostic {
    /// Creates a diagnostic without a position.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Diagnostic {
            code,
            message: message.into(),
            primary: None,
            secondary: Vec::new(),
            help: Vec::new(),
        }
    }

    /// Creates a diagnostic at `span`, with `label` as the text there.
    pub fn at(
        code: Code,
        span: Span,
        message: impl Into<String>,
        label: impl Into<String>,
    ) -> Self {
        Diagnostic {
            primary: Some(SpanLabel { span, text: label.into() }),
            ..Self::new(code, message)
        }
    }

    /// Creates the error for a stored file that a later Watershed has written. `kind` is a noun
    /// such as `log`, and `span` is where the file gives its version.
    pub fn newer_format(code: Code, span: Span, kind: &str, version: u64) -> Self {
        let message = format!("this {kind} has format {version}, which is newer than Watershed");
        Diagnostic::at(code, span, message, "a later version").help("upgrade Watershed to read it")
    }

    /// Adds a secondary label, such as "first declared here".
    #[must_use]
    pub fn with_label(mut self, span: Span, text: impl Into<String>) -> Self {
        self.secondary.push(SpanLabel { span, text: text.into() });
        self
    }

    /// Sets the primary position, unless the diagnostic has one already.
    #[must_use]
    pub fn or_at(mut self, span: Span, label: impl Into<String>) -> Self {
        self.primary.get_or_insert(SpanLabel { span, text: label.into() });
        self
    }

    /// Adds a suggestion.
    #[must_use]
    pub fn help(mut self, text: impl Into<String>) -> Self {
        self.help.push(text.into());
        self
    }

    /// Returns the severity, which follows from the code.
    pub fn severity(&self) -> Severity {
        self.code.severity()
    }

    /// Returns whether this is an error.
    pub fn is_error(&self) -> bool {
        self.severity() == Severity::Error
    }

    /// Returns whether this is an error that leaves the input without a meaning, unlike a
    /// [slip](Code::is_slip).
    pub fn is_fatal(&self) -> bool {
        self.is_error() && !self.code.is_slip()
    }
}

/// Returns whether any of the diagnostics is [fatal](Diagnostic::is_fatal).
pub fn any_fatal(diagnostics: &[Diagnostic]) -> bool {
    diagnostics.iter().any(Diagnostic::is_fatal)
}

/// Returns whether any of the diagnostics is an error.
pub fn any_error(diagnostics: &[Diagnostic]) -> bool {
    diagnostics.iter().any(Diagnostic::is_error)
}
