//! Tests `reclaim` as a command: the printed program, the file, exit codes and errors.

use crate::cli::invocation::{corpus, directory, watershed, with_input};
use crate::cli::schemas::{errors, strict};

#[test]
fn the_new_program_is_printed_and_written() {
    let directory = directory();
    let file = directory.path().join("small.ded");
    let file = file.to_str().expect("UTF-8");
    let program = corpus("reclamation/unicast.ded");
    let output = watershed(&["reclaim", &program, "-o", file]);
    assert_eq!(output.code, Some(0), "{output:?}");
    let written = std::fs::read_to_string(file).expect("the new program");
    assert!(
        output.stdout.starts_with("// derived: 1 of 1 log shrinks: log\n"),
        "{}",
        output.stdout
    );
    assert!(output.stdout.ends_with(&written));
    let json = watershed(&["reclaim", &program, "--format", "json"]).json();
    assert_eq!(json["text"], written);
    assert_eq!(errors(&strict("reclaim"), &json), [""; 0]);
    assert_eq!(watershed(&["fmt", "--check", file]).code, Some(0));
    let same = watershed(&["equiv", &program, "--", file]);
    assert_eq!(same.code, Some(0), "{same:?}");
    // Nothing is left to free.
    assert_eq!(watershed(&["reclaim", file]).code, Some(1));
}

#[test]
fn locations_stay_in_the_first_column() {
    let text = "node(s); node(r); event send; output got; send(s, r, 1)@1; log(S, R, I) :- send(S, R, I); \
                log(S, R, I)@next :- log(S, R, I); msg(R, I)@async :- log(S, R, I); got(R, I) :- msg(R, I); \
                got(R, I)@next :- got(R, I);";
    let output = with_input(&["reclaim", "-"], text);
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(output.stdout.contains("msg_from(R, S, I)@async :- log(S, R, I)"), "{}", output.stdout);
    assert!(!output.stdout.contains("(#"), "{}", output.stdout);
}

#[test]
fn a_broken_promise_has_a_run_that_replays() {
    let program = corpus("reclamation/batch-late.ded");
    let output = watershed(&["reclaim", &program, "--format", "json"]);
    assert_eq!(output.code, Some(1), "{output:?}");
    let json = output.json();
    assert_eq!((&json["verdict"], &json["text"]), (&"violated".into(), &serde_json::Value::Null));
    let broken =
        json["declarations"].as_array().expect("a list").iter().find(|one| one["holds"] == false);
    let broken = broken.expect("a broken declaration");
    assert_eq!(broken["text"], "seal write");
    let schedule = broken["schedule"].as_str().expect("a schedule");
    assert_eq!(watershed(&["replay", &program, "--schedule", schedule]).code, Some(0));
}

#[test]
fn relations_that_keep_their_facts_are_explained() {
    let output = watershed(&["reclaim", &corpus("reclamation/pulse.ded")]);
    assert_eq!(output.code, Some(1), "{output:?}");
    let text = output.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("`blink` can become false again; store `blink` with `keep`"), "{text}");
}

#[test]
fn limits_and_errors_have_their_exit_codes() {
    let program = corpus("reclamation/kvs.ded");
    let output = watershed(&["reclaim", &program, "--max-states", "10"]);
    assert_eq!(output.code, Some(3), "{output:?}");
    assert!(output.stdout.starts_with("// inconclusive: not fully checked"), "{}", output.stdout);
    for (options, code) in [(&["--omissions", "x"][..], "E0"), (&["--instance", "nodes n1;"], "E0")]
    {
        let output = watershed(&[&["reclaim", &program], options].concat());
        assert_eq!(output.code, Some(2), "{output:?}");
        assert!(output.stderr.contains(code), "{}", output.stderr);
    }
    let open = with_input(&["reclaim", "-"], "nodes a; output p; q(#a, ?v); p(X) :- q(X);");
    assert_eq!(open.code, Some(2), "{open:?}");
}
