//! Runs the rows of `benchmarks/protocols/README.md`: each must get its answer within its number of states.

use rayon::prelude::*;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("benchmarks/protocols")
}

/// Returns the verdict, the states and the transitions of `check`.
fn check(arguments: &str) -> (String, u64, u64) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_watershed"));
    let output = command.current_dir(folder()).args(["check", "--format", "json"]).args(arguments.split(' ')).output();
    let answer: Value = serde_json::from_slice(&output.expect("a process").stdout).expect("JSON");
    let count = |name: &str| answer["statistics"][name].as_u64().expect("a number");
    (answer["verdict"].as_str().expect("a verdict").to_string(), count("states"), count("transitions"))
}

#[test]
fn each_protocol_gets_its_answer_within_its_states() {
    let page = std::fs::read_to_string(folder().join("README.md")).expect("a page");
    let row = |line: &str| match line.split('|').map(str::trim).collect::<Vec<_>>()[..] {
        ["", arguments, verdict, states, ""] => {
            Some((arguments.replace('`', ""), verdict.to_string(), states.replace(',', "").parse().ok()?))
        }
        _ => None,
    };
    let rows: Vec<(String, String, u64)> = page.lines().filter_map(row).collect();
    assert!(rows.len() > 40);
    rows.par_iter().for_each(|(arguments, right, max_states)| {
        let (verdict, states, _) = check(&format!("{arguments} --threads 1"));
        assert!(verdict == *right && states <= *max_states, "{arguments}: {verdict} after {states} states");
    });
}

#[test]
fn threads_and_checkpoints_do_not_change_the_search_on_tables() {
    for name in ["raft.ded", "termination.ded"] {
        let alone = check(&format!("{name} --threads 1"));
        assert_eq!(check(&format!("{name} --threads 3")), alone);
        let directory = tempfile::tempdir().expect("a directory");
        let file = directory.path().join("search");
        let saved = format!("{name} --checkpoint {}", file.display());
        assert_eq!(check(&format!("{saved} --max-states {}", alone.1 / 2)).0, "inconclusive");
        assert!(file.exists());
        // A search that starts over would stop at 100 states, and one that resumes has more already.
        assert!(check(&format!("{saved} --max-states 100")).1 > 100);
        assert_eq!(check(&saved), alone);
    }
}
