//! `prove`: its answers, their format, and its exit codes.

use support::command::{corpus, directory, json_answer, path_argument, watershed, with_input};
use support::repository::read_text;
use support::seeds;

/// Returns a program on which `prove` fails sooner, unless campaigns run in full. The added rule
/// never fires, but it looks like a step that may not end, so the prover of whole runs does not
/// spend seconds on the program in vain.
pub(super) fn failing_sooner(program: &str) -> String {
    format!("{program}{}", seeds::size("\nunused(N + 1) :- unused(N);", ""))
}

#[test]
fn proofs_cover_all_instances() {
    let file = corpus("crdt/or-set.ded");
    let output = watershed(&["prove", &file, "--format", "json"]);
    assert_eq!(output.code, Some(0));
    let json = output.json();
    assert_eq!((&json["verdict"], &json["scope"]), (&"confluent".into(), &"all-instances".into()));
    assert_eq!(json["basis"], "theorem:temporal-polarity");
    assert_eq!(json["polarity"].as_array().map(Vec::len), Some(8));
    let check = json_answer(&["check", &file]);
    assert_eq!((&check["basis"], &check["scope"]), (&json["basis"], &json["scope"]));
    let explored = json_answer(&["explore", &file]);
    assert_eq!(check["certain"], explored["certain"], "the model of one run is that of all");
    assert_eq!(check["ultimate_models"], explored["ultimate_models"]);
    let text = watershed(&["prove", &file]).stdout;
    assert!(text.starts_with("proved: for any number of nodes and any input"), "{text}");
    assert_eq!(
        json_answer(&["prove", &corpus("crdt/grow-only-set.ded")])["basis"],
        "theorem:dedalus+"
    );
}

#[test]
fn refuted_programs_have_two_runs_that_replay() {
    let file = corpus("counting/exact.ded");
    let directory = directory();
    let path = &path_argument(directory.path(), "w.json");
    let output = watershed(&["prove", &file, "--format", "json", "--witness", path]);
    assert_eq!(output.code, Some(1));
    let json = output.json();
    assert_eq!(
        (&json["verdict"], &json["scope"], &json["basis"]),
        (&"diffluent".into(), &"this-instance".into(), &"explored".into())
    );
    let open: Vec<_> = (json["polarity"].as_array().expect("rows").iter())
        .filter(|row| row["standing"] == "open")
        .collect();
    assert_eq!(open.len(), 1, "{open:?}");
    assert_eq!(
        (&open[0]["relation"], &open[0]["spoiler"]["cause"]),
        (&"bell".into(), &"latch".into())
    );
    assert_eq!(watershed(&["replay", &file, "--schedule", path]).code, Some(0));
    let text = watershed(&["prove", &file]).stdout;
    assert!(
        text.starts_with("refuted: on the program's own network")
            && text.contains("chair ends with bell"),
        "{text}"
    );
}

#[test]
fn without_proof_and_counterexample_the_answer_is_inconclusive() {
    let program = failing_sooner(&read_text(corpus("channels/turns.ded")));
    let output = with_input(&["prove", "-", "--format", "json"], &program);
    assert_eq!(output.code, Some(3));
    let json = output.json();
    assert_eq!((&json["verdict"], &json["basis"]), (&"inconclusive".into(), &"bound:proof".into()));
    assert_eq!(json["instance_confluent"], true);
    let cut = with_input(&["prove", "-", "--max-states", "2", "--format", "json"], &program);
    assert_eq!((cut.code, &cut.json()["instance_confluent"]), (Some(3), &serde_json::Value::Null));
    let shown = with_input(&["prove", "-"], &program).stdout;
    assert!(
        shown.starts_with("not proved") && shown.contains("on this network or on some random ones"),
        "{shown}"
    );
    assert!(shown.contains("random instances, with up to 5 nodes"), "{shown}");
}

#[test]
fn a_rule_that_errs_under_some_schedule_is_no_answer() {
    // The proof assumes that no rule fails with a runtime error. In this instance, the last rule
    // may divide by zero.
    let text = "m(#s, X)@async :- go(#c, X); m(X)@next :- m(X); share(10 / X) :- m(X), notin m(2); go(#c, 0)@1; nodes c, s; output share;";
    assert_eq!(with_input(&["check", "-", "-q"], text).code, Some(2));
    assert_eq!(
        with_input(&["check", "-", "-q"], &text.replace("go(#c, 0)", "go(#c, 5)")).code,
        Some(0)
    );
    assert_eq!(with_input(&["prove", "-", "-q"], text).code, Some(2));

    // Other instances still divide by zero, unless the author leaves them aside.
    let harmless = text.replace("go(#c, 0)", "go(#c, 5)");
    assert_eq!(with_input(&["prove", "-", "-q"], &harmless).code, Some(2));
    let allowed = harmless.replace("notin m(2);", "notin m(2); // allow: E2215\n");
    let json = with_input(&["prove", "-", "--format", "json"], &allowed).json();
    assert!(json["assumptions"].to_string().contains("no rule fails"), "{json}");
}

