//! The options for faults, deliveries and clocks, on the programs of the family `questions`.

use support::command::{corpus, json_answer, path_argument, watershed};

/// Runs `watershed check` on a program of the family `questions`. If the check fails, also replays
/// the witness.
fn check(program: &str, options: &[&str], code: i32, verdict: &str) -> serde_json::Value {
    let program = corpus(&format!("questions/{program}.ded"));
    let directory = support::command::directory();
    let witness = &path_argument(directory.path(), "witness.json");
    let mut arguments = vec!["check", &program, "--format", "json"];
    arguments.extend(options);
    if code == 1 {
        arguments.extend(["--witness", witness]);
    }
    let output = watershed(&arguments);
    let json = output.json();
    assert_eq!(
        (output.code, &json["verdict"]),
        (Some(code), &verdict.into()),
        "{program} {options:?}: {output:?}"
    );
    if code == 1 {
        let replayed = watershed(&["replay", &program, "--schedule", witness]);
        assert_eq!(replayed.code, Some(0), "{program} {options:?}: {replayed:?}");
    }
    json
}

#[test]
fn a_race_may_decide_the_winner_of_an_election() {
    let json = check("election", &[], 0, "confluent");
    assert!(json["chosen"].as_array().is_some_and(|chosen| !chosen.is_empty()));
    check("election-mutant-one-vote", &[], 1, "violated");
}

#[test]
fn restarts_forget_what_is_not_on_disk() {
    check("vote-mutant-in-memory", &[], 0, "holds");
    check("vote-mutant-in-memory", &["--restarts", "1"], 1, "violated");
    check("vote", &["--restarts", "1"], 0, "holds");
    // Node n2 cannot fail, so restarts of the other nodes do not matter.
    check("vote-mutant-in-memory", &["--restarts", "1", "--faulty", "n1,n3"], 0, "holds");
}

#[test]
fn messages_can_be_delivered_one_at_a_time() {
    check("register-mutant-at-once", &[], 1, "violated");
    check("register-mutant-at-once", &["--delivery", "one"], 0, "holds");
    check("register", &["--delivery", "any"], 1, "violated");
    check("account-mutant-two-withdrawals", &["--delivery", "one"], 0, "confluent");
}

#[test]
fn clocks_can_run_alike() {
    check("lease-mutant-no-drift", &["--drift", "1"], 0, "holds");
    check("lease", &["--drift", "4"], 1, "violated");
}

#[test]
fn a_key_excludes_inputs() {
    let program = corpus("questions/ledger.ded");
    let json = json_answer(&["prove", &program]);
    assert!(json["invariants"][0]["holds"].is_null() && json["verdict"] != "violated", "{json:#}");
}
