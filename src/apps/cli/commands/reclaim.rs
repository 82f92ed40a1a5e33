//! The arguments of `watershed reclaim`.

use crate::invocation::Invocation;
use crate::invocation::format;
use crate::invocation::limits::LimitOptions;
use crate::invocation::options::ProgramOptions;
use crate::invocation::quantity;
use std::path::PathBuf;
use watershed::Error;
use watershed::Exit;
use watershed::commands::reclaim::Reclaim;
use watershed::session::Format;

/// The arguments of `watershed reclaim`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed reclaim program.ded\n  \
    watershed reclaim --omissions 2 -o reclaimed.ded program.ded")]
pub struct ReclaimArguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Output format
    #[arg(long, default_value = "text", value_parser = format::parser([Format::Html]))]
    format: Format,
    #[command(flatten)]
    limits: LimitOptions,
    /// Maximum number of omissions in the check with faults. An omission loses some of the messages
    /// that one node sends another in one step [default: 1]
    #[arg(long, help_heading = None, value_name = "N", value_parser = quantity::count)]
    omissions: Option<usize>,
    /// Maximum number of duplications in the check with faults. A duplication doubles some of the
    /// messages that one node sends another in one step [default: 1]
    #[arg(long, help_heading = None, value_name = "N", value_parser = quantity::count)]
    duplications: Option<usize>,
    /// Also write the new program to this file. With `--format html`, write the web page to it
    #[arg(short, long, help_heading = None, value_name = "FILE")]
    pub output_file: Option<PathBuf>,
}

/// Runs `watershed reclaim`.
pub(super) fn run(
    arguments: &ReclaimArguments,
    invocation: &mut Invocation,
) -> Result<Exit, Error> {
    let ReclaimArguments { omissions, duplications, format, .. } = *arguments;
    let output_file = format::program_file(format, &arguments.output_file);
    let settings = invocation.settings(&arguments.program, arguments.limits.limits());
    invocation.ask(Reclaim { omissions, duplications, output_file }, settings)
}
