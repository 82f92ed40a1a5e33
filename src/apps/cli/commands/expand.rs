//! The arguments of `watershed expand`.

use crate::invocation::Invocation;
use crate::invocation::limits::ResourceOptions;
use crate::invocation::options::{ProgramOptions, ReadingOptions};
use std::ffi::OsString;
use std::path::PathBuf;
use watershed::Error;
use watershed::Exit;
use watershed::commands::expand::Expand;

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

/// Runs `watershed expand`.
pub(super) fn run(arguments: &ExpandArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let ExpandArguments { files, nodes, constants, include, resources } = arguments.clone();
    let reading = ReadingOptions { nodes, constants, include, ..ReadingOptions::default() };
    let program = ProgramOptions { files, compare: None, reading };
    invocation.ask(Expand, invocation.settings(&program, resources.limits()))
}
