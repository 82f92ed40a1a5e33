//! The web server (docs/interface.md, *`serve`*).
//!
//! Any web site can make the user's browser send requests here. Two checks refuse them:
//!
//! - `Host` must name this machine. Otherwise, a site could point its own name at 127.0.0.1 (DNS
//!   rebinding).
//! - `Origin` must be this server. Only the page itself needs no `Origin`, so that links work. It
//!   contains no data.

use crate::connections::{Connection, Connections};
use crate::http::{Request, Response, is_awaited};
use crate::{page, worker};
use std::ffi::OsString;
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

/// The maximum number of processes that answer requests at one time. Further requests wait.
const WORKERS: usize = 4;

/// What the server answers with.
#[derive(Debug)]
pub struct Server {
    /// The JSON object with the program that the page starts with.
    pub start: String,
    /// The command that reads a request from standard input, and prints the answer as a JSON
    /// object.
    pub executable: PathBuf,
    /// The arguments of the command. They make it limit its own time and memory.
    pub arguments: Vec<OsString>,
    /// The time limit of the command.
    pub timeout: Duration,
}

impl Server {
    /// Serves requests until the process ends.
    pub fn serve(&self, listener: &TcpListener) {
        let policy = &page::policy();
        let workers = &[const { Mutex::new(()) }; WORKERS];
        let mut connections = Connections::default();
        thread::scope(|scope| {
            for stream in listener.incoming() {
                let Ok(stream) = stream else {
                    // The system may have no file descriptors left for now.
                    thread::sleep(Duration::from_millis(100));
                    continue;
                };
                let connection = connections.admit(stream);
                // If the system has no thread left, the connection closes without a response.
                let _ = thread::Builder::new().spawn_scoped(scope, move || {
                    let (Ok(response) | Err(response)) = self.respond(&connection, workers);
                    // The client may be gone.
                    let _ = response.send(&connection.stream, policy);
                });
            }
        });
    }

    fn respond(
        &self,
        connection: &Connection,
        workers: &[Mutex<()>],
    ) -> Result<Response, Response> {
        let stream = &connection.stream;
        let request = Request::read(stream)?;
        if !is_allowed(&request) {
            return Err(Response::refusal(
                "403 Forbidden",
                "watershed answers only its own page, at 127.0.0.1",
            ));
        }
        let found = |kind, body: &str| Ok(Response { status: "200 OK", kind, body: body.into() });
        match (request.method.as_str(), request.path.as_str()) {
            ("GET", "/") => found("text/html", &page::html()),
            ("POST", "/start") => found("application/json", &self.start),
            ("POST", "/ask") => {
                let body = request.body(stream)?;
                connection.while_busy(|| self.ask(&body, stream, workers))
            }
            _ => Err(Response::refusal("404 Not Found", "there is no such page")),
        }
    }

    fn ask(
        &self,
        request: &[u8],
        client: &TcpStream,
        workers: &[Mutex<()>],
    ) -> Result<Response, Response> {
        let _turn = loop {
            match workers.iter().find_map(|worker| worker.try_lock().ok()) {
                Some(turn) => break turn,
                None if is_awaited(client) => {}
                None => {
                    return Err(Response::refusal("400 Bad Request", "the request was canceled"));
                }
            }
        };
        let mut command = Command::new(&self.executable);
        command.args(&self.arguments);
        worker::answer(command, self.timeout, request, client).map_err(|error| {
            Response::refusal(
                "500 Internal Server Error",
                &format!("watershed ended without an answer: {error}"),
            )
        })
    }
}

/// Returns whether a request is for the page, or comes from the page. The port can be any, because
/// of SSH tunnels.
fn is_allowed(request: &Request) -> bool {
    let host = request.header("host").unwrap_or_default();
    let (name, port) = host.split_once(':').unwrap_or((&host, "80"));
    let is_local = ["127.0.0.1", "localhost"].contains(&name) && port.parse::<u16>().is_ok();
    is_local
        && request
            .header("origin")
            .map_or(request.method == "GET", |origin| origin == format!("http://{host}"))
}
