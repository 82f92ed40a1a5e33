//! The options that select the output format and the output file: `--format`, `-o`, `--run`.

use super::console::width;
use crate::commands::Cli;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{ArgMatches, Args};
use itertools::Itertools as _;
use std::ffi::OsString;
use std::path::PathBuf;
use watershed::session::{Format, Request, Style};

/// Returns the parser for `--format` of a command with text, JSON and these other formats.
pub(crate) fn parser(
    others: impl IntoIterator<Item = Format>,
) -> impl TypedValueParser<Value = Format> {
    let mut formats = vec![Format::Text, Format::Json];
    formats.extend(others);

    let values = formats.iter().map(|format| {
        let (name, about) = format.describe();
        PossibleValue::new(name).help(about)
    });
    PossibleValuesParser::new(values).map(move |name| {
        let has_name = |format: &Format| format.describe().0 == name;
        formats.iter().copied().find(has_name).expect("clap accepts only these names")
    })
}

/// The output options of a command whose answer has runs.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct PageOptions {
    /// Output format
    #[arg(long, default_value = "text", value_parser = parser(Format::with_runs()))]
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
            kept.push(watershed::syntax::escape::shell(&word));
        }
    }
    kept.join(" ")
}

/// Returns the values of the argument `id` as text, or none if the command has no such argument.
fn raw_values(matches: &ArgMatches, id: &str) -> Vec<String> {
    let Ok(Some(values)) = matches.try_get_raw(id) else { return Vec::new() };
    values.map(|value| value.to_string_lossy().into_owned()).collect()
}

/// Reads from the arguments of a subcommand how to print its answer.
pub(crate) fn request(
    command: &str,
    matches: &ArgMatches,
    arguments: &[OsString],
    cli: &Cli,
) -> Request {
    let files = ["files", "file", "first", "second"]
        .into_iter()
        .flat_map(|id| raw_values(matches, id))
        .map(|file| if file == "-" { "<stdin>".to_string() } else { file })
        .collect();
    let format = matches.try_get_one("format").ok().flatten().copied().unwrap_or_default();

    let mut output_file = matches.try_get_one("output_file").ok().flatten().cloned();
    if matches!(command, "coordinate" | "reclaim") && program_file(format, &output_file).is_some() {
        output_file = None;
    }

    Request {
        title: title(arguments),
        format,
        verbosity: cli.verbosity(),
        style: Style { color: cli.color.on_stdout(), width: width() },
        output_file,
        run: raw_values(matches, "run").pop(),
        denied: raw_values(matches, "deny"),
        ..Request::new(command, files)
    }
}

/// Returns the file for a rewritten program, which `-o` names unless the answer is a web page.
pub(crate) fn program_file(format: Format, output_file: &Option<PathBuf>) -> Option<PathBuf> {
    if format == Format::Html { None } else { output_file.clone() }
}

/// Returns whether another process of a distributed search prints the answer.
pub(crate) fn is_follower(matches: &ArgMatches) -> bool {
    raw_values(matches, "rank").iter().any(|rank| rank.parse() != Ok(0u64))
}
