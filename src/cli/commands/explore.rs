//! `watershed explore`: all ultimate models of an instance, by exhaustive search.

use crate::commands::Exit;
use crate::commands::check::{Asking, QuestionOptions};
use crate::session::Session;
use crate::session::options::ProgramOptions;
use verify::Plan;

/// The arguments of `watershed explore`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    question: QuestionOptions,
    /// Accept this option of `check`. It has no effect, because `explore` never uses theorems
    #[arg(long)]
    no_theorems: bool,
}

/// Runs `watershed explore`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    // `explore` never uses theorems, with or without this option.
    let _ = arguments.no_theorems;
    match Asking::new("explore", &arguments.program, &arguments.question, Plan::EXPLORE, session) {
        Some(asking) => asking.answer(session),
        None => session.refuse("explore", arguments.program.names(), arguments.question.page.plain()),
    }
}
