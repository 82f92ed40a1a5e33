//! A session with a program of 3,000 rules, for a test and a benchmark.

use super::{Client, at};
use serde_json::{Value, json};
use std::fmt::Write as _;

const URI: &str = "file:///nowhere/large.ded";

pub const REQUESTS: [&str; 9] = [
    "hover",
    "definition",
    "references",
    "rename",
    "completion",
    "formatting",
    "codeAction",
    "codeLens",
    "documentSymbol",
];

/// Starts a session, and waits for the analysis of the program.
pub fn session() -> Client {
    let mut text = String::from("nodes n1, n2;\ne0(#n1, a);\n");
    for i in 0..600 {
        let _ = write!(
            text,
            "p{i}(X)@async :- e{i}(X), notin q{i}(X);\np{i}(X)@next :- p{i}(X);\nq{i}(X) :- p{i}(X), r{i}(Y);\n\
             r{i}(count<X>)@next :- p{i}(X);\ne{}(X)@next :- q{i}(X), notin p0(X);\n",
            i + 1
        );
    }
    let mut client = Client::start(json!({}));
    client.open(URI, &text);
    client.codes(URI);
    client
}

/// Types one character, and returns the result of a request about the middle of the program.
pub fn change_and_ask(client: &mut Client, request: &str) -> Value {
    let start = json!({ "line": 1, "character": 0 });
    client.change(URI, json!({ "start": start, "end": start }), " ");
    let mut params = at(URI, 1500, 1);
    params["newName"] = json!("other");
    params["context"] = json!({ "includeDeclaration": true, "diagnostics": [] });
    params["range"] = json!({ "start": { "line": 1500, "character": 0 }, "end": { "line": 1500, "character": 9 } });
    params["options"] = json!({ "tabSize": 4, "insertSpaces": true });
    client.request(&format!("textDocument/{request}"), params)
}
