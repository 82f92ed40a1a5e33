//! Prints the help, the version, and the errors of command lines that clap rejects.

use crate::commands::MemoryMeter;
use crate::invocation::Invocation;
use crate::invocation::console::{Color, write_stderr, write_stdout};
use crate::invocation::quantity::Expected;
use clap::ValueEnum as _;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use std::error::Error as _;
use std::ffi::OsString;
use std::path::Path;
use std::sync::Arc;
use watershed::Exit;
use watershed::codes;
use watershed::session::{Format, Host, Progress, Request, Session};
use watershed::syntax::diagnostic::Diagnostic;
use watershed::syntax::escape;

/// Prints the help or the version on standard output, and anything else as a usage error.
///
/// With `--format json` or `--format sarif`, a usage error is also printed as an object on standard
/// output.
pub(crate) fn print(error: &clap::Error, arguments: &[OsString], meter: MemoryMeter) -> Exit {
    if matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
        let text = render(error, color(arguments).on_stdout());
        return if write_stdout(&text).is_ok() { Exit::Yes } else { Exit::Invalid };
    }

    let command = arguments.get(1).map(|word| word.to_string_lossy()).unwrap_or_default();
    let format = machine_readable_format(arguments).unwrap_or_default();
    let request = Request { format, ..Request::new(&command, Vec::new()) };
    if let Some(diagnostic) = invalid_quantity(error) {
        return Invocation::new(request, color(arguments), meter).session.refuse(diagnostic.into());
    }

    write_stderr(&error_text(error, arguments));
    let plain = error.render().to_string();
    let message = plain.lines().next().unwrap_or_default().trim_start_matches("error: ");
    Session::new(request, Arc::new(OnlyStdout))
        .refuse(Diagnostic::new(codes::USAGE, message).into())
}

/// A host that shows no diagnostics, because clap has its own message.
struct OnlyStdout;

impl Host for OnlyStdout {
    fn progress(&self, _: Progress) {}

    fn print(&self, text: &str, exit: Exit) -> Exit {
        let _ = write_stdout(text);
        exit
    }
}

/// Returns our own diagnostic if one of the parsers in [`super::quantity`] has failed.
fn invalid_quantity(error: &clap::Error) -> Option<Diagnostic> {
    let expected: &Expected = error.source()?.downcast_ref()?;
    // Clap writes the option with its placeholder, as in `--threads <N>`.
    let option = error.get(ContextKind::InvalidArg)?.to_string();
    let value = error.get(ContextKind::InvalidValue)?.to_string();
    Some(expected.diagnostic(option.split(' ').next()?, &value))
}

fn render(error: &clap::Error, use_color: bool) -> String {
    let text = error.render();
    if use_color { text.ansi().to_string() } else { text.to_string() }
}

/// Returns clap's message, with a hint for users who typed `watershed program.ded`.
fn error_text(error: &clap::Error, arguments: &[OsString]) -> String {
    let mut text = render(error, color(arguments).on_stderr());

    // The message quotes arguments, whose control characters must not reach the terminal.
    for argument in arguments {
        let argument = argument.to_string_lossy();
        if argument.contains(escape::is_hidden) {
            text = text.replace(&*argument, &escape::line(&argument));
        }
    }

    if let Some(ContextValue::String(option)) = error.get(ContextKind::InvalidArg)
        && error.kind() == ErrorKind::UnknownArgument
        && let Some(advice) = advice_on_molly_option(option)
    {
        text.push_str(&format!("`{option}` is an option of Molly. {advice}.\n"));
    }
    if let Some(ContextValue::String(name)) = error.get(ContextKind::InvalidSubcommand)
        && Path::new(name).extension().is_some_and(|extension| extension == "ded")
    {
        let file = escape::line(name);
        text.push_str(&format!("To check this program, run `watershed check {file}`.\n"));
    }
    text
}

/// Says what takes the place of one of Molly's options that we do not have.
fn advice_on_molly_option(option: &str) -> Option<&'static str> {
    Some(match option {
        "--prov-diagrams" => {
            "For provenance, use `--why FACT`, or draw the runs with `-o page.html`"
        }
        "--disable-dot-rendering" => "Leave it out, since nothing is drawn unless you ask",
        "--negative-support" => "Leave it out, since lineage always includes negation",
        "--solver" | "--strategy" | "--use-symmetry" => {
            "Leave it out, since there is one search, which covers all sets of faults"
        }
        _ => return None,
    })
}

/// Returns the `--color` of a command line that clap has not parsed.
fn color(arguments: &[OsString]) -> Color {
    let given = last_value(arguments, "--color");
    given.and_then(|value| Color::from_str(&value, false).ok()).unwrap_or(Color::Auto)
}

/// Returns the last value of a long option in a command line that clap has not parsed.
fn last_value(arguments: &[OsString], option: &str) -> Option<String> {
    let mut last_value = None;
    let mut follows_option = false;
    for argument in arguments {
        let argument = argument.to_string_lossy();
        if follows_option {
            last_value = Some(argument.to_string());
        } else if let Some((name, value)) = argument.split_once('=')
            && name == option
        {
            last_value = Some(value.to_string());
        }
        follows_option = argument == option;
    }
    last_value
}

/// Returns the last `--format` of an invalid command line, if it is JSON, or SARIF for a command
/// that supports it.
fn machine_readable_format(arguments: &[OsString]) -> Option<Format> {
    let supports_sarif = arguments.iter().any(|word| word == "check" || word == "test");
    match last_value(arguments, "--format")?.as_str() {
        "json" => Some(Format::Json),
        "sarif" if supports_sarif => Some(Format::Sarif),
        _ => None,
    }
}
