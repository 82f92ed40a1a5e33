//! The arguments of `watershed explore`.

use crate::commands::check::QuestionOptions;
use crate::invocation::Invocation;
use crate::invocation::options::ProgramOptions;
use watershed::Error;
use watershed::Exit;
use watershed::commands::check::Check;

/// The arguments of `watershed explore`.
#[derive(Debug, clap::Args)]
pub struct ExploreArguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    question: QuestionOptions,
}

/// Runs `watershed explore`.
pub(super) fn run(
    arguments: &ExploreArguments,
    invocation: &mut Invocation,
) -> Result<Exit, Error> {
    let (check, settings) = arguments.question.read(&arguments.program, invocation)?;
    invocation.ask(Check { explores: true, ..check }, settings)
}
