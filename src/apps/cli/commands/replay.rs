//! The arguments of `watershed replay`.

use crate::invocation::Invocation;
use crate::invocation::format::PageOptions;
use crate::invocation::limits::StepLimitOptions;
use crate::invocation::options::ProgramOptions;
use std::ffi::OsString;
use watershed::Error;
use watershed::Exit;
use watershed::commands::given_runs::GivenRuns;
use watershed::commands::replay::Replay;

/// The arguments of `watershed replay`.
#[derive(Debug, clap::Args)]
pub struct ReplayArguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: StepLimitOptions,
    /// Replay this witness file, or this schedule, such as `n1 ; s{m(#s, a)} loop: n1 ; s`
    #[arg(long, help_heading = None, value_name = "FILE|STRING", allow_hyphen_values = true)]
    schedule: OsString,
}

/// Runs `watershed replay`.
pub(super) fn run(arguments: &ReplayArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let settings = invocation.settings(&arguments.program, arguments.limits.limits());
    invocation.ask(Replay(GivenRuns::read(&arguments.schedule)?), settings)
}
