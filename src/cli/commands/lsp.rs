//! `watershed lsp`: the language server for editors.

use crate::commands::Exit;
use crate::session::Session;
use clap::Args;
use dedalus::diagnostic::{Diagnostic, codes};
use std::io::{BufReader, IsTerminal as _};

/// The arguments of `watershed lsp`.
#[derive(Debug, Clone, Args)]
pub struct Arguments {
    /// Use standard input and output. This is always so, but some editors add the option
    #[arg(long, hide = true)]
    stdio: bool,
}

/// Runs `watershed lsp` until the editor ends the session.
pub fn run(_: &Arguments, session: &mut Session) -> Exit {
    if std::io::stdin().is_terminal() {
        session.print_aside("Editors start this command. It reads messages of the Language Server Protocol.\n");
    }
    let served = std::env::current_exe()
        .and_then(|executable| editor::server::serve(BufReader::new(std::io::stdin()), std::io::stdout(), executable));
    match served {
        Ok(true) => Exit::Yes,
        Ok(false) => Exit::No,
        Err(error) => {
            session.report_placeless(&[Diagnostic::new(
                codes::CANNOT_WRITE,
                format!("cannot answer the editor: {error}"),
            )]);
            Exit::Wrong
        }
    }
}
