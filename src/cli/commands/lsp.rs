//! `watershed lsp`: the language server for editors.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::options::ResourceOptions;
use clap::Args;
use dedalus::diagnostic::{Diagnostic, codes};
use lsp::worker;
use lsp::worker::Worker;
use std::io::{BufReader, IsTerminal as _};
use watershed::Error;

/// The arguments of `watershed lsp`.
#[derive(Debug, Clone, Args)]
pub struct Arguments {
    /// Use standard input and output. This is the only mode, but some editors pass the flag
    #[arg(long, hide = true)]
    stdio: bool,
    /// Maximum memory for the analysis of a program, such as `3GiB` or `500M`
    #[arg(
        long,
        value_name = "BYTES",
        default_value = "1GiB",
        allow_hyphen_values = true,
        help_heading = "Limits"
    )]
    max_memory: String,
    /// Maximum time in seconds for the analysis of a program
    #[arg(
        long,
        value_name = "SECONDS",
        default_value = "20",
        allow_hyphen_values = true,
        help_heading = "Limits"
    )]
    timeout: String,
    /// Analyze one program from standard input. The server starts such a process for each analysis
    #[arg(long, hide = true)]
    pub(super) analyze: bool,
}

/// Runs `watershed lsp` until the editor ends the session.
#[expect(clippy::disallowed_methods, reason = "the editor reads standard output")]
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let Arguments { max_memory, timeout, analyze, .. } = arguments.clone();
    let resources =
        ResourceOptions { max_memory: Some(max_memory.clone()), timeout: Some(timeout.clone()) };
    resources.budget(session)?;
    if analyze {
        return Ok(worker::answer(&mut std::io::stdin())
            .map_or(Exit::Wrong, |text| session.print_exactly(&text, Exit::Yes)));
    }
    if std::io::stdin().is_terminal() {
        session.print_aside(
            "Editors start this command. It reads messages of the Language Server Protocol.\n",
        );
    }
    let served = std::env::current_exe().and_then(|executable| {
        let worker = Worker { executable, timeout, max_memory };
        lsp::server::serve(
            Box::new(BufReader::new(std::io::stdin())),
            &mut std::io::stdout(),
            worker,
        )
    });
    let failed =
        |error| Diagnostic::new(codes::CANNOT_WRITE, format!("cannot answer the editor: {error}"));
    Ok(if served.map_err(failed)? { Exit::Yes } else { Exit::No })
}
