//! Checks `make install`, and the scripts of the GitHub Action, the pre-commit hook and the release
//! workflow. `make dist` tests the packages themselves, which takes minutes.

#![cfg(unix)]

use serde_json::Value;
use std::fs;
use std::path::Path;
use support::command::{directory, shell};
use support::repository::write_file;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const CONFLUENT: &str = "nodes a;\noutput p;\nq(#a);\np() :- q();\n";

/// Runs `tools/packaging/report.py` as on GitHub. Returns its output, its exit code, and the
/// results in its report.
fn report(directory: &Path, arguments: &str) -> (String, i32, Option<Vec<Value>>) {
    let command =
        format!("GITHUB_ACTIONS=true '{ROOT}/tools/packaging/report.py' report.sarif {arguments}");
    let (printed, exit) = shell(&command, 0, directory);
    let results = fs::read(directory.join("report.sarif")).ok().map(|bytes| {
        let log: Value = serde_json::from_slice(&bytes).expect("a report in JSON");
        log["runs"][0]["results"].as_array().expect("a list of results").clone()
    });
    (printed, exit, results)
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "a machine without Z3 may have no Python")]
fn unmet_expectation_fails_with_a_report_and_an_escaped_annotation() {
    let directory = directory();
    let program = format!("{CONFLUENT}// expect: inconclusive\n");
    write_file(directory.path().join("a, b\n::c.ded"), program);
    let (printed, exit, results) = report(directory.path(), ".");
    assert_eq!(
        printed,
        "::error file=a%2C b%0A%3A%3Ac.ded,line=5::expected inconclusive, found confluent\n"
    );
    assert_eq!(exit, 1);
    assert_eq!(results.expect("a report")[0]["ruleId"], "not-met");
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "a machine without Z3 may have no Python")]
fn only_a_passed_test_leaves_an_empty_report() {
    let directory = directory();
    write_file(directory.path().join("a.ded"), format!("{CONFLUENT}// expect: confluent\n"));
    for wrong in ["missing.ded", ". --no-such-option"] {
        assert_eq!(report(directory.path(), "."), (String::new(), 0, Some(Vec::new())));
        let (printed, exit, results) = report(directory.path(), wrong);
        assert_eq!((exit, results), (2, None), "{printed}");
    }
}

#[test]
fn only_the_current_version_has_release_notes() {
    let notes = |version| {
        shell(&format!("tools/packaging/release-notes.sh v{version}"), 0, Path::new(ROOT))
    };
    let (printed, exit) = notes(env!("CARGO_PKG_VERSION"));
    assert_eq!(exit, 0, "{printed}");
    assert_eq!(notes("0.0.0").1, 1);
}

/// Runs the line of `make install` that calls cargo, with the build script in place of cargo.
#[test]
fn an_installed_binary_looks_for_libraries_only_beside_itself() {
    let directory = directory();
    let at = directory.path().display();
    let run = |command: &str| {
        let (printed, exit) = shell(command, 0, Path::new(ROOT));
        assert_eq!(exit, 0, "{command}: {printed}");
        printed
    };
    run(&format!("rustc --edition 2024 -o '{at}/script' src/apps/cli/build.rs"));
    run(&format!("touch '{at}/libz3.so'"));
    let library_paths = |command: &str| -> Vec<String> {
        let variables =
            format!("CARGO_FEATURE_Z3=1 OUT_DIR='{at}' Z3_LIBRARY_PATH_OVERRIDE='{at}'");
        let printed = run(&format!("export {variables}; {command}"));
        printed.lines().filter_map(|line| Some(line.split_once("-rpath,")?.1.into())).collect()
    };

    let recipe = run(&format!("make --dry-run install CARGO='{at}/script'"));
    let install = recipe.lines().find(|line| line.contains("/script install")).expect("a call");
    assert_eq!(library_paths(install), ["$ORIGIN/../lib/watershed"]);
    assert!(library_paths(&format!("'{at}/script'")).contains(&at.to_string()));
}
