//! Talks to the client. One thread reads messages, another analyzes programs, and this one answers.
//!
//! Requests that need the analysis of the current texts wait for it, and a check is answered when
//! it ends. All others are answered at once.

use crate::capabilities::ClientCapabilities;
use crate::check::{self, CheckPage};
use crate::document::TextDocument;
use crate::program::{AnalysisJob, Documents, WorkspaceAnalysis, analyze};
use crate::requests::{CHECK, RequestContext, RequestResult, to_json, unsupported};
use crate::text::file_name;
use crate::worker::AnalysisWorker;
use crate::{diagnostics, framing};
use lsp_server::{ErrorCode, Message, Notification, Request, RequestId, Response};
use lsp_types::{Diagnostic, DidChangeTextDocumentParams, DidOpenTextDocumentParams};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{BufRead, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle};
use watershed::syntax::escape;
use watershed::syntax::ready_made::is_ready_made;

/// The protocol's `MessageType.Error`.
const ERROR_MESSAGE: u8 = 1;

/// The protocol's `MessageType.Info`.
const INFO_MESSAGE: u8 = 3;

/// What the server waits for.
enum Event {
    Message(Message),
    /// The client closed the connection.
    Closed,
    Analyzed(WorkspaceAnalysis),
    Checked(RequestId, Result<CheckPage, String>),
}

/// Why the programs must be analyzed again.
#[derive(PartialEq)]
enum Changed {
    OpenFiles,
    Disk,
}

/// A thread that waits for `watershed check`.
struct RunningCheck {
    canceled: Arc<AtomicBool>,
    thread: JoinHandle<()>,
}

struct Server<W> {
    output: W,
    /// The `watershed` command.
    executable: PathBuf,
    client: ClientCapabilities,
    documents: Documents,
    /// The number of changes that the client has reported, to open files or on disk.
    revision: u64,
    jobs: Sender<AnalysisJob>,
    analyzed: WorkspaceAnalysis,
    /// Requests that wait for the analysis of the current texts.
    waiting: Vec<Request>,
    /// The diagnostics that the client shows, by URI.
    published: BTreeMap<String, Vec<Diagnostic>>,
    /// The checks that are running, by the request that started them.
    checks: BTreeMap<RequestId, RunningCheck>,
    events: Sender<Event>,
    /// The number of requests that were sent to the client.
    sent_requests: i32,
}

/// Serves a client until it ends the session. Returns whether it did so as the protocol demands.
///
/// `worker` analyzes the programs. Its command also runs checks. The streams are trait objects,
/// because a generic server would be compiled in the crate of the command line, which releases do
/// not optimize.
///
/// # Errors
/// Returns an error if writing to the client fails.
pub fn serve(
    input: Box<dyn BufRead + Send>,
    mut output: &mut dyn Write,
    worker: AnalysisWorker,
) -> std::io::Result<bool> {
    let (events, received) = channel();
    let sender = events.clone();
    thread::spawn(move || read_messages(input, &sender));
    let Some(parameters) = initialize(&received, &mut output)? else { return Ok(false) };

    let (jobs, pending_jobs) = channel();
    let sender = events.clone();
    let folders = folders(&parameters);
    let executable = worker.executable.clone();
    thread::spawn(move || {
        analyze(&pending_jobs, &folders, &worker, |analyzed| {
            post(&sender, Event::Analyzed(analyzed))
        })
    });

    let mut server = Server {
        output,
        executable,
        client: ClientCapabilities::new(&parameters),
        documents: Documents::new(),
        revision: 0,
        jobs,
        analyzed: WorkspaceAnalysis::default(),
        waiting: Vec::new(),
        published: BTreeMap::new(),
        checks: BTreeMap::new(),
        events,
        sent_requests: 0,
    };
    let is_orderly = server.run(&received);

    for check in std::mem::take(&mut server.checks).into_values() {
        check.canceled.store(true, Ordering::Relaxed);
        // A check that panicked has ended, too.
        let _ = check.thread.join();
    }
    is_orderly
}

/// Reads messages until the client closes the connection. Messages that are not valid are skipped.
fn read_messages(mut input: impl BufRead, events: &Sender<Event>) {
    while let Ok(body) = framing::read_body(&mut input) {
        let Some(message) = framing::parse(&body) else { continue };
        if events.send(Event::Message(message)).is_err() {
            return;
        }
    }
    post(events, Event::Closed);
}

/// Sends an event to the server, unless the server has already ended.
fn post(events: &Sender<Event>, event: Event) {
    let _ = events.send(event);
}

