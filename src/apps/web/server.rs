//! The web server (docs/interface.md, *`serve`*).
//!
//! Any web site can make the user's browser send requests here. Two checks refuse them:
//!
//! - `Host` must name this machine. Otherwise, a site could point its own name at 127.0.0.1 (DNS
//!   rebinding).
//! - `Origin` must be this server. Only the page itself needs no `Origin`, so that links work. It
//!   contains no data.

use crate::connections::{Connection, Connections};
use crate::http::{HttpRequest, HttpResponse, POLL_INTERVAL, hangs_up_within};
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

/// The configuration of the web server.
#[derive(Debug)]
pub struct WebServer {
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

impl WebServer {
    /// Serves requests until the process ends.
    pub fn serve(&self, listener: &TcpListener) {
        let policy = &page::policy();
        // A semaphore: each running process holds one of these locks.
        let slots = &[const { Mutex::new(()) }; WORKERS];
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
                    let (Ok(response) | Err(response)) = self.respond(&connection, slots);
                    // The client may be gone.
                    let _ = response.send(&connection.stream, policy);
                });
            }
        });
    }

    /// Reads and routes a request. An error is a response too, so that `?` can refuse early.
    fn respond(
        &self,
        connection: &Connection,
        slots: &[Mutex<()>],
    ) -> Result<HttpResponse, HttpResponse> {
        let stream = &connection.stream;
        let request = HttpRequest::read(stream)?;
        if !is_allowed(&request) {
            return Err(HttpResponse::refusal(
                "403 Forbidden",
                "watershed answers only its own page, at 127.0.0.1",
            ));
        }

        match (request.method.as_str(), request.path.as_str()) {
            ("GET", "/") => Ok(HttpResponse::ok("text/html", page::html())),
            ("HEAD", "/") => Ok(HttpResponse::ok("text/html", page::html()).head_only()),
            ("POST", "/start") => Ok(HttpResponse::ok("application/json", self.start.as_str())),
            ("POST", "/ask") => {
                let body = request.body(stream)?;
                connection.while_busy(|| self.ask(&body, stream, slots))
            }
            _ => Err(HttpResponse::refusal("404 Not Found", "there is no such page")),
        }
    }

    /// Waits for a free slot, and has a new process answer the request.
    fn ask(
        &self,
        request: &[u8],
        client: &TcpStream,
        slots: &[Mutex<()>],
    ) -> Result<HttpResponse, HttpResponse> {
        let _slot = loop {
            if let Some(slot) = slots.iter().find_map(|slot| slot.try_lock().ok()) {
                break slot;
            }
            if hangs_up_within(client, POLL_INTERVAL) {
                return Err(HttpResponse::refusal("400 Bad Request", "the request was canceled"));
            }
        };

        let mut command = Command::new(&self.executable);
        command.args(&self.arguments);
        worker::answer(command, self.timeout, request, client).map_err(|error| {
            HttpResponse::refusal(
                "500 Internal Server Error",
                &format!("watershed ended without an answer: {error}"),
            )
        })
    }
}

/// The names of this machine that no other site can have.
const LOCAL_HOSTS: [&str; 3] = ["127.0.0.1", "[::1]", "localhost"];

/// Returns whether a request is for the page, or comes from the page. Any port is accepted, because
/// an SSH tunnel may change it.
fn is_allowed(request: &HttpRequest) -> bool {
    let host = request.header("host").unwrap_or_default();
    let is_port = |text: &str| text.strip_prefix(':').is_some_and(|it| it.parse::<u16>().is_ok());
    let mut suffixes = LOCAL_HOSTS.iter().filter_map(|name| host.strip_prefix(name));
    let is_local = suffixes.any(|suffix| suffix.is_empty() || is_port(suffix));
    let has_valid_origin = match request.header("origin") {
        Some(origin) => origin == format!("http://{host}"),
        None => matches!(request.method.as_str(), "GET" | "HEAD"),
    };
    is_local && has_valid_origin
}
