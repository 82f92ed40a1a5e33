//! `check --why`: explanations of contested facts and of violations.

use crate::cli::invocation::{corpus, watershed, with_input};

#[test]
fn the_contested_fact_is_explained_in_both_runs() {
    let output = watershed(&["check", &corpus("papers/overwrite.ded"), "--why"]);
    assert_eq!(output.code, Some(1));
    let text = &output.stdout;
    for part in [
        "Why reg has value(blue) in run A",
        "reg sets value(blue) on write(blue)",
        "c2 sends write(blue) to reg",
        "line 14: write(",
        "Why reg has no value(blue) in run B",
        "reg drops value(blue) on write(red)",
    ] {
        assert!(text.contains(part), "{part}\nis not in\n{text}");
    }
    let without = watershed(&["check", &corpus("papers/overwrite.ded")]);
    assert!(without.stdout.contains("Why") && !without.stdout.contains("line 14: write("));
}

#[test]
fn a_violation_is_explained_from_what_observers_see() {
    let output =
        watershed(&["check", &corpus("commit/2pc-mutant-hasty.ded"), "--why", "--format", "json"]);
    assert_eq!(output.code, Some(1));
    let json = output.json();
    let all = json["why"].as_array().expect("explanations");
    let of =
        |run: &str, holds: bool| all.iter().find(|one| one["run"] == run && one["holds"] == holds);
    assert!(of("holds", true).is_some() && all.iter().any(|one| one["run"] == "lacks"), "{all:#?}");
    let observed = of("violation", true).expect("a condition");
    assert_eq!(observed["property"], "never split");
    let step = observed["reasons"][0]["step"].as_u64().expect("a step") as usize;
    let node = json["invariants"][0]["schedule"][step]["node"].as_str().expect("a node");
    assert!(
        observed["fact"].as_str().is_some_and(|fact| fact.starts_with(&format!("{node} has "))),
        "{observed}"
    );
}

/// Two relations derive each other. The explanation must name the facts that came first.
#[test]
fn no_fact_is_explained_by_itself() {
    let program =
        "output p; nodes n1; tick(#n1)@1; up(#N)@async :- tick(#N); down(#N)@async :- tick(#N); q() :- p(); p() :- q();
p() :- up(), notin down(); p()@next :- p();";
    let output = with_input(&["check", "-", "--why"], program);
    assert_eq!(output.code, Some(1));
    for part in ["n1 sets p on up", "line 2: p() :- up(), notin down();", "n1 derives no p on "] {
        assert!(output.stdout.contains(part), "{part}\n{}", output.stdout);
    }
}

#[test]
fn a_confluent_program_has_no_explanations() {
    let output =
        with_input(&["check", "-", "--why", "--format", "json"], "output p; nodes n1; p(#n1);");
    assert_eq!((output.code, &output.json()["why"]), (Some(0), &serde_json::json!([])));
    let output = with_input(&["check", "-", "--format", "json"], "output p; nodes n1; p(#n1);");
    assert!(output.json().get("why").is_none());
}
