//! The arguments of `watershed classify`.

use crate::invocation::Invocation;
use crate::invocation::format;
use crate::invocation::limits::ResourceOptions;
use crate::invocation::options::ProgramOptions;
use std::path::PathBuf;
use watershed::Error;
use watershed::Exit;
use watershed::commands::classify::Classify;
use watershed::session::Format;

/// The arguments of `watershed classify`.
#[derive(Debug, clap::Args)]
pub struct ClassifyArguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Output format
    #[arg(long, default_value = "text")]
    #[arg(value_parser = format::parser([Format::Html, Format::Graph]))]
    format: Format,
    /// Write the answer to this file, such as `page.html`
    #[arg(short, long, value_name = "FILE")]
    output_file: Option<PathBuf>,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed classify`.
pub(super) fn run(
    arguments: &ClassifyArguments,
    invocation: &mut Invocation,
) -> Result<Exit, Error> {
    invocation.ask(Classify, invocation.settings(&arguments.program, arguments.resources.limits()))
}
