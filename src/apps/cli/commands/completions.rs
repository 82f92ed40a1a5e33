//! `watershed completions`: a script with which a shell completes this command line.

use crate::invocation::Invocation;
use clap::Args;
use clap_complete::{Shell, generate};
use watershed::Exit;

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
pub(super) fn run(arguments: &CompletionsArguments, invocation: &mut Invocation) -> Exit {
    let mut script = Vec::new();
    generate(arguments.shell, &mut super::command(), "watershed", &mut script);
    invocation.session.print(&String::from_utf8_lossy(&script), Exit::Yes)
}
