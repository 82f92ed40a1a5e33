//! The [`Report`] in which every question ends, and the [`Answer`] from which it is made.
//!
//! An answer still refers to its program and its runs, so that their explanation, which can take
//! seconds, is only computed if a format shows it. A report owns its data. The library returns it,
//! `--format json` serializes it, and a session keeps the latest one as its interim answer.
//!
//! # Adding a field
//!
//! A field of all commands goes into [`Report`] or [`Statistics`], and a field of one command into
//! its [`Answer::Details`], such as [`CheckObject`](crate::json::CheckObject). It then appears in
//! JSON and in the library. For people, add a row where the command builds its
//! [`Answer::document`], which for `check` is `rows` in `check/view.rs`. A row that is added with
//! `false` appears only with `-v`. Finally, update what records the output:
//!
//! ```sh
//! WATERSHED_BLESS=1 cargo test --test golden
//! WATERSHED_BLESS=1 cargo test --test system cli::schemas
//! docs/readme.sh
//! ```

use crate::json::{DiagnosticObject, Statistics};
use crate::sarif::SarifFinding;
use dedalus::source::SourceMap;
use render::document::{Document, Headline};
use render::formats::DrawableRuns;
use render::style::Style;
use schemars::JsonSchema;
use semantics::budget::Bound;
use serde::Serialize;
use std::fmt;
use std::ops::Deref;
use verify::statistics::SearchStatistics;

/// The version of the JSON format.
const SCHEMA: u32 = 1;

/// The result of a question. It dereferences to its details, as in `report.verdict`, and `Display`
/// and `Debug` write it for people.
#[derive(Clone, Serialize, JsonSchema)]
#[schemars(rename = "{D}", description = "The answer of a command.")]
#[must_use = "a report may be a violation; call `assert_holds`, or read the verdict"]
pub struct Report<D> {
    /// The version of the format, 1.
    #[schemars(extend("const" = SCHEMA))]
    schema: u32,
    /// The name of the command.
    pub command: String,
    /// What only this command reports, including its verdict.
    #[serde(flatten)]
    pub details: D,
    /// The warnings and errors that the program does not suppress.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The costs of the answer.
    pub statistics: Statistics,
    /// Whether the answer is yes, no or neither.
    #[serde(skip)]
    pub exit: Exit,
    /// The first line for people.
    #[serde(skip)]
    pub headline: Headline,
    /// The answer as it was rendered, or nothing if only JSON is wanted.
    #[serde(skip)]
    pub text: String,
}

impl<D> Report<D> {
    /// Creates an inconclusive report without a text.
    pub fn new(
        command: &str,
        details: D,
        diagnostics: Vec<DiagnosticObject>,
        statistics: Statistics,
    ) -> Self {
        Report {
            schema: SCHEMA,
            command: command.to_string(),
            details,
            diagnostics,
            statistics,
            exit: Exit::Inconclusive,
            headline: Headline::default(),
            text: String::new(),
        }
    }

    /// Adds how an answer ends, and its rendering.
    pub fn with_answer(self, answer: &impl Answer, text: String) -> Self {
        Report { exit: answer.exit(), headline: answer.headline(), text, ..self }
    }

    /// Asserts that the answer is yes, so that the command would exit with 0. Warnings are ignored.
    ///
    /// # Panics
    /// Panics with the text of the report otherwise. An inconclusive one panics too, so a limit
    /// never makes a test pass.
    #[track_caller]
    pub fn assert_holds(&self) {
        assert!(self.exit == Exit::Yes, "{self}");
    }
}

impl<D> Deref for Report<D> {
    type Target = D;

    fn deref(&self) -> &D {
        &self.details
    }
}

impl<D> fmt::Display for Report<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl<D> fmt::Debug for Report<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// What a command has found, in the forms that reports and formats are made from.
pub trait Answer {
    /// The command's part of its JSON object (docs/interface.md, *JSON*).
    type Details: Serialize;

    /// Returns how the command ends.
    fn exit(&self) -> Exit;

    /// Returns the answer for programs.
    fn details(&self) -> Self::Details;

    /// Returns the answer for people.
    fn document(&self, statistics: &Statistics) -> Document<'_>;

    /// Returns the first line. Override this if the whole document is costly to build.
    fn headline(&self) -> Headline {
        self.document(&Statistics::default()).headline
    }

    /// Returns a text that replaces the document in a terminal, such as a rewritten program.
    fn text(&self, _document: &Document<'_>, _style: Style, _is_verbose: bool) -> Option<String> {
        None
    }

    /// Returns the size of the searches.
    fn search_statistics(&self) -> SearchStatistics {
        SearchStatistics::default()
    }

    /// Returns the results for SARIF, apart from diagnostics.
    fn findings(&self) -> Vec<SarifFinding> {
        Vec::new()
    }

    /// Returns the runs to draw.
    fn runs(&self) -> Option<DrawableRuns<'_>> {
        None
    }

    /// Returns the graph for Graphviz, if the answer is about one.
    fn graph(&self) -> Option<String> {
        None
    }

    /// Returns the files that a web page shows, so that diagnostics can link to their lines.
    fn sources(&self) -> Option<&SourceMap> {
        None
    }
}

/// How a command ended (docs/interface.md, *Exit codes*).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// The command succeeded, or the check passed.
    Yes,
    /// The check failed. The output has a counterexample.
    No,
    /// The program, a file, a schedule or the usage is invalid.
    Invalid,
    /// There is neither a yes nor a no: a limit was reached, or the yes would be vacuous.
    Inconclusive,
    /// A signal interrupted the command.
    Interrupted,
}

impl Exit {
    /// Returns how a command ends that reached a limit before it had an answer.
    pub fn at_limit(bound: Bound) -> Exit {
        if bound == Bound::Interrupt { Exit::Interrupted } else { Exit::Inconclusive }
    }

    /// Returns the exit code of the process.
    pub fn code(self) -> u8 {
        match self {
            Exit::Yes => 0,
            Exit::No => 1,
            Exit::Invalid => 2,
            Exit::Inconclusive => 3,
            Exit::Interrupted => 130,
        }
    }

    /// Returns the exit that has this code, or [`Exit::Invalid`] if none has it.
    pub fn from_code(code: u8) -> Exit {
        match code {
            0 => Exit::Yes,
            1 => Exit::No,
            3 => Exit::Inconclusive,
            130 => Exit::Interrupted,
            _ => Exit::Invalid,
        }
    }
}
