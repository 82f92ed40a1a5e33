//! The arguments of `watershed check`.

use crate::invocation::Invocation;
use crate::invocation::checkpoint::CheckpointOptions;
use crate::invocation::cluster::ClusterOptions;
use crate::invocation::format::{self, PageOptions};
use crate::invocation::limits::CaseLimitOptions;
use crate::invocation::options::{FaultArguments, ProgramOptions};
use std::path::PathBuf;
use watershed::Error;
use watershed::Exit;
use watershed::codes;
use watershed::commands::check::{Check, ConstantRange};
use watershed::session::Format;
use watershed::session::Verbosity;
use watershed::settings::Settings;
use watershed::syntax::diagnostic::Diagnostic;

/// The arguments of `watershed check`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: watershed check --restarts 1 -o page.html program.ded")]
#[command(mut_arg("format", with_sarif))]
#[command(mut_arg("constants", with_ranges))]
pub struct CheckArguments {
    #[command(flatten)]
    pub(super) program: ProgramOptions,
    #[command(flatten)]
    pub(super) question: QuestionOptions,
    /// Continue after a violation until every question is decided
    #[arg(long, help_heading = None)]
    all: bool,
    /// Check only this property, such as `two` for `never two`
    ///
    /// This skips the confluence check. Can be repeated
    #[arg(long, help_heading = None, value_name = "NAME")]
    property: Vec<String>,
    /// Search the state space even if a theorem or proof applies
    #[arg(long, help_heading = "Search")]
    no_theorems: bool,
}

/// Adds SARIF to the option `--format`, which `check` otherwise shares with `explore`.
fn with_sarif(format: clap::Arg) -> clap::Arg {
    let formats = [Format::Sarif].into_iter().chain(Format::with_runs());
    format.value_parser(format::parser(formats))
}

/// Mentions ranges in the help for `--const`, because only `check` takes them.
fn with_ranges(constants: clap::Arg) -> clap::Arg {
    constants
        .help("Override a `const`, such as `n=5`, or try each value in `n=2..5`. Can be repeated")
}

/// The options that `check` and `explore` share.
#[derive(Debug, clap::Args)]
pub(super) struct QuestionOptions {
    #[command(flatten)]
    pub(super) page: PageOptions,
    #[command(flatten)]
    pub(super) faults: FaultArguments,
    #[command(flatten)]
    limits: CaseLimitOptions,
    #[command(flatten)]
    cluster: ClusterOptions,
    #[command(flatten)]
    checkpoint: CheckpointOptions,
    /// Explain a counterexample in full, quoting every rule
    #[arg(long, help_heading = None)]
    why: bool,
    /// Save the traces to this file, for `replay`
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
}

/// Runs `watershed check`.
pub(super) fn run(arguments: &CheckArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let mut program = arguments.program.clone();
    let sizes = take_ranges(&mut program.reading.constants)?;
    let (check, mut settings) = arguments.question.read(&program, invocation)?;
    settings.properties.clone_from(&arguments.property);
    settings.theorems = !arguments.no_theorems;
    settings.keep_going = arguments.all;
    invocation.ask(Check { sizes, ..check }, settings)
}

impl QuestionOptions {
    /// Returns the command for a single size, and its settings.
    pub(super) fn read(
        &self,
        program: &ProgramOptions,
        invocation: &mut Invocation,
    ) -> Result<(Check, Settings), Error> {
        let program = self.faults.apply(program)?;
        let check = Check {
            in_depth: self.why,
            witness: self.witness.clone(),
            checkpoint: self.checkpoint.file(),
            topology: self.cluster.topology()?,
            ..Check::default()
        };
        if invocation.is_follower {
            // Process 0 prints the warnings and the answer.
            let request = &mut invocation.session.request;
            request.verbosity = Verbosity::Quiet;
            request.format = Format::Text;
            request.denied.clear();
        }
        Ok((check, invocation.settings(&program, self.limits.limits())))
    }
}

/// Removes the ranges from the arguments of `--const`, and returns them. It is an error if one is
/// malformed.
pub(super) fn take_ranges(constants: &mut Vec<String>) -> Result<Vec<ConstantRange>, Error> {
    // A quoted symbol may contain dots.
    let is_range = |text: &mut String| text.contains("..") && !text.contains('"');
    constants.extract_if(.., is_range).map(|text| parse_range(&text)).collect()
}

/// Parses `NAME=FIRST..LAST`.
fn split_range(text: &str) -> Option<ConstantRange> {
    let (name, values) = text.split_once('=')?;
    let (first, last) = values.split_once("..")?;
    Some(ConstantRange {
        name: name.trim().to_string(),
        first: first.trim().parse().ok()?,
        last: last.trim().parse().ok()?,
    })
}

fn parse_range(text: &str) -> Result<ConstantRange, Error> {
    let Some(range) = split_range(text) else {
        let message = format!(
            "expected a name and a range of 64-bit integers after `--const`, found `{text}`"
        );
        let help = "write the first and the last value, as in `--const n=2..5`";
        return Err(Diagnostic::new(codes::BAD_CONSTANT, message).help(help).into());
    };
    Ok(range)
}
