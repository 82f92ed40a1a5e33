//! `watershed serve`: a local web page on which the user edits a program and steps through its
//! runs.
//!
//! The server starts a worker process, `watershed serve --answer`, for each request, so that the
//! limits on time and memory end only that request.

pub(super) mod answer;

use crate::commands::Exit;
use crate::session::limits::ResourceOptions;
use crate::session::{Session, quantity};
use clap::Args;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::syntax::load::{SourceInput, load};
use dedalus::syntax::ready_made::is_ready_made;
use questions::Error;
use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::net::{Ipv4Addr, TcpListener};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use web::page::EXAMPLE;
use web::server::WebServer;

/// The arguments of `watershed serve`.
#[derive(Debug, Clone, Args)]
pub struct ServeArguments {
    /// Program to open. The file is never modified [default: an example]
    #[arg(value_name = "FILE")]
    file: Option<OsString>,
    /// Allow the file to include files below this directory. Can be repeated
    #[arg(long, value_name = "DIR")]
    include: Vec<PathBuf>,
    /// Listen on this port of 127.0.0.1. With 0, the system chooses a free port
    #[arg(long, default_value_t = 3330)]
    port: u16,
    /// Print the address, but do not open a browser
    #[arg(long)]
    no_open: bool,
    /// Maximum memory for each request, such as `3GiB` or `500M`
    #[arg(
        long,
        value_name = "BYTES",
        default_value = "1GiB",
        allow_hyphen_values = true,
        help_heading = "Limits"
    )]
    max_memory: String,
    /// Maximum time in seconds for each request
    #[arg(
        long,
        value_name = "SECONDS",
        default_value = "20",
        allow_hyphen_values = true,
        help_heading = "Limits"
    )]
    timeout: String,
    /// Answer one request from standard input. The server starts such a process for each request
    #[arg(long, hide = true)]
    pub(super) answer: bool,
}

/// Runs `watershed serve` until a signal ends it.
pub(super) fn run(arguments: &ServeArguments, session: &mut Session) -> Result<Exit, Error> {
    let ServeArguments { max_memory, timeout, port, .. } = arguments;
    let resources =
        ResourceOptions { max_memory: Some(max_memory.clone()), timeout: Some(timeout.clone()) };
    let budget = resources.budget(session)?;
    let limit_options = [format!("--max-memory={max_memory}"), format!("--timeout={timeout}")];
    if arguments.answer {
        return Ok(answer::run(&limit_options, &budget, session));
    }

    let files = read_files(arguments)?;
    serve(arguments, &files, &limit_options, session).map_err(|error| {
        let message = format!("cannot serve on 127.0.0.1:{port}: {error}");
        let help = "use another port, or `--port 0` for any free port";
        Diagnostic::new(codes::CANNOT_SERVE, message).help(help).into()
    })
}

/// Returns the names and texts of the file and its includes. Syntax errors are accepted, because
/// the page shows them.
fn read_files(arguments: &ServeArguments) -> Result<Vec<(String, String)>, Error> {
    let Some(file) = &arguments.file else {
        return Ok(vec![("example.ded".to_string(), EXAMPLE.to_string())]);
    };
    let mut inputs = vec![SourceInput::from_argument(file)];
    inputs.extend(arguments.include.iter().cloned().map(SourceInput::Includes));
    let loaded = load(&inputs);

    // Ready-made files are built into the executable, so the page need not hold their text.
    let user_files = loaded.sources.files().filter(|(_, file)| !is_ready_made(&file.name));
    let texts: Vec<_> =
        user_files.map(|(_, file)| (file.name.clone(), file.text.to_string())).collect();
    if texts.is_empty() || loaded.has_unreadable_file() {
        return Err(Error::new(&loaded.sources, loaded.diagnostics));
    }
    Ok(texts)
}

#[expect(clippy::disallowed_methods, reason = "this only asks whether a person is watching")]
fn serve(
    arguments: &ServeArguments,
    files: &[(String, String)],
    limit_options: &[String],
    session: &mut Session,
) -> io::Result<Exit> {
    let worker_arguments = ["serve", "--answer", "--color=never"]
        .into_iter()
        .chain(limit_options.iter().map(String::as_str));
    let server = WebServer {
        start: serde_json::json!({ "files": files }).to_string(),
        executable: std::env::current_exe()?,
        arguments: worker_arguments.map(OsString::from).collect(),
        timeout: quantity::seconds(&arguments.timeout).unwrap_or_default(),
    };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, arguments.port))?;
    let address = format!("http://{}/", listener.local_addr()?);

    let exit = session.print(&format!("{address}\n"), Exit::Yes);
    if exit != Exit::Yes {
        return Ok(exit);
    }
    session.print_note("Open this address in your browser. Ctrl-C stops the server.\n");
    if !arguments.no_open && io::stdout().is_terminal() {
        open_browser(&address);
    }

    server.serve(&listener);
    Ok(Exit::Yes)
}

/// Tries to open a browser. If there is none, the user still has the printed address.
fn open_browser(address: &str) {
    let mut command = Command::new(match std::env::consts::OS {
        "macos" => "open",
        "windows" => "explorer",
        _ => "xdg-open",
    });
    command.arg(address).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let _ = std::thread::Builder::new().spawn(move || command.status());
}