#[test]
fn rules_need_no_network_and_wrong_input_is_refused() {
    let rules = "p(#N, X)@async :- q(#M, N, X), notin r(#M, X); p(X)@next :- p(X); event q;";
    assert_eq!(with_input(&["prove", "-", "-q"], rules).code, Some(0));
    // A search of small instances refutes it. With a time limit of 0, the answer is inconclusive.
    let racing = "p(#N)@async :- q(#M, N), notin p(#M); ";
    assert_eq!(with_input(&["prove", "-", "-q"], racing).code, Some(1));
    assert_eq!(with_input(&["prove", "-", "-q", "--timeout", "0"], racing).code, Some(3));
    assert_eq!(with_input(&["prove", "-", "-q"], "p(#N) :- ").code, Some(2));
    assert_eq!(
        watershed(&["prove", &corpus("crdt/or-set.ded"), "--max-states", "x"]).code,
        Some(2)
    );
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn state_that_is_overwritten_is_proved_if_updates_commute() {
    let file = corpus("crdt/two-phase-set-in-place.ded");
    let json = json_answer(&["prove", &file]);
    assert_eq!((&json["verdict"], &json["scope"]), (&"confluent".into(), &"all-instances".into()));
    assert_eq!(json["basis"], "proof:commuting-updates,temporal-polarity");
    assert!(
        json["goals"][0]["reasons"][0]
            .as_str()
            .is_some_and(|text| text.contains("(`add`, `remove`) commute")),
        "{json}"
    );
    // `check` gives the same answer from the proof, and a search confirms it.
    let check = json_answer(&["check", &file]);
    assert_eq!((&check["basis"], &check["scope"]), (&json["basis"], &json["scope"]));
    let explored = json_answer(&["check", &file, "--no-theorems"]);
    assert_eq!((&explored["basis"], &explored["certain"]), (&"explored".into(), &check["certain"]));
    let apparent = json_answer(&["prove", &corpus("crdt/split-by-case.ded")]);
    assert_eq!(apparent["basis"], "proof:catch-up,temporal-polarity");
}

#[test]
#[ignore = "slow"]
fn an_obligation_that_fails_is_shown_with_a_state_and_messages() {
    let file = corpus("crdt/two-phase-set-mutant-no-memory.ded");
    let output = watershed(&["prove", &file, "--format", "json"]);
    assert_eq!(output.code, Some(1));
    let json = output.json();
    assert_eq!(json["verdict"], "diffluent");
    let text = watershed(&["prove", &file]).stdout;
    assert!(
        ["A likely cause", "update 1", "update 2", "A simulated run reaches"]
            .iter()
            .all(|words| text.contains(words)),
        "{text}"
    );
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_printed_invariant_can_be_pasted_and_a_false_lemma_refutes() {
    let text = "nodes a, b; serial; fifo; never falls; table n(-> value); n(#a, 0)@1; may 2 tick();
        n(N + 1)@next :- tick(#a), n(N); m(#b, N)@async :- tick(#a), n(N);
        keep seen; seen(N)@next :- m(N); falls() :- m(N), seen(M), N < M;";
    let first = with_input(&["prove", "-", "--format", "json"], text).json();
    let parts = first["goals"][0]["invariant"].as_array().expect("an invariant");
    assert!(parts.iter().any(|part| part.to_string().contains(" at ")), "{parts:?}");
    assert!(!first["goals"][0]["covers"].to_string().contains("omissions"), "{first}");
    let lemmas: String =
        parts.iter().filter_map(|part| Some(format!("\nlemma {};", part.as_str()?))).collect();
    let pasted = format!("{text}{lemmas}");
    let second = with_input(&["prove", "-"], &pasted).stdout;
    assert!(
        second.starts_with("proved")
            && !second.contains("\n  invariant ")
            && !second.contains("not proved"),
        "{second}"
    );
    let with_false = format!("{pasted}\nlemma never flying m(#_, N), N > 0;");
    let third = with_input(&["prove", "-"], &with_false).stdout;
    assert!(third.starts_with("refuted: a run violates the lemma"), "{third}");
    assert!(with_input(&["check", "-"], &pasted).stdout.contains("only `prove` reads"));
    assert_eq!(with_input(&["prove", "-", "--network", "any"], &pasted).code, Some(1));
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_effort_cuts_the_route_at_the_same_lemma_on_any_number_of_threads() {
    let files = ["left-join.ded", "lemmas/left-join.ded"]
        .map(|name| format!("benchmarks/proofs/outcomes/{name}"));
    let [alone, together] = ["1", "4"].map(|threads| {
        let options = ["--no-guess", "--effort", "0.05", "--format", "json", "--threads", threads];
        watershed(&[&["prove", &files[0], &files[1]][..], &options].concat()).json()
    });

    assert_eq!(alone["effort_exhausted"], true);
    let lemmas = alone["hints"].to_string();
    assert!(lemmas.contains(r#""proved""#) && lemmas.contains(r#""unchecked""#), "{lemmas}");
    assert_eq!(alone["hints"], together["hints"]);
    assert_eq!(alone["statistics"]["proof_work"], together["statistics"]["proof_work"]);
}

/// The solver's counterexamples alone do not lead to this proof, and it needs the unread `busy`.
#[test]
#[ignore = "slow"]
fn a_draft_from_damaged_states_proves_an_outcome_and_its_certificate_is_accepted() {
    let files = ["freeze-after.ded", "lemmas/freeze-after.ded"]
        .map(|name| format!("benchmarks/proofs/outcomes/{name}"));
    let directory = directory();
    let certificate = directory.path().join("proof");
    let arguments = ["prove", &files[0], &files[1]];
    let certificate = certificate.to_str().expect("UTF-8");

    let output = watershed(&[&arguments[..], &["--certificate", certificate]].concat());
    assert_eq!(output.code, Some(0), "{output:#?}");
    assert!(output.stdout.contains("kept busy("), "{}", output.stdout);
    let recheck = watershed(&[&arguments[..], &["--recheck", certificate]].concat());
    assert_eq!(recheck.code, Some(0), "{recheck:#?}");
}
