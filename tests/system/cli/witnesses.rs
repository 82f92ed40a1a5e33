//! Witness files: they are written, replayed, and edited.

use serde_json::Value;
use support::command::{corpus, directory, file_argument, path_argument, watershed};
use support::repository::read_text;

const MARRIAGE: &str = "papers/marriage.ded";

fn witness(program: &str) -> (tempfile::TempDir, String, Value) {
    let directory = directory();
    let path = path_argument(directory.path(), "w.json");
    let output = watershed(&["check", &corpus(program), "--witness", &path, "-q"]);
    assert_eq!(output.code, Some(1));
    let json = serde_json::from_str(&read_text(&path)).expect("JSON");
    let left: Vec<_> = std::fs::read_dir(directory.path()).expect("a directory").collect();
    assert_eq!(left.len(), 1, "nothing but the witness is left: {left:?}");
    (directory, path, json)
}

#[test]
fn a_written_witness_replays() {
    for program in [MARRIAGE, "commit/2pc-mutant-hasty.ded", "kvs/diverging-resend.ded"] {
        let (_directory, path, _) = witness(program);
        let output =
            watershed(&["replay", &corpus(program), "--schedule", &path, "--format", "json"]);
        assert_eq!(output.code, Some(0), "{program}: {output:#?}");
        let json = output.json();
        assert_eq!(json["verdict"], "reproduced");
        assert!(
            json["runs"]
                .as_array()
                .is_some_and(|runs| runs.iter().all(|run| run["reproduced"] == true))
        );
    }
}

#[test]
fn a_json_report_is_a_witness_too() {
    let report = watershed(&["check", &corpus(MARRIAGE), "--format", "json"]).stdout;
    let directory = directory();
    let path = file_argument(directory.path(), "report.json", &report);
    let output = watershed(&["replay", &corpus(MARRIAGE), "--schedule", &path]);
    assert_eq!(output.code, Some(0), "{output:#?}");
}

fn edited(program: &str, edit: impl Fn(&mut Value)) -> support::command::Output {
    let (directory, _, mut json) = witness(program);
    edit(&mut json);
    let path = file_argument(directory.path(), "edited.json", &json.to_string());
    watershed(&["replay", &corpus(program), "--schedule", &path, "--format", "json"])
}

#[test]
fn a_claim_that_does_not_reproduce_is_a_no() {
    let output = edited(MARRIAGE, |json| json["witness"]["schedules"][0]["holds"] = false.into());
    assert_eq!(output.code, Some(1), "{output:#?}");
    let json = output.json();
    assert_eq!(json["verdict"], "not-reproduced");
    assert_eq!(json["diagnostics"][0]["code"], "E0709");
    assert!(output.stderr.contains("E0709"));
}

#[test]
fn an_impossible_step_is_refused_with_its_number() {
    let output = edited(MARRIAGE, |json| {
        json["witness"]["schedules"][0]["stem"][0]["deliver"] =
            serde_json::json!(["i_do(#n1, bride)"]);
    });
    assert_eq!(output.code, Some(2), "{output:#?}");
    assert!(
        output.stderr.contains("error[E0706]") && output.stderr.contains("step 1 of the schedule")
    );
    assert_eq!(output.json()["diagnostics"][0]["code"], "E0706");
}

#[test]
fn an_edited_but_possible_schedule_replays() {
    // Another idle step at the start does not change the outcome.
    let output = edited(MARRIAGE, |json| {
        let idle = serde_json::json!({"node": "n1", "deliver": []});
        for run in 0..2 {
            json["witness"]["schedules"][run]["stem"]
                .as_array_mut()
                .expect("a stem")
                .insert(0, idle.clone());
        }
    });
    assert_eq!(output.code, Some(0), "{output:#?}");
}
