//! Runs the commands of each `.out` file in this folder's subfolders, and compares all that they
//! print, and their exit codes. Each file is one test:
//!
//! ```sh
//! cargo test --test golden check/traces/lost-message                     # one file
//! WATERSHED_BLESS=1 cargo test --test golden check/traces/lost-message   # update it
//! ```
//!
//! There is a folder for each command, and below `check` and `prove` one for each feature.
//!
//! A line that starts with `$ ` is a shell command, and any text before the first one is a comment.
//! The exit code of a pipeline is that of its last command that fails.
//! The commands run in a copy of their folder, with links to the project's programs. To add a
//! test, write the program and the commands, update the file, and read what has been written.
#![allow(clippy::disallowed_methods)]

use libtest_mimic::{Arguments, Failed, Trial};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use support::command::{directory_with_programs, shell, shell_with_pipefail};
use support::golden::compare;
use support::repository::{files_below, root};
use support::seeds::is_full;

/// The files that `make test` leaves out, because each takes seconds. Together they take as long
/// as all the others. They run if a filter selects them, or with `WATERSHED_FULL=1`.
const SLOW: &[&str] = &[
    "check/invariants/too-large.out",
    "check/limits/proof-during-search.out",
    "check/limits/quorum-register.out",
    "check/public-bugs/05-reset-then-old-key-paced.out",
    "check/traces/property-before-lemma.out",
    "check/unknowns/tumbling-windows.out",
    "coordinate/stated-restrictions.out",
    "coordinate/tombstones.out",
    "drive/store.out",
    "drive/untrusted.out",
    "prove/confluence/wide-message-choice.out",
    "prove/failures/timer-order.out",
    "prove/failures/token.out",
    "prove/lattices/cell-grows-forever.out",
    "prove/lemmas/further-lemma.out",
    "prove/liveness/cap-is-a-symbol.out",
    "prove/liveness/endless-search.out",
    "prove/liveness/history-counter.out",
    "prove/liveness/map-copies-counter.out",
    "prove/meaning/gated-timer-event.out",
    "prove/meaning/property-names-stranger.out",
    "prove/scope/observer-initial-fact.out",
    "prove/scope/refuted-on-tiny-instance.out",
    "test/stamped-writers.out",
];

/// The folders whose output is the same in a build without Z3. Such a build ignores the others.
const WITHOUT_SOLVER: &[&str] =
    &["check/errors/", "check/traces/", "conform/", "equiv/", "faults/", "replay/"];

/// The files in those folders that need Z3 all the same.
const WITH_SOLVER: &[&str] = &["check/errors/drafts-from-tla.out"];

fn main() -> ExitCode {
    let arguments = Arguments::from_args();
    let runs_slow_files = is_full() || arguments.filter.is_some();

    let mut trials = vec![Trial::test("no_file_is_forgotten", no_file_is_forgotten)];
    for file in files_below(&home(), "out") {
        let name = file.strip_prefix(home()).expect("a file of this folder").display().to_string();
        let needs_solver = WITH_SOLVER.contains(&name.as_str())
            || !WITHOUT_SOLVER.iter().any(|folder| name.starts_with(folder));
        let can_run = cfg!(unix) && (cfg!(feature = "z3") || !needs_solver);
        let is_wanted = runs_slow_files || !SLOW.contains(&name.as_str());
        let is_ignored = !can_run || !is_wanted;
        trials.push(Trial::test(name, move || check(&file)).with_ignored_flag(is_ignored));
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn home() -> PathBuf {
    root().join("tests/golden")
}

fn check(file: &Path) -> Result<(), Failed> {
    let copy = directory_with_programs();
    let folder = file.parent().expect("a folder");
    let setup = format!("cp -R '{}/.' .", folder.display());
    assert_eq!(shell(&setup, 0, copy.path()), (String::new(), 0));

    let written = fs::read_to_string(file)?;
    let commands: Vec<&str> = written.lines().filter_map(|line| line.strip_prefix("$ ")).collect();
    if commands.is_empty() {
        return Err("the file has no command, which is a line that starts with `$ `".into());
    }

    let comment = written.split_inclusive('\n').take_while(|line| !line.starts_with("$ "));
    let mut printed: String = comment.collect();
    for command in commands {
        let (output, exit) = shell_with_pipefail(command, copy.path());
        printed += &format!("$ {command}\n");
        for line in output.lines() {
            printed += line.trim_end();
            printed += "\n";
        }
        printed += &format!("[exit code {exit}]\n");
    }
    Ok(compare(file, &written, &printed)?)
}

/// Checks that each program has commands, and that the lists above name existing files.
fn no_file_is_forgotten() -> Result<(), Failed> {
    for program in files_below(&home(), "ded") {
        let is_case = !program.strip_prefix(home())?.iter().any(|folder| folder == "include");
        if is_case && !program.with_extension("out").exists() {
            return Err(format!("{} has no `.out` file with commands", program.display()).into());
        }
    }
    for name in SLOW.iter().chain(WITHOUT_SOLVER).chain(WITH_SOLVER) {
        if !home().join(name).exists() {
            return Err(format!("there is no tests/golden/{name}").into());
        }
    }
    Ok(())
}
