//! `check --why`: explanations of contested facts and of violations.

use support::command::{corpus, watershed, with_input};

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

#[test]
fn a_confluent_program_has_no_explanations() {
    let output =
        with_input(&["check", "-", "--why", "--format", "json"], "output p; keep p; p(#n1);");
    assert_eq!((output.code, &output.json()["why"]), (Some(0), &serde_json::json!([])));
    let output = with_input(&["check", "-", "--format", "json"], "output p; keep p; p(#n1);");
    assert!(output.json().get("why").is_none());
}
