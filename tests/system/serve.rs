//! Tests `watershed serve` over HTTP: who may ask, what a request can read, its limits, and damaged
//! requests.
//!
//! `browser.rs` tests the page.

use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use support::command::{directory, path_argument};
use support::repository::read_text;

/// A program with infinitely many states.
const ENDLESS: &str =
    "nodes a; never bad; n(#a, 0)@1; n(N + 2)@next :- n(N); bad() :- n(7000000000);";

/// A running server. Dropping it ends the process.
pub(crate) struct Served {
    child: Child,
    /// The address and the port.
    pub host: String,
}

fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_watershed"));
    command.args(["serve", "--quiet"]).args(arguments).stdout(Stdio::piped());
    command
}

impl Served {
    /// Starts a server on a free port.
    pub(crate) fn new(arguments: &[&str]) -> Served {
        let mut child = command(arguments).args(["--port", "0"]).spawn().expect("watershed runs");
        let mut line = String::new();
        BufReader::new(child.stdout.take().expect("a pipe"))
            .read_line(&mut line)
            .expect("an address");
        Served { child, host: line.split('/').nth(2).unwrap_or_default().to_string() }
    }

    /// Sends a request, in which `HOST` stands for the address of the server.
    fn connect(&self, request: &str) -> TcpStream {
        let mut stream = TcpStream::connect(&self.host).expect("a connection");
        stream.write_all(request.replace("HOST", &self.host).as_bytes()).expect("sent");
        stream
    }

    /// Returns the status and the body of the response.
    fn send(&self, request: &str) -> (u16, String) {
        let mut response = String::new();
        self.connect(request).read_to_string(&mut response).expect("a response");
        let (head, body) = response.split_once("\r\n\r\n").expect("headers");
        (head[9..12].parse().expect("a status"), body.to_string())
    }

