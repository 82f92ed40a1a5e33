//! Talks to the client. One thread reads messages, another analyzes programs, and this one answers.
//!
//! Requests that need the analysis of the current texts wait for it. All others are answered at
//! once.

use crate::check::{self, Answer};
use crate::document::Document;
use crate::names::{Kind, Occurrence, Role};
use crate::navigation::{Name, locations};
use crate::program::{Analyzed, Documents, Job, analyze};
use crate::text::{Encoding, file_name};
use crate::worker::Worker;
use crate::{completion, diagnostics, framing, hover};
use dedalus::escape;
use dedalus::syntax::load::{Input, load_alone};
use dedalus::syntax::ready_made::is_ready_made;
use lsp_server::{ErrorCode, Message, Notification, Request, RequestId, Response};
use lsp_types::{
    CodeActionParams, Diagnostic, DidChangeTextDocumentParams, DidOpenTextDocumentParams, Position,
    Range, RenameParams, SymbolKind, TextDocumentPositionParams, TextEdit,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle};

/// The command of the code lens and of the source action.
const CHECK: &str = "watershed.check";

/// What the server waits for.
enum Event {
    Message(Message),
    /// The client closed the connection.
    Closed,
    Analyzed(Analyzed),
    Checked(RequestId, Result<Answer, String>),
}

/// An answer as JSON, or an error code with a message.
type Answered = Result<String, (ErrorCode, String)>;

struct Server<W> {
    output: W,
    /// The `watershed` command.
    executable: PathBuf,
    encoding: Encoding,
    /// Whether the client can open a document (`window/showDocument`).
    shows_documents: bool,
    documents: Documents,
    /// The number of changes to the open files.
    revision: u64,
    jobs: Sender<Job>,
    analyzed: Analyzed,
    /// Requests that wait for the analysis of the current texts.
    waiting: Vec<Request>,
    /// The diagnostics that the client shows, by URI.
    published: BTreeMap<String, Vec<Diagnostic>>,
    /// The checks that are running, each with its switch to cancel it.
    checks: BTreeMap<RequestId, (Arc<AtomicBool>, JoinHandle<()>)>,
    events: Sender<Event>,
    /// The number of requests that were sent to the client.
    requests: i32,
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
    worker: Worker,
) -> std::io::Result<bool> {
    let (events, received) = channel();
    let sender = events.clone();
    thread::spawn(move || read(input, &sender));
    let Some(parameters) = initialize(&received, &mut output)? else { return Ok(false) };
    let is_set = |pointer: &str| parameters.pointer(pointer) == Some(&Value::Bool(true));
    let (jobs, work) = channel();
    let (sender, folders, executable) =
        (events.clone(), folders(&parameters), worker.executable.clone());
    thread::spawn(move || {
        analyze(&work, &folders, &worker, |analyzed| drop(sender.send(Event::Analyzed(analyzed))))
    });
    let mut server = Server {
        output,
        executable,
        encoding: encoding(&parameters),
        shows_documents: is_set("/capabilities/window/showDocument/support"),
        documents: Documents::new(),
        revision: 0,
        jobs,
        analyzed: Analyzed::default(),
        waiting: Vec::new(),
        published: BTreeMap::new(),
        checks: BTreeMap::new(),
        events,
        requests: 0,
    };
    let is_orderly = server.run(&received);
    for (canceled, check) in std::mem::take(&mut server.checks).into_values() {
        canceled.store(true, Ordering::Relaxed);
        // A check that panicked has ended, too.
        let _ = check.join();
    }
    is_orderly
}

