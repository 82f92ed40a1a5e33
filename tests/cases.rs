//! Runs the commands of each `.out` file in `tests/cases/`, and compares all that they print, and their exit codes.
//!
//! A line that starts with `$ ` is a command. It runs in a copy of the folder of its file. To add a test, write the
//! program and the commands, run the test with `WATERSHED_BLESS=1`, and read what it has written.

#![cfg(all(unix, feature = "z3"))]

use crate::pages::commands::{compare, run};
use rayon::prelude::*;
use std::fs;
use std::path::{Path, PathBuf};

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path()).collect()
}

fn check(file: &Path) -> Result<(), String> {
    let copy = tempfile::tempdir().expect("a directory");
    let folder = file.parent().expect("a folder");
    assert_eq!(run(&format!("cp -R '{}/.' .", folder.display()), 0, copy.path()), (String::new(), 0));
    let (written, mut printed) = (fs::read_to_string(file).expect("a readable file"), String::new());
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
    let wrong: Vec<String> =
        all.par_iter().filter(|file| has(file, "out")).filter_map(|file| check(file).err()).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
