//! `watershed lsp`: the language server for editors.

use crate::invocation::Invocation;
use crate::invocation::limits::WorkerLimitOptions;
use clap::Args;
use lsp::worker;
use lsp::worker::AnalysisWorker;
use std::io::{BufReader, IsTerminal as _};
use watershed::Error;
use watershed::Exit;
use watershed::codes;
use watershed::syntax::diagnostic::Diagnostic;

/// The arguments of `watershed lsp`.
#[derive(Debug, Clone, Args)]
pub struct LspArguments {
    /// Use standard input and output. This is the only mode, but some editors pass the flag
    #[arg(long, hide = true)]
    stdio: bool,
    /// Analyze one program from standard input. The server starts such a process for each analysis
    #[arg(long, hide = true)]
    pub(super) analyze: bool,
    #[command(flatten)]
    limits: WorkerLimitOptions,
}

/// Runs `watershed lsp` until the editor ends the session.
#[expect(clippy::disallowed_methods, reason = "the editor reads standard output")]
pub(super) fn run(arguments: &LspArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    if arguments.analyze {
        invocation.limit(arguments.limits.limits());
        let Ok(analysis) = worker::answer(&mut std::io::stdin()) else {
            return Ok(Exit::Invalid);
        };
        return Ok(invocation.session.print(&analysis, Exit::Yes));
    }

    if std::io::stdin().is_terminal() {
        invocation.session.note(
            "Editors start this command. It reads messages of the Language Server Protocol.\n"
                .into(),
        );
    }
    let io_error =
        |error| Diagnostic::new(codes::CANNOT_WRITE, format!("cannot answer the editor: {error}"));
    let executable = std::env::current_exe().map_err(io_error)?;
    let WorkerLimitOptions { max_memory, timeout } = arguments.limits;
    let worker = AnalysisWorker { executable, timeout, max_memory };
    let input = Box::new(BufReader::new(std::io::stdin()));
    let ended_cleanly =
        lsp::server::serve(input, &mut std::io::stdout(), worker).map_err(io_error)?;
    Ok(if ended_cleanly { Exit::Yes } else { Exit::No })
}
