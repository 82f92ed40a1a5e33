//! Checks that the audit rejects unsound proofs and accepts sound ones.

use super::task;
use classifier::{Analysis, analyze};
use dedalus::program::Program;
use prover::audit::{ProofOrigin, audit_proof};
use prover::theory::RUNS;
use semantics::budget::Budget;
use std::sync::Arc;
use support::generators::proof_samples::Sample;
use support::repository::read_text;
use verify::{Plan, Problem, Verdict, decide};

fn read(text: &str) -> Sample {
    Sample::read(text.to_string(), Default::default()).expect("a program")
}

fn case(name: &str) -> String {
    read_text(format!("{}/tests/golden/{name}.ded", env!("CARGO_MANIFEST_DIR")))
}

/// Returns why the proof that a wrong analysis leads to is withdrawn.
fn withdrawal(program: &Program, wrong: &Analysis) -> String {
    let problem = Problem::new(program, wrong).for_any_inputs();
    let budget = Budget { max_states: 200, ..Budget::default() };
    let answer = |cross_examines| {
        decide(
            &problem,
            Plan { audits_proofs: cross_examines, ..Plan::PROVE },
            &budget,
            &mut |_| (),
        )
        .expect("no runtime error")
    };
    assert!(
        matches!(answer(false).verdict, Verdict::Confluent | Verdict::Holds),
        "there is no proof to withdraw"
    );
    let examined = answer(true);
    assert_eq!(examined.verdict, Verdict::Inconclusive);
    examined.withdrawal().expect("a diagnostic").message
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_proof_that_overlooks_a_fact_is_withdrawn() {
    let Sample { program, .. } = read(&case("prove/confluence/facts-without-network"));
    let mut without = program.clone();
    without.premises.facts.clear();
    let message = withdrawal(&program, &analyze(&without));
    assert!(
        message.starts_with("internal error") && message.contains("`bid`")
            || message.contains("`clock`"),
        "{message}"
    );
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_proof_that_overlooks_a_counter_is_withdrawn() {
    for (name, endless, bounded) in [
        ("check/confluence/limit-is-a-symbol", "M <= L", "M <= 3"),
        ("prove/liveness/cap-is-a-symbol", "1, C)", "1, 3)"),
    ] {
        let text = case(name);
        let wrong = read(&text.replace(endless, bounded)).analysis;
        let message = withdrawal(&read(&text).program, &wrong);
        assert!(message.contains("is finite"), "{message}");
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_run_that_violates_a_goal_contradicts_its_proof() {
    let start =
        "nodes a, b; go(#a, 1)@1; go(#a, 2)@2; m(#b, X)@async :- go(X); last(X)@next :- m(X);
        last(X)@next :- last(X), notin m(_);";
    for goal in ["output last;", "never last;", "finally never last;", "finally m;"] {
        let sample = read(&format!("{start} {goal}"));
        assert!(
            audit_proof(task(&sample, RUNS), ProofOrigin::Prover, &Budget::default()).is_err(),
            "{goal}"
        );
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn counters_with_a_bound_pass_on_twenty_instances() {
    let counters = [
        "n(0)@1; n(N + 1)@next :- n(N), N < 1000; all(N) :- n(N);",
        "limit(9); n(0)@1; n(N + 1)@next :- n(N), limit(L), N < L + L + L; all(N) :- n(N);",
        "limit(9); n(0)@1; n(N + 1)@next :- n(N), limit(L), N < L * L * L * L; all(N) :- n(N);",
        "n(7)@200; n(1) :- up(); all(N) :- n(N);",
        // These three digits take 1,000 steps, but only ten values.
        "n(0, 0, 0)@1; n(A, B, C + 1)@next :- n(A, B, C), C < 9; n(A, B + 1, 0)@next :- n(A, B, 9), B < 9;
         n(A + 1, 0, 0)@next :- n(A, 9, 9), A < 9; all(A, B, C) :- n(A, B, C);",
    ];
    for rules in counters {
        let sample = read(&format!("nodes a; up(#a); output all; keep all; {rules}"));
        assert!(sample.analysis.counters.is_empty() && sample.analysis.theorem.is_some());
        assert_eq!(
            audit_proof(task(&sample, RUNS), ProofOrigin::Prover, &Budget::default())
                .map(|audit| audit.instances),
            Ok(20),
            "{rules}"
        );
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_audit_says_whether_a_limit_has_cut_it_short() {
    let is_cut_short = |name: &str, budget: &Budget| {
        let sample = read(&case(name));
        let audit = audit_proof(task(&sample, RUNS), ProofOrigin::Analysis, budget);
        audit.expect("no contradiction").is_cut_short
    };
    let interrupted = Budget { interrupted: Arc::new(true.into()), ..Budget::default() };
    assert!(!is_cut_short("check/limits/wildcards-are-tests", &Budget::default()));
    assert!(is_cut_short("check/limits/wildcards-are-tests", &interrupted));
    assert!(is_cut_short("check/limits/audit-cut-short", &Budget::default()));
}
