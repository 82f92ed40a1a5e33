//! No evaluator enumerates values that the rest of a rule ignores, and skipping them changes
//! neither facts nor runtime errors.

use super::incremental::Stepper;
use dedalus::program::{Fact, NodeId, Program, Value};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use semantics::budget::Budget;
use semantics::eval::LocalStep as _;
use semantics::eval::naive::Naive;
use std::collections::BTreeSet;
use stepper::eval::dataflow::Dataflow;
use support::load::program;
use support::seeds;
use witness::provenance::rules::firings;

const NODE: NodeId = NodeId(0);

/// Returns facts of `e`, which has two columns.
fn edges(program: &Program, pairs: impl IntoIterator<Item = (i64, i64)>) -> BTreeSet<Fact> {
    let relation = program.relation_named("e").expect("the program has the relation");
    let fact = |(from, to)| Fact { relation, values: [Value::Int(from), Value::Int(to)].into() };
    pairs.into_iter().map(fact).collect()
}

/// Each rule has over 10⁹ bindings.
#[test]
fn unread_values_cost_no_work_in_any_evaluator() {
    for (rule, expected_facts) in [
        ("q(X) :- e(_, _), e(_, _), e(_, _), e(_, _), e(X, _);", 4),
        ("q(X) :- e(_, X), e(_A, _B), e(_C, _D), e(_E, _F), e(_G, _H);", 40),
        ("q(6 / (X + 1)) :- e(_, _), e(_, _), e(X, _), e(_, _), e(_, _), X * X < 5;", 3),
        ("q(count<X>) :- e(_, _), e(_, _), e(_, _), e(_, _), e(_, X);", 1),
        ("q(A, B, C, D) :- e(A, _), e(B, _), e(C, _), e(D, _), e(0, _);", 256),
        ("q(X)@next :- e(X, _), e(X, _), e(X, _), e(X, _), e(X, _), e(X, _), notin e(9, X);", 0),
    ] {
        let program = program(&format!("nodes n; e(#n, 0, 0)@1; {rule}"));
        let input = edges(&program, (0..160).map(|index| (index / 40, index % 40)));
        let budget = || Budget::default().with_evaluation_work(200_000);

        let expected = Naive::within(&program, budget()).step(NODE, &input).expect(rule);
        let head = program.rules[0].head.relation;
        let derived = expected.derived.iter().filter(|fact| fact.relation == head);
        assert_eq!(derived.count(), expected_facts, "{rule}");

        let fast = Dataflow::new(&program, budget()).step(NODE, &input);
        assert_eq!(fast.as_ref(), Ok(&expected), "{rule}");
        let incremental = Stepper::within(&program, NODE, budget()).step(&input);
        assert_eq!(incremental.as_ref(), Ok(&expected), "{rule}");
    }
}

#[test]
fn a_derivation_needs_one_fact_for_a_wildcard_and_an_aggregate_rests_on_all() {
    let program = program(
        "nodes n; e(#n, 0, 0)@1;
        one(X) :- e(_, _), e(_, _), e(X, _); all(count<X>) :- e(_, _), e(_, _), e(X, 0);",
    );
    let facts = edges(&program, (0..12).map(|index| (index / 4, index % 4)));
    let premise_counts = |rule| -> Vec<usize> {
        let firings = firings(rule, None, &facts, &facts);
        firings.iter().map(|firing| firing.holding.len()).collect()
    };
    assert_eq!(premise_counts(&program.rules[0]), [1, 2, 2]);
    assert_eq!(premise_counts(&program.rules[1]), [12]);
}

/// Returns a random body, in which `X` and `Y` are bound and other variables may be unread.
fn random_body(rng: &mut ChaCha8Rng) -> String {
    const TERMS: &[&str] = &["_", "_", "A", "B", "C", "X", "Y", "1"];
    const CONDITIONS: &[&str] = &[
        "X != Y",
        "Z == X, Z != 2",
        "6 / (Y - 4) < 0",
        "V in 0..X",
        "W in Y..3, W != 2",
        "(U, 6 / U) in {(1, 6), (Y - 3, 2), (-1, -6)}",
        "notin e(Y, X)",
    ];
    let mut pick = |options: &[&'static str]| *options.choose(rng).expect("some options");
    let mut literals = vec![format!("e(X, {})", pick(TERMS)), format!("e({}, Y)", pick(TERMS))];
    for relation in ["e", pick(&["e", "q"])] {
        literals.push(format!("{relation}({}, {})", pick(TERMS), pick(TERMS)));
    }
    let rotation = rng.random_range(0..literals.len());
    literals.rotate_left(rotation);

    let condition_count = rng.random_range(0..3);
    literals.extend(CONDITIONS.sample(rng, condition_count).map(ToString::to_string));
    literals.join(", ")
}

/// The relations of other random programs are too small for an evaluator to skip repeated values.
#[test]
fn the_evaluators_agree_on_rules_with_many_unread_values() {
    const HEADS: &[&str] =
        &["q(X, Y)", "q(Y, 1)", "r(X, 6 / Y)", "r(X, count<Y>)", "r(1, sum<Y; X>)", "r(1, 1)@next"];
    for seed in seeds::range(400) {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let head = HEADS.choose(rng).expect("some heads");
        let rule = format!("{head} :- {};", random_body(rng));
        let program = program(&format!("nodes n; e(#n, 0, 0)@1; q(X, X) :- e(X, 2); {rule}"));

        let mut fast = Dataflow::new(&program, Budget::default());
        let mut incremental = Stepper::within(&program, NODE, Budget::default());
        for _ in 0..4 {
            let count = rng.random_range(0..20);
            let pairs = (0..count).map(|_| (rng.random_range(0..5), rng.random_range(0..5)));
            let input = edges(&program, pairs);
            let expected = Naive::within(&program, Budget::default()).step(NODE, &input);
            assert_eq!(fast.step(NODE, &input), expected, "seed {seed}: {rule}");
            assert_eq!(incremental.step(&input), expected, "seed {seed}: {rule}");
        }
    }
}
