//! Limits: the answer is inconclusive, names the limit and the progress, and suggests what to try.
//! Also tests signals.

use std::process::Stdio;
use std::time::Duration;
use support::command::{binary, corpus, signal_after, with_input};
use support::generators::HUGE_RING;
use support::seeds;

/// A counter that grows forever.
const COUNTER: &str = "s(#X, N + 1)@next :- s(#X, N); s(#a, 0)@1; m(#X)@async :- s(#X, N);";

#[test]
fn each_bound_is_named() {
    let duel = corpus("paxos/duel.ded");
    for (option, value, bound) in [
        ("--max-states", "30", "states"),
        ("--max-transitions", "20", "transitions"),
        ("--max-facts", "3", "facts"),
        ("--timeout", "0", "time"),
        ("--max-memory", "64MiB", "memory"),
    ] {
        // Only a huge search reaches the smallest limit on memory.
        let program: &[&str] = if bound == "memory" { &["-", "--no-theorems"] } else { &[&duel] };
        let mut arguments = [&["check"], program, &[option, value, "--format", "json"]].concat();
        if bound != "memory" {
            // After a limit on the search, the solver tries for seconds to find a proof.
            arguments.extend(seeds::size(Some("--no-theorems"), None));
        }
        let output = with_input(&arguments, &format!("{HUGE_RING} output bad;"));
        assert_eq!(output.code, Some(3), "{option}: {output:#?}");
        let json = output.json();
        assert_eq!(json["verdict"], "inconclusive", "{option}");
        assert_eq!(json["scope"], "bounded", "{option}");
        assert_eq!(json["basis"], format!("bound:{bound}"), "{option}");
        assert!(json["certain"].is_null(), "what is ultimate in every run is not known");
        assert!(json["bound_advice"].as_array().is_some_and(|advice| !advice.is_empty()));
        if bound == "states" {
            assert_eq!(json["statistics"]["states"], 30);
            assert!(json["frontier"].as_u64() > Some(0));
        }
    }
}

#[test]
fn too_many_messages_at_one_node_are_named() {
    let events: String = (1..=24).map(|value| format!("go(#c, {value})@1;\n")).collect();
    let text = format!(
        "nodes c, s; output big;\n{events}m(#s, X)@async :- go(#c, X);
        total(sum<X>) :- m(X); big()@next :- total(N), N > 400; big()@next :- big();"
    );
    let output = with_input(&["check", "-", "--format", "json", "--max-transitions", "30"], &text);
    assert_eq!(output.code, Some(3), "{output:#?}");
    let advice = output.json()["bound_advice"][0].to_string();
    assert!(advice.contains("fewer than 24 messages for `s`"), "{advice}");
    let output = with_input(&["check", "-", "--max-transitions", "30"], &text);
    assert!(
        output.stdout.starts_with("inconclusive: 24 messages are in flight to `s` at once"),
        "{output:#?}"
    );
}

#[test]
fn the_time_is_kept_and_leaves_room_to_judge() {
    let output = with_input(&["check", "-", "--timeout", "1", "-q"], COUNTER);
    assert_eq!(output.code, Some(3), "{output:#?}");
}

#[test]
fn a_signal_ends_a_search_with_a_report() {
    let directory = support::command::directory();
    let program = support::command::file(directory.path(), "counter.ded", COUNTER);
    for signal in ["-INT", "-TERM"] {
        let child = binary()
            .args([
                "check",
                program.to_str().expect("UTF-8"),
                "--format",
                "json",
                "--timeout",
                "600",
            ])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the binary starts");
        signal_after(&child, signal, Duration::from_millis(300));
        let output = child.wait_with_output().expect("it ends");
        assert_eq!(output.status.code(), Some(130), "{signal}: {output:?}");
        let json: serde_json::Value =
            serde_json::from_slice(&output.stdout).expect("the report so far");
        assert_eq!(json["verdict"], "inconclusive");
        assert_eq!(json["basis"], "bound:interrupt");
    }
}

