//! Reads our output with the software that users read it with.

#![cfg(unix)]

use serde_json::Value;
use support::command::{directory_with_programs, file, shell};
use support::repository::{read_text, root};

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

/// GitHub also refuses a log in which a result has no location, or one in no file.
#[test]
fn sarif_follows_its_schema_and_places_each_result_in_a_file() {
    if !is_installed("test -f target/sarif-schema.json") {
        return;
    }
    let schema = read_text(root().join("target/sarif-schema.json"));
    // Its pattern for the names of languages has a stray bracket.
    let schema: Value = serde_json::from_str(&schema.replace("{2}]?$", "{2}$")).expect("JSON");
    let validator = jsonschema::validator_for(&schema).expect("a valid schema");

    let directory = directory_with_programs();
    let stale_read = "nodes c;\ninclude \"watershed/linearizable\";\n\
        begins_write(#c, k, v)@1; ends_write(#c, k, v)@2; begins_read(#c, 1, k)@3; ends_read(#c, 1, k, none)@4;";
    file(directory.path(), "stale.ded", stale_read);
    file(directory.path(), "typo.ded", "nodes a;\n// expect: holds\np(X) :- q(Y);");
    let arity =
        "// expect: holds\ninclude \"watershed/linearizable\"; nodes a; begins_write(#a, 1)@1;";
    file(directory.path(), "arity.ded", arity);
    for (arguments, rule, name, line) in [
        ("check stale.ded", "violated", "stale.ded", Some(2)),
        ("check examples/cart.ded --const bug=no_wait", "diffluent", "examples/cart.ded", None),
        ("check examples/raft.ded --max-states 1", "inconclusive", "examples/raft.ded", Some(1)),
        ("check typo.ded", "E0401", "typo.ded", Some(3)),
        ("test examples/cart.ded typo.ded", "not-met", "typo.ded", None),
        ("test examples/cart.ded arity.ded", "not-met", "arity.ded", None),
    ] {
        let command = format!("watershed {arguments} --format sarif 2> /dev/null");
        let (printed, _) = shell(&command, 0, directory.path());
        let log: Value = serde_json::from_str(&printed).expect("JSON");
        let errors = Vec::from_iter(validator.iter_errors(&log).map(|error| error.to_string()));
        assert!(errors.is_empty(), "{arguments}: {errors:#?}");

        let results = log["runs"][0]["results"].as_array().expect("a list");
        let place = |result: &Value| result["locations"][0]["physicalLocation"].clone();
        for result in results {
            assert_eq!(place(result)["artifactLocation"]["uri"], name, "{arguments}: {result}");
        }
        let found = results.iter().find(|result| result["ruleId"] == rule).expect(rule);
        if let Some(line) = line {
            assert_eq!(place(found)["region"]["startLine"], line, "{arguments}");
        }
    }
}
