//! Checks the output files of a command before it starts, so that no command replaces a file that
//! it reads.

use clap::parser::ValueSource;
use clap::{ArgMatches, Command};
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use watershed::Error;
use watershed::codes;
use watershed::session::{OutputFile, Request};
use watershed::syntax::diagnostic::Diagnostic;

/// The IDs of the arguments that name output files, for all commands.
pub const OUTPUTS: [&str; 6] =
    ["output_file", "witness", "certificate", "save_lemmas", "save_log", "checkpoint"];

/// The IDs of the arguments that name input files, for all commands.
pub const INPUTS: [&str; 11] = [
    "adapter",
    "files",
    "first",
    "second",
    "file",
    "log",
    "schedule",
    "prices",
    "hostfile",
    "secret_file",
    "recheck",
];

/// Returns the command line with the output format that the name of the output file implies, such
/// as `-o page.html`. Returns `None` if the name implies nothing, or if the format is given.
pub(crate) fn with_implied_format(
    command: &Command,
    matches: &ArgMatches,
    arguments: &[OsString],
) -> Option<Vec<OsString>> {
    let (name, matches) = matches.subcommand()?;
    let option = find_argument(command.find_subcommand(name)?, "format")?;
    if matches.value_source("format") == Some(ValueSource::CommandLine) {
        return None;
    }

    let Ok(Some(mut files)) = matches.try_get_raw("output_file") else { return None };
    let file = files.next()?;
    // This is how Apalache and Quint name their traces.
    let is_trace = file.as_encoded_bytes().ends_with(b".itf.json");
    let format = if is_trace { "itf" } else { Path::new(file).extension()?.to_str()? };
    let is_supported = option.get_possible_values().iter().any(|value| value.get_name() == format);
    if !is_supported {
        return None;
    }
    // These commands write the changed program to the file, unless they write a page.
    if matches!(name, "coordinate" | "reclaim") && format != "html" {
        return None;
    }

    let after_name = arguments.iter().position(|argument| argument == name)? + 1;
    let (before, after) = arguments.split_at(after_name);
    Some([before, &["--format".into(), format.into()], after].concat())
}

fn find_argument<'a>(command: &'a Command, id: &str) -> Option<&'a clap::Arg> {
    command.get_arguments().find(|argument| argument.get_id() == id)
}

/// Returns the errors of output options that the command would have to ignore: `--run` without a
/// format for one run, and a file name such as `a.dot` that implies a format which only other
/// commands have.
fn ineffective_option_errors(
    command: &Command,
    matches: &ArgMatches,
    request: &Request,
) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    if request.run.is_some() && !request.format.writes_one_run() {
        let diagnostic =
            Diagnostic::new(codes::USAGE, "`--run` selects a run only for `--format itf`");
        errors.push(diagnostic.help("add `--format itf`, or remove `--run`"));
    }

    let extension =
        request.output_file.as_deref().and_then(Path::extension).and_then(OsStr::to_str);
    // If the command had this format, `with_implied_format` would have put it on the command line.
    if let Some(format @ ("dot" | "sarif")) = extension
        && matches.value_source("format") != Some(ValueSource::CommandLine)
    {
        let message = format!(
            "`{}` cannot write the format `{format}`, which the file name implies",
            command.get_name()
        );
        errors.push(
            Diagnostic::new(codes::USAGE, message)
                .help("name another file, or choose a format with `--format`"),
        );
    }
    errors
}

/// Checks the files that the options of a command line name for output.
///
/// # Errors
/// Returns an error for each file that the command also reads, or that two options name, and for
/// each option that would have no effect.
pub(crate) fn check_files(
    command: &Command,
    matches: &ArgMatches,
    request: &Request,
) -> Result<(), Error> {
    let mut errors = ineffective_option_errors(command, matches, request);
    let inputs: Vec<PathBuf> = INPUTS.iter().flat_map(|id| paths(matches, id)).collect();

    let mut outputs: Vec<OutputFile> = Vec::new();
    for id in OUTPUTS {
        let name = find_argument(command, id).and_then(clap::Arg::get_long).unwrap_or(id);
        for path in paths(matches, id) {
            let output = OutputFile { option: format!("--{name}"), path };
            let output_conflict =
                outputs.iter().find_map(|earlier| output.conflict(&earlier.path, &earlier.option));
            let input_conflict =
                inputs.iter().find_map(|input| output.conflict(input, "the command"));
            errors.extend(output_conflict.or(input_conflict));
            outputs.push(output);
        }
    }
    Error::if_any(errors)
}

/// Returns the files that the argument `id` names. `-` counts only if standard input is redirected
/// from a file.
fn paths(matches: &ArgMatches, id: &str) -> Vec<PathBuf> {
    let Ok(Some(values)) = matches.try_get_raw(id) else { return Vec::new() };
    let stdin = Path::new("/dev/stdin");

    let mut paths = Vec::new();
    for value in values {
        if value != "-" {
            paths.push(PathBuf::from(value));
        } else if stdin.is_file() {
            paths.push(stdin.to_path_buf());
        }
    }
    paths
}
