//! The arguments of `watershed conform`.

use crate::invocation::Invocation;
use crate::invocation::format;
use crate::invocation::limits::RunLimitOptions;
use crate::invocation::options::{FaultArguments, ProgramOptions, ReadingOptions};
use std::ffi::OsString;
use watershed::Error;
use watershed::Exit;
use watershed::commands::conform::{Conform, LogGuarantees};
use watershed::session::Format;
use watershed::settings::SourceInput;

/// The arguments of `watershed conform`.
#[derive(Debug, clap::Args)]
#[command(after_help = "A line of the log is a JSON object for one step of a node:\n  \
    {\"node\": \"a\", \"received\": \"m(#a, 1)\", \"holds\": [\"seen(1)\"], \
    \"sent\": [\"ack(#b, 1)\"]}\n\n\
    `holds` describes the state that the step reads, before its own writes with `@next`.\n\
    `state` lists relations exactly as the step leaves them: {\"seen\": [[1], [2]]}.\n\n\
    Examples:\n  \
    watershed conform program.ded log.ndjson\n  \
    watershed conform --complete program.ded log.ndjson\n  \
    watershed conform --complete --logged timers,sends program.ded log.ndjson\n  \
    watershed conform --complete --duplications 100 program.ded log.ndjson")]
pub struct ConformArguments {
    /// Files that make up one program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<OsString>,
    #[command(flatten)]
    reading: ReadingOptions,
    /// The log, with one JSON object per line; `-` reads standard input
    #[arg(required = true, value_name = "LOG")]
    log: OsString,
    #[command(flatten)]
    faults: FaultArguments,
    /// Output format
    #[arg(long, default_value = "text", value_parser = format::parser([]))]
    format: Format,
    #[command(flatten)]
    limits: RunLimitOptions,
    /// The log has every message that arrived, apart from timers. This makes the search much faster
    #[arg(long, help_heading = None)]
    complete: bool,
    /// The log has every timer that fired (`timers`), every message that a logged step sent
    /// (`sends`), or every step (`steps`)
    #[arg(
        long,
        help_heading = None,
        value_name = "KINDS",
        value_delimiter = ',',
        value_parser = ["timers", "sends", "steps"]
    )]
    logged: Vec<String>,
    /// The whole log is in chronological order, and not only each node's own lines
    #[arg(long, help_heading = None)]
    ordered: bool,
    /// The lines of different nodes have no order, so accept a log that violates an invariant only
    /// in the order in which they stand
    #[arg(long, help_heading = None, conflicts_with = "ordered")]
    unordered: bool,
}

/// Runs `watershed conform`.
pub(super) fn run(
    arguments: &ConformArguments,
    invocation: &mut Invocation,
) -> Result<Exit, Error> {
    let is_logged = |kind: &str| arguments.logged.iter().any(|logged| logged == kind);
    let guarantees = LogGuarantees {
        ordered: arguments.ordered,
        complete: arguments.complete,
        has_timers: is_logged("timers"),
        has_sends: is_logged("sends"),
        has_steps: is_logged("steps"),
        ..LogGuarantees::default()
    };
    let log = SourceInput::from_argument(&arguments.log);

    let ConformArguments { files, reading, .. } = arguments;
    let program = ProgramOptions { files: files.clone(), compare: None, reading: reading.clone() };
    let mut settings = invocation.settings(&program, arguments.limits.limits());
    settings.options.faults = arguments.faults.limits_or(0);
    invocation.ask(Conform { log, guarantees, unordered: arguments.unordered }, settings)
}
