//! Checks that the library and the command line give the same answers.

use serde_json::json;
use watershed::{Checker, Report};

const REGISTER: &str = "nodes c1, c2, reg; output value;
    client(#c1, red)@1; client(#c2, blue)@1;
    write(#reg, V)@async :- client(#C, V);
    overwritten() :- write(_);
    value(V)@next :- write(V);
    value(V)@next :- value(V), notin overwritten();";

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn verdicts_and_refusals_are_those_of_the_command_line() {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    for text in [
        REGISTER,
        "",
        "nodes a; p(X) :- ;",
        "nodes a; output q; p(#a, 0); q(Y) :- p(X), Y = 1 / X;",
        "nodes a; never bad; p(#a, ?v); bad() :- p(3);",
        include_str!("../golden/classify/law-with-nothing.ded"),
    ] {
        std::fs::write(&file, text).expect("a writable file");
        let checker = Checker::from_files([file.path()]);
        let to_json = |report: Report<_>| json!(report);
        let results = [
            ("check", checker.check().map(to_json)),
            ("explore", checker.explore().map(to_json)),
            ("prove", checker.prove().map(|report| json!(report))),
        ];
        for (name, result) in results {
            let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_watershed"));
            let output = command
                .args([name, "--format=json"])
                .arg(file.path())
                .output()
                .expect("the command runs");
            let json: serde_json::Value =
                serde_json::from_slice(&output.stdout).expect("an object");
            match result {
                Ok(report) => {
                    for field in ["command", "verdict", "basis", "witness", "invariants"] {
                        assert_eq!(json[field], report[field], "{name} {text}");
                    }
                }
                Err(error) => {
                    assert_eq!(output.status.code(), Some(2), "{name} {text}");
                    assert!(
                        json["diagnostics"].to_string().contains(error.codes()[0]),
                        "{name} {text}"
                    );
                    assert_eq!(json["schedule"].as_str(), error.schedule(), "{name} {text}");
                }
            }
        }
    }
}
