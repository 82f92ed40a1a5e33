//! The server reports a program that exceeds its limits, and goes on.

use super::{REGISTER, URI};
use serde_json::json;
use support::editor::{Client, on};

/// Starts a session about a type with this number of values. Its check takes cubic time and
/// quadratic memory.
fn session(limits: &[&str], values: usize) -> Client {
    let mut client = Client::with(limits, &[]);
    client.request("initialize", json!({ "capabilities": {} }));
    let values: Vec<String> = (0..values).map(|value| value.to_string()).collect();
    client.open(URI, &format!("lattice rank = {};", values.join(" < ")));
    assert_eq!(client.codes(URI), ["E0614"]);
    client.change(URI, json!(null), REGISTER);
    client
}

#[test]
fn a_program_that_takes_too_much_memory() {
    let mut client = session(&["--max-memory", "200M", "--timeout", "1000"], 10_000);
    assert_eq!(client.codes(URI), [""; 0]);
    assert_eq!(client.end(), Some(0));
}

#[test]
fn a_program_that_takes_too_much_time() {
    let mut client = session(&["--timeout", "0.1"], 3_000);
    assert!(client.request("textDocument/hover", on(URI, REGISTER, "overwritten")).is_object());
    assert_eq!(client.end(), Some(0));
}

#[test]
fn a_deeply_nested_type_is_a_syntax_error() {
    let mut client = super::session(&format!("lattice r(V: {}max", "map<".repeat(200_000)));
    assert!(
        client.codes(URI).contains(&dedalus::diagnostic::codes::NESTING_TOO_DEEP.0.to_string())
    );
    assert_eq!(client.end(), Some(0));
}

#[test]
fn a_damaged_header_loses_only_its_own_message() {
    let mut client = super::session(REGISTER);
    let lengths =
        ["99999999999999", "18446744073709551615", "99999999999999999999999", "-1", "many"];
    let messages = lengths.map(|length| format!("Content-Length: {length}\r\n\r\n{{}}"));
    let endless_line = "x".repeat(16 << 20);
    for damaged in messages.iter().chain([&endless_line]) {
        client.send_raw(damaged);
        assert!(client.request("textDocument/hover", on(URI, REGISTER, "overwritten")).is_object());
    }
    assert_eq!(client.end(), Some(0));
}
