//! Compares steps with many facts with graph searches that are written by hand.

use crate::stepping::{given, node};
use dedalus::program::{Fact, NodeId, Program, Value};
use semantics::budget::{Bound, Budget};
use semantics::eval::{EvalError, LocalStep};
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use stepper::eval::dataflow::Dataflow;
use stepper::eval::store::FactId;
use support::load::program;

/// Returns a graph with pseudo-random edges. It is always the same.
fn edges(nodes: u64, count: usize) -> BTreeSet<(i64, i64)> {
    let mut state = 7u64;
    let mut next = || {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((state >> 33) % nodes) as i64
    };
    (0..count).map(|_| (next(), next())).collect()
}

fn pair(program: &Program, relation: &str, (from, to): (i64, i64)) -> Fact {
    let relation = program.relation_named(relation).expect("the program has the relation");
    Fact { relation, values: [Value::Int(from), Value::Int(to)].into() }
}

/// Returns all pairs of nodes that a path with at least one edge connects.
fn reachable(edges: &BTreeSet<(i64, i64)>) -> BTreeSet<(i64, i64)> {
    let sources: BTreeSet<i64> = edges.iter().map(|&(from, _)| from).collect();
    let mut pairs = BTreeSet::new();
    for source in sources {
        let mut open = vec![source];
        while let Some(at) = open.pop() {
            for &(_, to) in edges.range((at, i64::MIN)..=(at, i64::MAX)) {
                if pairs.insert((source, to)) {
                    open.push(to);
                }
            }
        }
    }
    pairs
}

#[test]
fn transitive_closure_of_a_thousand_edges() {
    for rules in [
        "p(X, Z) :- p(X, Y), e(Y, Z).",
        "p(X, Z) :- e(X, Y), p(Y, Z).",
        "p(X, Z) :- p(X, Y), p(Y, Z).",
    ] {
        let program = program(&format!("nodes n; e(#n, 0, 0)@1. p(X, Y) :- e(#n, X, Y). {rules}"));
        let edges = edges(900, 1000);
        let input: BTreeSet<Fact> = edges.iter().map(|&edge| pair(&program, "e", edge)).collect();
        let outcome =
            Dataflow::new(&program, Budget::default()).step(NodeId(0), &input).expect("no errors");
        let expected =
            reachable(&edges).into_iter().map(|connected| pair(&program, "p", connected));
        assert_eq!(outcome.derived, expected.chain(input).collect());
    }
}

#[test]
fn joins_and_negation_on_a_hundred_thousand_edges() {
    let program = program(
        "nodes n; e(#n, 0, 0)@1. one(X, Y) :- e(#n, X, Y), notin e(Y, X). two(X, Z)@next :- e(X, Y), e(Y, Z), X < Z.
         d(X, count<Y>)@next :- e(X, Y).",
    );
    let edges = edges(60_000, 100_000);
    let mut evaluator = Dataflow::new(&program, Budget::default());
    let input: Vec<FactId> = edges
        .iter()
        .map(|&edge| evaluator.facts_mut().intern(&pair(&program, "e", edge)))
        .collect();
    let outcome = evaluator.step_interned(NodeId(0), &input).expect("no errors");
    let one_way = edges.iter().filter(|&&(from, to)| !edges.contains(&(to, from))).count();
    assert_eq!(outcome.derived.len(), edges.len() + one_way);
    let mut kept: BTreeSet<Fact> = BTreeSet::new();
    let mut degrees: Vec<i64> = vec![0; 60_000];
    for &(from, to) in &edges {
        degrees[from as usize] += 1;
        let onward = edges.range((to, i64::MIN)..=(to, i64::MAX)).filter(|&&(_, end)| from < end);
        kept.extend(onward.map(|&(_, end)| pair(&program, "two", (from, end))));
    }
    kept.extend(
        (0..)
            .zip(degrees)
            .filter(|&(_, degree)| degree > 0)
            .map(|entry| pair(&program, "d", entry)),
    );
    assert_eq!(
        outcome.next.iter().map(|&id| evaluator.facts().get(id).clone()).collect::<BTreeSet<_>>(),
        kept
    );
}

#[test]
fn a_step_stops_when_it_is_interrupted() {
    let program = program("nodes n; e(#n, 0). p(X) :- e(X). p(X + 1) :- p(X).");
    let budget = Budget { max_facts: usize::MAX, ..Budget::default() };
    budget.interrupted.store(true, Ordering::Relaxed);
    let node = node(&program, "n");
    let input = given(&program, node, 1);
    let stopped = EvalError::Stopped(Bound::Interrupt);
    assert_eq!(Dataflow::new(&program, budget).step(node, &input), Err(stopped));
}

/// The body describes a path of a thousand edges on a cycle of three nodes. Each start has only one
/// such path, and it ends where one edge from there ends.
#[test]
fn recursive_bodies_of_a_thousand_atoms_are_planned() {
    let atoms: Vec<String> = (0..1000).map(|i| format!("p(X{}, X{})", i, i + 1)).collect();
    let program = program(&format!(
        "nodes n; p(#n, a, b). p(#n, b, c). p(#n, c, a). p(X, Y) :- r(X, Y). r(X0, X1000) :- {}.",
        atoms.join(", ")
    ));
    let input = given(&program, NodeId(0), 1);
    let outcome =
        Dataflow::new(&program, Budget::default()).step(NodeId(0), &input).expect("no errors");
    assert_eq!(outcome.derived.len(), 6);
}

/// Some of these keys share a bucket with the key 0 until the inner loop makes the index grow.
#[test]
fn a_join_keeps_its_matches_when_its_index_grows() {
    let program = program("nodes n; p(#n, 0, 0)@1. p(X, Y) :- p(X, 0), p(Y, 1).");
    for key in 1000..3000 {
        let rows = (100..110).flat_map(|row| [(row, 0), (row, key), (row + 100, 1)]);
        let input: BTreeSet<Fact> = rows.map(|row| pair(&program, "p", row)).collect();
        let mut evaluator = Dataflow::new(&program, Budget::default());
        let outcome = evaluator.step(NodeId(0), &input).expect("no errors");
        assert_eq!(outcome.derived.len(), 30 + 10 * 10, "with the key {key}");
    }
}
