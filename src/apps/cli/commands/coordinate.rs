//! The arguments of `watershed coordinate`.

use crate::invocation::Invocation;
use crate::invocation::format;
use crate::invocation::limits::CaseLimitOptions;
use crate::invocation::options::{FaultArguments, ProgramOptions};
use std::path::PathBuf;
use watershed::Error;
use watershed::Exit;
use watershed::commands::coordinate::{Coordinate, PlanKind};
use watershed::session::Format;

/// The arguments of `watershed coordinate`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed coordinate program.ded\n  \
    watershed coordinate --restarts 1 program.ded\n  \
    watershed coordinate --aim 'total(#r, 10)' program.ded\n  \
    watershed coordinate -o coordinated.ded program.ded")]
pub struct CoordinateArguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Output format
    #[arg(long, default_value = "text", value_parser = format::parser([Format::Html]))]
    format: Format,
    #[command(flatten)]
    faults: FaultArguments,
    #[command(flatten)]
    limits: CaseLimitOptions,
    /// Try only one kind of plan [default: both, if the inputs are fixed]
    #[arg(long, help_heading = None, value_name = "KIND", conflicts_with = "full")]
    only: Option<OnlyOption>,
    /// Write the rewrite P(S) of Marczak et al., in which every rule with a negation or an
    /// aggregate waits until its input is complete, and those messages are acknowledged. Unlike
    /// the printed rules, ours resend only with `--omissions`, acknowledge the message itself
    /// instead of a copy, and never withdraw a seal. Events and messages are kept first
    #[arg(long, help_heading = None)]
    full: bool,
    /// Read the prices from this TOML file, which `watershed explain E1402` describes
    #[arg(long, help_heading = None, value_name = "FILE")]
    prices: Option<PathBuf>,
    /// Choose an outcome with this fact, such as `total(#r, 10)`, if the program has several
    /// outcomes. Can be repeated
    #[arg(long, help_heading = None, value_name = "FACT", conflicts_with = "full")]
    aim: Vec<String>,
    /// Also write the program to this file. With `--format html`, write the web page to it
    #[arg(short, long, help_heading = None, value_name = "FILE")]
    pub output_file: Option<PathBuf>,
}

/// The values of `--only`.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum OnlyOption {
    /// Guarantees of the environment, such as `fifo` and `durable`
    Declarations,
    /// New rules that seal, deduplicate or order messages
    Rewrites,
}

/// Runs `watershed coordinate`.
pub(super) fn run(
    arguments: &CoordinateArguments,
    invocation: &mut Invocation,
) -> Result<Exit, Error> {
    let program = arguments.faults.apply(&arguments.program)?;
    let only = match arguments.only {
        Some(OnlyOption::Declarations) => Some(PlanKind::Declarations),
        Some(OnlyOption::Rewrites) => Some(PlanKind::Rewrite),
        None if arguments.full => Some(PlanKind::FullRewrite),
        None => None,
    };
    let command = Coordinate {
        only,
        prices: arguments.prices.clone(),
        aims: arguments.aim.clone(),
        excludes_faults: arguments.faults.exclude_any(),
        output_file: format::program_file(arguments.format, &arguments.output_file),
    };
    invocation.ask(command, invocation.settings(&program, arguments.limits.limits()))
}