#[test]
fn an_interrupted_search_says_what_has_made_it_large() {
    let directory = support::command::directory();
    let text = format!("fifo;\n{} never bad;", support::generators::HUGE_RING);
    let program = support::command::file(directory.path(), "ring.ded", &text);
    let mut command = binary();
    command.arg("check").arg(&program).args(["--no-theorems", "--timeout", "600"]);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it starts");
    signal_after(&child, "-INT", Duration::from_millis(500));

    let output = child.wait_with_output().expect("it ends");
    let answer = String::from_utf8_lossy(&output.stdout);
    assert!(answer.contains("What drives the state space"), "{answer}");
    assert!(answer.contains("`fifo` at") && answer.contains("ring.ded:1"), "{answer}");
}

/// The search continues because `other` is undecided. It must report the known violation after a
/// signal.
#[test]
fn a_signal_keeps_violations_that_are_known() {
    let directory = support::command::directory();
    let text = format!(
        "never bad, other; {COUNTER} bad(#a) :- s(#a, 3); other(#a) :- s(#a, 3), s(#a, 4);"
    );
    let program = support::command::file(directory.path(), "bad.ded", &text);
    let child = binary()
        .args([
            "check",
            program.to_str().expect("UTF-8"),
            "--format",
            "json",
            "--timeout",
            "600",
            "--all",
        ])
        .stdout(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    signal_after(&child, "-INT", Duration::from_millis(300));
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let json: serde_json::Value =
        serde_json::from_slice(&output.stdout).expect("the report so far");
    assert_eq!(json["verdict"], "violated");
    assert_eq!(
        (&json["invariants"][0]["holds"], &json["invariants"][1]["holds"]),
        (&false.into(), &().into())
    );
}

/// Two messages go to one node. There are three runs: either message first, or both in one step.
/// These are the F = 3 ordered partitions of the messages. Without reductions, there are 2F + 1
/// states and 6F + 1 transitions. All transitions except 2F lead to a known state.
#[test]
fn schedules_and_duplicates_are_counted() {
    let program = "nodes c, s; e(#c, x)@1; e(#c, y)@1; r(#s, X)@async :- e(#c, X); seen(X)@next :- r(X); seen(X)@next :- seen(X);
        first(X, Y)@next :- r(X), seen(Z), notin r(Y), seen(Y), X != Y, Z == Y; first(X, Y)@next :- first(X, Y); output first, seen;";
    let whole = with_input(&["explore", "-", "--no-reduction", "--format", "json"], program).json();
    let statistics = &whole["statistics"];
    let [states, transitions, schedules, duplicates] =
        ["states", "transitions", "schedules", "duplicates"]
            .map(|name| statistics[name].as_u64().unwrap_or_default());
    assert_eq!((states, transitions, schedules, duplicates), (7, 19, 3, 19 - 6), "{statistics}");
    let verbose = with_input(&["explore", "-", "--no-reduction", "--verbose"], program).stdout;
    assert!(
        verbose.contains("13 transitions to known states")
            && verbose.contains(": 3 fair components"),
        "{verbose}"
    );
}

/// `coordinate` generates clocks that stop after the last event of their node. No single rule shows
/// that, so the analysis expects infinitely many states. A search that ends refutes the warning.
#[test]
fn a_search_that_ends_refutes_infinitely_many_states() {
    let stopped = "nodes a; clock(#a, 1)@1; over(#a)@30; over(#X)@next :- over(#X);
        clock(#X, N + 1)@next :- clock(#X, N), notin over(#X); clock(#X, N)@next :- clock(#X, N), over(#X); output clock;";
    for command in [&["check", "--no-theorems"][..], &["explore"]] {
        let output = with_input(&[command, &["-", "--no-reduction"]].concat(), stopped);
        assert_eq!(
            (output.code, output.stderr.as_str()),
            (Some(0), ""),
            "{command:?}: {output:#?}"
        );
        let cut = with_input(
            &[command, &["-", "--no-reduction", "--max-states", "20", "--format", "json"]].concat(),
            stopped,
        );
        assert_eq!(cut.code, Some(3), "{command:?}: {cut:#?}");
        assert!(cut.stderr.contains("W0704"), "{command:?}: {}", cut.stderr);
        assert_eq!(cut.json()["diagnostics"][0]["code"], "W0704");
    }
    assert!(
        with_input(&["classify", "-v", "-"], stopped).stderr.contains("W0704"),
        "nothing was searched"
    );
}
