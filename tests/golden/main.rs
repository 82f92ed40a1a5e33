//! Runs the commands of each `.out` file in `tests/cases/`, and compares all that they print, and
//! their exit codes.
//!
//! A line that starts with `$ ` is a command. It runs in a copy of the folder of its file. To add a
//! test, write the program and the commands, run the test with `WATERSHED_BLESS=1`, and read what
//! it has written.

#![cfg(all(unix, feature = "z3"))]

use crate::pages::commands::{compare, run};
use crate::seeds::is_full;
use rayon::prelude::*;
use std::fs;
use std::path::{Path, PathBuf};

/// The files that `make test` leaves out, because each takes seconds. Together they take longer
/// than all the others.
const SLOW: [&str; 15] = [
    "answers/cap-is-a-symbol.out",
    "answers/dead-rule-in-large-search.out",
    "answers/facts-without-network.out",
    "answers/join-with-nothing.out",
    "answers/two-payments.out",
    "answers/wide-message-choice.out",
    "commands/coordinate-breaks-retry.out",
    "environment/prove.out",
    "proofs/bottom-is-no-fact.out",
    "proofs/map-copies-counter.out",
    "proofs/too-large.out",
    "side-conditions/cell-grows-forever.out",
    "side-conditions/history-counter.out",
    "side-conditions/unknown-duplicated.out",
    "verdicts/stamped-writers.out",
];

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path()).collect()
}

fn check(file: &Path) -> Result<(), String> {
    let copy = tempfile::tempdir().expect("a directory");
    let folder = file.parent().expect("a folder");
    assert_eq!(
        run(&format!("cp -R '{}/.' .", folder.display()), 0, copy.path()),
        (String::new(), 0)
    );
    let (written, mut printed) =
        (fs::read_to_string(file).expect("a readable file"), String::new());
    for command in written.lines().filter_map(|line| line.strip_prefix("$ ")) {
        let (output, exit) = run(command, 0, copy.path());
        let lines = output.lines().map(|line| format!("{}\n", line.trim_end()));
        printed += &format!("$ {command}\n{}[exit code {exit}]\n", lines.collect::<String>());
    }
    compare(file, &written, &printed)
}

#[test]
fn commands_print_what_their_files_show() {
    let folders = entries(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cases"));
    let all: Vec<PathBuf> = folders.iter().flat_map(|folder| entries(folder)).collect();
    let has = |file: &&PathBuf, extension| file.extension().is_some_and(|found| found == extension);
    for program in all.iter().filter(|file| has(file, "ded")) {
        assert!(program.with_extension("out").exists(), "{} has no commands", program.display());
    }
    for name in SLOW {
        assert!(all.iter().any(|file| file.ends_with(name)), "there is no case {name}");
    }
    let is_chosen = |file: &&PathBuf| is_full() || !SLOW.iter().any(|name| file.ends_with(name));
    let wrong: Vec<String> = all
        .par_iter()
        .filter(|file| has(file, "out"))
        .filter(is_chosen)
        .filter_map(|file| check(file).err())
        .collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
