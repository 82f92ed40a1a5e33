//! The command line, with one file for each subcommand (docs/interface.md, *Commands*).
//!
//! Only this crate prints and exits. A subcommand turns its arguments into a command of the library
//! and its settings, and decides nothing. If that returns an [`Error`], [`main`] reports it.
//!
//! The recipe for a new command is atop `src/library/watershed/commands.rs`.

mod check;
mod classify;
mod completions;
mod conform;
mod coordinate;
mod definition;
mod drive;
mod equiv;
mod expand;
mod explain;
mod explore;
mod faults;
mod flow;
mod fmt;
mod lsp;
mod man;
mod prove;
mod reclaim;
mod replay;
mod reproduce;
mod run;
mod serve;
mod test;

pub use definition::command;

pub use crate::invocation::panics::report_panic;

use crate::invocation::console::Color;
pub use crate::invocation::memory::used as used_memory;
use crate::invocation::{Invocation, format, logging, outputs, usage};
use clap::{ArgMatches, FromArgMatches as _, Parser, Subcommand};
use std::ffi::OsString;
use std::sync::LazyLock;
use watershed::Error;
use watershed::Exit;
use watershed::session::Verbosity;

/// What `--version` prints after the name.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    format!("{} ({})", env!("CARGO_PKG_VERSION"), watershed::solver::description())
});

/// Model-check and prove distributed programs written in Dedalus
#[derive(Debug, Parser)]
#[command(
    name = "watershed",
    version = VERSION.as_str(),
    max_term_width = 120,
    propagate_version = true,
    disable_version_flag = true
)]
#[command(after_help = "Exit codes: 0 success, 1 check failed, 2 invalid input or usage, \
                  3 inconclusive, 130 interrupted")]
pub struct Cli {
    /// The subcommand with its arguments.
    #[command(subcommand)]
    pub command: Command,
    /// When to use color
    #[arg(
        long,
        global = true,
        value_enum,
        default_value_t = Color::Auto,
        value_name = "WHEN",
        display_order = 900
    )]
    pub color: Color,
    /// Print only the verdict
    #[arg(short, long, global = true, conflicts_with = "verbose", display_order = 901)]
    pub quiet: bool,
    /// Print more details
    #[arg(short, long, global = true, display_order = 902)]
    pub verbose: bool,
}

impl Cli {
    /// Returns how much to print.
    pub(crate) fn verbosity(&self) -> Verbosity {
        if self.quiet {
            Verbosity::Quiet
        } else if self.verbose {
            Verbosity::Verbose
        } else {
            Verbosity::Normal
        }
    }
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Check invariants, liveness, convergence and confluence
    Check(check::CheckArguments),
    /// Prove the properties and confluence for any number of nodes and any input
    Prove(prove::ProveArguments),
    /// List all outcomes, by exhaustive search
    Explore(explore::ExploreArguments),
    /// Find out which goals survive lost messages, crashes, restarts and duplicates
    Faults(faults::FaultsArguments),
    /// Find the cheapest guarantees, such as `fifo` or `durable`, under which all goals hold
    Coordinate(coordinate::CoordinateArguments),
    /// Add rules that garbage-collect facts once they can no longer matter
    Reclaim(reclaim::ReclaimArguments),
    /// Check whether two programs have the same outcomes for the same inputs
    Equiv(equiv::EquivArguments),
    /// Test real code with random schedules, or with a counterexample
    Drive(drive::DriveArguments),
    /// Validate a real system's log against the program
    Conform(conform::ConformArguments),
    /// Find where a graph of components needs coordination (Blazes)
    Flow(flow::FlowArguments),
    /// Report the smallest sublanguage of Dedalus that contains the program
    Classify(classify::ClassifyArguments),
    /// Simulate one run
    Run(run::RunArguments),
    /// Replay a run from a witness file or a schedule
    Replay(replay::ReplayArguments),
    /// Edit a program and step through its runs in your browser
    Serve(serve::ServeArguments),
    /// Check programs against their `// expect:` comments
    Test(test::TestArguments),
    /// Compare published results with the results of this tool
    Reproduce(reproduce::ReproduceArguments),
    /// Format Dedalus files
    Fmt(fmt::FmtArguments),
    /// Expand shorthands such as `table` into plain Dedalus
    Expand(expand::ExpandArguments),
    /// Show errors, definitions and answers in your editor (Language Server Protocol)
    Lsp(lsp::LspArguments),
    /// Explain an error code, such as E0203
    Explain(explain::ExplainArguments),
    /// Generate shell completions
    Completions(completions::CompletionsArguments),
    /// Generate manual pages
    Man(man::ManArguments),
}

