//! Compares the meaning of each function and comparison in the solver with its meaning in the
//! evaluator, on small values of every kind.

use super::task;
use prover::theory::RUNS;
use prover::{ProofLimits, audit, prove};
use rayon::prelude::*;
use semantics::Simulation;
use semantics::budget::Budget;
use support::generators::proof_samples::Sample;
use support::seeds;

/// In ascending order.
const VALUES: [&str; 14] = [
    "-3", "-1", "0", "1", "2", "x", "y", "(1, 2)", "(1, x)", "{}", "{1}", "{1, x}", "{2}", "{x: 1}",
];

/// Bodies that compute Z from X and Y. In a join, X comes from a column that merges.
const BODIES: [&str; 39] = [
    "Z = X + Y",
    "Z = X - Y",
    "Z = X * Y",
    "Z = X / Y",
    "Z = X % Y",
    "Z = -X",
    "Z = X / 2",
    "Z = X % 2",
    "Z = 2 * X",
    "Z = min(X, Y)",
    "Z = max(X, Y)",
    "Z = (X, Y)",
    "Z = {X, Y}",
    "Z = {X: Y}",
    "Z = size(X)",
    "Z = size({X, Y})",
    "Z = sum(X)",
    "Z = at(X, Y)",
    "Z in X",
    "Y in X, Z = 1",
    "(Y, Z) == X",
    "X == Y, Z = 1",
    "X != Y, Z = 1",
    "X < Y, Z = 1",
    "X <= Y, Z = 1",
    "X > Y, Z = 1",
    "exact high#(V), Z = V | Y",
    "exact high#(V), Z = Y | V",
    "exact low#(V), Z = V | Y",
    "exact all#(V), Z = V | Y",
    "Z in X | Y",
    "Z in X & Y",
    "Z in difference(X, Y)",
    "Z = X - {Y}",
    "Z in X..Y",
    "notin Y in X, Z = 1",
    "notin 0 in X..Y, Z = 1",
    "Y in subsets(X), Z = 1",
    "Z = size(X | {Y})",
];

/// Returns rules that derive `result{y}` from the values with these indices.
fn rules(body: &str, x: usize, y: usize) -> String {
    let declared = [("high", "max"), ("low", "min"), ("all", "set")]
        .into_iter()
        .find(|one| body.contains(one.0));
    let merged = declared
        .map(|(name, join)| format!("lattice {name}#(V: {join}); {name}#(X) :- pair#(X, _);"));
    let (x_value, y_value) = (VALUES[x], VALUES[y]);
    let text = format!(
        "pair#({x_value}, {y_value}) :- up(); {} result#(Z) :- pair#(X, Y), {body};\n",
        merged.unwrap_or_default()
    );
    text.replace('#', &y.to_string())
}

fn read(text: &str) -> Option<Sample> {
    Sample::read(format!("nodes a; up(#a); sets({{0}});\n{text}"), Default::default())
}

/// Returns a body that is true because of what the evaluator derives, or `None` if it fails.
fn observed(body: &str, x: usize, y: usize) -> Option<String> {
    let Sample { program, .. } = read(&rules(body, x, y))?;
    let step = dedalus::schedule::ScheduledStep::new(program.node_ids().next()?, []);
    let derived = Simulation::new(&program, &Budget::default()).deliver(&step).ok()?.derived;
    let results =
        derived.iter().filter(|fact| program.relation(fact.relation).name.starts_with("result"));
    let atoms: Vec<String> =
        results.map(|fact| format!("result{y}({})", program.show_value(fact.values[0]))).collect();
    let results = if atoms.is_empty() { format!("notin result{y}(_)") } else { atoms.join(", ") };
    // The axioms know little about the order of compound values, so the body tells them.
    let order = ["<", "==", ">"][(x.cmp(&y) as isize + 1) as usize];
    Some(format!("{results}, pair{y}(X{y}, Y{y}), X{y} {order} Y{y}"))
}

fn is_proved(sample: &Sample) -> bool {
    let findings = prove(
        task(sample, RUNS),
        ProofLimits { certifies: false, ..ProofLimits::FIRST },
        &Budget::default(),
    );
    findings.status_of(Some(0)).is_some_and(|finding| finding.proof().is_some())
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_solver_allows_each_result_of_the_evaluator() {
    compare_results(|body| body % 5 == 0);
}

#[test]
#[ignore = "slow"]
fn the_solver_allows_each_result_of_the_other_bodies() {
    compare_results(|body| body % 5 != 0);
}

/// Compares the bodies whose indices are wanted.
fn compare_results(is_wanted: fn(usize) -> bool) {
    let compare = |(at, body): (usize, &&str)| {
        let mut compared = 0;
        // The sample takes two values of X on which the body can be evaluated. Each body goes
        // through the values in an order of its own, in strides of five, so that it gets different
        // kinds.
        let xs = (0..VALUES.len()).map(|step| (at + 5 * step) % VALUES.len());
        let results_of = |x: usize| -> Vec<(usize, String)> {
            (0..VALUES.len()).filter_map(|y| Some((y, observed(body, x, y)?))).collect()
        };
        let evaluated = xs.map(|x| (x, results_of(x))).filter(|(_, results)| !results.is_empty());
        for (x, results) in evaluated.take(seeds::size(2, VALUES.len())) {
            let mut text: String = results.iter().map(|(y, _)| rules(body, x, *y)).collect();
            text.extend(results.iter().map(|(y, seen)| format!("seen{y}() :- {seen};\n")));
            let all: String = results.iter().map(|(y, _)| format!(", seen{y}()")).collect();
            let sample =
                read(&format!("{text} never right; right() :- up(){all};")).expect("a program");
            assert!(
                !is_proved(&sample),
                "the solver excludes what the evaluator derives:\n{}",
                sample.text
            );
            let unproved = prover::ProofTask { properties: &[], ..task(&sample, RUNS) };
            let examined =
                audit::audit_proof(unproved, audit::ProofOrigin::Prover, &Budget::default());
            assert!(examined.is_ok(), "{examined:?}\n{}", sample.text);
            compared += results.len();
        }
        assert!(compared >= seeds::size(2, VALUES.len()), "`{body}` has only {compared} results");
        compared
    };
    let bodies = BODIES.par_iter().enumerate().filter(|&(at, _)| is_wanted(at));
    println!("{} results", bodies.map(compare).sum::<usize>());
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_solver_excludes_a_wrong_result() {
    for body in ["Z = X + Y", "Z = X / 2", "Z = min(X, Y)"] {
        let text = format!("{} never wrong; wrong() :- result4(7);", rules(body, 3, 4));
        assert!(is_proved(&read(&text).expect("a program")), "{body}");
    }
}
