//! `watershed equiv P… -- Q…`: whether two programs have the same outcomes for the same inputs.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::format::PageOptions;
use crate::session::limits::LimitOptions;
use crate::session::options::{ProgramOptions, ReadingOptions};
use dedalus::diagnostic::{Diagnostic, codes};
use questions::equiv::question::{EquivRequirement, unlimited_inputs};
use questions::equiv::{self, EquivCase};
use questions::{Error, Settings};
use std::ffi::{OsStr, OsString};
use std::path::Path;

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
pub(super) fn run(arguments: &EquivArguments, session: &mut Session) -> Result<Exit, Error> {
    Error::if_any(arguments.second.iter().filter_map(|word| misplaced_option(word)).collect())?;

    let mut programs = [&arguments.first, &arguments.second].map(|files| ProgramOptions {
        files: files.clone(),
        compare: arguments.compare.clone(),
        reading: arguments.reading.clone(),
    });
    let limits = arguments.limits.limits();
    let budget = session.budget(&limits);

    let settings = programs
        .each_ref()
        .map(|program| Settings { limits: limits.clone(), ..session.settings(program) });
    let [first, second] = equiv::load(settings.each_ref())?;
    let subjects = [session.accept(first)?, session.accept(second)?];

    let requirement =
        if arguments.refines { EquivRequirement::Refines } else { EquivRequirement::Same };
    let mut case =
        EquivCase::decide(&settings[0], subjects, requirement, &budget, &mut session.progress())?;

    // For `replay`, `--compare` asks for confluence, which needs limits on the inputs.
    if !unlimited_inputs(&case.sides).is_empty() {
        for program in &mut programs {
            program.compare = None;
        }
    }
    case.files = programs.each_ref().map(ProgramOptions::names);
    case.shell_words = programs.each_ref().map(ProgramOptions::shell_words);
    Ok(session.print_answer(&case))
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
