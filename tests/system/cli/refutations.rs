//! `prove` without a proof: it looks for small instances as counterexamples.

use serde_json::Value;
use support::command::{directory, file_argument, json_answer, watershed, with_input};
use support::repository::read_text;

/// A register that keeps the last write. Its instance has one write.
const REGISTER: &str = "nodes a, s; event put; output value; put(#a, 1)@1;
    write(#s, V)@async :- put(#a, V);
    value(V)@next :- write(V);
    value(V)@next :- value(V), notin write(_);";

/// The same, but each write is 0, for a reason that takes more than linear arithmetic.
const EVEN: &str = "nodes a, s; event put; output value; put(#a, 1)@1;
    write(#s, V * (V + 1) % 2)@async :- put(#a, V);
    value(V)@next :- write(V);
    value(V)@next :- value(V), notin write(_);";

#[test]
fn a_small_instance_can_refute_a_program_that_its_own_does_not() {
    let directory = directory();
    let program = &file_argument(directory.path(), "register.ded", REGISTER);
    let witness = directory.path().join("w.json");
    let path = witness.to_str().expect("UTF-8");
    let output = watershed(&["prove", program, "--format", "json", "--witness", path]);
    assert_eq!(output.code, Some(1), "{output:#?}");
    let json = output.json();
    assert_eq!(
        (&json["verdict"], &json["scope"], &json["basis"]),
        (&"diffluent".into(), &"this-instance".into(), &"explored".into())
    );
    assert_eq!(json["instance_confluent"], true);
    assert!(json["random_instances"].as_u64() > Some(0), "{json:#}");
    assert_eq!(json["instance_excluded"], false, "no usual assumption forbids a second write");
    let instance = json["instance"].as_str().expect("an instance");
    assert_eq!(instance.matches("put(").count(), 2, "{instance}");
    assert_eq!(watershed(&["check", program, "--instance", instance, "-q"]).code, Some(1));

    // The witness file contains the instance. Without it, the runs do not replay on the program.
    assert_eq!(watershed(&["replay", program, "--schedule", path]).code, Some(0));
    let text = read_text(&witness);
    let mut of_no_instance: Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(of_no_instance["instance"], instance);
    of_no_instance.as_object_mut().expect("an object").remove("instance");
    let other = file_argument(directory.path(), "other.json", &of_no_instance.to_string());
    let code = watershed(&["replay", program, "--schedule", &other]).code;
    assert_ne!(code, Some(0));

    let text = watershed(&["prove", program, "-v"]).stdout;
    assert!(text.starts_with("refuted: on a small network"), "{text}");
    let row = |name: &str| {
        text.lines().find(|line| line.trim_start().starts_with(name)).expect("a row").to_string()
    };
    assert!(
        row("instance").ends_with(instance)
            && row("this input").contains("confluent: checked by exhaustive search"),
        "{text}"
    );
    assert!(
        text.contains(&format!("replay {program} --instance '{instance}' --schedule")),
        "{text}"
    );
}

#[test]
fn a_violated_invariant_refutes_a_program() {
    // One write already violates the invariant. Two writes are needed for different outcomes.
    let text = format!("{REGISTER} never write;");
    let json = with_input(&["prove", "-", "--format", "json"], &text).json();
    assert_eq!(
        (&json["verdict"], &json["nodes"]),
        (&"violated".into(), &serde_json::json!(["a", "s"]))
    );
    assert_eq!(json["instance"], Value::Null, "the program's own instance is enough");
}

#[test]
fn small_instances_are_searched_only_in_place_of_the_programs_own() {
    for given in [["--instance", "nodes a, s; put(#a, 1)@1;"], ["--nodes", "a,s"]] {
        let output = with_input(&["prove", "-", "--format", "json", given[0], given[1]], REGISTER);
        let json = output.json();
        assert_eq!(
            (output.code, &json["random_instances"], &json["instance"]),
            (Some(3), &0.into(), &Value::Null)
        );
        assert_eq!(json["instance_confluent"], true);
    }
}

#[test]
fn the_programs_own_instance_can_refute_it() {
    let text = REGISTER.replace("put(#a, 1)@1;", "put(#a, 1)@1; put(#a, 2)@2;");
    let json = with_input(&["prove", "-", "--format", "json"], &text).json();
    assert_eq!((&json["verdict"], &json["instance"]), (&"diffluent".into(), &Value::Null));
}

#[test]
#[ignore = "slow"]
fn an_obligation_that_fails_refutes_nothing() {
    let output = with_input(&["prove", "-", "--format", "json"], EVEN);
    let json = output.json();
    assert_eq!(
        (output.code, &json["instance_confluent"], &json["instance"]),
        (Some(3), &true.into(), &Value::Null)
    );
    assert!(json["random_instances"].as_u64() > Some(20), "{}", json["random_instances"]);
    let goal = &json["goals"][0];
    assert!(
        goal["obligation"].is_string() && goal["story"].to_string().contains("write("),
        "{goal}"
    );
    // `proofs.rs` checks the same text for a cheaper program.
    if support::seeds::is_full() {
        let shown = with_input(&["prove", "-"], EVEN).stdout;
        assert!(
            shown.starts_with("not proved")
                && shown.contains("on this network or on some random ones"),
            "{shown}"
        );
        assert!(shown.contains("random instances, with up to 5 nodes"), "{shown}");
    }
}

#[test]
fn each_suggestion_has_an_instance_that_needs_it() {
    let program = "tests/golden/prove/assumptions/sharded-log.ded";
    let json = json_answer(&["prove", program]);
    assert_eq!((&json["verdict"], &json["instance_excluded"]), (&"diffluent".into(), &true.into()));

    let suggestions = json["suggestions"].as_array().expect("a list");
    assert!(suggestions.len() > 1, "{json:#}");
    for suggestion in suggestions {
        let [declaration, instance] =
            ["declaration", "instance"].map(|name| suggestion[name].as_str().expect("a text"));
        let without = watershed(&["check", program, "--instance", instance, "-q"]);
        assert_eq!(without.code, Some(1), "{without:#?}");
        let with = with_input(&["prove", program, "-", "--instance", instance], declaration);
        assert_eq!(with.code, Some(2), "{declaration} allows {instance}");
    }
}

/// Runs its arguments on a terminal, copies what they show, and interrupts them at an obstacle.
const ON_TERMINAL: &str = "
import os, pty, sys
child, terminal = pty.fork()
if child == 0:
    os.execv(sys.argv[1], sys.argv[1:])
shown = b''
while b'Ctrl-C stops it' not in shown:
    shown += os.read(terminal, 4096) or sys.exit('no obstacle')
os.kill(child, 9)
sys.stdout.buffer.write(shown)";

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_terminal_shows_the_first_obstacle_while_the_work_goes_on() {
    let output = std::process::Command::new("python3")
        .current_dir(support::repository::root())
        .env("TERM", "xterm")
        .args(["-c", ON_TERMINAL])
        .arg(support::command::executable())
        .args(["prove", "tests/golden/prove/failures/eighth-item.ded", "--effort", "100"])
        .output()
        .expect("Python is installed");
    let shown = String::from_utf8_lossy(&output.stdout);
    for text in ["% of the effort used", "The proof of confluence could not show", "ready(#s)"] {
        assert!(shown.contains(text), "{output:?}");
    }
    assert!(!shown.contains("not proved"), "{shown}");
}
