//! A client of `watershed lsp` that speaks the protocol over pipes, as an editor does.

pub mod large;

use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

/// How long to wait for a message. The machine may be busy with other tests.
const REPLY_TIMEOUT: Duration = Duration::from_secs(120);

pub struct Client {
    child: Child,
    input: ChildStdin,
    messages: Receiver<(Instant, Vec<u8>)>,
    requests: i64,
    version: i32,
    /// The last diagnostics of each file.
    pub diagnostics: BTreeMap<String, Vec<Value>>,
    /// Requests and other notifications of the server.
    pub received: Vec<Value>,
    /// When the last message arrived. To parse a long message takes time, too.
    pub arrived: Instant,
    /// What the server can do.
    pub capabilities: Value,
}

/// Returns the capabilities of a current editor.
pub fn full_capabilities() -> Value {
    let action_kinds = json!({ "codeActionKind": { "valueSet": ["quickfix", "source"] } });
    json!({ "textDocument": {
        "hover": { "contentFormat": ["markdown", "plaintext"] },
        "codeAction": { "codeActionLiteralSupport": action_kinds },
        "documentSymbol": { "hierarchicalDocumentSymbolSupport": true },
        "rename": { "prepareSupport": true },
        "publishDiagnostics": { "relatedInformation": true },
    } })
}

impl Client {
    /// Starts the server and a session. `capabilities` are those of the client.
    pub fn start(capabilities: Value) -> Client {
        let mut client = Client::connect();
        let answer = client.request(
            "initialize",
            json!({ "processId": null, "rootUri": null, "capabilities": capabilities }),
        );
        client.capabilities = answer["capabilities"].clone();
        client.notify("initialized", json!({}));
        client
    }

    /// Starts the server only.
    pub fn connect() -> Client {
        Client::with(&[], &[])
    }

    /// Starts the server only, with options and environment variables.
    pub fn with(options: &[&str], variables: &[(&str, &str)]) -> Client {
        let mut child = Command::new(crate::command::executable())
            .arg("lsp")
            .args(options)
            .envs(variables.iter().copied())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the binary runs");
        let mut output = BufReader::new(child.stdout.take().expect("a pipe"));
        let (sender, messages) = channel();
        std::thread::spawn(move || {
            loop {
                let mut length = 0;
                let mut line = String::new();
                while output.read_line(&mut line).is_ok_and(|bytes| bytes > 2) {
                    let (_, value) = line.trim().split_once(": ").expect("a header");
                    length = value.parse().expect("a length");
                    line.clear();
                }
                let mut text = vec![0; length];
                if length == 0 || output.read_exact(&mut text).is_err() {
                    return;
                }
                if sender.send((Instant::now(), text)).is_err() {
                    return;
                }
            }
        });
        let input = child.stdin.take().expect("a pipe");
        Client {
            child,
            input,
            messages,
            requests: 0,
            version: 0,
            diagnostics: BTreeMap::new(),
            received: Vec::new(),
            arrived: Instant::now(),
            capabilities: Value::Null,
        }
    }

    pub fn send(&mut self, text: &str) {
        self.send_raw(&format!("Content-Length: {}\r\n\r\n{text}", text.len()));
    }

    /// Sends a text without adding a header.
    pub fn send_raw(&mut self, text: &str) {
        self.input.write_all(text.as_bytes()).expect("the server reads");
        self.input.flush().expect("the server reads");
    }

    pub fn notify(&mut self, method: &str, params: Value) {
        self.send(&json!({ "jsonrpc": "2.0", "method": method, "params": params }).to_string());
    }

    /// Sends a request and returns its number.
    pub fn ask(&mut self, method: &str, params: Value) -> i64 {
        self.requests += 1;
        let id = self.requests;
        self.send(
            &json!({ "jsonrpc": "2.0", "id": id, "method": method, "params": params }).to_string(),
        );
        id
    }

    /// Waits for the answer to a request.
    pub fn answer(&mut self, id: i64) -> Value {
        loop {
            let message = self.next();
            if message["id"] == id && message.get("method").is_none() {
                return message;
            }
        }
    }

    /// Sends a request and returns its result.
    pub fn request(&mut self, method: &str, params: Value) -> Value {
        let id = self.ask(method, params);
        let answer = self.answer(id);
        assert!(answer.get("result").is_some(), "{method}: {answer}");
        assert!(
            !has_null_field(&answer["result"]),
            "editors reject `null` for an optional field: {answer}"
        );
        answer["result"].clone()
    }