    fn ask(&self, request: &Value) -> Value {
        let (status, body) = self.send(&post("/ask", request));
        assert_eq!(status, 200, "{request}: {body}");
        serde_json::from_str(&body).expect("JSON")
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn post(path: &str, body: impl ToString) -> String {
    let body = body.to_string();
    format!(
        "POST {path} HTTP/1.1\r\nHost: HOST\r\nOrigin: http://HOST\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
}

fn request(text: &str, walk: Value) -> Value {
    json!({ "files": [["a.ded", text]], "options": {}, "walk": walk })
}

#[test]
fn only_the_own_page_may_ask() {
    let served = Served::new(&[]);
    assert!(served.host.starts_with("127.0.0.1:"));
    for (target, headers, status) in [
        ("GET /", "Host: HOST", 200),
        ("POST /start", "Host: HOST\r\nOrigin: http://HOST", 200),
        ("POST /start", "Host: localhost:9\r\nOrigin: http://localhost:9", 200),
        ("GET /", "Host: evil.example", 403),
        ("GET /", "Host: 127.0.0.1.evil.example", 403),
        ("GET /", "Host: HOST\r\nHost: evil.example", 403),
        ("GET /", "Accept: */*", 403),
        ("POST /start", "Host: evil.example\r\nOrigin: http://evil.example", 403),
        ("POST /start", "Host: HOST", 403),
        ("POST /start", "Host: HOST\r\nOrigin: null", 403),
        ("POST /ask", "Host: HOST\r\nOrigin: http://127.0.0.1:9", 403),
        ("GET /start", "Host: HOST", 404),
        ("GET /../Cargo.toml", "Host: HOST", 404),
        ("POST /ask", "Host: HOST\r\nOrigin: http://HOST\r\nContent-Length: 5000000", 413),
        ("POST /ask", "Host: HOST\r\nOrigin: http://HOST\r\nContent-Length: -1", 400),
        ("\0", "", 400),
        ("GET /", &"x".repeat(100_000), 400),
    ] {
        assert_eq!(
            served.send(&format!("{target} HTTP/1.1\r\n{headers}\r\n\r\n")).0,
            status,
            "{target} {headers}"
        );
    }
}

#[test]
fn idle_connections_do_not_stall_a_request() {
    for beginning in ["", "GET / HT"] {
        let served = Served::new(&[]);
        let mut idle: Vec<TcpStream> = (0..100).map(|_| served.connect(beginning)).collect();
        let request = format!("GET / HTTP/1.1\r\nHost: {}\r\n\r\n", served.host);
        assert_eq!(served.send(&request).0, 200);

        // If the request had waited for the connections before it, this one would have timed out.
        let mut response = String::new();
        idle[80].write_all(&request.as_bytes()[beginning.len()..]).expect("sent");
        idle[80].read_to_string(&mut response).expect("a response");
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }
}

#[test]
fn requests_neither_read_nor_write_files() {
    let directory = directory();
    let path = |name: &str| path_argument(directory.path(), name);
    std::fs::create_dir(path("lib")).expect("a directory");
    let texts = [
        ("main.ded", "include \"./lib/rules.ded\";"),
        (
            "lib/rules.ded",
            "include \"../main.ded\"; include \"facts.ded\"; never bad; bad() :- p();",
        ),
        ("facts.ded", "nodes a; p(#a);"),
        ("secret.ded", "password(#a, swordfish);"),
    ];
    texts.iter().for_each(|(name, text)| std::fs::write(path(name), text).expect("written"));
    let served = Served::new(&[&path("main.ded")]);
    let start: Value = serde_json::from_str(&served.send(&post("/start", "")).1).expect("JSON");
    let answer = served.ask(&json!({ "files": start["files"], "options": {} }));
    assert!(answer["verdict"]["headline"].to_string().starts_with("\"violated"), "{answer}");

    // The answer does not even say whether a file exists.
    for name in ["secret.ded", &path("secret.ded"), "missing.ded", "/dev/stdin"] {
        let answer = served.ask(
            &json!({ "files": [[path("main.ded"), format!("include {name:?};")]], "options": {} }),
        );
        assert_eq!(answer["diagnostics"][0]["code"], "E0612", "{answer}");
    }
    for name in
        [path("secret.ded"), format!("--output-file={}", path("secret.ded")), "-".to_string()]
    {
        let answer =
            served.ask(&json!({ "files": [[name, "nodes a; p(#a); q() :- p();"]], "options": {} }));
        assert!(
            answer["verdict"].is_object() && !answer.to_string().contains("swordfish"),
            "{answer}"
        );
    }
    for option in ["witness", "output-file", "checkpoint", "include"] {
        let answer = served
            .ask(&json!({ "files": start["files"], "options": { option: path("secret.ded") } }));
        assert_eq!(answer["diagnostics"][0]["code"], "E2002", "{answer}");
    }
    let valuation = format!("?v == 1; include {:?}", path("secret.ded"));
    let answer = served
        .ask(&json!({ "files": [["a.ded", "p(#a, ?v);"]], "options": { "valuation": valuation } }));
    assert!(answer["verdict"].is_null() && !answer.to_string().contains("swordfish"), "{answer}");
    texts.iter().for_each(|(name, text)| assert_eq!(read_text(path(name)), *text));
}

#[test]
fn the_page_starts_with_the_files_and_options_of_the_command_line() {
    let directory = directory();
    let path = |name: &str| path_argument(directory.path(), name);
    let (model, goal) = (path("model.ded"), path("goal.ded"));
    let rules = "nodes a, b; const n = 1; go(#a)@1; m(#b, n)@async :- go(); keep m;";
    std::fs::write(&model, rules).expect("written");
    std::fs::write(&goal, "finally got; got() :- m(#b, 2);").expect("written");

    for (options, verdict) in [
        (&[][..], "violated"),
        (&["--const=n=2"], "holds"),
        (&["--const=n=2", "--omissions=1"], "violated"),
    ] {
        let served = Served::new(&[&[model.as_str(), &goal], options].concat());
        let start: Value = serde_json::from_str(&served.send(&post("/start", "")).1).expect("JSON");
        // The page sends only the fields that are filled in, as text.
        let mut fields = start["options"].as_object().expect("options").clone();
        fields.retain(|_, value| !value.is_null() && *value != "");
        for value in fields.values_mut().filter(|value| value.is_number()) {
            *value = json!(value.to_string());
        }
        let answer = served.ask(&json!({
            "files": start["files"], "following": start["following"], "options": fields,
        }));
        let headline = answer["verdict"]["headline"].as_str().unwrap_or_default();
        assert!(headline.starts_with(verdict), "{options:?}: {answer}");
    }
}

#[test]
fn limits_end_a_request_but_not_the_server() {
    for (limits, word) in [
        (["--timeout=1", "--max-memory=4G"], "time"),
        (["--timeout=600", "--max-memory=64MiB"], "memory"),
    ] {
        let served = Served::new(&limits);
        let (_, body) = served.send(&post("/ask", request(ENDLESS, Value::Null)));
        let (_, reason) = body.split_once("inconclusive: ").unwrap_or_else(|| panic!("{body}"));
        assert!(reason.lines().next().is_some_and(|line| line.contains(word)), "{body}");
    }
}

#[test]
fn abandoned_requests_make_room() {
    let served = Served::new(&["--timeout=240"]);
    let started = std::time::Instant::now();
    let endless = post("/ask", request(ENDLESS, Value::Null));
    let abandoned = [(); 6].map(|()| served.connect(&endless));
    std::thread::sleep(std::time::Duration::from_millis(300));
    drop(abandoned);
    assert_eq!(served.ask(&request(ENDLESS, json!({ "schedule": "a" })))["view"]["steps"], 1);
    assert!(
        started.elapsed().as_secs() < 200,
        "the request waited for the timeout of the abandoned ones"
    );
}

#[test]
fn a_serial_node_recovers_before_it_receives() {
    let served = Served::new(&["--timeout=600"]);
    let text = "nodes a, b; serial; output got; keep got; go(#a)@1;
        m(#b)@async :- go(); got() :- m();";
    let view = |walk: Value| {
        let mut request = request(text, walk);
        request["options"] = json!({ "restarts": "1" });
        served.ask(&request)["view"].clone()
    };

    let recovering = view(json!({ "schedule": "a ; b restart" }))["state"].to_string();
    assert!(recovering.contains(">Recover<") && !recovering.contains("Deliver"), "{recovering}");
    let recovered = view(json!({ "schedule": "a ; b restart ; b" }))["state"].to_string();
    assert!(!recovered.contains(">Recover<") && recovered.contains("Deliver"), "{recovered}");

    let continued = view(json!({ "schedule": "a ; b restart", "action": "finish" }));
    let schedule = continued["schedule"].to_string();
    assert!(schedule.contains("b{m(#b)}"), "{schedule}");
    assert!(!continued["notes"].to_string().contains("error"), "{continued}");
}

#[test]
fn the_page_breaks_a_connection_and_shows_what_it_loses() {
    let served = Served::new(&["--timeout=600"]);
    let text = "nodes a, b; connection a, b; output got; keep got; go(#a)@1;
        m(#b)@async :- go(); got() :- m();";
    let shown = |schedule: &str| {
        let mut request = request(text, json!({ "schedule": schedule }));
        request["options"] = json!({ "disconnects": "1" });
        let view = &served.ask(&request)["view"];
        format!("{} {}", view["state"], view["picture"])
    };

    let intact = shown("a");
    assert!(intact.contains(">Break <") && intact.contains(">Deliver <"), "{intact}");
    let broken = shown("a ; b may connection_break(#b, a)");
    assert!(broken.contains("BREAKS, losing m") && broken.contains("Drop the lost"), "{broken}");
    assert!(!broken.contains(">Break <") && !broken.contains("connection_"), "{broken}");
}

#[test]
fn mistakes_have_codes() {
    let served = Served::new(&["--timeout=600"]);
    let text = "nodes a, b; p(#a, 0)@1; m(#b, X)@async :- p(X); q(1 / X) :- m(X);";
    let step = |step: Value| json!({ "schedule": "a", "action": { "step": step } });
    for walk in [
        json!({ "schedule": "a {" }),
        json!({ "schedule": "c" }),
        json!({ "schedule": "b{m(#b, 0)}", "at": u64::MAX }),
        json!({ "schedule": "a crash ; a" }),
        json!({ "schedule": "loop: a" }),
        json!({ "schedule": (["a"; 900].join(";")) }),
        json!({ "schedule": "", "action": "finish" }),
        step(json!({ "node": 2, "messages": [] })),
        step(json!({ "node": 1, "messages": [0] })),
        step(json!({ "node": 1, "messages": [1] })),
        step(json!({ "node": 1, "messages": [], "fault": 0 })),
    ] {
        let answer = served.ask(&request(text, walk.clone()));
        assert!(answer["view"]["notes"].to_string().contains("error E"), "{walk}: {answer}");
    }
    for body in ["", "{", "[]", r#"{"files": [], "options": {}}"#, &"[".repeat(100_000)] {
        assert!(served.send(&post("/ask", body)).1.contains("E2002"));
    }
    let port = served.host.split(':').nth(1).expect("a port");
    for (arguments, code) in [
        (["--port", port], "E2001"),
        (["--timeout", "soon"], "E06"),
        (["--", "missing.ded"], "E06"),
    ] {
        let output = command(&arguments).output().expect("watershed runs");
        assert!(
            output.status.code() == Some(2)
                && String::from_utf8_lossy(&output.stderr).contains(code),
            "{output:?}"
        );
    }
}

#[test]
fn the_page_has_a_head_and_answers_to_each_local_name() {
    let served = Served::new(&[]);
    assert_eq!(served.send("HEAD / HTTP/1.1\r\nHost: HOST\r\n\r\n"), (200, String::new()));
    for (host, status) in [("[::1]:8000", 200), ("[::1]", 200), ("localhost.example", 403)] {
        assert_eq!(served.send(&format!("GET / HTTP/1.1\r\nHost: {host}\r\n\r\n")).0, status);
    }
}
