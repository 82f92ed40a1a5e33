//! `watershed drive`: executes runs of a program on real code, behind an adapter.
//!
//! This is the only place that starts an adapter, and it takes the command from nowhere but its own
//! arguments.

mod pipes;
mod process;
pub(crate) mod protocol;

use crate::commands::Exit;
use crate::session::answer::CommandAnswer;
use crate::session::console::Verbosity;
use crate::session::format::PageOptions;
use crate::session::given_runs::{self, GivenRuns, GivenText};
use crate::session::limits::StepLimitOptions;
use crate::session::options::{
    FaultArguments, ProgramOptions, malformed, parse_count, parse_seconds,
};
use crate::session::{Session, list};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use itertools::Itertools as _;
use protocol::ProcessAdapter;
use questions::drive::DriveVerdict;
use questions::drive::json::{DriveObject, witness_file};
use questions::drive::question::{DriveQuestion, RunSource, drive, load};
use questions::drive::view::{self, DriveCase};
use questions::json::{DiagnosticObject, Statistics};
use questions::{Error, Settings};
use report::document::{Document, Headline};
use report::formats::DrawableRuns;
use serde::Serialize;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;
use witness::file::DrivenSettings;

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
    watershed drive program.ded --runs 1000 --restarts 1 --same log -- node adapter.js")]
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
    #[arg(long, help_heading = None, value_name = "N", allow_negative_numbers = true)]
    runs: Option<String>,
    /// Select other random runs. With `--schedule`, pass this seed to the adapter [default: 0]
    #[arg(long, help_heading = None, value_name = "N", allow_negative_numbers = true)]
    seed: Option<String>,
    /// Require these relations to be as in the model after each step, such as `term,log`
    #[arg(long, help_heading = None, value_name = "RELATIONS")]
    same: Vec<String>,
    /// Require these relations to be as in the model at the end of each run
    #[arg(long, help_heading = None, value_name = "RELATIONS")]
    same_at_end: Vec<String>,
    /// Evaluate only this property, such as `two` for `never two`. Can be repeated
    #[arg(long, help_heading = None, value_name = "NAME")]
    property: Vec<String>,
    /// Save the failing run to this file, if there is one
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Maximum time for one reply. The first reply of a process gets six times as long [default:
    /// 10]
    #[arg(long, help_heading = "Limits", value_name = "SECONDS", allow_negative_numbers = true)]
    step_timeout: Option<String>,
    /// The command that starts the adapter, with its arguments
    #[arg(last = true, required = true, help_heading = None, value_name = "ADAPTER")]
    adapter: Vec<OsString>,
}

/// Runs `watershed drive`.
pub(crate) fn run(arguments: &DriveArguments, session: &mut Session) -> Result<Exit, Error> {
    let mut errors = usage_errors(arguments);
    let limits = arguments.limits.parse(&mut errors);
    let count = parse_count("--runs", &arguments.runs, &mut errors).unwrap_or(DEFAULT_RUNS);
    let seed = parse_count("--seed", &arguments.seed, &mut errors);
    let step_timeout = parse_seconds("--step-timeout", &arguments.step_timeout, &mut errors);
    if count == 0 {
        errors.push(malformed("--runs", "0", "at least 1"));
    }
    Error::if_any(errors)?;

    let budget = session.budget(&limits);
    let given = arguments.schedule.as_ref().map(GivenText::read).transpose()?;
    let options = match &given {
        Some(given) => given_runs::program_options(&arguments.program, given),
        None => arguments.faults.apply(&arguments.program)?,
    };

    let settings =
        Settings { properties: arguments.property.clone(), ..session.settings(&options) };
    let mut model = session.accept(load(&settings)?)?.into_runnable_model()?;
    let mut question = question(arguments, given.as_ref(), count, &mut model.program, session)?;
    question.settings.seed = seed.map_or(question.settings.seed, |seed| seed as u64);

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
    let mut shell_words = options.shell_words();
    shell_words.extend(
        arguments.property.iter().map(|name| format!("--property {}", escape::shell(name))),
    );
    shell_words.extend(step_timeout.map(|limit| format!("--step-timeout {}", limit.as_secs_f64())));
    let adapter =
        arguments.adapter.iter().map(|word| escape::shell(&word.to_string_lossy())).join(" ");
    let case = DriveCase {
        files: &options.names(),
        shell_words: &shell_words,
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

    if arguments.same.iter().chain(&arguments.same_at_end).any(|text| list::items(text).is_empty())
    {
        refuse("a list of relations to compare is empty", "name some, as in `--same term,log`");
    }
    if arguments.program.reading.delivery.as_deref() == Some("any") {
        refuse("an adapter gets one message at a time", "remove `--delivery any`");
    }
    errors
}

/// A witness file of `drive` brings its own settings, to which the options add.
fn question(
    arguments: &DriveArguments,
    given: Option<&GivenText>,
    count: usize,
    program: &mut Program,
    session: &mut Session,
) -> Result<DriveQuestion, Error> {
    let mut settings = DrivenSettings::default();
    let source = match given {
        None => RunSource::Random(count),
        Some(given) => match given_runs::parse(&arguments.program, given, program, session)? {
            GivenRuns::Schedule(schedule) => schedule.into(),
            GivenRuns::Claims(claims) => {
                if let Some((_, saved)) = &claims.driven {
                    settings = saved.clone();
                }
                RunSource::Given(claims)
            }
        },
    };

    let has_divergence = matches!(&source, RunSource::Given(claims) if claims.witness.is_some());
    if arguments.program.compare.is_some() && !has_divergence {
        let error = Diagnostic::new(codes::USAGE, "`--compare` is about the two runs of a witness");
        return Err(error.help("to compare with the model, use `--same-at-end`").into());
    }

    for (names, lists) in
        [(&mut settings.same, &arguments.same), (&mut settings.same_at_end, &arguments.same_at_end)]
    {
        let given = lists.iter().flat_map(|text| list::items(text));
        *names = names.drain(..).chain(given).unique().collect();
    }
    Ok(DriveQuestion { source, settings })
}

impl CommandAnswer for DriveCase<'_> {
    fn exit(&self) -> Exit {
        match self.result.verdict() {
            DriveVerdict::Differs | DriveVerdict::Violated | DriveVerdict::Diffluent => Exit::No,
            DriveVerdict::Agrees | DriveVerdict::Inconclusive => {
                self.result.findings.bound.map_or(Exit::Yes, Exit::at_limit)
            }
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        DriveObject::new(self, diagnostics, statistics)
    }

    fn headline(&self) -> Headline {
        view::headline(self.result)
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        Some(DrawableRuns::Runs(view::traces(self.result)))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.result.model.sources)
    }
}