    /// Sends a request that must fail, and returns the message.
    pub fn refused(&mut self, method: &str, params: Value) -> String {
        let id = self.ask(method, params);
        let answer = self.answer(id);
        answer["error"]["message"]
            .as_str()
            .unwrap_or_else(|| panic!("{method}: {answer}"))
            .to_string()
    }

    /// Returns the next message, and records what it says.
    fn next(&mut self) -> Value {
        let (arrived, text) =
            self.messages.recv_timeout(REPLY_TIMEOUT).expect("a message of the server");
        self.arrived = arrived;
        let message: Value = serde_json::from_slice(&text).expect("JSON");
        if message["method"] == "textDocument/publishDiagnostics" {
            let uri = message["params"]["uri"].as_str().expect("a URI").to_string();
            self.diagnostics
                .insert(uri, message["params"]["diagnostics"].as_array().expect("a list").clone());
        } else if message.get("method").is_some() {
            self.received.push(message.clone());
        }
        message
    }

    pub fn open(&mut self, uri: &str, text: &str) {
        let document = json!({ "uri": uri, "languageId": "dedalus", "version": 0, "text": text });
        self.notify("textDocument/didOpen", json!({ "textDocument": document }));
    }

    /// Replaces a range, or the whole text if the range is null.
    pub fn change(&mut self, uri: &str, range: Value, text: &str) {
        self.version += 1;
        let document = json!({ "uri": uri, "version": self.version });
        let change = if range.is_null() {
            json!({ "text": text })
        } else {
            json!({ "range": range, "text": text })
        };
        self.notify(
            "textDocument/didChange",
            json!({ "textDocument": document, "contentChanges": [change] }),
        );
    }

    /// Returns the codes of the diagnostics of a file after the analysis of all changes so far.
    pub fn codes(&mut self, uri: &str) -> Vec<String> {
        // A hover waits for the analysis, whose diagnostics are sent first.
        self.request("textDocument/hover", at(uri, 0, 0));
        let code = |diagnostic: &Value| diagnostic["code"].as_str().expect("a code").to_string();
        self.diagnostics.get(uri).map(|all| all.iter().map(code).collect()).unwrap_or_default()
    }

    /// Ends the session and returns the exit code.
    pub fn end(mut self) -> Option<i32> {
        self.request("shutdown", Value::Null);
        self.notify("exit", Value::Null);
        self.wait()
    }

    /// Waits until the server ends, and returns its exit code.
    pub fn wait(mut self) -> Option<i32> {
        drop(self.input);
        self.child.wait().expect("it ends").code()
    }
}

fn has_null_field(value: &Value) -> bool {
    match value {
        Value::Object(fields) => {
            fields.values().any(|field| field.is_null() || has_null_field(field))
        }
        Value::Array(elements) => elements.iter().any(has_null_field),
        _ => false,
    }
}

/// Returns the parameters of a request about a position.
pub fn at(uri: &str, line: usize, character: usize) -> Value {
    json!({ "textDocument": { "uri": uri }, "position": { "line": line, "character": character } })
}

/// Returns the parameters of a request about the first place of `part` in a text, which must be
/// ASCII.
pub fn on(uri: &str, text: &str, part: &str) -> Value {
    let start = text.find(part).unwrap_or_else(|| panic!("`{part}` is in the text"));
    let line = text[..start].matches('\n').count();
    at(uri, line, start - text[..start].rfind('\n').map_or(0, |end| end + 1))
}

/// Applies edits to a text, which must be ASCII.
pub fn edited(text: &str, edits: &Value) -> String {
    let offset = |position: &Value| {
        let number = |name: &str| position[name].as_u64().expect("a number") as usize;
        let start = text.split_inclusive('\n').take(number("line")).map(str::len).sum::<usize>();
        start + number("character")
    };
    let edits = edits.as_array().expect("edits").iter().map(|edit| {
        let range = offset(&edit["range"]["start"])..offset(&edit["range"]["end"]);
        (range, edit["newText"].as_str().expect("a text"))
    });
    let mut edits: Vec<_> = edits.collect();
    edits.sort_by_key(|(range, _)| std::cmp::Reverse(range.start));
    let mut edited = text.to_string();
    edits.into_iter().for_each(|(range, new)| edited.replace_range(range, new));
    edited
}
