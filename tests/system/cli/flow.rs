//! `flow` on the command line: verdicts, exit codes, reports and refused descriptions.

use support::command::{corpus, directory, file_argument, json_answer, watershed, with_input};
use support::repository::write_file;

#[test]
fn an_anomaly_is_a_no_with_its_derivation_and_its_remedy() {
    let file = corpus("flow/ads-poor.yaml");
    let output = watershed(&["flow", &file]);
    assert_eq!(output.code, Some(1), "{}", output.stderr);
    assert!(
        output.stdout.starts_with(
            "anomaly: timing may change the contents of a stream: answer is Inst, gossip is Diverge"
        ),
        "{}",
        output.stdout
    );
    for part in [
        "(rule 1)",
        "Inst gives Diverge",
        "seal click by id: Async",
        "send all messages to",
        "ads-poor.yaml:8",
    ] {
        assert!(output.stdout.contains(part), "{part} is not in\n{}", output.stdout);
    }
    let json = json_answer(&["flow", &file]);
    assert_eq!((&json["verdict"], &json["labels"]["answer"]), (&"anomaly".into(), &"Inst".into()));
    assert_eq!(json["labels"]["response"], "Diverge");
    assert_eq!(json["labels_after"]["response"], "Async");
    assert_eq!(json["strategies"][0]["measures"][0]["streams"][0], "click");
    assert_eq!(json["strategies"][0]["measures"][0]["key"][0], "id");
    let dot = watershed(&["flow", &file, "--format", "dot"]);
    assert!(
        dot.stdout.starts_with("digraph") && dot.stdout.contains("answer: Inst"),
        "{}",
        dot.stdout
    );
}

#[test]
fn no_anomaly_is_a_yes() {
    let output = watershed(&["flow", &corpus("flow/word-count-sealed.yaml"), "-q"]);
    assert_eq!(
        (output.code, output.stdout.starts_with("no-anomaly: ")),
        (Some(0), true),
        "{output:?}"
    );
    let json = json_answer(&["flow", &corpus("flow/word-count-sealed.yaml")]);
    assert_eq!(
        (&json["labels"]["words"], &json["seals"]["words"][0]),
        (&"Seal".into(), &"batch".into())
    );
    assert_eq!(json["strategies"].as_array().map(Vec::len), Some(0));
}

#[test]
fn what_is_no_description_is_refused_with_its_place() {
    let text = "components:\n  A:\n    paths:\n      - { from: a, to: b, label: XR }\n";
    let output = with_input(&["flow", "-"], text);
    assert_eq!(output.code, Some(2));
    for part in ["E1004", "<stdin>:4:34", "expected CR, CW, OR or OW, found `XR`", "help"] {
        assert!(output.stderr.contains(part), "{part} is not in\n{}", output.stderr);
    }
    let json = with_input(&["flow", "-", "--format", "json"], text).json();
    assert_eq!(
        (&json["diagnostics"][0]["code"], &json["diagnostics"][0]["line"]),
        (&"E1004".into(), &4.into())
    );
    let accents = with_input(
        &["flow", "-", "--format", "json"],
        "# é→\nA: { annotation: { from: é, to: b, label: CX } }",
    )
    .json();
    assert_eq!(
        (&accents["diagnostics"][0]["line"], &accents["diagnostics"][0]["column"]),
        (&2.into(), &43.into())
    );
    let folder = directory();
    let path = folder.path().join("latin.yaml");
    write_file(&path, b"components: \xE9");
    let output = watershed(&["flow", &path.display().to_string()]);
    assert!(output.code == Some(2) && output.stderr.contains("E0603"), "{output:?}");
}

#[test]
fn a_program_comes_with_the_runs_that_bear_its_labels_out() {
    let file = corpus("flow/ads-poor-rules.yaml");
    let output = watershed(&["flow", &file]);
    assert_eq!(output.code, Some(1), "{}", output.stderr);
    for part in [
        "anomaly: timing may change the contents of a stream: response is Diverge, answer is Inst, gossip is Diverge",
        "click      the same in every run, for any number of nodes and any input (theorem:temporal-polarity)",
        "answer     differs: answer(#c1, ad) is carried in run",
        "sends answer(#c1, ad), but replica",
        "all replicas end with the same facts",
        "all replicas send the same messages and end with the same facts",
    ] {
        assert!(output.stdout.contains(part), "{part} is not in\n{}", output.stdout);
    }
    let json = json_answer(&["flow", &file]);
    assert_eq!(json["replicated"], serde_json::json!(["Report", "Cache"]));
    let answer = &json["contents"]["answer"];
    assert_eq!(
        (&answer["found"], &answer["witness"]["claim"]),
        (&"different".into(), &"carried".into())
    );
    assert_eq!(answer["witness"]["fact"], "answer(#c1, ad)");
    // Both schedules replay, and only the first one delivers the fact.
    let program = json["rules"][0].as_str().expect("the program's file");
    let carried = [0, 1].map(|run| {
        let schedule =
            answer["witness"]["schedules"][run]["schedule"].as_str().expect("a schedule");
        let replayed = watershed(&["replay", program, "--schedule", schedule]);
        assert_eq!(replayed.code, Some(0), "{}", replayed.stderr);
        replayed.stdout.lines().any(|row| row.contains(" c1 ") && row.contains(" answer(ad) from "))
    });
    assert_eq!(carried, [true, false]);
    let dot = watershed(&["flow", &file, "--format", "dot"]);
    assert!(
        dot.stdout.contains("answer: Inst") && dot.stdout.contains("peripheries=2"),
        "{}",
        dot.stdout
    );
    let verbose = watershed(&["flow", &file, "-v"]);
    assert!(verbose.stdout.contains("Then forever:"), "{}", verbose.stdout);
}

#[test]
fn mistakes_of_the_program_are_told_in_the_program() {
    let folder = directory();
    let write = |name: &str, text: &str| file_argument(folder.path(), name, text);
    write("p.ded", "nodes a;\nk(X) :- ;\n");
    let file = write("p.yaml", "program: p.ded\ncomponents: { K: { rules: [k] } }\n");
    let output = watershed(&["flow", &file]);
    assert!(output.code == Some(2) && output.stderr.contains("p.ded:2:"), "{}", output.stderr);
    let file = write("q.yaml", "program: q.ded\ncomponents: { K: { rules: [k] } }\n");
    let output = watershed(&["flow", &file]);
    assert!(
        output.code == Some(2)
            && output.stderr.contains("E1010")
            && output.stderr.contains("q.yaml:1:10"),
        "{}",
        output.stderr
    );
    write("r.ded", "nodes a; e(#a, 1)@1; m(#a, X)@async :- e(X); k(X / 0) :- m(X);");
    let file = write("r.yaml", "program: r.ded\ncomponents: { K: { rules: [k] } }\n");
    let output = watershed(&["flow", &file]);
    assert!(
        output.code == Some(2)
            && output.stderr.contains("r.ded:1:")
            && output.stderr.contains("E080"),
        "{}",
        output.stderr
    );
    let json = json_answer(&["flow", &file]);
    assert_eq!(
        json["diagnostics"].as_array().and_then(|all| all.last()).map(|last| &last["severity"]),
        Some(&"error".into())
    );
}
