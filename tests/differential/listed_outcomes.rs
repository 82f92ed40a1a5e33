//! Tests the list of outcomes when it is cut short, on programs whose nodes end independently.

use dedalus::program::Program;
use explorer::reduction::Reductions;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::budget::Budget;
use support::load::program;
use support::oracles::unreduced::{Verified, compare};
use support::seeds;
use verify::Evidence;
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, explore_instance};

/// Ways in which the ending of a receiver can show in the outcome, or to a property.
const ENDINGS: [&str; 12] = [
    "out(1) :- waited();",
    "out(2) :- got();",
    "out(3) :- got(), notin waited();",
    "out(#r1, 4) :- waited(#r1);",
    "odd(#r1)@next :- waited(#r1), notin odd(#r1); out(5) :- odd();",
    "twice()@next :- waited(), notin got(); keep twice; out(6) :- twice();",
    "ack(#s)@async :- m(#r1), waited(#r1); keep ack; out(7) :- ack();",
    "ping(#r2)@async :- got(#r1), waited(#r1); out(8) :- ping(), waited();",
    "lattice top(N: max); output top; top(1) :- got(); top(2) :- waited();",
    "finally got;",
    "finally never pair; pair() :- waited(#r1), waited(#r2), notin waited(#r3);",
    "finally never stuck; stuck() :- waited(), notin got();",
];

/// Returns a program in which each receiver remembers whether it had to wait for its message.
fn receivers(count: usize, endings: &str) -> Program {
    program(&format!(
        "nodes s, r[{count}]; output out; keep got, waited;
        go(#s)@1; m(#R)@async :- go(), r(R); got() :- m(); out(0) :- go();
        waited(#R)@next :- r(#R, R), notin got(#R);
        {endings}"
    ))
}

fn explore(program: &Program, options: ExhaustiveOptions) -> Evidence {
    let budget = Budget { max_transitions: 1_000_000, ..Budget::default() };
    let options = ExhaustiveOptions { detail: OutcomeDetail::Models, ..options };
    explore_instance(program, &budget, options, &mut |_| ())
}

#[test]
fn a_short_list_has_the_facts_of_the_reference_search() {
    let default = ExhaustiveOptions::DEFAULT;
    let count = seeds::capped(seeds::size(100, 2_000));
    let mut cut_short = 0;
    for seed in seeds::range(count) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut endings = String::new();
        for ending in ENDINGS {
            if rng.random_bool(0.3) {
                endings.push_str(ending);
            }
        }
        let program = receivers(rng.random_range(3..5), &endings);
        let max_models = rng.random_range(1..5);

        let right =
            explore(&program, ExhaustiveOptions { reductions: Reductions::NONE, ..default });
        let found = explore(&program, ExhaustiveOptions { is_large: true, max_models, ..default });
        assert_eq!(compare(&program, &right, &found), Verified::Same, "seed {seed}: {endings}");
        assert!(found.certain.is_some(), "seed {seed}");
        assert!(found.models.iter().all(|model| right.models.contains(model)), "seed {seed}");
        assert_eq!(found.models.len(), right.models.len().min(max_models), "seed {seed}");
        // Flickering facts are combined only until the list is full.
        let may_stop_when_full = endings.contains("ping") && right.models.len() == max_models;
        if !may_stop_when_full {
            assert_eq!(found.models_complete, right.models.len() <= max_models, "seed {seed}");
        }
        cut_short += u64::from(found.models.len() < right.models.len());
    }
    seeds::share("cut short", cut_short, count).at_least(1, 4);
}
