//! The arguments of `watershed test`.

use crate::invocation::Invocation;
use crate::invocation::format;
use crate::invocation::limits::CaseLimitOptions;
use crate::invocation::options::ProgramOptions;
use std::ffi::OsString;
use watershed::Error;
use watershed::Exit;
use watershed::commands::test::Test;
use watershed::session::Format;
use watershed::settings::Settings;

/// The arguments of `watershed test`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed test programs/\n  \
    watershed test one.ded other.ded\n\n\
    A program states its expected answer in a comment, such as `// expect: confluent`.\n\
    All expectations of a program share its `--timeout`")]
pub struct TestArguments {
    /// Files with one program each, and directories that are searched for `*.ded` files
    #[arg(required = true, value_name = "FILE")]
    files: Vec<OsString>,
    /// Output format
    #[arg(long, default_value = "text", value_parser = format::parser([Format::Sarif]))]
    format: Format,
    #[command(flatten)]
    limits: CaseLimitOptions,
    /// Search the state space even if a theorem applies
    #[arg(long, help_heading = "Search")]
    no_theorems: bool,
}

/// Runs `watershed test`.
pub(super) fn run(arguments: &TestArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let files = ProgramOptions::of_files(arguments.files.clone());
    let settings = invocation.settings(&files, arguments.limits.limits());
    invocation.ask(Test, Settings { theorems: !arguments.no_theorems, ..settings })
}
