//! `watershed completions`: a script with which a shell completes this command line.

use crate::commands::Exit;
use crate::session::Session;
use clap::Args;
use clap_complete::{Shell, generate};

/// The arguments of `watershed completions`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "Example:\n  \
    watershed completions bash > ~/.local/share/bash-completion/completions/watershed")]
pub struct CompletionsArguments {
    /// Shell for which to generate the script
    #[arg(value_enum, value_name = "SHELL")]
    pub shell: Shell,
}

/// Runs `watershed completions`.
pub(super) fn run(arguments: &CompletionsArguments, session: &mut Session) -> Exit {
    let mut script = Vec::new();
    generate(arguments.shell, &mut super::command(), "watershed", &mut script);
    session.print_verbatim(&String::from_utf8_lossy(&script), Exit::Yes)
}
