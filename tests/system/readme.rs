//! Runs each command in the `console` blocks of the README, and compares its output with the text
//! below it.
//!
//! With `WATERSHED_BLESS=1`, the output is written into the README instead (docs/readme.sh). The
//! commands run one after the other in a directory that contains only the project's programs.

#![cfg(unix)]

use crate::markdown;
use support::command::{directory_with_programs, shell};
use support::golden::{compare, timeless};
use support::repository::{PROGRAM_FOLDERS, read_text, root};

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "some of its answers need the solver")]
fn readme_shows_what_its_commands_print() {
    let root = root();
    let page = root.join("README.md");
    let written = read_text(&page);
    let directory = directory_with_programs();

    let (printed, commands) = markdown::run_all(&written, directory.path());
    assert!(commands >= 5, "README shows {commands} commands");
    compare(&page, &written, &printed).unwrap_or_else(|difference| panic!("{difference}"));
}

#[test]
fn programs_of_the_readme_have_no_warnings() {
    let root = root();
    let page = read_text(root.join("README.md"));
    let is_program = |word: &&str| {
        PROGRAM_FOLDERS.iter().any(|folder| word.starts_with(folder)) && word.ends_with(".ded")
    };
    let programs: Vec<&str> = page.split([' ', '\n', '(', ')', '`']).filter(is_program).collect();
    assert!(!programs.is_empty());
    for program in programs {
        let (output, exit) =
            shell(&format!("watershed check -q --deny warnings {program}"), 0, root);
        assert!(exit < 2, "{program}: {output}");
    }
}

#[test]
fn only_time_and_memory_are_passed_over() {
    assert_eq!(
        timeless("7 states, 0.01 s, 1.2 MiB peak memory"),
        timeless("7 states, 12.5 s, 340.0 MiB peak memory")
    );
    assert_ne!(
        timeless("7 states, 0.01 s, 1.2 MiB peak memory"),
        timeless("8 states, 0.01 s, 1.2 MiB peak memory")
    );
    assert_ne!(timeless("a"), timeless("b"));
}
