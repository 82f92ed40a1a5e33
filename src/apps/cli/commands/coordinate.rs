//! `watershed coordinate`: the cheapest plan with which all goals of a program hold.
//! [`mod@blazes::coordinate`] searches for it.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::format::Format;
use crate::session::limits::CaseLimitOptions;
use crate::session::options::{FaultArguments, ProgramOptions};
use blazes::coordinate::json::CoordinateObject;
use blazes::coordinate::{
    CoordinateOptions, Coordination, PlanKind, Prices, coordinate_loaded, view,
};
use blazes::keywords::CoordinateVerdict;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use questions::json::Statistics;
use questions::report::Answer;
use questions::series::SeriesUpdate;
use questions::{Error, Settings};
use render::document::Document;
use render::style::Style;
use std::path::{Path, PathBuf};
use syntax::load::{SourceInput, read_text};
use verify::scheduler::SUDDEN_LIMITS;
use verify::statistics::SearchStatistics;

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
    #[arg(long, default_value = "text", value_parser = Format::parser([Format::Html]))]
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
pub(super) fn run(arguments: &CoordinateArguments, session: &mut Session) -> Result<Exit, Error> {
    let limits = arguments.limits.limits();
    let program = arguments.faults.apply(&arguments.program)?;
    let mut errors = Vec::new();
    let options = parse_options(arguments, &mut errors);
    Error::if_any(errors)?;

    let budget = session.budget(&limits);
    let settings = Settings { limits, ..session.settings(&program) };
    let subject = session.accept(settings.load()?)?;
    let files = &program.names();
    let shell_words = &program.shell_words();

    let mut show_progress = session.progress();
    let answer =
        coordinate_loaded(&settings, subject, options, &budget, &mut |update| match update {
            SeriesUpdate::Progress(progress) => show_progress(progress),
            SeriesUpdate::Started(plan, answer) => {
                session.output().open_goals = Some(plan.to_string());
                set_fallback(&CoordinateReport { files, shell_words, answer }, session);
            }
        })?;
    drop(show_progress);
    session.report(&answer.model.sources, &answer.warnings());

    // With `--format html`, the output file gets the web page instead, in `print_answer`.
    if arguments.format != Format::Html
        && let Some(path) = &arguments.output_file
        && let Some(text) = &answer.text
    {
        session.write_file(path, text);
    }
    Ok(session.print_answer(&CoordinateReport { files, shell_words, answer: &answer }))
}

/// Parses the options of this command alone, and adds each mistake to `errors`.
fn parse_options(
    arguments: &CoordinateArguments,
    errors: &mut Vec<Diagnostic>,
) -> CoordinateOptions {
    let mut prices = Prices::default();
    if let Some(path) = &arguments.prices {
        match read_prices(path) {
            Ok(custom) => prices = custom,
            Err(error) => errors.push(*error),
        }
    }
    arguments.program.reading.reject_replaced_facts("coordinate", errors);

    let only = match arguments.only {
        Some(OnlyOption::Declarations) => Some(PlanKind::Declarations),
        Some(OnlyOption::Rewrites) => Some(PlanKind::Rewrite),
        None if arguments.full => Some(PlanKind::FullRewrite),
        None => None,
    };
    let excludes_faults = arguments.faults.exclude_any();
    CoordinateOptions { prices, aims: arguments.aim.clone(), only, excludes_faults }
}

/// Hands what is known about declarations to the watchdog, in case it has to end the command.
fn set_fallback(report: &CoordinateReport<'_>, session: &Session) {
    if report.answer.declarations.is_none() {
        return;
    }
    let mut answer = report.answer.clone();
    for bound in SUDDEN_LIMITS {
        answer.bound = Some(bound);
        session.set_partial_fallback(&CoordinateReport { answer: &answer, ..*report }, bound);
    }
}

struct CoordinateReport<'a> {
    files: &'a [String],
    shell_words: &'a [String],
    answer: &'a Coordination,
}

impl Answer for CoordinateReport<'_> {
    type Details = CoordinateObject;

    fn exit(&self) -> Exit {
        match self.answer.verdict() {
            CoordinateVerdict::Found | CoordinateVerdict::Unneeded => Exit::Yes,
            CoordinateVerdict::Vacuous => Exit::Inconclusive,
            CoordinateVerdict::Impossible => Exit::No,
            CoordinateVerdict::Inconclusive => {
                self.answer.bound.map_or(Exit::Inconclusive, Exit::at_limit)
            }
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        view::document(self.answer, self.shell_words)
    }

    fn details(&self) -> CoordinateObject {
        CoordinateObject::new(self.files, self.answer)
    }

    fn text(&self, _: Style, is_verbose: bool) -> Option<String> {
        Some(view::program(self.answer, self.shell_words, is_verbose))
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.answer.statistics()
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.answer.model.sources)
    }
}

fn read_prices(path: &Path) -> Result<Prices, Box<Diagnostic>> {
    let (_, text) = read_text(&SourceInput::Path(path.to_path_buf()))?;
    toml::from_str(&text).map_err(|error| {
        let message = format!("`{}`: {}", path.display(), error.message());
        let help = "give whole numbers, such as `rounds = 10` or `guarantees.fifo = 3`";
        Box::new(Diagnostic::new(codes::BAD_PRICES, message).help(help))
    })
}
