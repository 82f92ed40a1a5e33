//! `watershed drive`: tests real code, behind an adapter, against the goals of a model.
//!
//! This is the only place that starts an adapter, and it takes the command from nowhere but its own
//! arguments.

use crate::invocation::Invocation;
use crate::invocation::format::PageOptions;
use crate::invocation::limits::StepLimitOptions;
use crate::invocation::options::{FaultArguments, ProgramOptions};
use crate::invocation::quantity;
use crate::invocation::spelling::Spelling;
use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;
use watershed::Error;
use watershed::Exit;
use watershed::codes;
use watershed::commands::drive::Drive;
use watershed::commands::given_runs::GivenRuns;
use watershed::drive::{ProcessAdapter, Runs};
use watershed::session::Verbosity;
use watershed::syntax::diagnostic::Diagnostic;

const DEFAULT_RUNS: usize = 100;
const DEFAULT_STEP_TIMEOUT: Duration = Duration::from_secs(10);

/// The arguments of `watershed drive`.
#[derive(Debug, clap::Args)]
#[command(after_help = "The adapter hosts all nodes, and answers each line of JSON with one:\n  \
    → {\"do\": \"reset\", \"protocol\": 1, \"nodes\": [\"a\", \"b\"], \"seed\": 7, \
    …}\n  \
    ← {}\n  \
    → {\"do\": \"input\", \"fact\": [\"put\", 5], \"node\": \"a\"}\n  \
    ← {\"sent\": [{\"to\": \"b\", \"body\": \"…\"}], \"state\": {\"value\": [[5]]}}\n\
    The other requests are `start`, `deliver`, `timer` and `restart`.\n\n\
    Examples:\n  \
    watershed drive program.ded --schedule witness.json -- python3 adapter.py\n  \
    watershed drive program.ded --runs 1000 --restarts 1 --follow -- node adapter.js")]
pub struct DriveArguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    faults: FaultArguments,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: StepLimitOptions,
    /// Execute the runs of this witness file, or this schedule
    #[arg(
        long,
        help_heading = None,
        value_name = "FILE|STRING",
        conflicts_with_all = ["runs", "witness"]
    )]
    schedule: Option<OsString>,
    /// Execute this many random runs [default: 100]
    #[arg(long, help_heading = None, value_name = "N", value_parser = quantity::positive)]
    runs: Option<NonZeroUsize>,
    /// Select other random runs. With `--schedule`, pass this seed to the adapter [default: 0]
    #[arg(long, help_heading = None, value_name = "N", value_parser = quantity::count)]
    seed: Option<usize>,
    /// Require the model's protocol rules to take the same steps, with the same messages and state
    #[arg(long, help_heading = None)]
    follow: bool,
    /// Evaluate only this property, such as `two` for `never two`. Can be repeated
    #[arg(long, help_heading = None, value_name = "NAME")]
    property: Vec<String>,
    /// Save the failing run to this file, if there is one
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Save the failing run, or else the last one, as a log for `conform`
    #[arg(long, help_heading = None, value_name = "FILE")]
    save_log: Option<PathBuf>,
    /// Maximum number of rounds for which a run waits for the system to settle [default: 100]
    #[arg(long, help_heading = "Limits", value_name = "N", value_parser = quantity::positive)]
    max_rounds: Option<NonZeroUsize>,
    /// Maximum time for one reply. The first reply of a process gets six times as long [default:
    /// 10]
    #[arg(long, help_heading = "Limits", value_name = "SECONDS", value_parser = quantity::time)]
    step_timeout: Option<Duration>,
    /// The command that starts the adapter, with its arguments
    #[arg(last = true, required = true, help_heading = None, value_name = "ADAPTER")]
    adapter: Vec<OsString>,
}

/// Runs `watershed drive`.
pub(super) fn run(arguments: &DriveArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    Error::if_any(usage_errors(arguments))?;
    let program = arguments.faults.apply(&arguments.program)?;
    let mut settings = invocation.settings(&program, arguments.limits.limits());
    settings.properties.clone_from(&arguments.property);

    let mut runs = match &arguments.schedule {
        Some(argument) => Runs::given(GivenRuns::read(argument)?),
        None => Runs::random(arguments.runs.map_or(DEFAULT_RUNS, NonZeroUsize::get)),
    };
    if let Some(seed) = arguments.seed {
        runs = runs.seed(seed as u64);
    }
    if let Some(rounds) = arguments.max_rounds {
        runs = runs.max_rounds(rounds.get());
    }
    if arguments.follow {
        runs = runs.follow();
    }

    let adapter = &mut ProcessAdapter::new(
        arguments.adapter.clone(),
        arguments.step_timeout.unwrap_or(DEFAULT_STEP_TIMEOUT),
        invocation.session.request.verbosity == Verbosity::Verbose,
        &settings.limits,
    );
    note_for_repetition(arguments, &mut invocation.terminal.spelling());
    let (witness, log) = (arguments.witness.clone(), arguments.save_log.clone());
    invocation.ask(Drive { adapter, runs: &runs, witness, log }, settings)
}

/// Keeps the arguments that a command needs in order to repeat a run.
fn note_for_repetition(arguments: &DriveArguments, spelling: &mut Spelling) {
    for name in &arguments.property {
        spelling.drive_options.extend(["--property".to_string(), name.clone()]);
    }
    if let Some(limit) = arguments.step_timeout {
        spelling.drive_options.extend(["--step-timeout".into(), limit.as_secs_f64().to_string()]);
    }
    spelling.adapter.push("--".to_string());
    spelling.adapter.extend(arguments.adapter.iter().map(|word| word.to_string_lossy().into()));
}

/// Refuses the options that would have no effect.
fn usage_errors(arguments: &DriveArguments) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    let mut refuse = |message, help| errors.push(Diagnostic::new(codes::USAGE, message).help(help));
    if arguments.schedule.is_some() && arguments.faults.are_given() {
        refuse(
            "a given run has its own faults",
            "remove the options about faults, or `--schedule`",
        );
    }

    if arguments.program.reading.delivery.as_deref() == Some("any") {
        refuse("an adapter gets one message at a time", "remove `--delivery any`");
    }
    errors
}
