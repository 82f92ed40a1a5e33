//! Commands on programs whose columns merge. Where possible, they are compared with the same
//! program in plain Dedalus.

use super::invocation::{Output, corpus, directory, file, watershed};
use serde_json::Value;
use std::fs;

/// Programs whose outputs have sets in place of single elements, so that the plain versions have
/// other outcomes.
const OTHER_VALUES: [&str; 2] = ["value-that-comes-and-goes.ded", "whole-set-seen.ded"];

#[test]
fn encodings_have_the_same_outcomes() {
    let mut compared = 0;
    for entry in fs::read_dir("benchmarks/programs/lattices/encoded").expect("a folder") {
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
    let path = file(directory.path(), "program.ded", text);
    let path = path.to_str().expect("UTF-8");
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
    let path = file(directory.path(), "program.ded", REMEMBERED);
    let output = watershed(&["coordinate", path.to_str().expect("UTF-8")]);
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
    for options in
        ["", "--eot 5 --eff 3 --crashes 1", "--eot 5 --eff 4 --crashes 2 --crash-effect stop"]
    {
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
    let graph = file(
        directory.path(),
        "graph.yaml",
        "program: program.ded\ncomponents:\n  Source: { rules: [own] }\n  Sink: { rules: [state, total] }\n",
    );
    let output = watershed(&["flow", "--format", "json", graph.to_str().expect("UTF-8")]);
    let labels = &output.json()["labels"];
    assert_eq!(
        *labels,
        serde_json::json!({"mine": "Async", "own": "Async", "state": "Async", "total": "Diverge"})
    );
}

/// Returns a program whose join is wrong if the greatest times are equal, and above 100.
fn late_mistake(time: u64) -> Output {
    let text = format!(
        "nodes a, b, r; output value; lattice last = (T: max, V: max);
        join last((T, V), (U, W)) = (T, V) :- T > U; join last((T, V), (U, W)) = (U, W) :- U > T;
        join last((T, V), (T, W)) = (T, V) :- T > 100; join last((T, V), (T, W)) = (T, max(V, W));
        lattice store(P: last); put(#a, {time}, 5)@1; put(#b, {time}, 7)@1; store(#r, (T, V))@async :- put(T, V);
        keep store; value(V) :- exact store((_, V));"
    );
    let directory = directory();
    let path = file(directory.path(), "program.ded", &text);
    watershed(&["check", path.to_str().expect("UTF-8")])
}

#[test]
fn a_search_checks_the_laws_on_the_values_that_it_meets() {
    let output = late_mistake(20);
    assert!(output.code == Some(0) && output.stderr.contains("W1703"), "{output:#?}");
    let output = late_mistake(200);
    assert!(output.code == Some(2) && output.stderr.contains("E1707"), "{output:#?}");
    assert!(output.stderr.contains("(200, 5) with (200, 7)"), "{output:#?}");
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_proved_join_allows_theorems() {
    let output = watershed(&["check", "--quiet", &corpus("lattices/newest-values.ded")]);
    assert!(output.stdout.contains("for any number of nodes and any input"), "{output:#?}");
    assert_eq!(output.stderr, "");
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

/// Programs whose answers were once wrong, with the command, the exit code, and a part of what it
/// prints.
const ONCE_WRONG: [(&str, i32, &str, &str); 8] = [
    (
        "explore",
        1,
        "diffluent",
        "nodes a, b; output seen; lattice pair = (A: max, B: max); lattice seen(P: pair); measured(#a, 7, 1);
        seen(#b, (S, L))@async :- measured(S, L);",
    ),
    (
        "explore",
        2,
        "both is monotone, but not a morphism",
        "nodes a, b, d; output done; lattice s(M: map<max>); lattice t(N: max);
        morphism both(M: map<max>): max = min(at(M, x), at(M, y)); keep t; t(both(M)) :- s(M); s(#d, M)@async :- mine(M);
        mine(#a, {x: 5, y: 1})@1; mine(#b, {x: 1, y: 5})@1; done() :- t(N), N >= 2;",
    ),
    (
        "prove",
        2,
        "E1707",
        "nodes a, b, d; output done; lattice s(S: set); lattice t(N: max); morphism inner(S: set): max = size(S) / 4;
        morphism outer(S: set): max = inner(S); keep t; t(outer(S)) :- s(S); s(#d, S)@async :- mine(S);
        mine(#a, {1, 2, 3})@1; mine(#b, {4, 5, 6})@1; done() :- t(N), N >= 1;",
    ),
    (
        "check --omissions 1 --duplications 1",
        0,
        "holds: ",
        "nodes a, b; lattice s(N: max); m(#a, 1)@1; s(N) :- m(N); keep s; s(#b, N)@async :- s(#a, N);
        pre(#b) :- s(#b, _); post(#b) :- s(#b, _); lost(#b) :- pre(#b), notin post(#b); finally never lost;",
    ),
    (
        "explore --max-states 1000",
        1,
        "diffluent",
        "nodes a, b, d; output s; lattice rec = (A: max, B: set); lattice s(V: rec); mine(#a, 1); mine(#a, 2); mine(#b, 2);
        s((N, {N})) :- mine(N); s(#M, V)@async :- s(#N, V), node(M);",
    ),
    (
        "check -v", 0, "last(#a, 7, red)",
        "nodes a; output last; lattice best(P: max); e(#a, 3, blue)@1; e(#a, 7, red)@1; best((T, V)) :- e(T, V); keep best;
        last(T, V) :- exact best(P), (T, V) == P;",
    ),
    ("check", 2, "`in` cannot be negated", "nodes a; s(#a, {1}); p(X) :- s(S), e(X), notin X in S; e(#a, 1);"),
    (
        "check",
        2,
        "E1701",
        "nodes a; output total; lattice c(C: map<max>); e(#a)@1; c({x: 1}) :- e(); keep c; total(T) :- c(C), T == sum(C);",
    ),
];

#[test]
fn answers_that_were_once_wrong_are_right() {
    for (command, code, part, text) in ONCE_WRONG {
        let directory = directory();
        let path = file(directory.path(), "program.ded", text);
        let arguments: Vec<&str> = command.split(' ').chain(path.to_str()).collect();
        let output = watershed(&arguments);
        let all = format!("{}{}", output.stdout, output.stderr);
        assert!(output.code == Some(code) && all.contains(part), "{command} {text}\n{output:#?}");
    }
}