/// Reads messages until the client closes the connection. Messages that are not valid are skipped.
fn read(mut input: impl BufRead, events: &Sender<Event>) {
    while let Ok(body) = framing::read_body(&mut input) {
        if let Ok(message) = serde_json::from_slice(&body)
            && events.send(Event::Message(message)).is_err()
        {
            return;
        }
    }
    // The server may have ended already.
    let _ = events.send(Event::Closed);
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
                    "capabilities": capabilities(encoding(&request.params)),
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

fn capabilities(encoding: Encoding) -> Value {
    json!({
        "positionEncoding": encoding.name(),
        "textDocumentSync": { "openClose": true, "change": 2, "save": true },
        "hoverProvider": true,
        "definitionProvider": true,
        "referencesProvider": true,
        "documentHighlightProvider": true,
        "documentSymbolProvider": true,
        "renameProvider": { "prepareProvider": true },
        "completionProvider": { "triggerCharacters": ["@", "(", "#"] },
        "documentFormattingProvider": true,
        "codeActionProvider": { "codeActionKinds": ["quickfix", "source"] },
        "codeLensProvider": {},
        "executeCommandProvider": { "commands": [CHECK] },
    })
}

/// Returns bytes if the client supports them, because they need no conversion.
fn encoding(parameters: &Value) -> Encoding {
    let supported =
        parameters.pointer("/capabilities/general/positionEncodings").and_then(Value::as_array);
    let has_bytes =
        supported.is_some_and(|names| names.iter().any(|name| name == Encoding::Utf8.name()));
    if has_bytes { Encoding::Utf8 } else { Encoding::Utf16 }
}

/// Returns the folders that are open in the editor.
fn folders(parameters: &Value) -> Vec<String> {
    let folders = parameters.get("workspaceFolders").and_then(Value::as_array);
    let uris = folders.into_iter().flatten().filter_map(|folder| folder["uri"].as_str());
    uris.chain(parameters["rootUri"].as_str()).map(file_name).collect()
}

impl<W: Write> Server<W> {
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
                    self.answer(request.id, Ok(written(&())))?;
                }
                Event::Message(Message::Request(request)) => self.request(request)?,
                Event::Message(Message::Notification(notification))
                    if notification.method == "exit" =>
                {
                    return Ok(is_shut_down);
                }
                Event::Message(Message::Notification(notification)) => {
                    self.notification(notification)?
                }
                Event::Message(Message::Response(_)) => {}
                Event::Closed => return Ok(false),
                Event::Analyzed(analyzed) => self.analyzed(analyzed)?,
                Event::Checked(id, answer) => self.checked(id, answer)?,
            }
        }
        Ok(false)
    }

    fn answer(&mut self, id: RequestId, answer: Answered) -> std::io::Result<()> {
        match answer {
            // `Response` would copy the answer several times, and answers can be long.
            Ok(result) => {
                let text =
                    format!(r#"{{"jsonrpc":"2.0","id":{},"result":{result}}}"#, written(&id));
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

    fn notification(&mut self, notification: Notification) -> std::io::Result<()> {
        let Notification { method, params } = notification;
        match method.as_str() {
            "textDocument/didOpen" => {
                let Ok(DidOpenTextDocumentParams { text_document }) =
                    serde_json::from_value(params)
                else {
                    return Ok(());
                };
                self.revision += 1;
                let name = file_name(text_document.uri.as_ref());
                let document = Document::new(
                    &name,
                    text_document.uri.to_string(),
                    self.revision,
                    text_document.text,
                );
                self.documents.insert(name, Arc::new(document));
                self.start_analysis(false);
            }
            "textDocument/didChange" => {
                let Ok(change) = serde_json::from_value::<DidChangeTextDocumentParams>(params)
                else {
                    return Ok(());
                };
                let uri = &change.text_document.text_document_identifier.uri;
                let Some(document) = self.documents.get_mut(&file_name(uri.as_ref())) else {
                    return Ok(());
                };
                self.revision += 1;
                *document = Arc::new(document.changed(
                    self.encoding,
                    change.content_changes,
                    self.revision,
                ));
                self.start_analysis(false);
            }
            "textDocument/didClose" => {
                self.revision += 1;
                self.documents.remove(&file_name(uri(&params)));
                self.start_analysis(false);
            }
            "textDocument/didSave" | "workspace/didChangeWatchedFiles" => {
                self.revision += 1;
                self.start_analysis(true);
            }
            "$/cancelRequest" => {
                let Ok(id) = serde_json::from_value::<RequestId>(params["id"].clone()) else {
                    return Ok(());
                };
                if let Some((canceled, _)) = self.checks.get(&id) {
                    canceled.store(true, Ordering::Relaxed);
                }
                if let Some(at) = self.waiting.iter().position(|request| request.id == id) {
                    self.waiting.remove(at);
                    self.answer(
                        id,
                        Err((ErrorCode::RequestCanceled, "canceled by the client".to_string())),
                    )?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn start_analysis(&mut self, refresh: bool) {
        let job = Job { revision: self.revision, documents: self.documents.clone(), refresh };
        // The thread ends only with this one.
        let _ = self.jobs.send(job);
    }

    fn analyzed(&mut self, analyzed: Analyzed) -> std::io::Result<()> {
        self.analyzed = analyzed;
        let mut found: BTreeMap<String, Vec<Diagnostic>> = BTreeMap::new();
        for program in self.analyzed.programs.values() {
            for (uri, diagnostics) in diagnostics::by_file(program, self.encoding) {
                let all = found.entry(uri).or_default();
                // Several programs may include a file.
                diagnostics.into_iter().for_each(|one| {
                    if !all.contains(&one) {
                        all.push(one)
                    }
                });
            }
        }
        let gone = self
            .published
            .keys()
            .filter(|uri| !found.contains_key(*uri))
            .cloned()
            .collect::<Vec<_>>();
        found.extend(gone.into_iter().map(|uri| (uri, Vec::new())));
        for (uri, diagnostics) in &found {
            if self.published.get(uri) != Some(diagnostics) {
                self.notify(
                    "textDocument/publishDiagnostics",
                    json!({ "uri": uri, "diagnostics": diagnostics }),
                )?;
            }
        }
        self.published = found;
        // Requests wait again if the texts have changed since.
        std::mem::take(&mut self.waiting).into_iter().try_for_each(|request| self.request(request))
    }

    // Requests.

    fn request(&mut self, request: Request) -> std::io::Result<()> {
        let needs_analysis =
            ["textDocument/hover", "textDocument/codeAction"].contains(&request.method.as_str());
        let name = file_name(uri(&request.params));
        let is_known =
            self.analyzed.roots.contains_key(&name) || !self.documents.contains_key(&name);
        if !is_known || needs_analysis && self.analyzed.revision < self.revision {
            // The text is parsed meanwhile.
            self.documents.get(&name).map(|document| document.syntax());
            self.waiting.push(request);
            return Ok(());
        }
        if request.method == "workspace/executeCommand" {
            return self.execute(request);
        }
        let Request { id, method, params } = request;
        let answer = catch_unwind(AssertUnwindSafe(|| self.result(&method, &name, params)));
        let internal =
            || Err((ErrorCode::InternalError, "internal error in watershed".to_string()));
        self.answer(id, answer.unwrap_or_else(|_| internal()))
    }

    /// Returns the current texts of the program to which a file belongs, the first file first.
    fn files(&self, name: &str) -> Vec<Arc<Document>> {
        let files =
            self.analyzed.program(name).map(|program| program.files.as_slice()).unwrap_or_default();
        // The editor can neither open nor change the ready-made files, which come last.
        let files = &files[..files.partition_point(|file| !is_ready_made(&file.file().name))];
        let current =
            |file: &Arc<Document>| self.documents.get(&file.file().name).unwrap_or(file).clone();
        let mut files: Vec<Arc<Document>> = files.iter().map(current).collect();
        if !files.iter().any(|file| file.file().name == name) {
            files.extend(self.documents.get(name).cloned());
        }
        files
    }

    fn result(&self, method: &str, name: &str, params: Value) -> Answered {
        let encoding = self.encoding;
        let Some(document) = self.documents.get(name) else {
            let (code, message) = match method.starts_with("textDocument/") {
                true => (ErrorCode::InvalidParams, format!("`{name}` is not open")),
                false => (ErrorCode::MethodNotFound, format!("`{method}` is not supported")),
            };
            return Err((code, message));
        };
        let text = document.file();
        let files = self.files(name);
        let at = |params: &Value| -> Result<Position, (ErrorCode, String)> {
            Ok(parsed::<TextDocumentPositionParams>(params.clone())?.position)
        };
        let name_at = |position| {
            let occurrence = document.name_at(encoding, position)?;
            Some(Name { files: &files, document, occurrence })
        };
        Ok(match method {
            "textDocument/hover" => {
                let position = at(&params)?;
                let shown = match name_at(position) {
                    Some(found) => (self.analyzed.program(name)).and_then(|program| {
                        Some((found.occurrence.bytes.clone(), hover::text(&found, program)?))
                    }),
                    None => hover::keyword(document, encoding.offset(text, position)),
                };
                written(&shown.map(|(bytes, markdown)| {
                    json!({ "contents": { "kind": "markdown", "value": markdown }, "range": encoding.range(text, bytes) })
                }))
            }
            "textDocument/definition" => {
                let position = at(&params)?;
                match name_at(position) {
                    Some(name) => written(&locations(encoding, &name.definitions())),
                    None => written(&Vec::from_iter(self.included(
                        document,
                        &files,
                        encoding.offset(text, position),
                    ))),
                }
            }
            "textDocument/references" => {
                let with_definition =
                    params.pointer("/context/includeDeclaration") != Some(&Value::Bool(false));
                let found = name_at(at(&params)?);
                let mut places = found.map(|name| name.places()).unwrap_or_default();
                places.retain(|(_, one)| with_definition || one.role == Role::Used);
                written(&locations(encoding, &places))
            }
            "textDocument/documentHighlight" => {
                let places = name_at(at(&params)?).map(|name| name.places()).unwrap_or_default();
                let here = places.into_iter().filter(|(file, _)| std::ptr::eq(*file, &**document));
                let range = |(_, one): (_, &Occurrence)| encoding.range(text, one.bytes.clone());
                written(&here.map(|place| json!({ "range": range(place) })).collect::<Vec<_>>())
            }
            "textDocument/prepareRename" => {
                let range = |name: Name<'_>| encoding.range(text, name.occurrence.bytes.clone());
                written(&name_at(at(&params)?).map(range))
            }
            "textDocument/rename" => {
                let RenameParams { new_name, text_document_position_params, .. } = parsed(params)?;
                let refuse = |message| (ErrorCode::RequestFailed, message);
                let name = name_at(text_document_position_params.position);
                let name = name.ok_or_else(|| refuse("there is no name here".to_string()))?;
                written(&json!({ "changes": name.rename(encoding, &new_name).map_err(refuse)? }))
            }
            "textDocument/completion" => {
                written(&completion::items(&files, document, encoding.offset(text, at(&params)?)))
            }
            "textDocument/formatting" => written(&formatted(document, encoding)),
            "textDocument/documentSymbol" => written(&symbols(document, encoding)),
            "textDocument/codeAction" => self.code_actions(name, document, &params)?,
            "textDocument/codeLens" => {
                let first = document
                    .syntax()
                    .items
                    .first()
                    .map(|item| encoding.range(text, item.start..item.start));
                let command = check_command(document);
                written(&Vec::from_iter(
                    first.map(|range| json!({ "range": range, "command": command })),
                ))
            }
            _ => return Err((ErrorCode::MethodNotFound, format!("`{method}` is not supported"))),
        })
    }

    fn code_actions(&self, name: &str, document: &Document, params: &Value) -> Answered {
        let is_wanted = |kind: &str| {
            let only = params.pointer("/context/only").and_then(Value::as_array);
            only.is_none_or(|kinds| kinds.iter().any(|wanted| wanted == kind))
        };
        let CodeActionParams { range, .. } = parsed(params.clone())?;
        let program = self.analyzed.program(name).filter(|_| is_wanted("quickfix"));
        let mut actions = program.map_or_else(Vec::new, |program| {
            diagnostics::actions(program, document, self.encoding, range)
        });
        // Helix and Emacs show no code lenses.
        if is_wanted("source") {
            actions.push(
                json!({ "title": "Check", "kind": "source", "command": check_command(document) }),
            );
        }
        Ok(written(&actions))
    }

    /// Returns the start of the file that the text includes at an offset.
    fn included(
        &self,
        document: &Document,
        files: &[Arc<Document>],
        offset: usize,
    ) -> Option<lsp_types::Location> {
        let includes = &document.syntax().includes;
        let (_, included) =
            includes.iter().find(|(bytes, _)| bytes.start <= offset && offset <= bytes.end)?;
        let end = included.trim_start_matches(['.', '/']);
        let file =
            files.iter().find(|file| std::path::Path::new(&file.file().name).ends_with(end))?;
        Some(file.location(self.encoding, 0..0))
    }

    // Checks.

    /// Starts a check. It is answered when the check ends.
    fn execute(&mut self, request: Request) -> std::io::Result<()> {
        let name = request.params.pointer("/arguments/0").and_then(Value::as_str).map(file_name);
        let files = name.map(|name| self.files(&name)).unwrap_or_default();
        if request.params["command"] != CHECK || files.is_empty() {
            let message = format!("the only command is `{CHECK}`, with the URI of an open file");
            return self.answer(request.id, Err((ErrorCode::InvalidParams, message)));
        }
        let canceled = Arc::new(AtomicBool::new(false));
        let (events, executable, id, switch) =
            (self.events.clone(), self.executable.clone(), request.id.clone(), canceled.clone());
        let run = move || {
            drop(events.send(Event::Checked(id, check::check(&executable, &files, &switch))))
        };
        self.checks.insert(request.id, (canceled, thread::spawn(run)));
        Ok(())
    }

    /// Opens the answer page, and answers the request that started the check.
    fn checked(&mut self, id: RequestId, answer: Result<Answer, String>) -> std::io::Result<()> {
        let canceled =
            self.checks.remove(&id).is_some_and(|(canceled, _)| canceled.load(Ordering::Relaxed));
        let code = if canceled { ErrorCode::RequestCanceled } else { ErrorCode::RequestFailed };
        let Answer { verdict, page } = match answer {
            Ok(answer) => answer,
            Err(message) => return self.answer(id, Err((code, message))),
        };
        let (page, uri) = (page.display().to_string(), escape::uri(&page.display().to_string()));
        let message = if self.shows_documents {
            verdict.clone()
        } else {
            format!("{verdict}. The answer is in {page}")
        };
        self.notify("window/showMessage", json!({ "type": 3, "message": message }))?;
        if self.shows_documents {
            self.requests += 1;
            let parameters = json!({ "uri": uri, "external": true });
            let request =
                Request::new(self.requests.into(), "window/showDocument".to_string(), parameters);
            Message::from(request).write(&mut self.output)?;
        }
        self.answer(id, Ok(written(&json!({ "verdict": verdict, "page": uri }))))
    }
}

/// Returns the command that checks the program to which a file belongs.
fn check_command(document: &Document) -> Value {
    json!({ "title": "Check", "command": CHECK, "arguments": [document.uri] })
}

/// Returns the URI of the document that a message is about, or an empty string.
fn uri(params: &Value) -> &str {
    params.pointer("/textDocument/uri").and_then(Value::as_str).unwrap_or_default()
}

fn written(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("strings, numbers and lists are always JSON")
}

fn parsed<T: DeserializeOwned>(params: Value) -> Result<T, (ErrorCode, String)> {
    serde_json::from_value(params).map_err(|error| (ErrorCode::InvalidParams, error.to_string()))
}

/// Returns the edit that formats a file. There is none if the file has syntax errors or is
/// formatted.
fn formatted(document: &Document, encoding: Encoding) -> Vec<TextEdit> {
    if !document.syntax().is_complete {
        return Vec::new();
    }
    let file = document.file();
    let input = Input::Text { name: file.name.clone(), text: file.text.clone() };
    let Some(new) = load_alone(&input).formatted().filter(|new| *new != file.text) else {
        return Vec::new();
    };
    // Lines that stay the same at the start and at the end are no part of the edit, so that the
    // cursor stays there.
    let (old, new) = (file.text.as_str(), new.as_str());
    let same = |(a, b): &(&str, &str)| a == b;
    let length = |(line, _): (&str, &str)| line.len();
    let start: usize =
        old.split_inclusive('\n').zip(new.split_inclusive('\n')).take_while(same).map(length).sum();
    let rest =
        old[start..].split_inclusive('\n').rev().zip(new[start..].split_inclusive('\n').rev());
    let end: usize = rest.take_while(same).map(length).sum();
    let range = encoding.range(file, start..old.len() - end);
    vec![TextEdit::new(range, new[start..new.len() - end].to_string())]
}

/// A relation in the outline of a file.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Symbol<'a> {
    name: Cow<'a, str>,
    /// VS Code rejects `null` here.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<&'a str>,
    kind: SymbolKind,
    range: Range,
    selection_range: Range,
}

/// Returns the relations that a file declares, derives or gives facts, each at its first place.
fn symbols(document: &Document, encoding: Encoding) -> Vec<Symbol<'_>> {
    let text = document.file();
    let mut seen = BTreeSet::new();
    let defined = document
        .syntax()
        .names
        .iter()
        .filter(|one| one.kind == Kind::Relation && one.role != Role::Used);
    let first = defined.filter(|one| seen.insert(one.name(&text.text)));
    let symbol = |one: &Occurrence| {
        let range = encoding.range(text, one.bytes.clone());
        let (name, detail) = (one.name(&text.text), document.signature(one));
        Symbol { name, detail, kind: SymbolKind::Function, range, selection_range: range }
    };
    first.map(symbol).collect()
}
