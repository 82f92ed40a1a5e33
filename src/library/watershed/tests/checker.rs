//! The interface for other programs. These tests use only its public items.

use std::time::Duration;
use support::repository::root;
use watershed::{Checker, ReplayVerdict, Scope};

const REGISTER: &str = "nodes c1, c2, reg; output value;
    client(#c1, red)@1; client(#c2, blue)@1;
    write(#reg, V)@async :- client(#C, V);
    overwritten() :- write(_);
    value(V)@next :- write(V);
    value(V)@next :- value(V), notin overwritten();";

const PING: &str = "nodes a, b; finally got; reachable ping;
    start(#a)@1;
    ping(#b)@async :- start(#a);
    got() :- ping();
    got()@next :- got();";

fn warnings(text: &str) -> Vec<&'static str> {
    Checker::from_text(text)
        .check()
        .expect("a valid program")
        .diagnostics
        .iter()
        .map(|warning| warning.code)
        .collect()
}

#[test]
fn an_answer_has_the_warnings_that_the_program_does_not_allow() {
    assert_eq!(warnings(include_str!("../../../../tests/golden/test/denied.ded")), ["W0214"]);
    assert_eq!(
        warnings(include_str!("../../../../tests/golden/check/invariants/same-variable.ded")),
        ["W0709"]
    );
    assert!(
        warnings(include_str!("../../../../tests/golden/check/vacuity/allowed.ded")).is_empty()
    );
}

#[test]
fn the_runs_of_a_divergence_replay_to_outcomes_that_explore_lists() {
    let checker = Checker::from_text(REGISTER);
    let explored = checker.explore().expect("an answer");
    assert!(explored.models_complete);
    assert_eq!(explored.ultimate_models.len(), 3);

    let checked = checker.check().expect("an answer").details.witness;
    let proved = checker.prove().expect("an answer").details.witness;
    for divergence in [checked, proved].map(|witness| witness.expect("two runs")) {
        for (run, has_fact) in divergence.schedules.iter().zip([true, false]) {
            let replayed = checker.replay(&run.notation).expect("a possible run");
            let outcome = replayed.runs[0].ultimate_model.as_ref().expect("a fair run");
            assert_eq!(outcome.contains(&divergence.fact), has_fact);
            assert!(explored.ultimate_models.contains(outcome));
        }
    }
    let unfair = checker.replay("c1 loop: c1").expect("a possible run");
    assert_eq!(unfair.verdict, ReplayVerdict::NotReproduced);
    assert!(checker.replay("reg{write(#reg, red)}").is_err());
}

#[test]
fn each_property_has_its_own_verdict_and_run() {
    let checker = Checker::from_text(PING).omissions(1).keep_going(true);
    let answer = checker.check().expect("an answer");
    assert_eq!(answer.property("got").holds, Some(false));
    assert!(!answer.property("got").cycle.is_empty());
    assert_eq!(answer.property("reachable ping").holds, Some(true));
    let selected = checker.property("ping").check().expect("an answer");
    selected.assert_holds();
    assert!(selected.property("ping").notation.is_some());
    assert_eq!(selected.property("got").holds, None);
}

#[test]
fn a_proof_covers_all_instances() {
    let text = "nodes a, b; output got; peer(#a, b); ping(#M)@async :- peer(#N, M); got() :- ping(); got()@next :- got();";
    let answer = Checker::from_text(text).prove().expect("an answer");
    answer.assert_holds();
    assert_eq!(answer.scope, Scope::AllInstances);
}

#[test]
fn each_limit_is_enforced() {
    let checker =
        || Checker::from_files([root().join("examples/raft.ded")]).theorems(false).threads(1);
    for (limited, bound) in [
        (checker().max_states(5), "bound:states"),
        (checker().max_transitions(5), "bound:transitions"),
        (checker().max_facts(1), "bound:facts"),
        (checker().timeout(Duration::ZERO), "bound:time"),
        (checker().max_memory(1, || 2), "bound:memory"),
    ] {
        assert_eq!(limited.check().expect("an answer").basis, bound);
    }
}

#[test]
#[should_panic(expected = "inconclusive")]
fn an_inconclusive_answer_does_not_pass() {
    Checker::from_text(PING).timeout(Duration::ZERO).check().expect("an answer").assert_holds();
}

#[test]
#[should_panic(expected = "no property `gto`")]
fn a_misspelled_property_has_no_result() {
    Checker::from_text(PING).check().expect("an answer").property("gto");
}

#[test]
fn settings_without_an_effect_are_errors() {
    let ping = || Checker::from_text(PING);
    for checker in [
        ping().property("gto"),
        ping().constant("m", 1),
        ping().faulty(["a"]),
        ping().crashes(1).faulty(["c"]),
        ping().valuation("?v == 1"),
    ] {
        assert!(checker.check().is_err(), "{checker:?}");
        assert!(checker.prove().is_err(), "{checker:?}");
        assert!(checker.replay("a").is_err(), "{checker:?}");
    }
}

#[test]
fn a_replay_does_not_pass_over_a_property_that_it_cannot_evaluate() {
    let with_rule = |rule: &str| {
        let facts = "p(#a, 0); p(#a, 1); p(#a, 2); p(#b, 1); p(#b, 2); p(#b, 3);";
        Checker::from_text(format!("nodes a, b; never bad; {facts} {rule}"))
    };
    let large = with_rule("bad(X, Y, Z) :- p(#a, X), p(#b, Y), p(#b, Z);");
    assert_eq!(large.max_facts(10).replay("a ; b").expect("a report").basis, "bound:facts");
    let failing = with_rule("bad(Z) :- p(#a, X), p(#b, Y), Z = Y / X;");
    assert_eq!(failing.replay("a ; b").expect_err("a division by zero").codes(), ["E0707"]);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_answer_says_why_some_values_reach_nothing() {
    let answer = Checker::from_text("nodes a; reachable g; p(#a, ?v); g() :- p(X), X != 3;")
        .check()
        .expect("an answer");
    assert!(answer.to_string().contains("`X != 3`"), "{answer}");
}

#[test]
fn a_slip_is_an_error() {
    let typo = include_str!("../../../../tests/golden/test/typo-passes-test.ded");
    assert_eq!(Checker::from_text(typo).check().expect_err("a slip").codes(), ["E0210"]);

    let switch = "const bug = none; nodes a; up(#a); never bad() :- up(), bug == no_wait;";
    let checker = Checker::from_text(switch).constant("bug", "no_wiat");
    assert_eq!(checker.check().expect_err("a slip").codes(), ["E2143"]);
}

#[test]
fn a_replay_reports_what_it_reached_and_warns_about_a_typo() {
    let checker = Checker::from_text(format!("{PING} got() :- ping(), node(Anyone);"));
    let replayed = checker.replay("a ; b{ping(#b)}").expect("a possible run");
    assert_eq!(replayed.runs[0].reached, ["ping(#b)"]);
    assert_eq!(replayed.diagnostics[0].code, "W0214");
}

#[test]
fn a_refinement_without_inputs_is_vacuous() {
    let store = |guard: &str| {
        Checker::from_text(format!(
            "nodes a; output v; keep v; size(#a, 1); v(X)@next :- put(X);
            may 1 put(X) :- size(X), {guard};"
        ))
    };
    let verdict = |guard| store(guard).refines(&store("X > 0")).expect("valid programs").verdict;
    assert_eq!(verdict("X > 1"), watershed::EquivVerdict::Vacuous);
    assert_eq!(verdict("X < 2"), watershed::EquivVerdict::Refines);
}
