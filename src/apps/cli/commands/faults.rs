//! The arguments of `watershed faults`.

mod round_options;

use crate::invocation::Invocation;
use crate::invocation::format::PageOptions;
use crate::invocation::limits::CaseLimitOptions;
use crate::invocation::options::{FaultArguments, ProgramOptions};
use round_options::RoundOptions;
use watershed::Error;
use watershed::Exit;
use watershed::commands::faults::FaultTable;
use watershed::commands::rounds::asks_for_rounds;
use watershed::session::Verbosity;
use watershed::settings::FaultOptions;

/// The arguments of `watershed faults`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Each goal of the program is checked with each kind of fault by itself, whereas \
        `watershed check --omissions 1 --crashes 1` combines them:\n  \
        watershed faults program.ded\n  \
        watershed faults --faulty server --restarts 2 program.ded\n\n\
        A program with the relations `pre` and `post` runs in Molly's synchronous rounds instead. \
        Each fact of `pre` in the last round needs the same fact in `post`:\n  \
        watershed faults --eot 6 --eff 4 --crashes 1 molly.ded\n  \
        watershed faults --sweep --crashes 1 molly.ded"
)]
#[command(mut_arg("omissions", |option| describe(option, "omissions [default: 1]")))]
#[command(mut_arg("crashes", |option| describe(option, "crashes [default: 1; 0 in rounds]")))]
#[command(mut_arg("restarts", |option| describe(option, "restarts [default: 1]")))]
#[command(mut_arg("duplications", |option| describe(option, "duplications [default: 1]")))]
#[command(mut_arg("disconnects", |option| describe(option, "disconnects [default: 1]")))]
pub struct FaultsArguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Check only this property, such as `two` for `never two`, or `post` for `pre` and `post`. Can
    /// be repeated
    #[arg(long, value_name = "NAME")]
    property: Vec<String>,
    #[command(flatten)]
    faults: FaultArguments,
    #[command(flatten)]
    rounds: RoundOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: CaseLimitOptions,
}

/// Replaces the help for a kind of fault, whose default differs from that of `check`.
fn describe(option: clap::Arg, faults: &str) -> clap::Arg {
    option.help(format!("Maximum number of {faults}")).long_help(None)
}

/// Runs `watershed faults`.
pub(super) fn run(arguments: &FaultsArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let mut settings = invocation.settings(&arguments.program, arguments.limits.limits());
    settings.properties.clone_from(&arguments.property);
    if arguments.rounds == RoundOptions::default() && !asks_for_rounds(&mut settings)? {
        settings.options.faults = arguments.faults.limits_or(1);
        let shows_traces = invocation.session.request.verbosity == Verbosity::Verbose;
        return invocation.ask(FaultTable { shows_traces }, settings);
    }

    // Rounds refuse the options for these faults, even with the number 0.
    let given = &arguments.faults;
    settings.options.faults = FaultOptions {
        omissions: given.omissions.is_some().into(),
        restarts: given.restarts.is_some().into(),
        duplications: given.duplications.is_some().into(),
        disconnects: given.disconnects.is_some().into(),
        ..given.limits_or(0)
    };
    invocation.ask(arguments.rounds.command(), settings)
}
