//! `watershed lsp`: the language server for editors.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::limits::ResourceOptions;
use clap::Args;
use dedalus::diagnostic::{Diagnostic, codes};
use lsp::worker;
use lsp::worker::AnalysisWorker;
use questions::Error;
use std::io::{BufReader, IsTerminal as _};

/// The arguments of `watershed lsp`.
#[derive(Debug, Clone, Args)]
pub struct LspArguments {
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
pub(super) fn run(arguments: &LspArguments, session: &mut Session) -> Result<Exit, Error> {
    let LspArguments { max_memory, timeout, analyze, .. } = arguments.clone();
    let resources =
        ResourceOptions { max_memory: Some(max_memory.clone()), timeout: Some(timeout.clone()) };
    // Without `--analyze`, no watchdog runs, so this only validates the limits.
    resources.enforce(session)?;

    if analyze {
        let Ok(analysis) = worker::answer(&mut std::io::stdin()) else {
            return Ok(Exit::Invalid);
        };
        return Ok(session.print_verbatim(&analysis, Exit::Yes));
    }

    if std::io::stdin().is_terminal() {
        session.print_note(
            "Editors start this command. It reads messages of the Language Server Protocol.\n",
        );
    }
    let io_error =
        |error| Diagnostic::new(codes::CANNOT_WRITE, format!("cannot answer the editor: {error}"));
    let executable = std::env::current_exe().map_err(io_error)?;
    let worker = AnalysisWorker { executable, timeout, max_memory };
    let input = Box::new(BufReader::new(std::io::stdin()));
    let ended_cleanly =
        lsp::server::serve(input, &mut std::io::stdout(), worker).map_err(io_error)?;
    Ok(if ended_cleanly { Exit::Yes } else { Exit::No })
}
