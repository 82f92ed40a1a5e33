//! How a caller wants the answer.

use dedalus::diagnostic::{Code, Severity};
use render::formats::{FORMATS, RunWriter};
use render::style::Style;
use std::path::PathBuf;

/// The form of an answer. None of this changes its verdict.
#[derive(Debug, Clone)]
pub struct Request {
    /// The name of the command.
    pub command: String,
    /// The header of a web page.
    pub title: String,
    /// The input files, as the user wrote them.
    pub files: Vec<String>,
    /// The format of the text.
    pub format: Format,
    /// How much to say.
    pub verbosity: Verbosity,
    /// The width and the colors of [`Format::Text`].
    pub style: Style,
    /// The file that gets the answer, so that the host gets only its headline.
    pub output_file: Option<PathBuf>,
    /// The number of the run that a format for one run writes, counted from 1 (`--run`).
    pub run: Option<String>,
    /// What counts as a failure: `warnings`, or codes of warnings (`--deny`).
    pub denied: Vec<String>,
    /// Whether to return a report besides the text. This explains each counterexample once more.
    pub wants_report: bool,
    /// Whether to keep an [interim answer](super::Interim).
    pub wants_interim: bool,
    /// Measures the peak memory where the system does not report it.
    pub peak_memory: Option<fn() -> usize>,
}

impl Request {
    /// Asks for the answer of a command as plain text.
    pub fn new(command: &str, files: Vec<String>) -> Self {
        Request {
            command: command.to_string(),
            title: command.to_string(),
            files,
            format: Format::Text,
            verbosity: Verbosity::Normal,
            style: Style::plain(),
            output_file: None,
            run: None,
            denied: Vec::new(),
            wants_report: false,
            wants_interim: false,
            peak_memory: None,
        }
    }

    pub(crate) fn is_verbose(&self) -> bool {
        self.verbosity == Verbosity::Verbose
    }

    /// Returns whether a diagnostic with this code is a failure, although it is a warning.
    pub(crate) fn denies(&self, code: Code) -> bool {
        let covers_code = |word: &String| word == "warnings" || word.eq_ignore_ascii_case(code.0);
        code.severity() == Severity::Warning && self.denied.iter().any(covers_code)
    }

    /// A quiet host gets only errors, warnings that cast doubt on the answer, and denied warnings.
    pub(super) fn shows(&self, code: Code) -> bool {
        self.verbosity > Verbosity::Quiet || code.is_essential() || self.denies(code)
    }
}

/// How much to say.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verbosity {
    /// Only the verdict, errors, and warnings that question the verdict.
    Quiet,
    /// The verdict and its explanation.
    Normal,
    /// Everything.
    Verbose,
}

/// An output format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Format {
    /// Text for people.
    #[default]
    Text,
    /// One JSON object.
    Json,
    /// SARIF 2.1.0, for code scanning tools. Only `check` and `test` have it.
    Sarif,
    /// A web page.
    Html,
    /// The graph that the answer is about, for Graphviz.
    Graph,
    /// Only the runs, in one of the formats that [`Format::with_runs`] lists.
    Runs(usize),
}

impl Format {
    /// Returns the formats that draw or export the runs of an answer.
    pub fn with_runs() -> Vec<Format> {
        let runs = (0..FORMATS.len()).map(Format::Runs);
        [Format::Html].into_iter().chain(runs).collect()
    }

    /// Returns whether the format holds a single run, which [`Request::run`] selects.
    pub fn writes_one_run(self) -> bool {
        matches!(self, Format::Runs(format) if matches!(FORMATS[format].write, RunWriter::One(_)))
    }

    /// Returns the name of the format, and what it is for.
    pub fn describe(self) -> (&'static str, &'static str) {
        match self {
            Format::Text => ("text", "Human-readable text"),
            Format::Json => ("json", "One JSON object"),
            Format::Sarif => ("sarif", "SARIF 2.1.0, for code scanning tools"),
            Format::Html => {
                ("html", "A web page with the answer, its runs step by step, and the program")
            }
            Format::Graph => ("dot", "The graph, for Graphviz"),
            Format::Runs(format) => (FORMATS[format].name, FORMATS[format].about),
        }
    }
}
