//! `drive` leaves no process behind, and speaks the protocol of its schema.

#![cfg(target_os = "linux")]

use super::schemas::{errors, strict, validator};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use support::command::{binary, directory, eventually, signal_after};
use support::repository::{read_text, root};

/// Returns a command that drives the store of the golden files. `script` gets its path as `$0`.
fn drive(directory: &Path, options: &str, script: &str) -> Command {
    let golden = root().join("tests/golden/drive");
    let mut command = binary();
    command
        .current_dir(directory)
        .arg("drive")
        .arg(golden.join("store.ded"))
        .args(options.split(' '));
    command.args(["--", "sh", "-c", script]).arg(golden.join("store.py"));
    command
}

fn is_running(pid: &str) -> bool {
    fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|status| !status.contains(") Z "))
}

#[test]
fn a_hanging_adapter_and_its_children_end_with_the_command() {
    for (options, signal, code, words) in [
        ("--runs 5 --step-timeout 2", None, Some(1), "the real backup hangs"),
        ("--runs 5", Some("-INT"), Some(130), "was interrupted"),
        ("--runs 5", Some("-KILL"), None, ""),
    ] {
        let directory = directory();
        let mut command = drive(directory.path(), options, "exec timeout 100 python3 \"$0\" hang");
        let child = command.stdout(Stdio::piped()).spawn().expect("watershed starts");
        let file = directory.path().join("pids");
        assert!(eventually(|| file.exists()), "the adapter has not begun to hang");
        let pids = read_text(file);
        if let Some(signal) = signal {
            assert!(pids.split_whitespace().all(is_running));
            signal_after(&child, signal, Duration::ZERO);
        }

        let output = child.wait_with_output().expect("watershed ends");
        assert_eq!(output.status.code(), code);
        assert!(String::from_utf8_lossy(&output.stdout).contains(words), "{output:?}");
        assert!(
            eventually(|| !pids.split_whitespace().any(is_running)),
            "{signal:?} leaves {pids}"
        );
    }
}

#[test]
fn requests_replies_answers_and_witnesses_validate() {
    let directory = directory();
    let options = "--runs 5 --restarts 1 --format json --witness found.json";
    let script = "tee -a requests | python3 \"$0\" volatile | tee -a replies";
    let output = drive(directory.path(), options, script).output().expect("watershed runs");
    let read = |name| read_text(directory.path().join(name));

    let mut kinds = BTreeSet::new();
    for (validator, text) in [
        (strict("drive"), String::from_utf8_lossy(&output.stdout).into_owned()),
        (strict("witness"), read("found.json")),
        (validator("adapter-request"), read("requests")),
        (validator("adapter-reply"), read("replies")),
    ] {
        assert!(!validator.is_valid(&serde_json::json!({ "do": "deliver", "node": "a" })));
        for object in serde_json::Deserializer::from_str(&text).into_iter() {
            let object: serde_json::Value = object.expect("JSON");
            assert_eq!(errors(&validator, &object), [""; 0], "{object}");
            kinds.extend(object["do"].as_str().map(str::to_string));
        }
    }
    assert_eq!(Vec::from_iter(kinds), ["deliver", "input", "reset", "restart", "start", "timer"]);
}
