//! Opens the web pages in a browser, and tests them with `browser/pages.py`. No text may overlap or
//! be cut, and no symbol of a program runs as a script. `browser/serve.py` tests the page of
//! `serve`.
//!
//! `make browser` installs Chromium and Playwright. Without them, this test is skipped. If
//! `WATERSHED_SCREENSHOTS` names a directory, the pages and screenshots are saved there.
//! `make browser` runs all checks, whereas `make test` runs a sample: the basic use of each page,
//! and the attacks on it.

#![cfg(unix)]

use crate::serve::Served;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};
use support::repository::root;
use support::seeds::{is_full, size};

/// The variable that makes this test fail if there is no browser.
const REQUIRE: &str = "WATERSHED_REQUIRE_BROWSER";

/// Returns the Python interpreter with Playwright. Returns `None`, and prints a message, if
/// Playwright or Chromium is missing.
fn driver() -> Option<PathBuf> {
    let python = root().join(".venv/bin/python");
    let script =
        "import shutil, playwright; raise SystemExit(0 if shutil.which('chromium') else 1)";
    let mut command = Command::new(&python);
    command.args(["-c", script]).stdout(Stdio::null()).stderr(Stdio::null());
    if command.status().is_ok_and(|status| status.success()) {
        return Some(python);
    }
    assert!(
        env::var_os(REQUIRE).is_none(),
        "{REQUIRE} is set, and there is no Chromium or no playwright in .venv"
    );
    eprintln!("skipped: no Chromium, or no playwright in .venv (make browser)");
    None
}

/// Writes the answer of a command as a web page, and returns the page. `exit` is the expected exit
/// code.
fn page(directory: &Path, name: &str, arguments: &[&str], exit: i32) -> Vec<u8> {
    let output = Command::new(env!("CARGO_BIN_EXE_watershed"))
        .args(arguments)
        .args(["--format", "html", "-o"])
        .arg(directory.join(name))
        .current_dir(root())
        .output()
        .expect("watershed runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(exit), "{arguments:?}: {said}");
    fs::read(directory.join(name)).expect("a page")
}

/// Returns the directory for pages and screenshots.
fn directory(temporary: &Path) -> PathBuf {
    let directory =
        env::var_os("WATERSHED_SCREENSHOTS").map_or_else(|| temporary.to_path_buf(), PathBuf::from);
    fs::create_dir_all(&directory).expect("a directory for pages");
    directory
}

#[test]
fn pages_in_a_browser() {
    let Some(python) = driver() else { return };
    let temporary = tempfile::tempdir().expect("a directory for pages");
    let directory = directory(temporary.path());
    let witness = directory.join("witness.json");
    let witness = witness.to_str().expect("a path in UTF-8");

    let marriage = "tests/corpus/papers/marriage.ded";
    page(&directory, "marriage.html", &["check", marriage, "--witness", witness], 1);
    let scripted = "tests/system/browser/scripted.ded";
    page(&directory, "scripted.html", &["check", scripted], 1);
    page(&directory, "scripted-run.html", &["run", scripted], 0);
    page(&directory, "scripted-coordinate.html", &["coordinate", scripted], 0);
    page(&directory, "table.html", &["faults", "tests/golden/equiv/register.ded"], 1);
    let kafka = "tests/corpus/faults/kafka.ded";
    page(
        &directory,
        "faults.html",
        &["faults", kafka, "--eot", "6", "--eff", "4", "--crashes", "1"],
        1,
    );
    if is_full() {
        page(&directory, "raft.html", &["check", "examples/raft.ded", "--const", "bug=any_log"], 1);
        page(
            &directory,
            "convergence.html",
            &["check", "tests/golden/check/public-bugs/04-two-deletes.ded"],
            1,
        );
        page(
            &directory,
            "divergence.html",
            &["check", "tests/golden/check/public-bugs/09-stale-informer.ded"],
            1,
        );
        let limbo = "benchmarks/search/snapshot-limbo.ded";
        page(&directory, "restart.html", &["check", limbo, "--restarts", "1", "--faulty", "f2"], 1);
        if cfg!(feature = "z3") {
            page(&directory, "proof.html", &["prove", "tests/proofs/replicas/register.ded"], 0);
        }
        page(&directory, "replayed.html", &["replay", marriage, "--schedule", witness], 0);
        page(&directory, "coordinate.html", &["coordinate", marriage], 0);
        page(&directory, "wide.html", &["check", "tests/system/browser/wide.ded", "-v"], 1);
        page(
            &directory,
            "violated.html",
            &["check", "tests/corpus/paxos/mutant-no-promise-check.ded"],
            1,
        );
        let takeover = "tests/corpus/paxos/takeover.ded";
        page(&directory, "explored.html", &["explore", "tests/corpus/kvs/diverging.ded"], 1);
        page(
            &directory,
            "bound.html",
            &["explore", takeover, "--no-reduction", "--max-states", "300"],
            3,
        );
    }

    let sample = [
        "two_runs_and_their_reasons",
        "rounds_with_and_without_faults",
        "symbols_are_text",
        "nothing_else_may_run",
    ];
    passes(
        Command::new(python).arg(root().join("tests/system/browser/pages.py")).arg(&directory),
        &sample,
        12,
    );
}

#[test]
fn serve_in_a_browser() {
    let Some(python) = driver() else { return };
    let temporary = tempfile::tempdir().expect("a directory for screenshots");
    let example = Served::new(&["--timeout=100"]);
    let marriage = Served::new(&["--timeout=100", "tests/corpus/papers/marriage.ded"]);
    let mut script = Command::new(python);
    script
        .arg("-B")
        .arg(root().join("tests/system/browser/serve.py"))
        .arg(directory(temporary.path()));
    let sample = [
        "edit_and_check",
        "programs_and_links_inject_nothing",
        "other_origins_are_refused",
        "the_state_and_its_columns",
    ];
    passes(script.args([&example.host, &marriage.host]), &sample, 10);
}

/// Runs the checks of a script that `sample` names, or in a full run all of them, which must be at
/// least `full`. Each check must pass.
fn passes(script: &mut Command, sample: &[&str], full: usize) {
    if !is_full() {
        script.args(sample);
    }
    let checks = size(sample.len(), full);
    let output = script.output().expect("the checks run");
    let said = String::from_utf8_lossy(&output.stdout);
    println!("{said}");
    assert!(output.status.success(), "{said}{}", String::from_utf8_lossy(&output.stderr));
    assert!(said.lines().filter(|line| line.starts_with("ok ")).count() >= checks, "{said}");
}
