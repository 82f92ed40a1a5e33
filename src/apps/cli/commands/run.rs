//! The arguments of `watershed run`.

use crate::invocation::Invocation;
use crate::invocation::format::PageOptions;
use crate::invocation::limits::RunLimitOptions;
use crate::invocation::options::{FaultArguments, ProgramOptions};
use crate::invocation::quantity;
use watershed::Error;
use watershed::Exit;
use watershed::codes;
use watershed::commands::run::{Run, Stratified};
use watershed::session::Format;
use watershed::syntax::diagnostic::Diagnostic;

/// The arguments of `watershed run`.
#[derive(Debug, clap::Args)]
pub struct RunArguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    faults: FaultArguments,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: RunLimitOptions,
    /// Choose inputs, deliveries and faults at random, with this seed, and then go on in rounds as
    /// with `--fifo`
    #[arg(
        long,
        help_heading = None,
        value_name = "N",
        conflicts_with = "fifo", value_parser = quantity::count)]
    seed: Option<usize>,
    /// Schedule round-robin: each node in turn receives all messages in flight to it. This is the
    /// default
    #[arg(long, help_heading = None)]
    fifo: bool,
    /// Simulate an `asynchronous` run, or compute the `stratified` model
    #[arg(
        long,
        help_heading = None,
        value_enum,
        value_name = "NAME",
        default_value_t = Semantics::Asynchronous
    )]
    semantics: Semantics,
}

/// The semantics of a program (`--semantics`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Semantics {
    /// Runs of an asynchronous network
    Asynchronous,
    /// The stratified model, which does not depend on a schedule. Only programs in DedalusS have
    /// one
    Stratified,
}

/// Runs `watershed run`.
pub(super) fn run(arguments: &RunArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let mut errors = Vec::new();
    let is_stratified = arguments.semantics == Semantics::Stratified;
    if is_stratified {
        reject_schedule_options(arguments, invocation.session.request.format, &mut errors);
    }
    let program = arguments.faults.apply(&arguments.program)?;
    if arguments.seed.is_none() && arguments.faults.are_given() {
        errors.push(Run::faults_without_seed());
    }
    Error::if_any(errors)?;

    let settings = invocation.settings(&program, arguments.limits.limits());
    if is_stratified {
        invocation.ask(Stratified, settings)
    } else {
        invocation.ask(Run { seed: arguments.seed.map(|seed| seed as u64) }, settings)
    }
}

/// Adds an error for the options and the formats that make sense only for a run.
fn reject_schedule_options(arguments: &RunArguments, format: Format, errors: &mut Vec<Diagnostic>) {
    if arguments.fifo || arguments.seed.is_some() {
        let message =
            "`--semantics stratified` has no schedule, so it does not accept `--seed` and `--fifo`";
        errors.push(Diagnostic::new(codes::USAGE, message).help("remove these options"));
    }
    if matches!(format, Format::Runs(_)) {
        let message =
            "`--semantics stratified` has no schedule, so there is no run to write in this format";
        let help = "choose the format `text`, `json` or `html`";
        errors.push(Diagnostic::new(codes::USAGE, message).help(help));
    }
}
