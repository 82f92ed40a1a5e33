//! The language server: a session with the real binary for each feature, wrong input, and a large
//! program.

mod limits;
mod protocol;

use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use support::command::directory;
use support::editor::{Client, at, edited, full_capabilities, large, on};
use support::repository::{corpus_files, files_below, read_text, root, write_file};
use syntax::parser::ITEM_KEYWORDS;

const URI: &str = "file:///nowhere/register.ded";

const REGISTER: &str = "\
nodes c1, c2, reg;
output value;
event client;
client(#c1, red)@1;
client(#c2, blue)@1;

write(#reg, V)@async :- client(#C, V);
overwritten() :- write(_);
value(V)@next :- write(V);
value(V)@next :- value(V), notin overwritten();
";

/// Starts a session with one open file.
fn session(text: &str) -> Client {
    let mut client = Client::start(full_capabilities());
    client.open(URI, text);
    client
}

fn uri(path: &Path) -> String {
    format!("file://{}", path.display())
}

/// Returns the places of an answer as `file:line:column`, with numbers that count from 0.
fn places(answer: &Value) -> Vec<String> {
    let place = |location: &Value| {
        let file = location["uri"].as_str().and_then(|uri| uri.rsplit('/').next()).expect("a file");
        let start = &location["range"]["start"];
        format!("{file}:{}:{}", start["line"], start["character"])
    };
    answer.as_array().expect("locations").iter().map(place).collect()
}

#[test]
fn diagnostics_follow_the_text() {
    let mut client = session(REGISTER);
    assert_eq!(client.codes(URI), Vec::<String>::new());
    // Columns count UTF-16 code units, so the clef has two.
    client.change(URI, Value::Null, "nodes n;\np(#n, \"𝄞\"); q(X) :- p(Y);\n");
    assert_eq!(client.codes(URI), ["E0401"]);
    let found = client.diagnostics[URI][0].clone();
    assert_eq!((&found["severity"], &found["source"]), (&json!(1), &json!("watershed")));
    assert_eq!(found["range"]["start"], json!({ "line": 1, "character": 15 }), "{found}");
    client.change(
        URI,
        json!({ "start": { "line": 1, "character": 15 }, "end": { "line": 1, "character": 16 } }),
        "Y",
    );
    assert_eq!(client.codes(URI), Vec::<String>::new());
    client.change(URI, Value::Null, "p(");
    assert_eq!(client.codes(URI).len(), 1);
    client.change(URI, Value::Null, "nodes n; p(#n, ?v); q(X) :- p(X);");
    assert_eq!(client.codes(URI), Vec::<String>::new(), "unknown inputs are no error");
    client.notify("textDocument/didClose", json!({ "textDocument": { "uri": URI } }));
    client.open("file:///nowhere/other.ded", "p(a);");
    client.codes("file:///nowhere/other.ded");
    assert!(client.diagnostics[URI].is_empty(), "a closed file keeps its errors");
    assert_eq!(client.end(), Some(0));
}

#[test]
fn comments_allow_warnings() {
    let codes = |comment: &str| {
        session(&format!("nodes a; keep p; p(#N) :- missing(#N); {comment}\n")).codes(URI)
    };
    assert_eq!(codes(""), ["E0210"]);
    assert!(codes("// allow: W0201").is_empty());
    assert_eq!(codes("// allow: W0201, W9999"), ["W0212"]);
}

#[test]
fn columns_count_bytes_if_the_client_wants_that() {
    let mut client =
        Client::start(json!({ "general": { "positionEncodings": ["utf-8", "utf-16"] } }));
    assert_eq!(client.capabilities["positionEncoding"], "utf-8");
    client.open(URI, "p(\"é\", X);");
    client.codes(URI);
    assert_eq!(client.diagnostics[URI][0]["range"]["start"]["character"], 8);
}

#[test]
fn hover_shows_columns_kind_class_and_polarity() {
    let mut client = session(REGISTER);
    let mut hover = |part| {
        let hover = client.request("textDocument/hover", on(URI, REGISTER, part));
        hover["contents"]["value"].as_str().unwrap_or_default().to_string()
    };
    let value = hover("value(V)@next :- write");
    for part in [
        "value(V)\n",
        "1 column (symbols)",
        "derived by rules",
        "**Over time:** ",
        "**Class of the program:** dedalus",
    ] {
        assert!(value.contains(part), "`{part}` is missing in: {value}");
    }
    let input = hover("client(#c1");
    assert!(
        input.contains("single steps (event)")
            && input.contains("grow-only") == input.contains("up"),
        "{input}"
    );
    assert!(hover("overwritten() :-").contains("no columns"));
    assert!(hover("c1, red").contains("nodes c1, c2, reg;"));
}

#[test]
fn hover_explains_roles_timers_history_and_inputs() {
    let text = "const n = 2;\nnodes server[n];\ntimer tick;\nhistory seen;\nnever seen;\nmay 1 go(#N) :- server(#N, N);\n\
                tick()@async :- go();\nseen(N) :- tick(#N);\n";
    let mut client = session(text);
    for (part, expected) in [
        ("server[", "server(#N, N)"),
        ("n];", "const n = 2;"),
        ("timer tick", "`delete` cancels it"),
        ("may 1", "across all nodes"),
        ("tick()", "**Kind:** a timer"),
        ("seen(N)", "1 column (nodes) and no location"),
        ("go()", "an input that may occur"),
    ] {
        let hover = client.request("textDocument/hover", on(URI, text, part));
        assert!(
            hover["contents"]["value"].as_str().is_some_and(|shown| shown.contains(expected)),
            "{part}: {hover}"
        );
    }
}

#[test]
fn names_lead_to_their_definitions_and_uses() {
    let mut client = session(REGISTER);
    let mut find = |method: &str, part| {
        let mut params = on(URI, REGISTER, part);
        params["context"] = json!({ "includeDeclaration": true });
        places(&client.request(method, params))
    };
    // The rule that only keeps `value` is no definition.
    assert_eq!(find("textDocument/definition", "value;"), ["register.ded:8:0"]);
    assert_eq!(find("textDocument/definition", "client(#C"), ["register.ded:2:6"]);
    assert_eq!(find("textDocument/definition", "reg, V"), ["register.ded:0:14"]);
    assert_eq!(find("textDocument/definition", "V)@async"), ["register.ded:6:35"]);
    let uses = ["register.ded:1:7", "register.ded:8:0", "register.ded:9:0", "register.ded:9:17"];
    assert_eq!(find("textDocument/references", "value;"), uses);
    assert_eq!(
        find("textDocument/references", "V)@async"),
        ["register.ded:6:12", "register.ded:6:35"]
    );
    let symbols =
        client.request("textDocument/documentSymbol", json!({ "textDocument": { "uri": URI } }));
    let names: Vec<_> =
        symbols.as_array().expect("symbols").iter().map(|symbol| symbol["name"].clone()).collect();
    assert_eq!(names, ["client", "write", "overwritten", "value"]);
    // This declaration has no columns that the outline could show.
    client.change(URI, Value::Null, "event e; nodes a; e(#a)@1;");
    let symbols =
        client.request("textDocument/documentSymbol", json!({ "textDocument": { "uri": URI } }));
    assert_eq!(symbols[0]["name"], "e");
}

#[test]
fn included_files_belong_to_the_program() {
    let directory = directory();
    let path = |name: &str| directory.path().join(name);
    let file = |name: &str, text: &str| {
        fs::create_dir_all(path(name).parent().expect("a directory")).expect("it can be created");
        write_file(path(name), text);
    };
    let main = "include \"rules/send.ded\";\nnodes a, b;\ninput(#a, x);\noutput got;\n";
    let rules = "got(#b, X)@async :- input(#a, X);\n";
    file("main.ded", main);
    file("rules/send.ded", "got(#b, X)@async :- inptu(#a, X);\n");
    let (first, second) = (uri(&path("main.ded")), uri(&path("rules/send.ded")));

    let folders = json!([{ "uri": uri(directory.path()), "name": "programs" }]);
    let mut client = Client::connect();
    client.request("initialize", json!({ "capabilities": {}, "workspaceFolders": folders }));
    client.open(&first, main);
    client.codes(&first);
    assert_eq!(client.diagnostics[&second].len(), 1, "the error in the included file on disk");
    // The text in the editor counts, even if it is not saved.
    client.open(&second, rules);
    assert_eq!((client.codes(&first), client.codes(&second)), (vec![], vec![]));
    let found = client.request("textDocument/definition", on(&second, rules, "input"));
    assert_eq!(places(&found), ["main.ded:2:0"]);
    let found = client.request("textDocument/definition", on(&first, main, "send.ded"));
    assert_eq!(places(&found), ["send.ded:0:0"]);
    let mut rename = on(&first, main, "got");
    rename["newName"] = json!("received");
    let changes = client.request("textDocument/rename", rename)["changes"].clone();
    assert_eq!(edited(rules, &changes[&second]), rules.replace("got", "received"));
    assert_eq!(edited(main, &changes[&first]), main.replace("got", "received"));

    // An included file is part of the program, even if only that file is open.
    client.notify("textDocument/didClose", json!({ "textDocument": { "uri": first } }));
    assert_eq!(client.codes(&second), Vec::<String>::new());
}

#[test]
fn ready_made_files_stay_out_of_the_editor() {
    let text = "include \"watershed/linearizable\"; nodes a; begins_write(#a, x, 1)@1; ends_write(#a, x, 1)@2;\n\
        begins_read(#a, 1, x)@2; ends_read(#a, 1, x, 1)@3;";
    let mut client = session(text);
    assert_eq!(client.codes(URI), Vec::<String>::new());
    let found = client.request("textDocument/references", {
        let mut params = on(URI, text, "ends_read");
        params["context"] = json!({ "includeDeclaration": true });
        params
    });
    assert_eq!(places(&found), ["register.ded:1:25"]);
    // The error is about a rule of the included file.
    client.change(URI, Value::Null, &text.replace("ends_read", "end_read"));
    assert!(client.codes(URI).contains(&"E0210".to_string()));
    assert_eq!(client.diagnostics.len(), 1);
}

#[test]
fn renaming_keeps_the_meaning_or_is_refused() {
    let mut client = session(REGISTER);
    let params = |part, new: &str| {
        let mut params = on(URI, REGISTER, part);
        params["newName"] = json!(new);
        params
    };
    for (part, new, old_text, new_text) in [
        ("write(_)", "store", "write", "store"),
        (
            "V)@async",
            "Color",
            "write(#reg, V)@async :- client(#C, V)",
            "write(#reg, Color)@async :- client(#C, Color)",
        ),
        ("c1, red", "Client 1", "c1", "\"Client 1\""),
    ] {
        let answer = client.request("textDocument/rename", params(part, new));
        assert_eq!(
            edited(REGISTER, &answer["changes"][URI]),
            REGISTER.replace(old_text, new_text),
            "{part}"
        );
    }
    for (part, new, reason) in [
        ("write(_)", "value", "already exists"),
        ("write(_)", "a b", "change the program's meaning"),
        ("V)@async", "v", "change the program's meaning"),
        ("V)@async", "C", "already exists"),
        (":- client", "x", "no name here"),
    ] {
        let message = client.refused("textDocument/rename", params(part, new));
        assert!(message.contains(reason), "{part} to {new}: {message}");
    }
    client.change(
        URI,
        json!({ "start": { "line": 8, "character": 5 }, "end": { "line": 8, "character": 6 } }),
        "",
    );
    let message = client.refused("textDocument/rename", params("write(#reg", "store"));
    assert!(message.contains("syntax errors"), "{message}");
}

#[test]
fn completion_fits_the_place() {
    for (typed, has, lacks) in [
        ("", "output", "red"),
        ("seen(V) :- ", "write", "output"),
        ("seen(V) :- wr", "notin", "next"),
        ("seen(V) :- write(", "V", "write"),
        ("seen(V) :- write(", "self", "notin"),
        ("seen({V for ", "write", "output"),
        ("seen({V for write(", "V", "write"),
        ("seen(#", "reg", "value"),
        ("seen(V)@", "async", "V"),
    ] {
        let text = format!("{REGISTER}{typed}");
        let mut client = session(&text);
        let items = client.request("textDocument/completion", at(URI, 10, typed.len()));
        let names: Vec<&str> = items
            .as_array()
            .expect("items")
            .iter()
            .filter_map(|item| item["label"].as_str())
            .collect();
        assert!(names.contains(&has) && !names.contains(&lacks), "`{typed}`: {names:?}");
    }
}

#[test]
fn formatting_is_that_of_fmt() {
    let ugly = "// a note\np(X)@next<-p( X ). /* c */ p(#a).\n";
    let mut client = session(ugly);
    let params = json!({ "textDocument": { "uri": URI }, "options": { "tabSize": 4, "insertSpaces": true } });
    let edits = client.request("textDocument/formatting", params.clone());
    let directory = directory();
    let file = directory.path().join("ugly.ded");
    write_file(&file, ugly);
    let output = Command::new(env!("CARGO_BIN_EXE_watershed"))
        .arg("fmt")
        .arg(file)
        .output()
        .expect("the binary runs");
    let expected = String::from_utf8(output.stdout).expect("UTF-8");
    assert_eq!(edited(ugly, &edits), expected);
    client.change(URI, Value::Null, &expected);
    assert_eq!(client.request("textDocument/formatting", params.clone()), json!([]));
    client.change(URI, Value::Null, "p( :- q(X);");
    assert_eq!(client.request("textDocument/formatting", params), json!([]));
}

/// Each program has a diagnostic whose help has code. The first code action must solve the problem
/// without a new one.
#[test]
fn help_lines_become_changes() {
    let programs = [
        ("nodes a; input(#a, x); got(X) :- inptu(X);", "Replace `inptu` with `input`"),
        ("nodes a; p(#a, 1); big(X) :- p(X), X ≥ 1;", "Replace `≥` with `>=`"),
        ("nodes a; p(#a); q(#a); both() :- p() q();", "Insert `,`"),
        ("nodes a; p(#a)\nq(#a);", "Insert `;`"),
        ("nodes a; outputs p; p(#a);", "Replace `outputs` with `output`"),
        ("nodes a; got(X) :- given(X);", "Insert `event given;`"),
        ("nodes a, b; p(#a, x); got(#b, X)@async :- p(#a, X); seen(X)@next :- got(X);", ""),
    ];
    let mut client = session("");
    for (text, title) in programs.into_iter().filter(|(_, title)| !title.is_empty()) {
        client.change(URI, Value::Null, text);
        let before = client.codes(URI);
        let range =
            json!({ "start": { "line": 0, "character": 0 }, "end": { "line": 9, "character": 0 } });
        let params = json!({ "textDocument": { "uri": URI }, "range": range, "context": { "diagnostics": [] } });
        let actions = client.request("textDocument/codeAction", params);
        let action =
            actions.as_array().expect("actions").first().filter(|action| action["title"] == title);
        let action = action.unwrap_or_else(|| panic!("{text}: {before:?} {actions}"));
        let solved = action["diagnostics"][0]["code"].as_str().expect("a code").to_string();
        let changed = apply(text, &action["edit"]["changes"][URI]);
        client.change(URI, Value::Null, &changed);
        let after = client.codes(URI);
        assert!(
            after.len() < before.len() && !after.contains(&solved),
            "{text} became {changed}: {after:?}"
        );
    }
}

/// Applies one edit. Columns count UTF-16 code units, and the texts have no characters with two.
fn apply(text: &str, edits: &Value) -> String {
    let edit = &edits[0];
    let offset = |position: &Value| {
        let line = position["line"].as_u64().expect("a line") as usize;
        let start = text.split_inclusive('\n').take(line).map(str::len).sum::<usize>();
        let column = position["character"].as_u64().expect("a column") as usize;
        text[start..].char_indices().nth(column).map_or(text.len(), |(at, _)| start + at)
    };
    let (start, end) = (offset(&edit["range"]["start"]), offset(&edit["range"]["end"]));
    format!("{}{}{}", &text[..start], edit["newText"].as_str().expect("a text"), &text[end..])
}

#[test]
fn the_code_lens_opens_the_answer() {
    let directory = directory();
    let file = directory.path().join("register.ded");
    write_file(&file, "nodes n;\n");
    let uri = uri(&file);
    let mut capabilities = full_capabilities();
    capabilities["window"] = json!({ "showDocument": { "support": true } });
    let mut client = Client::start(capabilities);
    // The text was changed and not saved.
    client.open(&uri, REGISTER);
    let lenses = client.request("textDocument/codeLens", json!({ "textDocument": { "uri": uri } }));
    let command = &lenses[0]["command"];
    assert_eq!(command["title"], "Check");
    // Editors without code lenses have the same command as an action.
    for (only, is_offered) in
        [(Value::Null, true), (json!(["source"]), true), (json!(["quickfix"]), false)]
    {
        let context = json!({ "diagnostics": [], "only": only });
        let params = json!({ "textDocument": { "uri": uri }, "range": lenses[0]["range"], "context": context });
        let actions = client.request("textDocument/codeAction", params);
        assert_eq!(actions[0]["command"] == *command, is_offered, "{actions}");
    }
    let params = json!({ "command": command["command"], "arguments": command["arguments"] });
    let answer = client.request("workspace/executeCommand", params.clone());
    assert!(
        answer["verdict"].as_str().is_some_and(|verdict| verdict.starts_with("diffluent: ")),
        "{answer}"
    );
    let shown = client
        .received
        .iter()
        .find(|message| message["method"] == "window/showDocument")
        .expect("a request");
    let page = shown["params"]["uri"]
        .as_str()
        .and_then(|uri| uri.strip_prefix("file://"))
        .map(PathBuf::from);
    let page = page.expect("a file");
    assert!(read_text(&page).contains("write(blue) from c2 first"));
    assert_eq!(read_text(&file), "nodes n;\n", "a file of the user has changed");
    assert_eq!(fs::read_dir(directory.path()).expect("a directory").count(), 1, "a file was added");
    fs::remove_dir_all(page.parent().expect("a directory")).expect("it can be deleted");

    client.change(&uri, Value::Null, "p(");
    assert!(client.refused("workspace/executeCommand", params).contains("the program has errors"));
    assert_eq!(client.end(), Some(0));
}

/// Makes each of the first calls to the file system fail, also in the process of the check.
#[test]
fn file_errors_do_not_end_the_session() {
    let logs = directory();
    let directory = directory();
    let file = directory.path().join("register.ded");
    write_file(&file, REGISTER);
    let mut failures = 0;
    for failing in 1..=12 {
        let log = logs.path().join(failing.to_string());
        let log = log.to_str().expect("UTF-8");
        let variables =
            [("WATERSHED_FILE_LOG", log), ("WATERSHED_FILE_FAILURE", &failing.to_string())];
        let mut client = Client::with(&[], &variables);
        client.request("initialize", json!({ "capabilities": {} }));
        client.open(&uri(&file), REGISTER);
        client.codes(&uri(&file));
        let params = json!({ "command": "watershed.check", "arguments": [uri(&file)] });
        let check = client.ask("workspace/executeCommand", params);
        let answer = client.answer(check);
        failures += usize::from(answer.get("error").is_some());
        if let Some(page) =
            answer["result"]["page"].as_str().and_then(|page| page.strip_prefix("file://"))
        {
            fs::remove_dir_all(Path::new(page).parent().expect("a directory"))
                .expect("it can be deleted");
        }
        client.codes(&uri(&file));
        assert_eq!(client.end(), Some(0));
        assert_eq!(read_text(&file), REGISTER);
    }
    assert!(failures > 3, "only {failures} checks failed");
}

#[test]
fn a_check_can_be_canceled() {
    // Each of the counters has its own speed, so there are too many states for the time of this
    // test.
    let mut text = String::from("nodes n1, n2, n3, n4, n5, n6;\noutput seen;\n");
    for node in 1..=6 {
        let _ = writeln!(text, "tick(#n{node}, 0)@1;");
    }
    text.push_str(
        "tick(N + 1)@next :- tick(N), N < 1000;\nsend(#M, N)@async :- tick(N), node(M);\n",
    );
    text.push_str("seen(N)@next :- send(N), notin tick(N);\nseen(N)@next :- seen(N);\n");
    let mut client = session(&text);
    client.codes(URI);
    let check = client.ask(
        "workspace/executeCommand",
        json!({ "command": "watershed.check", "arguments": [URI] }),
    );
    // Other requests are answered meanwhile.
    assert!(client.request("textDocument/hover", on(URI, &text, "tick"))["contents"].is_object());
    client.notify("$/cancelRequest", json!({ "id": check }));
    assert_eq!(client.answer(check)["error"]["code"], -32800);
    assert_eq!(client.end(), Some(0));
}

#[test]
fn wrong_messages_do_not_end_the_session() {
    let mut client = Client::connect();
    assert!(client.refused("textDocument/hover", at(URI, 0, 0)).contains("initialize"));
    client.request("initialize", json!({ "capabilities": {} }));
    client.send("{ no JSON");
    client.send("{\"jsonrpc\": \"2.0\"}");
    client.notify("textDocument/didOpen", json!({ "textDocument": 1 }));
    client.change("file:///not/open.ded", Value::Null, "p(");
    client.open(URI, REGISTER);
    for (method, params) in [
        ("textDocument/hover", json!(null)),
        ("textDocument/hover", json!({ "textDocument": { "uri": URI }, "position": "here" })),
        ("textDocument/definition", at("file:///not/open.ded", 0, 0)),
        ("textDocument/fold", json!({ "textDocument": { "uri": URI } })),
        ("workspace/executeCommand", json!({ "command": "rm", "arguments": [URI] })),
    ] {
        client.refused(method, params);
    }
    assert!(
        client.request("textDocument/hover", on(URI, REGISTER, "value"))["contents"].is_object()
    );
    assert_eq!(client.end(), Some(0));

    let client = session(REGISTER);
    assert_eq!(client.wait(), Some(1), "the client closed the connection without `shutdown`");
}

/// Sends each request about every place of all programs, with cuts in the text as they occur while
/// typing.
#[test]
fn no_text_causes_an_internal_error() {
    let mut client = session("");
    let files = corpus_files();
    let mut answers = 0;
    for (number, file) in files.iter().enumerate().step_by(support::seeds::size(27, 9)) {
        let text = read_text(file);
        let cut = text
            .char_indices()
            .map(|(at, _)| at)
            .nth(text.chars().count() * (number % 7) / 7)
            .unwrap_or(0);
        for text in [&text, &text[..cut]] {
            client.change(URI, Value::Null, text);
            for line in (0..=text.lines().count()).step_by(3) {
                for method in
                    ["hover", "definition", "references", "completion", "prepareRename", "rename"]
                {
                    let mut params = at(URI, line, 3 * (line % 9));
                    params["newName"] = json!("other");
                    params["context"] = json!({ "includeDeclaration": true });
                    let id = client.ask(&format!("textDocument/{method}"), params);
                    let answer = client.answer(id);
                    assert_ne!(
                        answer["error"]["code"],
                        -32603,
                        "{method} on line {line} of {}: {text}",
                        file.display()
                    );
                    answers += 1;
                }
            }
        }
    }
    assert!(answers > support::seeds::size(333, 1000), "only {answers} answers");
}

/// `cargo bench --bench lsp` measures the time of these answers.
#[test]
fn all_requests_are_answered_on_3000_rules() {
    let mut client = large::session();
    for request in large::REQUESTS {
        assert!(!large::change_and_ask(&mut client, request).is_null(), "{request}");
    }
}

/// Says why a test is skipped, or fails if `WATERSHED_REQUIRE_EDITORS` is set, as it is in
/// continuous integration.
fn skip(reason: &str) {
    const REQUIRE: &str = "WATERSHED_REQUIRE_EDITORS";
    assert!(std::env::var_os(REQUIRE).is_none(), "{REQUIRE} is set, but {reason}");
    eprintln!("skipped: {reason} (.ci/setup --editors)");
}

/// Returns the `tree-sitter` that `.ci/setup --editors` installs, or else the one on the search
/// path.
fn tree_sitter() -> Command {
    let installed = root().join("target/tree-sitter/bin/tree-sitter");
    if installed.is_file() { Command::new(installed) } else { Command::new("tree-sitter") }
}

/// Generates the parser for Tree-sitter, and parses all programs with it.
#[test]
fn tree_sitter_parses_all_programs() {
    let directory = directory();
    let grammar = root().join("tools/editors/tree-sitter");
    for file in ["grammar.js", "tree-sitter.json"] {
        fs::copy(grammar.join(file), directory.path().join(file)).expect("a file can be copied");
    }
    let Ok(output) = tree_sitter().arg("generate").current_dir(directory.path()).output() else {
        skip("the command `tree-sitter` is missing");
        return;
    };
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let parse = tree_sitter()
        .args(["parse", "--quiet"])
        .args(corpus_files())
        .args(files_below(&root().join("benchmarks/proofs"), "ded"))
        .current_dir(directory.path())
        .env("XDG_CACHE_HOME", directory.path())
        .output();
    let output = parse.expect("the command runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
fn grammars_know_all_declarations() {
    for grammar in ["tree-sitter/grammar.js", "vscode/syntaxes/dedalus.tmLanguage.json"] {
        let text = fs::read_to_string(root().join("tools/editors").join(grammar));
        let text = text.expect("a grammar");
        let words: BTreeSet<&str> = text.split(|c: char| !c.is_ascii_alphanumeric()).collect();
        let missing: Vec<&str> =
            ITEM_KEYWORDS.into_iter().filter(|word| !words.contains(word)).collect();
        assert!(missing.is_empty(), "{grammar} lacks {missing:?}");
    }
}

/// Runs the tests of the extension for VS Code. They load it into a stand-in for VS Code, and use
/// this binary.
#[test]
fn the_extension_starts() {
    let directory = root().join("tools/editors/vscode");
    let mut npm = Command::new("npm");
    npm.arg("test").current_dir(&directory).env("WATERSHED", env!("CARGO_BIN_EXE_watershed"));
    let output = directory.join("node_modules").is_dir().then(|| npm.output().ok()).flatten();
    let Some(output) = output else {
        skip("Node.js or the packages of tools/editors/vscode are missing");
        return;
    };
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && said.contains(" pass 5"),
        "{said}{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
fn unused_names_get_warnings() {
    let mut client = session(
        "nodes a, b; put(#a, x)@1; late() :- put(Value); value(V) :- put(V); converge value;",
    );
    assert_eq!(client.codes(URI), ["W0214", "W0213"]);
    assert_eq!(client.end(), Some(0));
}

#[test]
fn a_waiting_request_is_never_answered_for_a_later_text() {
    let text = "p(#a); q(#a); r() :- p(), q(), q();";
    let mut client = session(text);
    let mut parameters = on(URI, text, "p(");
    parameters["newName"] = json!("s");
    let id = client.ask("textDocument/rename", parameters);
    let start = json!({ "line": 0, "character": 0 });
    client.change(URI, json!({ "start": start, "end": start }), "q(#b); ");

    // The analysis may have been quicker than the change. `p` occurs twice, and `q` more often.
    let answer = client.answer(id);
    let edits = answer["result"]["changes"][URI].as_array().map(Vec::len);
    assert!(answer["error"]["code"] == -32801 || edits == Some(2), "{answer}");
}
