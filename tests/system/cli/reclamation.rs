//! Tests `reclaim` as a command: the printed program, the file, exit codes and errors.

use super::schemas::{errors, strict};
use support::command::{corpus, directory, watershed};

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
