//! The options that select the output format and the output file: `--format`, `-o`, `--run`.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{ArgMatches, Args};
use dedalus::diagnostic::{Code, Severity};
use report::formats::{FORMATS, Write};
use std::path::PathBuf;
use watershed::json::Envelope;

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
    /// Only the runs, in the format with this index in [`FORMATS`].
    Runs(usize),
}

impl Format {
    /// Returns the parser for `--format` of a command with text, JSON and these other formats.
    pub fn among(
        others: impl IntoIterator<Item = Format>,
    ) -> impl TypedValueParser<Value = Format> {
        let all: Vec<Format> = [Format::Text, Format::Json].into_iter().chain(others).collect();
        PossibleValuesParser::new(all.iter().map(|format| format.value())).map(move |name| {
            all.iter().copied().find(|format| format.value().get_name() == name).unwrap_or_default()
        })
    }

    /// Returns the formats that draw or export the runs of an answer.
    pub fn with_runs() -> Vec<Format> {
        let runs = (0..FORMATS.len()).map(Format::Runs);
        [Format::Html].into_iter().chain(runs).collect()
    }

    /// Returns whether the format holds a single run, which `--run` selects.
    pub fn writes_one_run(self) -> bool {
        matches!(self, Format::Runs(format) if matches!(FORMATS[format].write, Write::One(_)))
    }

    fn value(self) -> PossibleValue {
        let (name, about) = match self {
            Format::Text => ("text", "Human-readable text"),
            Format::Json => ("json", "One JSON object"),
            Format::Sarif => ("sarif", "SARIF 2.1.0, for code scanning tools"),
            Format::Html => {
                ("html", "A web page with the answer, its runs step by step, and the program")
            }
            Format::Graph => ("dot", "The graph, for Graphviz"),
            Format::Runs(format) => (FORMATS[format].name, FORMATS[format].about),
        };
        PossibleValue::new(name).help(about)
    }
}

/// The option `--format` of a command whose answer has no picture.
#[derive(Debug, Clone, Args)]
pub struct FormatOptions {
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::among([]))]
    pub format: Format,
}

/// The option `--format` of a command whose answer is about a graph.
#[derive(Debug, Clone, Args)]
pub struct GraphOptions {
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::among([Format::Graph]))]
    pub format: Format,
}

/// The output options of a command whose answer has runs.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Output")]
pub struct PageOptions {
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::among(Format::with_runs()))]
    pub format: Format,
    /// Write the answer to this file, such as `page.html`
    ///
    /// The terminal then shows only the verdict. A name such as `a.html` or `a.json` implies the
    /// format
    #[arg(short, long, value_name = "FILE")]
    pub output_file: Option<PathBuf>,
    /// Select the run that `--format itf` writes, counted from 1 [default: 1]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub run: Option<String>,
}

/// The part of a command line that says how to print its answer.
#[derive(Debug, Clone, Default)]
pub struct Request {
    /// The name of the subcommand.
    pub command: String,
    /// The arguments, quoted for a shell, for the header of a page.
    pub title: String,
    /// The input files, as the user wrote them.
    pub files: Vec<String>,
    /// The value of `--format`.
    pub format: Format,
    /// The file that gets the answer instead of standard output (`-o`).
    pub output_file: Option<PathBuf>,
    /// The value of `--run`.
    pub run: Option<String>,
    /// Whether another process of a distributed search prints the answer.
    pub is_silent: bool,
    /// The values of `--deny`: `warnings`, or codes of warnings.
    pub denied: Vec<String>,
}

/// Returns a command line without the name of the program, and without the options that cannot
/// change the answer.
fn title(arguments: &[std::ffi::OsString]) -> String {
    const LEFT_OUT: [&str; 4] = ["--format", "-o", "--output-file", "--threads"];
    let words: Vec<_> = arguments.iter().map(|word| word.to_string_lossy()).collect();
    let is_kept = |pair: &&[std::borrow::Cow<'_, str>]| {
        !pair[1].starts_with("-o")
            && !LEFT_OUT
                .iter()
                .any(|&option| pair[0] == option || pair[1].split('=').next() == Some(option))
    };
    Vec::from_iter(words.windows(2).filter(is_kept).map(|pair| dedalus::escape::shell(&pair[1])))
        .join(" ")
}

impl Request {
    /// Reads the request from the arguments of a subcommand.
    pub fn new(command: &str, matches: &ArgMatches, arguments: &[std::ffi::OsString]) -> Self {
        let values = |id: &str| -> Vec<String> {
            let values = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
            values.map(|value| value.to_string_lossy().into_owned()).collect()
        };
        let named = |file: String| if file == "-" { "<stdin>".to_string() } else { file };
        let format = matches.try_get_one("format").ok().flatten().copied().unwrap_or_default();
        // For these commands, `-o` names the file of the new program.
        let is_for_program = ["coordinate", "reclaim"].contains(&command) && format != Format::Html;
        Request {
            command: command.to_string(),
            title: title(arguments),
            files: ["files", "file", "first", "second"]
                .into_iter()
                .flat_map(values)
                .map(named)
                .collect(),
            format,
            output_file: matches
                .try_get_one("output_file")
                .ok()
                .flatten()
                .cloned()
                .filter(|_| !is_for_program),
            run: values("run").pop(),
            is_silent: values("rank").iter().any(|rank| rank != "0"),
            denied: values("deny"),
        }
    }

    /// Returns the JSON text for an object of this command.
    pub fn json(&self, object: impl serde::Serialize) -> String {
        super::json_text(&Envelope::new(&self.command, object))
    }

    /// Returns whether `--deny` turns a diagnostic with this code into a failure.
    pub fn denies(&self, code: Code) -> bool {
        let names = |word: &String| word == "warnings" || word.eq_ignore_ascii_case(code.0);
        code.severity() == Severity::Warning && self.denied.iter().any(names)
    }
}
