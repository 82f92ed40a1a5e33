//! The options that select the output format and the output file: `--format`, `-o`, `--run`.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{ArgMatches, Args};
use dedalus::diagnostic::{Code, Severity};
use itertools::Itertools as _;
use render::formats::{FORMATS, RunWriter};
use std::ffi::OsString;
use std::path::PathBuf;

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
    pub fn parser(
        others: impl IntoIterator<Item = Format>,
    ) -> impl TypedValueParser<Value = Format> {
        let mut formats = vec![Format::Text, Format::Json];
        formats.extend(others);

        let name_parser =
            PossibleValuesParser::new(formats.iter().map(|format| format.possible_value()));
        name_parser.map(move |name| {
            let has_name = |format: &Format| format.possible_value().get_name() == name;
            formats.iter().copied().find(has_name).expect("clap accepts only these names")
        })
    }

    /// Returns the formats that draw or export the runs of an answer.
    pub fn with_runs() -> Vec<Format> {
        let runs = (0..FORMATS.len()).map(Format::Runs);
        [Format::Html].into_iter().chain(runs).collect()
    }

    /// Returns whether the format holds a single run, which `--run` selects.
    pub(crate) fn writes_one_run(self) -> bool {
        matches!(self, Format::Runs(format) if matches!(FORMATS[format].write, RunWriter::One(_)))
    }

    fn possible_value(self) -> PossibleValue {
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
pub(crate) struct FormatOptions {
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::parser([]))]
    pub format: Format,
}

/// The option `--format` of a command whose answer is about a graph.
#[derive(Debug, Clone, Args)]
pub(crate) struct GraphOptions {
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::parser([Format::Graph]))]
    pub format: Format,
}

/// The output options of a command whose answer has runs.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct PageOptions {
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::parser(Format::with_runs()))]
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
pub struct OutputRequest {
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
    pub is_follower: bool,
    /// The values of `--deny`: `warnings`, or codes of warnings.
    pub denied: Vec<String>,
}

/// Returns a command line without the name of the program, and without the options that cannot
/// change the answer.
fn title(arguments: &[OsString]) -> String {
    const OMITTED: [&str; 4] = ["--format", "-o", "--output-file", "--threads"];

    let mut kept = Vec::new();
    // The name of the program is only ever `previous`, so it is left out.
    for (previous, word) in arguments.iter().map(|word| word.to_string_lossy()).tuple_windows() {
        // A value can be attached to its option, as in `--format=html` and `-opage.html`.
        let option = word.split('=').next().unwrap_or_default();
        let is_omitted_option = OMITTED.contains(&option) || word.starts_with("-o");
        let is_omitted_value = OMITTED.contains(&previous.as_ref());
        if !is_omitted_option && !is_omitted_value {
            kept.push(dedalus::escape::shell(&word));
        }
    }
    kept.join(" ")
}

/// Returns the values of the argument `id` as text, or none if the command has no such argument.
fn raw_values(matches: &ArgMatches, id: &str) -> Vec<String> {
    let Ok(Some(values)) = matches.try_get_raw(id) else { return Vec::new() };
    values.map(|value| value.to_string_lossy().into_owned()).collect()
}

impl OutputRequest {
    /// Reads the request from the arguments of a subcommand.
    pub fn new(command: &str, matches: &ArgMatches, arguments: &[OsString]) -> Self {
        let files = ["files", "file", "first", "second"]
            .into_iter()
            .flat_map(|id| raw_values(matches, id))
            .map(|file| if file == "-" { "<stdin>".to_string() } else { file })
            .collect();
        let format = matches.try_get_one("format").ok().flatten().copied().unwrap_or_default();

        // For these commands, `-o` names the file for the rewritten program, not for the answer.
        let writes_program = matches!(command, "coordinate" | "reclaim") && format != Format::Html;
        let output_file = if writes_program {
            None
        } else {
            matches.try_get_one("output_file").ok().flatten().cloned()
        };

        OutputRequest {
            command: command.to_string(),
            title: title(arguments),
            files,
            format,
            output_file,
            run: raw_values(matches, "run").pop(),
            is_follower: raw_values(matches, "rank").iter().any(|rank| rank.parse() != Ok(0u64)),
            denied: raw_values(matches, "deny"),
        }
    }

    /// Returns whether `--deny` turns a diagnostic with this code into a failure.
    pub fn denies(&self, code: Code) -> bool {
        let covers_code = |word: &String| word == "warnings" || word.eq_ignore_ascii_case(code.0);
        code.severity() == Severity::Warning && self.denied.iter().any(covers_code)
    }
}
