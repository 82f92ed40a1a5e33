//! Reads the inputs that mutants are based on: the stored corpus, and the programs of the
//! test corpus.

use crate::home;
use classifier::analyze;
use fuzzing::target::{DIVIDER, Limits, Target, witness_file};
use semantics::budget::Budget;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use verify::{Plan, Problem, decide};

/// Returns the inputs in a directory of the corpus, sorted by file name.
pub(crate) fn stored(directory: &Path) -> Vec<Vec<u8>> {
    files(directory)
        .iter()
        .map(|path| fs::read(path).expect("a stored input can be read"))
        .collect()
}

/// Returns inputs for a target that are made from the programs of the test corpus.
pub(crate) fn fresh(target: Target) -> Vec<Vec<u8>> {
    let mut programs = Vec::new();
    let mut pending = vec![home().join("../corpus")];
    while let Some(directory) = pending.pop() {
        for path in files(&directory) {
            if path.is_dir() {
                pending.push(path);
            } else if path.extension().is_some_and(|extension| extension == "ded") {
                programs.push(fs::read_to_string(&path).expect("a program can be read"));
            }
        }
    }
    assert!(!programs.is_empty(), "the programs of the test corpus are missing");
    match target {
        Target::Classify | Target::Check => programs.into_iter().map(String::into_bytes).collect(),
        Target::Replay => programs.iter().flat_map(|program| with_witness(program)).collect(),
    }
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten();
    let mut files: Vec<PathBuf> =
        entries.map(|entry| entry.expect("a directory can be read").path()).collect();
    files.sort();
    files
}

/// Returns inputs for [`Target::Replay`]: the program with the witness file that `check` finds, and
/// the program with one of the schedules. Returns nothing if there is no witness.
fn with_witness(text: &str) -> Vec<Vec<u8>> {
    let Ok(program) = model::program(text) else {
        return Vec::new();
    };
    let budget = Budget { max_states: 2000, ..Budget::default() };
    let options = Plan::CHECK.without_proofs();
    let Ok(answer) =
        decide(&Problem::new(&program, &analyze(&program)), options, &budget, &mut |_| {})
    else {
        return Vec::new();
    };
    let file = witness_file(&program, &answer).map(|file| file.to_json());
    let schedules = answer.witness.iter().flat_map(|witness| &witness.schedules);
    let schedules = schedules.chain(answer.violations.iter().map(|found| &found.schedule));
    let rests = file.into_iter().chain(schedules.map(|schedule| schedule.show(&program)).take(1));
    rests.map(|rest| [text, DIVIDER, &rest].concat().into_bytes()).collect()
}

/// Returns the limits for the inputs of a campaign.
pub(crate) fn limits() -> Limits {
    Limits {
        max_states: 1000,
        timeout: Duration::from_secs(1),
        max_memory: crate::MAX_BYTES as usize / 2,
        memory: || crate::MEMORY.current_usage(),
    }
}
