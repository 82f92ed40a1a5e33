//! `watershed man`: the manual page of the tool or of a command, from the same definitions as
//! `--help`.

use crate::invocation::Invocation;
use clap::Args;
use clap_mangen::Man;
use watershed::Error;
use watershed::Exit;
use watershed::codes;
use watershed::syntax::diagnostic::Diagnostic;

/// The arguments of `watershed man`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "Example:\n  watershed man check | man -l -")]
pub struct ManArguments {
    /// Command to describe; by default, the tool itself
    #[arg(value_name = "COMMAND")]
    pub command: Option<String>,
}

/// Runs `watershed man`.
pub(super) fn run(arguments: &ManArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let mut tool = super::command();
    tool.build();
    let command = match &arguments.command {
        None => tool,
        Some(name) => {
            tool.find_subcommand(name).ok_or_else(|| unknown_command(&tool, name))?.clone()
        }
    };

    let mut page = Vec::new();
    Man::new(command).render(&mut page).expect("writing to memory does not fail");
    Ok(invocation.session.print(&String::from_utf8_lossy(&page), Exit::Yes))
}

fn unknown_command(tool: &clap::Command, name: &str) -> Diagnostic {
    let excerpt: String = name.chars().take(40).collect();
    let names: Vec<&str> = tool.get_subcommands().map(clap::Command::get_name).collect();
    Diagnostic::new(codes::USAGE, format!("there is no command `{excerpt}`"))
        .help(format!("the commands are {}", names.join(", ")))
}
