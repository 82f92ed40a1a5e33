//! Checks the output files of a command before it starts, so that no command replaces a file that
//! it reads.

use crate::session::Session;
use crate::session::format::Request;
use clap::parser::ValueSource;
use clap::{ArgMatches, Command};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::files;
use dedalus::source::SourceMap;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use watershed::Error;

/// The IDs of the arguments that name output files, for all commands.
pub const OUTPUTS: [&str; 4] = ["output_file", "witness", "certificate", "checkpoint"];

/// The IDs of the arguments that name input files, for all commands.
pub const INPUTS: [&str; 10] = [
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
pub fn with_format(
    command: &Command,
    matches: &ArgMatches,
    arguments: &[OsString],
) -> Option<Vec<OsString>> {
    let (name, matches) = matches.subcommand()?;
    let option = command
        .find_subcommand(name)?
        .get_arguments()
        .find(|argument| argument.get_id() == "format")?;
    if matches.value_source("format") == Some(ValueSource::CommandLine) {
        return None;
    }
    let file = matches.try_get_raw("output_file").ok()??.next()?;
    let end = Path::new(file).extension()?.to_str()?;
    let format = option
        .get_possible_values()
        .into_iter()
        .find(|value| value.get_name() == end)?
        .get_name()
        .to_string();
    // `coordinate` writes the changed program to the file, unless it writes a page.
    if name == "coordinate" && format != "html" {
        return None;
    }
    let place = arguments.iter().position(|argument| argument == name)? + 1;
    let mut complete = arguments.to_vec();
    complete.splice(place..place, ["--format".into(), format.into()]);
    Some(complete)
}

/// Returns the errors of output options that the command would have to ignore: `--run` without a
/// format for one run, and a file name such as `a.dot` that implies a format which only other
/// commands have.
fn ignored(command: &Command, matches: &ArgMatches, request: &Request) -> Vec<Diagnostic> {
    let mut wrong = Vec::new();
    if request.run.is_some() && !request.format.writes_one_run() {
        let finding =
            Diagnostic::new(codes::USAGE, "`--run` selects a run only for `--format itf`");
        wrong.push(finding.help("add `--format itf`, or remove `--run`"));
    }
    let extension =
        request.output_file.as_deref().and_then(Path::extension).and_then(OsStr::to_str);
    // If the command had this format, `with_format` would have put it on the command line.
    if let Some(format @ ("dot" | "sarif")) = extension
        && matches.value_source("format") != Some(ValueSource::CommandLine)
    {
        let message = format!(
            "`{}` cannot write the format `{format}`, which the file name implies",
            command.get_name()
        );
        wrong.push(
            Diagnostic::new(codes::USAGE, message)
                .help("name another file, or choose a format with `--format`"),
        );
    }
    wrong
}

/// A file that the command writes.
#[derive(Debug, Clone)]
pub struct Output {
    /// The option that names it, such as `--witness`.
    option: String,
    path: PathBuf,
}

/// Returns the files that the options of a command line name for output.
///
/// # Errors
/// Returns an error for each file that the command also reads, or that two options name, and for
/// each [`ignored`] option.
pub fn named(
    command: &Command,
    matches: &ArgMatches,
    request: &Request,
) -> Result<Vec<Output>, Vec<Diagnostic>> {
    let paths = |id: &str| -> Vec<PathBuf> {
        let given = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
        // Standard input may be redirected from a file.
        let stdin = Path::new("/dev/stdin");
        let paths = given.filter(|path| *path != "-" || stdin.is_file());
        paths
            .map(|path| if path == "-" { stdin.to_path_buf() } else { PathBuf::from(path) })
            .collect()
    };
    let mut outputs: Vec<Output> = Vec::new();
    let mut wrong = ignored(command, matches, request);
    for id in OUTPUTS {
        let name = command
            .get_arguments()
            .find(|argument| argument.get_id() == id)
            .and_then(clap::Arg::get_long);
        for path in paths(id) {
            let output = Output { option: format!("--{}", name.unwrap_or(id)), path };
            let twice = outputs.iter().find_map(|other| output.meets(&other.path, &other.option));
            let read = INPUTS
                .iter()
                .flat_map(|id| paths(id))
                .find_map(|input| output.meets(&input, "the command"));
            wrong.extend(twice.or(read));
            outputs.push(output);
        }
    }
    if wrong.is_empty() { Ok(outputs) } else { Err(wrong) }
}

impl Output {
    /// Returns an error if this file is the same as `other`, which `user` needs.
    fn meets(&self, other: &Path, user: &str) -> Option<Diagnostic> {
        // Only regular files are replaced, not `/dev/null`, for example.
        if self.path.exists() && !self.path.is_file() {
            return None;
        }
        let (option, shown) = (&self.option, self.path.display());
        match files::is_same(&self.path, other) {
            Ok(false) => None,
            Ok(true) => {
                let message = format!("`{option}` would replace `{shown}`, which {user} also uses");
                Some(
                    Diagnostic::new(codes::OUTPUT_IN_USE, message)
                        .help(format!("name another file after `{option}`")),
                )
            }
            Err(error) => {
                let message = format!(
                    "cannot tell whether `{option}` would replace `{}`: {error}",
                    other.display()
                );
                Some(Diagnostic::new(codes::CANNOT_READ, message))
            }
        }
    }
}

impl Session {
    /// Returns an error for each output file that is one of the files of a program.
    pub fn check_outputs_are_not_inputs(&self, sources: &SourceMap) -> Result<(), Error> {
        let met = |output: &Output| {
            sources.files().find_map(|(_, file)| output.meets(Path::new(&file.name), "the program"))
        };
        Error::if_any(self.outputs.iter().filter_map(met).collect())
    }
}
