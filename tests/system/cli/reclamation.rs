//! Tests `reclaim` as a command: the printed program, the file, exit codes and errors.

use super::schemas::{errors, strict};
use support::command::{corpus, directory, json_answer, path_argument, watershed, with_input};
use support::repository::read_text;

#[test]
fn the_new_program_is_printed_and_written() {
    let directory = directory();
    let file = &path_argument(directory.path(), "small.ded");
    let program = corpus("reclamation/unicast.ded");
    let output = watershed(&["reclaim", &program, "-o", file]);
    assert_eq!(output.code, Some(0), "{output:?}");
    let written = read_text(file);
    assert!(
        output.stdout.starts_with("// derived: 1 of 1 log shrinks: log\n"),
        "{}",
        output.stdout
    );
    assert!(output.stdout.ends_with(&written));
    let json = json_answer(&["reclaim", &program]);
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

/// A sender that keeps and resends its posts. Each test adds an input and a goal.
const OUTBOX: &str = "nodes a, b; keep outbox, shown;
    outbox(I) :- post(I); copy(#b, I)@async :- outbox(I); shown(I) :- copy(I);";

fn reclaim_outbox(rest: &str, options: &[&str]) -> serde_json::Value {
    let arguments = [&["reclaim", "-", "--format", "json"], options].concat();
    with_input(&arguments, &format!("{OUTBOX} {rest}")).json()
}

#[test]
fn what_the_environment_can_notice_is_kept() {
    for (rest, reason) in [
        ("may 1 post(#a, 2) :- outbox(#a, 1);", "guard"),
        ("timer t; t()@async :- post(_); delete t()@next :- outbox(_);", "guard"),
        ("timer t; t(I)@async :- outbox(I); shown(I) :- t(I);", "join"),
        ("shown(I) :- restarted(), outbox(I), I > 1; durable outbox;", "durable"),
        ("history had; had(I) :- outbox(I); never bad; bad() :- had(2);", "output"),
        ("timer t; t()@async :- post(_); timely;", "channel"),
        ("must read(I) :- shown(I);", "channel"),
        ("serial;", "channel"),
        ("causal;", "channel"),
    ] {
        let json = reclaim_outbox(&format!("output shown; may 1 post(#a, 1); {rest}"), &[]);
        assert_eq!(json["verdict"], "nothing", "{rest}: {json}");
        assert_eq!(json["kept"][0]["reason"], reason, "{rest}");
    }
}

#[test]
fn a_program_with_only_properties_keeps_its_goals() {
    let json = reclaim_outbox("may 1 post(#a, 1); never bad; bad() :- shown(#_, 2);", &[]);
    assert_eq!(json["verdict"], "derived", "{json}");
    let checked = with_input(&["check", "-"], json["text"].as_str().expect("a program"));
    assert!(checked.stdout.starts_with("holds:"), "{checked:?}");
}

#[test]
fn inputs_without_a_limit_leave_a_partial_result() {
    let json = reclaim_outbox("output shown; may post(#a, 1);", &["--max-models", "4"]);
    assert_eq!(json["verdict"], "inconclusive", "{json}");
    assert_eq!(json["freed"][0]["relation"], "outbox");
    assert!(json["recheck"]["agrees_up_to"].as_u64() >= Some(1), "{json}");
}

#[test]
fn the_page_shows_the_new_program() {
    let program = corpus("reclamation/unicast.ded");
    let page = watershed(&["reclaim", &program, "--format", "html"]).stdout;
    assert!(page.contains("<html") && page.contains("_acked"));
}

#[test]
fn a_runtime_error_is_shown_in_the_original_program() {
    let text = format!("{OUTBOX} output shown; may 1 post(#a, 0); shown(1 / I) :- copy(I);");
    let output = with_input(&["reclaim", "-"], &text);
    assert_eq!(output.code, Some(2), "{output:?}");
    assert!(output.stderr.contains("1 / I") && !output.stderr.contains("copy_from"), "{output:?}");
}