impl Command {
    /// Returns whether the command waits for input from an editor or a browser.
    fn is_interactive(&self) -> bool {
        match self {
            Command::Lsp(arguments) => !arguments.analyze,
            Command::Serve(arguments) => !arguments.answer,
            _ => false,
        }
    }

    fn run(&self, invocation: &mut Invocation) -> Result<Exit, Error> {
        match self {
            Command::Check(arguments) => check::run(arguments, invocation),
            Command::Classify(arguments) => classify::run(arguments, invocation),
            Command::Explore(arguments) => explore::run(arguments, invocation),
            Command::Prove(arguments) => prove::run(arguments, invocation),
            Command::Run(arguments) => run::run(arguments, invocation),
            Command::Replay(arguments) => replay::run(arguments, invocation),
            Command::Serve(arguments) => serve::run(arguments, invocation),
            Command::Equiv(arguments) => equiv::run(arguments, invocation),
            Command::Coordinate(arguments) => coordinate::run(arguments, invocation),
            Command::Reclaim(arguments) => reclaim::run(arguments, invocation),
            Command::Faults(arguments) => faults::run(arguments, invocation),
            Command::Conform(arguments) => conform::run(arguments, invocation),
            Command::Drive(arguments) => drive::run(arguments, invocation),
            Command::Flow(arguments) => flow::run(arguments, invocation),
            Command::Reproduce(arguments) => reproduce::run(arguments, invocation),
            Command::Test(arguments) => test::run(arguments, invocation),
            Command::Fmt(arguments) => fmt::run(arguments, invocation),
            Command::Expand(arguments) => expand::run(arguments, invocation),
            Command::Lsp(arguments) => lsp::run(arguments, invocation),
            Command::Explain(arguments) => explain::run(arguments, invocation),
            Command::Completions(arguments) => Ok(completions::run(arguments, invocation)),
            Command::Man(arguments) => man::run(arguments, invocation),
        }
    }
}

/// Functions that measure memory. The binary provides them, because they depend on its allocator.
#[derive(Debug, Clone, Copy)]
pub struct MemoryMeter {
    /// Returns the number of bytes that count against `--max-memory` now ([`used_memory`]).
    pub used: fn() -> usize,
    /// Returns the maximum number of bytes that were allocated at one time since the process
    /// started.
    pub peak: fn() -> usize,
}

/// Parses `arguments`, of which the first is the name of the program, and runs the command.
pub fn main(arguments: Vec<OsString>, meter: MemoryMeter) -> Exit {
    let mut command = definition::command_for(&arguments);
    let (cli, matches) = match parse(&mut command, &arguments) {
        Ok(parsed) => parsed,
        Err(error) => return usage::print(&error.format(&mut command), &arguments, meter),
    };
    let (name, matches) = matches.subcommand().expect("clap requires a subcommand");
    let subcommand = command.find_subcommand(name).expect("clap has parsed this subcommand");

    let request = format::request(name, matches, &arguments, &cli);
    let mut invocation = Invocation::new(request, cli.color, meter);
    invocation.is_follower = format::is_follower(matches);
    // An interactive command waits for input and does not look at the flag that a signal sets, so
    // signals end it directly.
    if !cli.command.is_interactive() {
        invocation.start_watchdog();
    }

    let result = execute(&cli.command, subcommand, matches, &mut invocation);
    let Invocation { session, terminal, .. } = invocation;
    terminal.end_progress();
    let exit = session.unless_denied(result.unwrap_or_else(|error| session.refuse(error)));
    // From here on, the watchdog must not print an answer of its own.
    *terminal.printed_exit() = Some(exit);
    exit
}

/// Parses the command line, and infers a missing `--format` from the name of the output file.
fn parse(
    command: &mut clap::Command,
    arguments: &[OsString],
) -> Result<(Cli, ArgMatches), clap::Error> {
    let mut matches = command.try_get_matches_from_mut(arguments)?;
    if let Some(arguments) = outputs::with_implied_format(command, &matches, arguments) {
        matches = command.try_get_matches_from_mut(arguments)?;
    }
    Ok((Cli::from_arg_matches(&matches)?, matches))
}

/// Sets up logging and validates the output files, and then runs the command.
fn execute(
    command: &Command,
    definition: &clap::Command,
    matches: &ArgMatches,
    invocation: &mut Invocation,
) -> Result<Exit, Error> {
    // The server takes the standard error of its workers for a crash report, so they do not log.
    let is_server_worker = matches!(command, Command::Serve(arguments) if arguments.answer);
    if !is_server_worker {
        logging::start()?;
    }
    let request = &invocation.session.request;
    tracing::info!(version = env!("CARGO_PKG_VERSION"), "running `{}`", request.title);

    // The servers prove the laws of lattices too.
    watershed::solver::check_version()?;
    outputs::check_files(definition, matches, request)?;
    command.run(invocation)
}
