//! `watershed explore`: all ultimate models of an instance, by exhaustive search.

use crate::commands::Exit;
use crate::commands::check::{CheckRequest, QuestionOptions};
use crate::session::Session;
use crate::session::options::ProgramOptions;
use questions::Error;
use questions::check::CheckCommand;
use verify::Plan;

/// The arguments of `watershed explore`.
#[derive(Debug, clap::Args)]
pub struct ExploreArguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    question: QuestionOptions,
}

/// Runs `watershed explore`.
pub(super) fn run(arguments: &ExploreArguments, session: &mut Session) -> Result<Exit, Error> {
    let ExploreArguments { program, question } = arguments;
    CheckRequest::new(CheckCommand::Explore, program, question, Plan::EXPLORE, session)?
        .run(session)
}
