//! Rules of the protocol that the usual editors seldom put to the test.

use super::{REGISTER, URI, places, session};
use serde_json::json;
use support::editor::{Client, at, on};

#[test]
fn a_client_without_capabilities_gets_the_oldest_forms() {
    let mut client = Client::start(json!({}));
    assert_eq!(client.capabilities["renameProvider"], true);
    assert_eq!(client.capabilities["codeActionProvider"], true);
    client.open(URI, REGISTER);

    let hover = client.request("textDocument/hover", on(URI, REGISTER, "value"));
    assert_eq!(hover["contents"]["kind"], "plaintext");

    let document = json!({ "uri": URI });
    let symbols =
        client.request("textDocument/documentSymbol", json!({ "textDocument": document }));
    assert_eq!(symbols[0]["location"]["uri"], URI);

    let start = json!({ "line": 0, "character": 0 });
    let range = json!({ "start": start, "end": start });
    let params =
        json!({ "textDocument": document, "range": range, "context": { "diagnostics": [] } });
    assert_eq!(client.request("textDocument/codeAction", params)[0]["command"], "watershed.check");
}

#[test]
fn a_lone_carriage_return_ends_a_line() {
    let mut client = session(&REGISTER.replace('\n', "\r"));
    let found = client.request("textDocument/definition", on(URI, REGISTER, "overwritten();"));
    assert_eq!(places(&found), ["register.ded:7:0"]);
}

#[test]
fn a_change_that_cannot_be_read_closes_the_file() {
    for change in [r#"{ "text": "\ud834" }"#, r#"{ "text": 1 }"#] {
        let mut client = session(REGISTER);
        client.send(&format!(
            r#"{{ "jsonrpc": "2.0", "method": "textDocument/didChange", "params": {{
                "textDocument": {{ "uri": "{URI}", "version": 1 }}, "contentChanges": [{change}] }} }}"#
        ));
        assert!(client.refused("textDocument/hover", at(URI, 0, 0)).contains("is not open"));
        let shown = client.received[0]["params"]["message"].as_str().expect("a message");
        assert!(shown.contains("open it again"), "{shown}");
    }
}
