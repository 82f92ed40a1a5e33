//! `watershed serve`: a local web page on which the user edits a program and steps through its
//! runs.
//!
//! The server starts a worker process, `watershed serve --answer`, for each request, so that the
//! limits on time and memory end only that request.

pub(super) mod answer;

use crate::invocation::Invocation;
use crate::invocation::limits::WorkerLimitOptions;
use crate::invocation::options::{FaultArguments, ProgramOptions, ReadingOptions};
use clap::Args;
use serde_json::json;
use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::net::{Ipv4Addr, TcpListener};
use std::process::{Command, Stdio};
use watershed::Error;
use watershed::Exit;
use watershed::codes;
use watershed::syntax::diagnostic::Diagnostic;
use watershed::syntax::load::{SourceInput, load};
use watershed::syntax::ready_made::is_ready_made;
use web::page::EXAMPLE;
use web::server::WebServer;

/// The arguments of `watershed serve`.
#[derive(Debug, Clone, Args)]
pub struct ServeArguments {
    /// Files that make up the program to open, which are never modified [default: an example]
    #[arg(value_name = "FILE")]
    files: Vec<OsString>,
    /// Compare the facts of these relations instead of the declared outputs, such as `r,s`
    #[arg(long, value_name = "RELATIONS")]
    compare: Option<String>,
    #[command(flatten)]
    reading: ReadingOptions,
    /// Listen on this port of 127.0.0.1. With 0, the system chooses a free port
    #[arg(long, default_value_t = 3330)]
    port: u16,
    /// Print the address, but do not open a browser
    #[arg(long)]
    no_open: bool,
    /// Answer one request from standard input. The server starts such a process for each request
    #[arg(long, hide = true)]
    pub(super) answer: bool,
    #[command(flatten)]
    limits: WorkerLimitOptions,
    #[command(flatten)]
    faults: FaultArguments,
}

/// Runs `watershed serve` until a signal ends it.
pub(super) fn run(arguments: &ServeArguments, invocation: &mut Invocation) -> Result<Exit, Error> {
    let ServeArguments { port, limits, .. } = arguments;
    let limit_options = limits.arguments();
    if arguments.answer {
        invocation.limit(limits.limits());
        return Ok(answer::run(&limit_options, invocation));
    }

    let ServeArguments { files, compare, reading, faults, .. } = arguments.clone();
    let program = faults.apply(&ProgramOptions { files, compare, reading })?;
    let start = json!({
        "files": read_files(&program)?,
        "following": program.settings().names().get(1..).unwrap_or_default(),
        "options": page_options(arguments),
    });
    serve(arguments, start.to_string(), &limit_options, invocation).map_err(|error| {
        let message = format!("cannot serve on 127.0.0.1:{port}: {error}");
        let help = "use another port, or `--port 0` for any free port";
        Diagnostic::new(codes::CANNOT_SERVE, message).help(help).into()
    })
}

/// Returns the values with which the fields of the page start.
fn page_options(arguments: &ServeArguments) -> serde_json::Value {
    let ServeArguments { compare, reading, faults, .. } = arguments;
    json!({
        "const": reading.constants.join("\n"),
        "nodes": reading.nodes,
        "instance": reading.instance,
        "valuation": reading.valuation,
        "compare": compare,
        "network": reading.network.map(|order| order.name()),
        "delivery": reading.delivery,
        "drift": reading.drift.map(|steps| steps.to_string()),
        "omissions": faults.omissions,
        "crashes": faults.crashes,
        "restarts": faults.restarts,
        "duplications": faults.duplications,
        "disconnects": faults.disconnects,
        "faulty": faults.faulty,
    })
}

/// Returns the names and texts of the files and their includes. Syntax errors are accepted, because
/// the page shows them.
fn read_files(program: &ProgramOptions) -> Result<Vec<(String, String)>, Error> {
    if program.files.is_empty() {
        return Ok(vec![("example.ded".to_string(), EXAMPLE.to_string())]);
    }
    let mut inputs = program.settings().inputs;
    inputs.retain(|input| !matches!(input, SourceInput::Constant(_)));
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
    start: String,
    limit_options: &[String],
    invocation: &mut Invocation,
) -> io::Result<Exit> {
    let worker_arguments = ["serve", "--answer", "--color=never"]
        .into_iter()
        .chain(limit_options.iter().map(String::as_str));
    let server = WebServer {
        start,
        executable: std::env::current_exe()?,
        arguments: worker_arguments.map(OsString::from).collect(),
        timeout: arguments.limits.timeout,
    };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, arguments.port))?;
    let address = format!("http://{}/", listener.local_addr()?);

    let exit = invocation.session.print(&format!("{address}\n"), Exit::Yes);
    if exit != Exit::Yes {
        return Ok(exit);
    }
    invocation.session.note("Open this address in your browser. Ctrl-C stops the server.\n".into());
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
