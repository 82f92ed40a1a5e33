//! Reads our output with the software that users read it with.

#![cfg(unix)]

use support::command::{directory_with_programs, shell};
use support::repository::root;

/// The variable that makes these tests fail if a reader is missing.
const REQUIRE: &str = "WATERSHED_REQUIRE_READERS";

/// Returns whether a command that looks for a reader succeeds, and prints a message if not.
fn is_installed(command: &str) -> bool {
    let (_, exit) = shell(command, 0, root());
    if exit != 0 {
        assert!(std::env::var_os(REQUIRE).is_none(), "{REQUIRE} is set, but `{command}` fails");
        eprintln!("skipped: `{command}` fails (.ci/setup --readers)");
    }
    exit == 0
}

#[test]
fn itf_py_reads_traces_with_senders_and_compound_values() {
    let python = root().join(".venv/bin/python").display().to_string();
    if !is_installed(&format!("'{python}' -c 'import itf_py'")) {
        return;
    }
    let program = "nodes a, b; fifo; put(#a)@1; never got;
        got(#b, {1, 2}, (x, 3), {k: 4})@async :- put();";
    let script = "import itf_py, json
trace = itf_py.trace_from_json(json.load(open(\"run.itf.json\")))
(message,) = trace.states[-1].values[\"delivered\"]
members, pair, entries = message.columns
print(message.sender, sorted(members), pair, dict(entries))";
    let command = format!(
        "echo '{program}' | watershed check - -o run.itf.json > /dev/null; '{python}' -c '{script}'"
    );
    let (printed, _) = shell(&command, 0, directory_with_programs().path());
    assert_eq!(printed, "a [1, 2] ('x', 3) {'k': 4}\n");
}

#[test]
fn rsvg_convert_draws_a_chart_in_its_colors() {
    if !is_installed("rsvg-convert --version") {
        return;
    }
    // PostScript has each color as text.
    let command = "watershed check examples/cart.ded --const bug=no_wait --format svg \
        | rsvg-convert --format eps | grep -aE ' (rg|g)$'";
    let (colors, _) = shell(command, 0, directory_with_programs().path());
    assert_eq!(colors.lines().next(), Some("1 g"), "the paper is white:\n{colors}");
    assert!(colors.contains("0 0.403922 0.639216 rg"), "a racing message is blue:\n{colors}");
}
