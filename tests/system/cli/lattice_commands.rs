//! Commands on programs whose columns merge. Where possible, they are compared with the same
//! program in plain Dedalus.

use serde_json::Value;
use std::fs;
use support::command::{corpus, directory, file, file_argument, watershed};

/// Programs whose outputs have sets in place of single elements, so that the plain versions have
/// other outcomes.
const OTHER_VALUES: [&str; 2] = ["value-that-comes-and-goes.ded", "whole-set-seen.ded"];

#[test]
fn encodings_have_the_same_outcomes() {
    let mut compared = 0;
    for entry in fs::read_dir("tests/corpus/lattices/encoded").expect("a folder") {
        let name = entry.expect("a file").file_name().into_string().expect("UTF-8");
        let [merging, plain] =
            ["", "encoded/"].map(|folder| corpus(&format!("lattices/{folder}{name}")));
        let output = watershed(&["equiv", "--quiet", &merging, "--", &plain]);
        assert_eq!(
            output.code,
            Some(i32::from(OTHER_VALUES.contains(&name.as_str()))),
            "{name}: {output:#?}"
        );
        compared += 1;
    }
    assert!(compared >= 20, "only {compared} programs are compared");
}

/// Runs a command on a text, and returns the JSON answer.
fn answer(command: &[&str], text: &str) -> (Option<i32>, Value) {
    let directory = directory();
    let path = &file_argument(directory.path(), "program.ded", text);
    let output = watershed(&[command, &["--format", "json", path]].concat());
    (output.code, output.json())
}

/// Two replicas send their state. A third one remembers how many elements it had in each step.
const REMEMBERED: &str = "nodes a, b, d; output total; lattice own(S: set); lattice state(S: set);
    mine(#a, x)@1; mine(#b, y)@1; own({X}) :- mine(X); keep own, state; state(#d, S)@async :- own(S);
    total(N)@next :- exact state(S), N = size(S); total(N)@next :- total(N);";

#[test]
fn seals_wait_for_final_values() {
    let directory = directory();
    let path = file_argument(directory.path(), "program.ded", REMEMBERED);
    let output = watershed(&["coordinate", &path]);
    assert!(output.stdout.starts_with("// found: seal `state`"), "{output:#?}");
    let (_, rewritten) = answer(&["explore"], &output.stdout);
    assert_eq!(rewritten["certain"], serde_json::json!(["total(#d, 2)"]), "{rewritten:#}");
}

/// The same protocol with a set, and with an element in each message.
const LOSSY: [&str; 2] = [
    "nodes a, b, c; lattice state(S: set); put(#a, x)@1; state({X}) :- put(X); keep state;
    state(#b, S)@async :- state(#a, S), notin sent(#a); state(#c, S)@async :- state(#a, S), notin sent(#a);
    sent(#a)@next :- put(#a, _); sent()@next :- sent(); has(X) :- state(S), X in S;
    pre(X) :- has(#a, X); post(#a, X) :- has(#b, X), has(#c, X);",
    "nodes a, b, c; put(#a, x)@1; has(X) :- put(X); has(X)@next :- has(X);
    has(#b, X)@async :- has(#a, X), notin sent(#a); has(#c, X)@async :- has(#a, X), notin sent(#a);
    sent(#a)@next :- put(#a, _); sent()@next :- sent();
    pre(X) :- has(#a, X); post(#a, X) :- has(#b, X), has(#c, X);",
];

#[test]
fn lost_messages_have_the_same_effect_on_sets() {
    for options in ["", "--eot 5 --eff 3 --crashes 1", "--eot 5 --eff 4 --crashes 2"] {
        let command: Vec<&str> =
            ["faults", "--all"].into_iter().chain(options.split_whitespace()).collect();
        let [merging, plain] = LOSSY.map(|text| {
            let (code, found) = answer(&command, text);
            assert_eq!((code, &found["complete"]), (Some(1), &true.into()), "{found:#}");
            let faults = |one: &Value| (one["omissions"].clone(), one["crashes"].clone());
            found["counterexamples"]
                .as_array()
                .expect("a list")
                .iter()
                .map(faults)
                .collect::<Vec<_>>()
        });
        assert_eq!(merging, plain, "{options}");
    }
}

#[test]
fn streams_that_merge_have_labels() {
    let directory = directory();
    file(directory.path(), "program.ded", REMEMBERED);
    let graph = file_argument(
        directory.path(),
        "graph.yaml",
        "program: program.ded\ncomponents:\n  Source: { rules: [own] }\n  Sink: { rules: [state, total] }\n",
    );
    let output = watershed(&["flow", "--format", "json", &graph]);
    let labels = &output.json()["labels"];
    assert_eq!(
        *labels,
        serde_json::json!({"mine": "Async", "own": "Async", "state": "Async", "total": "Diverge"})
    );
}

/// Three replicas send their whole state again and again. Without the reduction for messages that
/// the addressee already carries, there are millions of states.
#[test]
fn gossip_has_few_states() {
    let text = "nodes r1, r2, r3; output total; lattice count(C: map<max>); inc(#r1)@1; inc(#r2)@1; inc(#r3)@2;
        count(#N, {N: 1})@next :- inc(#N); keep count; count(#M, C)@async :- count(#N, C), node(M), M != N;
        total(sum(C)) :- exact count(C);";
    let (code, found) = answer(&["explore"], text);
    let states = found["statistics"]["states"].as_u64();
    assert!(code == Some(0) && states.is_some_and(|states| states < 5_000), "{found:#}");
}
