//! Checks that the library and the command line give the same answers.

use serde::Serialize;
use serde_json::{Value, json};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use support::command::directory;
use support::repository::{root, write_file};
use watershed::commands::check::{Check, ConstantRange};
use watershed::commands::classify::Classify;
use watershed::commands::conform::Conform;
use watershed::commands::coordinate::Coordinate;
use watershed::commands::expand::Expand;
use watershed::commands::explain::Explain;
use watershed::commands::flow::Flow;
use watershed::commands::fmt::Fmt;
use watershed::commands::prove::{Prove, Recheck};
use watershed::commands::reclaim::Reclaim;
use watershed::commands::rounds::Rounds;
use watershed::commands::run::{Run, Stratified};
use watershed::commands::test::Test;
use watershed::settings::SourceInput;
use watershed::{Checker, Error, Progress, Report};

const REGISTER: &str = "nodes c1, c2, reg; output value;
    client(#c1, red)@1; client(#c2, blue)@1;
    write(#reg, V)@async :- client(#C, V);
    overwritten() :- write(_);
    value(V)@next :- write(V);
    value(V)@next :- value(V), notin overwritten();";

const VOTE: &str = "const n = 2; nodes voter, candidate[n]; serial; never two; keep voted, leader;
    start()@1;
    ask(#voter, C)@async :- start(#C), candidate(C);
    grant(#C)@async :- ask(#V, C), notin voted(#V);
    voted()@next :- ask(_);
    leader()@next :- grant();
    two() :- leader(#A), leader(#B), A != B;";

const FORWARD: &str = "nodes a, b; output got; keep got, put; put(#a, 1);
    ship(#b, X)@async :- put(X); got(X) :- ship(X);";

/// Runs the command, and returns what it prints and its exit code.
fn command(arguments: &str) -> (String, Option<i32>) {
    let output = support::command::watershed(&Vec::from_iter(arguments.split(' ')));
    (output.stdout, output.code)
}

/// Asserts that the result of the library is what a command line prints as JSON.
#[track_caller]
fn assert_same<D: Serialize>(arguments: &str, result: Result<Report<D>, Error>) {
    let (name, rest) = arguments.split_once(' ').expect("a command with arguments");
    let (text, code) = command(&format!("{name} --format=json {rest}"));
    let mut printed: Value = serde_json::from_str(&text).expect("an object");
    match result {
        Ok(report) => {
            let returned = json!(report);
            for measured in ["wall_seconds", "peak_bytes"] {
                printed["statistics"][measured] = returned["statistics"][measured].clone();
            }
            assert_eq!(printed, returned, "{arguments}");
            assert_eq!(code, Some(report.exit.code().into()), "{arguments}");
        }
        Err(error) => {
            assert_eq!(code, Some(2), "{arguments}");
            assert!(printed["diagnostics"].to_string().contains(error.codes()[0]), "{arguments}");
            assert_eq!(printed["schedule"].as_str(), error.schedule(), "{arguments}");
        }
    }
}

/// Writes a program to a folder, and returns its path and its checker.
fn program(folder: &tempfile::TempDir, name: &str, text: &str) -> (String, Checker) {
    let path = folder.path().join(name);
    write_file(&path, text);
    (path.display().to_string(), Checker::from_files([path]))
}

fn in_repository(path: &str) -> (String, Checker) {
    let path = root().join(path);
    (path.display().to_string(), Checker::from_files([path]))
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn verdicts_and_refusals_are_those_of_the_command_line() {
    let folder = directory();
    for text in [
        REGISTER,
        "",
        "nodes a; p(X) :- ;",
        "nodes a; output q; p(#a, 0); q(Y) :- p(X), Y = 1 / X;",
        "nodes a; never bad; p(#a, ?v); bad() :- p(3);",
        include_str!("../golden/classify/law-with-nothing.ded"),
    ] {
        let (file, checker) = program(&folder, "program.ded", text);
        assert_same(&format!("check {file}"), checker.check());
        assert_same(&format!("explore {file}"), checker.explore());
        assert_same(&format!("prove {file}"), checker.prove());
        assert_same(&format!("classify {file}"), checker.ask(Classify));
    }
}

#[test]
fn each_analysis_returns_the_json_of_its_command() {
    let folder = directory();
    let (vote, checker) = program(&folder, "vote.ded", VOTE);
    let sizes = vec![ConstantRange { name: "n".into(), first: 2, last: 3 }];
    let sweep = Check { sizes, ..Check::default() };
    assert_same(&format!("check {vote} --const n=2..3"), checker.ask(sweep));
    assert_same(&format!("faults {vote}"), checker.faults());
    assert_same(&format!("run {vote} --seed 3"), checker.ask(Run { seed: Some(3) }));
    assert_same(&format!("replay {vote} --schedule voter"), checker.replay("voter"));
    let plan = checker.restarts(1).ask(Coordinate::default());
    assert_same(&format!("coordinate {vote} --restarts 1"), plan);

    let (forward, checker) = program(&folder, "forward.ded", FORWARD);
    assert_same(&format!("equiv {forward} -- {forward}"), checker.equiv(&checker));
    assert_same(&format!("run {forward} --semantics stratified"), checker.ask(Stratified));
    assert_same(&format!("reclaim {forward}"), checker.ask(Reclaim::default()));
    assert_same("explain W1002", checker.ask(Explain { code: Some("W1002".into()) }));
    let text_of = |report: Result<Report<()>, Error>| report.expect("a text").text;
    assert_eq!(command(&format!("expand {forward}")).0, text_of(checker.ask(Expand)));
    assert_eq!(command(&format!("fmt {forward}")).0, text_of(checker.ask(Fmt::Print)));

    let (log, _) = program(&folder, "log.ndjson", r#"{"node": "b", "received": "ship(1)"}"#);
    let input = SourceInput::Path(log.clone().into());
    let conform = Conform { log: input, guarantees: Default::default(), unordered: false };
    assert_same(&format!("conform {forward} {log}"), checker.ask(conform));

    let (retry, checker) = in_repository("tests/corpus/faults/retry.ded");
    let rounds = Rounds { eot: Some(4), ..Rounds::default() };
    assert_same(
        &format!("faults {retry} --eot 4 --crashes 1"),
        checker.clone().crashes(1).ask(rounds),
    );
    assert_same(&format!("test {retry}"), checker.ask(Test));

    let (graph, checker) = in_repository("tests/golden/flow/flow-same-stream.yaml");
    assert_same(&format!("flow {graph}"), checker.ask(Flow));
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_certificate_can_be_saved_and_rechecked_but_not_over_the_program() {
    let folder = directory();
    let (vote, checker) = program(&folder, "vote.ded", VOTE);
    let save_to =
        |path: PathBuf| checker.ask(Prove { certificate: Some(path), ..Prove::default() });
    assert_eq!(save_to(vote.clone().into()).expect_err("a conflict").codes(), ["E0613"]);

    let certificate = folder.path().join("proof.smt2");
    save_to(certificate.clone()).expect("an answer").assert_holds();
    let arguments = format!("prove {vote} --recheck {}", certificate.display());
    let rechecked = checker.ask(Recheck { certificate });
    rechecked.as_ref().expect("an answer").assert_holds();
    assert_same(&arguments, rechecked);
}

#[test]
fn an_interim_answer_has_the_cells_that_are_decided_so_far() {
    let seen = Arc::new(Mutex::new(Vec::new()));
    let record = seen.clone();
    let checker = Checker::from_text(VOTE).watch(move |progress| {
        if let Progress::Interim(interim) = progress {
            record.lock().expect("no panic").push(interim.report().details["verdict"].clone());
        }
    });
    assert_eq!(json!(checker.faults().expect("an answer").verdict), "counterexample");

    let seen = seen.lock().expect("no panic");
    assert_eq!(seen.first(), Some(&json!("inconclusive")), "{seen:?}");
    assert_eq!(seen.last(), Some(&json!("counterexample")), "{seen:?}");
}
