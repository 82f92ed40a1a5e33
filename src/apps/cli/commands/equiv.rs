//! The arguments of `watershed equiv`.

use crate::invocation::Invocation;
use crate::invocation::format::PageOptions;
use crate::invocation::limits::LimitOptions;
use crate::invocation::options::{ProgramOptions, ReadingOptions};
use std::ffi::{OsStr, OsString};
use std::path::Path;
use watershed::Error;
use watershed::Exit;
use watershed::codes;
use watershed::commands::equiv::Equiv;
use watershed::syntax::diagnostic::Diagnostic;

/// The arguments of `watershed equiv`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed equiv old.ded -- new.ded\n  \
    watershed equiv --refines optimized.ded -- specification.ded")]
#[command(mut_arg("max_models", |option| {
    option.help("Maximum number of pairs of inputs and outcome in a program [default: 65536]")
}))]
pub struct EquivArguments {
    /// Files that make up the first program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    first: Vec<OsString>,
    /// Files that make up the second program, after `--`
    #[arg(required = true, last = true, value_name = "OTHER")]
    second: Vec<OsString>,
    /// Compare the facts of these relations instead of the declared outputs, such as `r,s`
    #[arg(long, value_name = "RELATIONS")]
    compare: Option<String>,
    /// Ask only whether each outcome of the first program is one of the second
    #[arg(long)]
    refines: bool,
    #[command(flatten)]
    reading: ReadingOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: LimitOptions,
}

/// Runs `watershed equiv`.
pub(super) fn run(arguments: &EquivArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    Error::if_any(arguments.second.iter().filter_map(|word| misplaced_option(word)).collect())?;

    let [settings, other] = [&arguments.first, &arguments.second].map(|files| {
        let program = ProgramOptions {
            files: files.clone(),
            compare: arguments.compare.clone(),
            reading: arguments.reading.clone(),
        };
        invocation.settings(&program, arguments.limits.limits())
    });
    invocation.ask(Equiv { other, refines: arguments.refines }, settings)
}

/// Returns an error for an option after `--`, where all words are files. Returns `None` if there is
/// a file with that name.
fn misplaced_option(word: &OsStr) -> Option<Diagnostic> {
    let text = word.to_string_lossy();
    if text == "-" || !text.starts_with('-') || Path::new(word).exists() {
        return None;
    }
    let message =
        format!("expected a file of the second program after `--`, found the option `{text}`");
    let help = "write options before `--`: `watershed equiv --compare r old.ded -- new.ded`";
    Some(Diagnostic::new(codes::USAGE, message).help(help))
}