/// Waits for the request `initialize`, answers it and returns its parameters. Returns `None` if the
/// session ends first.
fn initialize(
    received: &Receiver<Event>,
    output: &mut impl Write,
) -> std::io::Result<Option<Value>> {
    while let Ok(event) = received.recv() {
        match event {
            Event::Message(Message::Request(request)) if request.method == "initialize" => {
                let answer = json!({
                    "capabilities": ClientCapabilities::new(&request.params).offer(),
                    "serverInfo": { "name": "watershed", "version": env!("CARGO_PKG_VERSION") },
                });
                Message::from(Response::new_ok(request.id, answer)).write(output)?;
                return Ok(Some(request.params));
            }
            Event::Message(Message::Request(request)) => {
                let message = "the first request must be `initialize`".to_string();
                let code = ErrorCode::ServerNotInitialized as i32;
                Message::from(Response::new_err(request.id, code, message)).write(output)?;
            }
            Event::Message(Message::Notification(notification))
                if notification.method == "exit" =>
            {
                return Ok(None);
            }
            Event::Closed => return Ok(None),
            _ => {}
        }
    }
    Ok(None)
}

/// Returns the folders that are open in the editor.
fn folders(parameters: &Value) -> Vec<String> {
    let folders = parameters.get("workspaceFolders").and_then(Value::as_array);
    let uris = folders.into_iter().flatten().filter_map(|folder| folder["uri"].as_str());
    uris.chain(parameters["rootUri"].as_str()).map(file_name).collect()
}

impl<W: Write> Server<W> {
    /// Handles events until the session ends. Returns whether it ended with `shutdown` and `exit`.
    fn run(&mut self, received: &Receiver<Event>) -> std::io::Result<bool> {
        let mut is_shut_down = false;
        while let Ok(event) = received.recv() {
            match event {
                Event::Message(Message::Request(request)) if is_shut_down => {
                    let message = "the server has been shut down".to_string();
                    self.answer(request.id, Err((ErrorCode::InvalidRequest, message)))?;
                }
                Event::Message(Message::Request(request)) if request.method == "shutdown" => {
                    is_shut_down = true;
                    self.answer(request.id, Ok(to_json(&())))?;
                }
                Event::Message(Message::Request(request)) => self.handle_request(request)?,
                Event::Message(Message::Notification(notification))
                    if notification.method == "exit" =>
                {
                    return Ok(is_shut_down);
                }
                Event::Message(Message::Notification(notification)) => {
                    self.handle_notification(notification)?
                }
                Event::Message(Message::Response(_)) => {}
                Event::Closed => return Ok(false),
                Event::Analyzed(analyzed) => self.finish_analysis(analyzed)?,
                Event::Checked(id, answer) => self.finish_check(id, answer)?,
            }
        }
        Ok(false)
    }

