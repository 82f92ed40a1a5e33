//! Prints the help, the version, and the errors of command lines that clap rejects.

use crate::commands::{Exit, Meter};
use crate::session::Session;
use crate::session::console::{Color, Verbosity, write_stderr, write_stdout};
use crate::session::format::{Format, Request};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::source::SourceMap;
use std::ffi::OsString;
use std::path::Path;
use watershed::json::DiagnosticObject;

/// Prints the help or the version on standard output, and anything else as a usage error.
///
/// With `--format json` or `--format sarif`, a usage error is also printed as an object on standard
/// output.
pub fn explain(error: &clap::Error, arguments: &[OsString], meter: Meter) -> Exit {
    let text = error.render();
    if matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
        let shown =
            if Color::Auto.on_stdout() { text.ansi().to_string() } else { text.to_string() };
        return if write_stdout(&shown).is_ok() { Exit::Yes } else { Exit::Wrong };
    }
    let file = match error.get(ContextKind::InvalidSubcommand) {
        Some(ContextValue::String(name))
            if Path::new(name).extension().is_some_and(|end| end == "ded") =>
        {
            Some(name)
        }
        _ => None,
    };
    let mut shown =
        if Color::Auto.on_stderr() { text.ansi().to_string() } else { text.to_string() };
    for hidden in arguments
        .iter()
        .map(|word| word.to_string_lossy())
        .filter(|word| word.contains(escape::is_hidden))
    {
        shown = shown.replace(&*hidden, &escape::line(&hidden));
    }
    if let Some(file) = file {
        shown.push_str(&format!(
            "To check this program, run `watershed check {}`.\n",
            escape::line(file)
        ));
    }
    write_stderr(&shown);
    let Some(format) = asked_format(arguments) else { return Exit::Wrong };
    let plain = text.to_string();
    let message = plain.lines().next().unwrap_or_default().trim_start_matches("error: ");
    let diagnostic = Diagnostic::new(codes::USAGE, message);
    let mut session = Session::new(Color::Never, Verbosity::Normal, meter);
    session.output().diagnostics.push(DiagnosticObject::new(&SourceMap::new(), &diagnostic));
    let command =
        arguments.get(1).map(|word| word.to_string_lossy().into_owned()).unwrap_or_default();
    session.request = Request { command, format, ..Request::default() };
    session.refuse(None)
}

/// Returns the last `--format json` or `--format sarif` of an invalid command line, if its command
/// has this format.
fn asked_format(arguments: &[OsString]) -> Option<Format> {
    let named = |name: &str| {
        [("json", Format::Json), ("sarif", Format::Sarif)]
            .into_iter()
            .find(|one| one.0 == name)
            .map(|one| one.1)
    };
    let mut asked = None;
    let mut before = false;
    for argument in arguments.iter().map(|argument| argument.to_string_lossy()) {
        if before {
            asked = named(&argument);
        } else if let Some(name) = argument.strip_prefix("--format=") {
            asked = named(name);
        }
        before = argument == "--format";
    }
    let has_sarif = arguments.iter().any(|word| word == "check" || word == "test");
    asked.filter(|&format| format != Format::Sarif || has_sarif)
}
