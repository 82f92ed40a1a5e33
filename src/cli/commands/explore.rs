//! `watershed explore`: all ultimate models of an instance, by exhaustive search.

use crate::commands::Exit;
use crate::commands::check::{Asking, QuestionOptions};
use crate::session::Session;
use crate::session::options::ProgramOptions;
use verify::Plan;
use watershed::Error;

/// The arguments of `watershed explore`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    question: QuestionOptions,
}

/// Runs `watershed explore`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    Asking::new("explore", &arguments.program, &arguments.question, Plan::EXPLORE, session)?
        .answer(session)
}