    fn answer(&mut self, id: RequestId, answer: RequestResult) -> std::io::Result<()> {
        match answer {
            // `Response` would copy the answer several times, and answers can be long.
            Ok(result) => {
                let text =
                    format!(r#"{{"jsonrpc":"2.0","id":{},"result":{result}}}"#, to_json(&id));
                write!(self.output, "Content-Length: {}\r\n\r\n{text}", text.len())?;
                self.output.flush()
            }
            Err((code, message)) => {
                Message::from(Response::new_err(id, code as i32, message)).write(&mut self.output)
            }
        }
    }

    fn notify(&mut self, method: &str, parameters: Value) -> std::io::Result<()> {
        Message::from(Notification::new(method.to_string(), parameters)).write(&mut self.output)
    }

    // Notifications.

    fn handle_notification(&mut self, notification: Notification) -> std::io::Result<()> {
        let Notification { method, params } = notification;
        let name = file_name(document_uri(&params));
        match method.as_str() {
            "textDocument/didOpen" => match serde_json::from_value(params) {
                Ok(params) => self.open_document(params),
                Err(_) => self.lose_document(&name)?,
            },
            "textDocument/didChange" => {
                self.fail_waiting_requests(&name)?;
                match serde_json::from_value(params) {
                    Ok(params) => self.change_document(params),
                    Err(_) => self.lose_document(&name)?,
                }
            }
            "textDocument/didClose" => self.close_document(&name),
            "textDocument/didSave" | "workspace/didChangeWatchedFiles" => {
                self.revision += 1;
                self.start_analysis(Changed::Disk);
            }
            "$/cancelRequest" => {
                if let Ok(id) = serde_json::from_value(params["id"].clone()) {
                    self.cancel(id)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn open_document(&mut self, params: DidOpenTextDocumentParams) {
        self.revision += 1;
        let opened = params.text_document;
        let name = file_name(opened.uri.as_ref());
        let document =
            TextDocument::opened(&name, opened.uri.to_string(), self.revision, opened.text);
        self.documents.insert(name, Arc::new(document));
        self.start_analysis(Changed::OpenFiles);
    }

    fn change_document(&mut self, params: DidChangeTextDocumentParams) {
        let uri = &params.text_document.text_document_identifier.uri;
        let Some(document) = self.documents.get_mut(&file_name(uri.as_ref())) else { return };
        self.revision += 1;
        *document =
            Arc::new(document.changed(self.client.encoding, params.content_changes, self.revision));
        self.start_analysis(Changed::OpenFiles);
    }

    fn close_document(&mut self, name: &str) {
        self.revision += 1;
        self.documents.remove(name);
        self.start_analysis(Changed::OpenFiles);
    }

    /// Forgets a file whose text the server no longer knows. Edits for an older text would damage
    /// it.
    fn lose_document(&mut self, name: &str) -> std::io::Result<()> {
        self.close_document(name);
        let message = format!(
            "watershed cannot read the editor's text of `{}`. Close the file and open it again",
            escape::line(name)
        );
        self.notify("window/showMessage", json!({ "type": ERROR_MESSAGE, "message": message }))
    }

    /// Fails the waiting requests about a file that changes, since their positions are about the
    /// old text. The protocol lets a client ask again.
    fn fail_waiting_requests(&mut self, name: &str) -> std::io::Result<()> {
        let is_outdated = |request: &mut Request| file_name(document_uri(&request.params)) == name;
        for request in Vec::from_iter(self.waiting.extract_if(.., is_outdated)) {
            let message = "the document has changed since this request".to_string();
            self.answer(request.id, Err((ErrorCode::ContentModified, message)))?;
        }
        Ok(())
    }

    fn cancel(&mut self, id: RequestId) -> std::io::Result<()> {
        if let Some(check) = self.checks.get(&id) {
            check.canceled.store(true, Ordering::Relaxed);
        }
        if let Some(index) = self.waiting.iter().position(|request| request.id == id) {
            self.waiting.remove(index);
            let message = "canceled by the client".to_string();
            self.answer(id, Err((ErrorCode::RequestCanceled, message)))?;
        }
        Ok(())
    }

    fn start_analysis(&mut self, changed: Changed) {
        let disk_changed = changed == Changed::Disk;
        let job = AnalysisJob {
            revision: self.revision,
            documents: self.documents.clone(),
            disk_changed,
        };
        // The analysis thread runs for as long as the server does.
        let _ = self.jobs.send(job);
    }

    fn finish_analysis(&mut self, analyzed: WorkspaceAnalysis) -> std::io::Result<()> {
        self.analyzed = analyzed;
        self.publish_diagnostics()?;
        // Requests wait again if the texts have changed since.
        for request in std::mem::take(&mut self.waiting) {
            self.handle_request(request)?;
        }
        Ok(())
    }

    /// Sends the diagnostics of each file for which they have changed.
    fn publish_diagnostics(&mut self) -> std::io::Result<()> {
        // An empty list clears the diagnostics of a file that no longer belongs to any program.
        let mut by_uri: BTreeMap<String, Vec<Diagnostic>> =
            self.published.keys().map(|uri| (uri.clone(), Vec::new())).collect();
        for program in self.analyzed.programs.values() {
            for (uri, diagnostics) in diagnostics::by_file(program, self.client.encoding) {
                // Several programs may include a file.
                let merged = by_uri.entry(uri).or_default();
                for mut diagnostic in diagnostics {
                    if !self.client.has_related_information {
                        diagnostic.related_information = None;
                    }
                    if !merged.contains(&diagnostic) {
                        merged.push(diagnostic);
                    }
                }
            }
        }

        for (uri, diagnostics) in &by_uri {
            if self.published.get(uri) != Some(diagnostics) {
                let parameters = json!({ "uri": uri, "diagnostics": diagnostics });
                self.notify("textDocument/publishDiagnostics", parameters)?;
            }
        }
        self.published = by_uri;
        Ok(())
    }

    // Requests.

    fn handle_request(&mut self, request: Request) -> std::io::Result<()> {
        let needs_analysis =
            ["textDocument/hover", "textDocument/codeAction"].contains(&request.method.as_str());
        let name = file_name(document_uri(&request.params));
        let document = self.documents.get(&name);
        let is_newly_opened = document.is_some() && !self.analyzed.roots.contains_key(&name);
        let is_outdated = self.analyzed.revision < self.revision;
        // Any request about a newly opened file waits, because its program is not known yet.
        if is_newly_opened || (needs_analysis && is_outdated) {
            // Use the wait to parse the text, which the answer will need.
            if let Some(document) = document {
                document.syntax();
            }
            self.waiting.push(request);
            return Ok(());
        }
        if request.method == "workspace/executeCommand" {
            return self.start_check(request);
        }

        let Request { id, method, params } = request;
        let answer =
            catch_unwind(AssertUnwindSafe(|| self.answer_about_file(&method, &name, &params)));
        let internal =
            || Err((ErrorCode::InternalError, "internal error in watershed".to_string()));
        self.answer(id, answer.unwrap_or_else(|_| internal()))
    }

    /// Returns the current texts of the program to which a file belongs, starting with its root.
    fn files(&self, name: &str) -> Vec<Arc<TextDocument>> {
        let files =
            self.analyzed.program(name).map(|program| program.files.as_slice()).unwrap_or_default();
        // The editor can neither open nor change the ready-made files, which are built into the
        // binary. They come last.
        let editable_count = files.partition_point(|file| !is_ready_made(&file.file().name));
        let current = |file: &Arc<TextDocument>| {
            self.documents.get(&file.file().name).unwrap_or(file).clone()
        };
        let mut files: Vec<Arc<TextDocument>> =
            files[..editable_count].iter().map(current).collect();
        if !files.iter().any(|file| file.file().name == name) {
            files.extend(self.documents.get(name).cloned());
        }
        files
    }

    fn answer_about_file(&self, method: &str, name: &str, params: &Value) -> RequestResult {
        if !method.starts_with("textDocument/") {
            return Err(unsupported(method));
        }
        let Some(document) = self.documents.get(name) else {
            return Err((ErrorCode::InvalidParams, format!("`{name}` is not open")));
        };
        let context = RequestContext {
            document,
            files: &self.files(name),
            program: self.analyzed.program(name).map(Arc::as_ref),
            client: self.client,
        };
        context.answer(method, params)
    }

    // Checks.

    /// Starts a check. It is answered when the check ends.
    fn start_check(&mut self, request: Request) -> std::io::Result<()> {
        let name = request.params.pointer("/arguments/0").and_then(Value::as_str).map(file_name);
        let files = name.map(|name| self.files(&name)).unwrap_or_default();
        if request.params["command"] != CHECK || files.is_empty() {
            let message = format!("the only command is `{CHECK}`, with the URI of an open file");
            return self.answer(request.id, Err((ErrorCode::InvalidParams, message)));
        }

        let canceled = Arc::new(AtomicBool::new(false));
        let thread = thread::spawn({
            let events = self.events.clone();
            let executable = self.executable.clone();
            let id = request.id.clone();
            let canceled = canceled.clone();
            move || post(&events, Event::Checked(id, check::check(&executable, &files, &canceled)))
        });
        self.checks.insert(request.id, RunningCheck { canceled, thread });
        Ok(())
    }

    /// Opens the answer page, and answers the request that started the check.
    fn finish_check(
        &mut self,
        id: RequestId,
        answer: Result<CheckPage, String>,
    ) -> std::io::Result<()> {
        let canceled =
            self.checks.remove(&id).is_some_and(|check| check.canceled.load(Ordering::Relaxed));
        let code = if canceled { ErrorCode::RequestCanceled } else { ErrorCode::RequestFailed };
        let CheckPage { verdict, page } = match answer {
            Ok(answer) => answer,
            Err(message) => return self.answer(id, Err((code, message))),
        };

        let page = page.display().to_string();
        let uri = escape::uri(&page);
        let message = if self.client.shows_documents {
            verdict.clone()
        } else {
            format!("{verdict}. The answer is in {page}")
        };
        self.notify("window/showMessage", json!({ "type": INFO_MESSAGE, "message": message }))?;
        if self.client.shows_documents {
            self.sent_requests += 1;
            let parameters = json!({ "uri": uri, "external": true });
            let request = Request::new(
                self.sent_requests.into(),
                "window/showDocument".to_string(),
                parameters,
            );
            Message::from(request).write(&mut self.output)?;
        }
        self.answer(id, Ok(to_json(&json!({ "verdict": verdict, "page": uri }))))
    }
}

/// Returns the URI of the document that a message is about, or an empty string.
fn document_uri(params: &Value) -> &str {
    params.pointer("/textDocument/uri").and_then(Value::as_str).unwrap_or_default()
}
