//! `watershed expand`: prints the plain program that shorthands stand for.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::limits::ResourceOptions;
use crate::session::options::{ProgramOptions, ReadingOptions};
use questions::Error;
use questions::load::LoadedProgram;
use questions::rewrite::print_expanded;
use std::ffi::OsString;
use std::path::PathBuf;
use verify::read::{AnalyzedProgram, read_model};

/// The arguments of `watershed expand`.
#[derive(Debug, Clone, clap::Args)]
pub struct ExpandArguments {
    /// Files that make up one program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<OsString>,
    /// Evaluate facts with a body for these nodes instead of those of the program, such as `a,b,c`
    #[arg(long, value_name = "NODES")]
    nodes: Option<String>,
    /// Override a `const`, such as `n=5`. Can be repeated
    #[arg(long = "const", value_name = "NAME=VALUE")]
    constants: Vec<String>,
    /// Allow the program to include files below this directory too. Can be repeated
    #[arg(long, value_name = "DIR")]
    include: Vec<PathBuf>,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed expand`. All files become one program without includes.
pub(super) fn run(arguments: &ExpandArguments, session: &mut Session) -> Result<Exit, Error> {
    arguments.resources.enforce(session);

    let ExpandArguments { files, nodes, constants, include, .. } = arguments.clone();
    let reading = ReadingOptions { nodes, constants, include, ..ReadingOptions::default() };
    let options = ProgramOptions { files, compare: None, reading };
    let (read, model) = read_model(&options.inputs(), &options.resolve_options());
    // Unknown inputs are printed as they are.
    let LoadedProgram { model: AnalyzedProgram { sources, program, .. }, warnings, .. } =
        LoadedProgram::new(read)?;

    // This command prints only the warnings that `--deny` turns into failures.
    let denied: Vec<_> =
        warnings.into_iter().filter(|diagnostic| session.request.denies(diagnostic.code)).collect();
    session.report(&sources, &denied);

    let text = print_expanded(&program, &model);
    Ok(session.print_verbatim(&text, Exit::Yes))
}
