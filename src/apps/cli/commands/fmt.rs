//! The arguments of `watershed fmt`.

use crate::invocation::Invocation;
use crate::invocation::limits::ResourceOptions;
use crate::invocation::options::ProgramOptions;
use clap::Args;
use std::ffi::OsString;
use watershed::Error;
use watershed::Exit;
use watershed::commands::fmt::Fmt;

/// The arguments of `watershed fmt`.
#[derive(Debug, Clone, Args)]
pub struct FmtArguments {
    /// Files to format; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<OsString>,
    /// Write the result to the files instead of standard output
    #[arg(long, conflicts_with = "check")]
    pub write: bool,
    /// List the files that are not formatted, without changing them. The exit code is 1 if there
    /// are any
    #[arg(long)]
    pub check: bool,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed fmt`.
pub(super) fn run(arguments: &FmtArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let command = match arguments {
        FmtArguments { check: true, .. } => Fmt::Check,
        FmtArguments { write: true, .. } => Fmt::Write,
        _ => Fmt::Print,
    };
    let files = ProgramOptions::of_files(arguments.files.clone());
    invocation.ask(command, invocation.settings(&files, arguments.resources.limits()))
}
