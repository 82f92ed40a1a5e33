//! The arguments of `watershed flow`.

use crate::invocation::Invocation;
use crate::invocation::format;
use crate::invocation::limits::LimitOptions;
use crate::invocation::options::ProgramOptions;
use std::ffi::OsString;
use std::path::PathBuf;
use watershed::Error;
use watershed::Exit;
use watershed::commands::flow::Flow;
use watershed::session::Format;

/// The arguments of `watershed flow`.
#[derive(Debug, clap::Args)]
pub struct FlowArguments {
    /// YAML file that describes the components; `-` reads standard input
    #[arg(value_name = "FILE")]
    file: OsString,
    /// Allow the program to have files below this directory, as well as below the directory of the
    /// description. Can be repeated
    #[arg(long, value_name = "DIR")]
    include: Vec<PathBuf>,
    /// Output format
    #[arg(long, default_value = "text", value_parser = format::parser([Format::Graph]))]
    format: Format,
    #[command(flatten)]
    limits: LimitOptions,
}

/// Runs `watershed flow`.
pub(super) fn run(arguments: &FlowArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let mut description = ProgramOptions::of_files(vec![arguments.file.clone()]);
    description.reading.include.clone_from(&arguments.include);
    invocation.ask(Flow, invocation.settings(&description, arguments.limits.limits()))
}
