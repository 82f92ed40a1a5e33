//! Programs with unknown inputs: answers, values, witness files, and errors.

use support::command::{corpus, directory, json_answer, path_argument, watershed};

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_answer_for_some_values_names_them_and_replays() {
    let file = corpus("unknown/writers.ded");
    let directory = directory();
    let path = &path_argument(directory.path(), "w.json");
    let output = watershed(&["check", &file, "--format", "json", "--witness", path]);
    assert_eq!(output.code, Some(1));
    let json = output.json();
    assert_eq!((&json["verdict"], &json["scope"]), (&"diffluent".into(), &"this-instance".into()));
    let valuations = &json["valuations"];
    let valuation = valuations["valuation"].as_str().expect("values");
    assert!(
        valuation.contains("?t1 == 1") && valuations["solved"].as_u64() > Some(0),
        "{valuations}"
    );
    assert_eq!(json["statistics"]["solver_calls"], valuations["solved"]);
    assert_eq!(
        watershed(&["replay", &file, "--schedule", path]).code,
        Some(0),
        "the file has the values"
    );
    let closed = watershed(&["check", &file, "--valuation", valuation, "--format", "json"]);
    assert_eq!(closed.code, Some(1));
    assert_eq!(closed.json()["contested"], json["contested"]);
    let text = watershed(&["check", &file, "-v"]).stdout;
    assert!(
        text.contains("\n  values     ?t1 == 1") && text.contains("--valuation '?t1 == 1"),
        "{text}"
    );
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_answer_for_all_values_has_its_cases() {
    let file = corpus("unknown/writers-unique.ded");
    let json = json_answer(&["check", &file]);
    assert_eq!((&json["verdict"], &json["basis"]), (&"confluent".into(), &"explored".into()));
    assert_eq!(json["valuations"]["cases"].as_array().map(Vec::len), Some(1));
    assert_eq!(json["valuations"]["cases"][0]["searched"], 90);
    assert!(json["valuations"]["valuation"].is_null() && json["witness"].is_null());
    let text = watershed(&["explore", &corpus("unknown/ballots-exact.ded")]).stdout;
    assert!(
        text.contains("8 cases, 7 confluent, 1 diffluent")
            && text.contains("confluent: notin votes(#v1)@1"),
        "{text}"
    );
}
