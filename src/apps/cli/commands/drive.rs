//! `watershed drive`: tests real code, behind an adapter, against the goals of a model.
//!
//! This is the only place that starts an adapter, and it takes the command from nowhere but its own
//! arguments.

mod pipes;
mod process;
pub(crate) mod protocol;

use crate::commands::Exit;
use crate::session::Session;
use crate::session::console::Verbosity;
use crate::session::format::PageOptions;
use crate::session::given_runs::{self, GivenRuns, GivenText};
use crate::session::limits::StepLimitOptions;
use crate::session::options::{FaultArguments, ProgramOptions};
use crate::session::quantity;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use drive::json::witness_file;
use drive::question::{DriveQuestion, RunSource, drive, load};
use drive::view::DriveCase;
use itertools::Itertools as _;
use protocol::ProcessAdapter;
use questions::report::Answer;
use questions::{Error, Settings};
use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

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
pub(crate) fn run(arguments: &DriveArguments, session: &mut Session) -> Result<Exit, Error> {
    Error::if_any(usage_errors(arguments))?;
    let DriveArguments { seed, step_timeout, .. } = *arguments;
    let limits = arguments.limits.limits();
    let count = arguments.runs.map_or(DEFAULT_RUNS, NonZeroUsize::get);
    let max_rounds = arguments.max_rounds.map(NonZeroUsize::get);

    let budget = session.budget(&limits);
    let given = arguments.schedule.as_ref().map(GivenText::read).transpose()?;
    let options = match &given {
        Some(given) => given_runs::program_options(&arguments.program, given),
        None => arguments.faults.apply(&arguments.program)?,
    };

    let settings =
        Settings { properties: arguments.property.clone(), ..session.settings(&options) };
    let mut model = session.accept(load(&settings)?)?.into_runnable_model()?;
    let source = match &given {
        None => RunSource::Random(count),
        Some(given) => {
            given_runs::require_declared_order(&arguments.program, given, &model.program)?;
            match given_runs::parse(&arguments.program, given, &mut model.program, session)? {
                GivenRuns::Schedule(schedule) => RunSource::Schedule(schedule),
                GivenRuns::Claims(claims) => RunSource::Witness(claims),
            }
        }
    };
    let question = DriveQuestion {
        source,
        seed: seed.map(|seed| seed as u64),
        follows: arguments.follow,
        max_rounds,
    };

    let shows_log = session.verbosity == Verbosity::Verbose;
    let mut adapter = ProcessAdapter::new(
        &arguments.adapter,
        step_timeout.unwrap_or(DEFAULT_STEP_TIMEOUT),
        shows_log,
        &budget,
    );
    let mut line = session.progress_line();
    let result = drive(&settings, model, question, &mut adapter, &budget, &mut |counts| {
        line.update_runs(counts.runs, counts.steps)
    })?;
    drop(line);
    session.report_without_span(&result.warnings());

    let mut witness = None;
    if let Some(path) = &arguments.witness
        && let Some(file) = witness_file(&settings, &result)
        && session.write_file(path, &file.to_json())
    {
        witness = path.to_str();
    }
    let mut log = None;
    if let Some(path) = &arguments.save_log
        && let Some(text) = result.log()
        && session.write_file(path, &text)
    {
        log = path.to_str();
    }

    let mut own_options = Vec::from_iter(
        arguments.property.iter().map(|name| format!("--property {}", escape::shell(name))),
    );
    own_options.extend(step_timeout.map(|limit| format!("--step-timeout {}", limit.as_secs_f64())));
    let adapter =
        arguments.adapter.iter().map(|word| escape::shell(&word.to_string_lossy())).join(" ");
    let case = DriveCase {
        files: &options.names(),
        shell_words: &options.shell_words(),
        own_options: &own_options,
        log,
        adapter: &adapter,
        witness,
        result: &result,
    };
    session.set_verdict(&case, case.exit());
    Ok(session.print_answer(&case))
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
