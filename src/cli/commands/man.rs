//! `watershed man`: the manual page of the tool or of a command, from the same definitions as
//! `--help`.

use crate::commands::Exit;
use crate::session::Session;
use clap::Args;
use clap_mangen::Man;
use dedalus::diagnostic::{Diagnostic, codes};
use watershed::Error;

/// The arguments of `watershed man`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "Example:\n  watershed man check | man -l -")]
pub struct Arguments {
    /// Command to describe; by default, the tool itself
    #[arg(value_name = "COMMAND")]
    pub command: Option<String>,
}

/// Runs `watershed man`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let mut tool = super::command();
    tool.build();
    let command = match &arguments.command {
        None => tool,
        Some(name) => tool.find_subcommand(name).ok_or_else(|| unknown(&tool, name))?.clone(),
    };
    let mut page = Vec::new();
    Man::new(command).render(&mut page).expect("writing to memory does not fail");
    Ok(session.print_exactly(&String::from_utf8_lossy(&page), Exit::Yes))
}

fn unknown(tool: &clap::Command, name: &str) -> Diagnostic {
    let shown: String = name.chars().take(40).collect();
    let names: Vec<&str> = tool.get_subcommands().map(clap::Command::get_name).collect();
    Diagnostic::new(codes::USAGE, format!("there is no command `{shown}`"))
        .help(format!("the commands are {}", names.join(", ")))
}
