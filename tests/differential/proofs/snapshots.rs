//! Checks proofs of properties whose truth depends on the step in which a snapshot reads a fact.

use super::{PROOF_WORK, RUN_WORK, compare, is_refuted, parallel_seeds, task};
use model::FaultOptions;
use prover::audit::check_run;
use prover::theory::RUNS;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rayon::prelude::*;
use support::generators::proof_samples::Sample;
use support::seeds;
use verify::Goal;

/// A node that sends messages to itself. Because `A == B` is a comparison, observers read its atoms
/// like those of two nodes.
const START: &str = "nodes a; go(#a, 1)@1; go(#a, 2)@2; value(#a, 1); m(#N, X)@async :- go(#N, X);";

/// Properties that would hold if a snapshot showed the latest step of each node, but that are
/// violated.
const VIOLATED: [&str; 9] = [
    // The initial snapshot shows the events of the first step, which history does not have yet.
    "never bad; history h; h(X) :- go(X); bad() :- go(#A, X), notin h(X);",
    // So does the snapshot after a restart.
    "never bad; history h; h() :- restarted(); bad() :- restarted(#A), notin h();",
    // A crashed node shows a write that none of its steps has.
    "never bad; history h; p(X)@next :- m(X); h(X) :- p(X); bad() :- crashed(#A), p(#A, X), notin h(X);",
    // An event appears together with the state that it produced.
    "never bad; keep p; p(X)@next :- e(X); e(X) :- m(X), notin p(X); bad() :- e(#A, X), p(#B, X), A == B;",
    // A view is false because of an arrival, although the next step has it.
    "never bad; keep q; q(X)@next :- m(X); e(X) :- m(X), notin q(X); p(X) :- value(X), notin e(X);
     bad() :- q(#A, X), value(#B, X), notin p(#B, X), A == B;",
    // Each step has a fact of `p`, but the snapshot has none.
    "never bad; q()@next :- m(_); p(1) :- value(_), notin q(); p(2) :- value(_), notin m(_); p(3) :- q(), m(_);
     bad() :- value(#A, _), value(#B, _), notin p(#B, _);",
    // No step has both elements, but the snapshot joins them.
    "never bad; lattice p(S: set); q()@next :- m(_); p({1}) :- m(_), notin q(); p({2}) :- q();
     bad() :- exact p(#A, S), value(#B, _), 1 in S, 2 in S;",
    // At most one step has `p`. But if a tick always comes in time, every second snapshot shows it.
    "finally never p; timer tick; tick()@async :- value(_); odd()@next :- value(_), notin odd(); keep q;
     p() :- odd(), notin tick(), notin q(); q()@next :- p();",
    // Likewise, at most one step lacks `p`.
    "finally p; timer tick; tick()@async :- node(_); odd()@next :- node(_), notin odd(); keep q;
     p() :- node(_), notin odd(); p() :- tick(); p() :- q(); q()@next :- odd(), notin p();",
];

/// Rules for the relation `HEAD`, which read the relation `BODY`.
const RULES: [&str; 16] = [
    "HEAD(X) :- BODY(X);",
    "HEAD(X)@next :- BODY(X);",
    "HEAD(X) :- BODY(X); keep HEAD;",
    "HEAD(X)@next :- BODY(X); keep HEAD;",
    "HEAD(X) :- BODY(X); keep HEAD; durable HEAD;",
    "HEAD(X) :- BODY(X); HEAD(X)@next :- HEAD(X), notin m(_);",
    "HEAD(X) :- BODY(X); HEAD(X)@next :- BODY(X);",
    "HEAD(X) :- BODY(X); HEAD(1)@2;",
    "HEAD(X) :- BODY(X), m(_);",
    "HEAD(X) :- BODY(X), notin m(X);",
    "HEAD(X) :- BODY(X), notin go(_);",
    "HEAD(X) :- value(X), notin BODY(X);",
    "HEAD(X) :- value(X), notin BODY(X); keep HEAD;",
    "HEAD(1)@1; HEAD(X)@next :- HEAD(X), notin BODY(X);",
    "HEAD(max<X>) :- BODY(X);",
    "HEAD(#N, X)@async :- BODY(#N, X), go(#N, _);",
];

const BODIES: [&str; 8] = [
    "p(#A, X), q(#B, X), A == B",
    "q(#A, X), q(#B, Y), A == B, X != Y",
    "p(#A, X), node(B), notin q(#B, X), A == B",
    "q(#A, X), node(B), notin p(#B, _), A == B",
    "q(#A, X), notin p(#_, X)",
    "q(#A, X), notin p(#A, X), value(#B, _)",
    "value(#A, X), notin p(#_, X), notin q(#_, X)",
    "q(#A, X), notin h(X); history h; h(X) :- p(X)",
];

fn read(rules: &str, restarts: bool) -> Sample {
    let faults = FaultOptions {
        restarts: restarts.into(),
        crashes: rules.contains("crashed").into(),
        ..FaultOptions::default()
    };
    Sample::read(format!("{START}\n{rules}"), faults)
        .unwrap_or_else(|| panic!("no program: {rules}"))
}

fn random_sample(seed: u64) -> Sample {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let mut choose = |parts: &[&'static str]| *parts.choose(random).expect("a part");
    let first = choose(&RULES).replace("HEAD", "p").replace("BODY", choose(&["m", "m", "go"]));
    let second = choose(&RULES).replace("HEAD", "q").replace("BODY", "p");
    let kind = choose(&["never", "never", "finally never"]);
    let rules = format!("{first} {second} {kind} bad; bad() :- {};", choose(&BODIES));
    Sample {
        guesses: random.random_bool(0.5),
        ..read(&rules, kind == "never" && random.random_bool(0.3))
    }
}

/// Checks the axioms against a run, and each proof against searches. Returns whether there is a
/// proof.
fn has_sound_proof(sample: &Sample, seed: u64) -> bool {
    if let Some(Err(script)) = check_run(task(sample, RUNS), seed, RUN_WORK) {
        panic!("seed {seed}: a run contradicts the axioms\n{}\n{script}", sample.text);
    }
    !compare(sample, RUNS, super::limits(4 * PROOF_WORK))
        .unwrap_or_else(|wrong| panic!("seed {seed}: {wrong}"))
        .is_empty()
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn what_only_holds_in_the_latest_steps_is_not_proved() {
    VIOLATED.par_iter().for_each(|rules| {
        let sample = Sample { guesses: true, ..read(rules, rules.contains("restarted")) };
        assert!(
            is_refuted(&sample.program, &sample.analysis, Goal::Property(0)),
            "no search refutes {rules}"
        );
        assert!(!has_sound_proof(&sample, 0), "{rules}");
    });
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_run_contradicts_a_proof_about_snapshots() {
    let check = |seed| has_sound_proof(&random_sample(seed), seed);
    let results: Vec<bool> = parallel_seeds(seeds::size(24, 300)).map(check).collect();
    let proofs = results.iter().filter(|&&is_proved| is_proved).count();
    println!("{proofs} of {} programs have a proof", results.len());
    seeds::share("proved", proofs as u64, results.len() as u64).at_least(1, seeds::size(12, 10));
}
