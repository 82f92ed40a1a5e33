//! Random protocols whose nodes keep the greatest value that they have heard of, such as a term.
//! Searches for violations drop messages that can no longer have an effect, and assume a bound for
//! terms that are counted up.

use super::library;
use crate::seeds;
use dedalus::program::Program;
use explorer::reduction::Reductions;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use verify::instance::{self, explore_instance};
use verify::knowledge::Status;
use verify::{Plan, Problem, decide};

/// Returns a program. The same seed gives the same program.
fn program(seed: u64) -> String {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut one_of = |choices: &[&str]| choices[rng.random_range(0..choices.len())].to_string();
    let lines = [
        "nodes a, b; never bad; output term;".to_string(),
        one_of(&[
            "go(#a, 1)@1; go(#a, 2)@1;",
            "go(#a, 1)@1; go(#a, 2)@2; go(#b, 1)@1;",
            "go(#a, 1); go(#a, 2)@1;",
        ]),
        "term(#a, 0)@1; term(#b, 0)@1;".to_string(),
        one_of(&[
            "",
            "timeout(#N)@async :- wait(#N); wait(#a)@1;",
            "timeout(#N)@async :- wait(#N); wait(#a)@1; wait(#b)@1;",
        ]),
        one_of(&[
            "up(#b, T)@async :- go(#a, T);",
            "up(#b, T)@async :- term(#a, T);",
            "up(#N, T)@async :- go(T), node(N);",
        ]),
        "seen(T) :- term(T);".to_string(),
        one_of(&[
            "seen(T) :- up(T);",
            "seen(T) :- up(T);",
            "seen(T) :- up(T), notin closed();",
            "seen(T)@next :- up(T);",
        ]),
        one_of(&["", "seen(T + 1) :- timeout(), term(T);", "seen(T + 1) :- timeout(), term(T);"]),
        one_of(&[
            "now(max<T>) :- seen(T);",
            "now(max<T>) :- seen(T);",
            "now(min<T>) :- seen(T);",
            "now(count<T>) :- seen(T);",
        ]),
        one_of(&[
            "term(T)@next :- now(T);",
            "term(T)@next :- now(T);",
            "term(T)@next :- now(T);",
            "term(T)@next :- now(T), notin reset();",
            "term(T)@next :- seen(T);",
        ]),
        one_of(&[
            "",
            "reset(#b)@async :- go(#a, _);",
            "reset(#b)@async :- go(#a, _); term(0)@next :- reset();",
        ]),
        one_of(&["", "closed()@next :- up(2); closed()@next :- closed();"]),
        one_of(&[
            "",
            "got(#a, T)@async :- up(#b, T);",
            "got(#a, T)@async :- now(#b, T);",
            "first(T)@next :- up(T), notin first(_); first(T)@next :- first(T);",
        ]),
        one_of(&[
            "bad() :- term(2), got(1);",
            "bad() :- up(T), term(U), T < U;",
            "bad() :- first(2), term(2);",
            "bad() :- term(3);",
            "bad() :- now(T), term(U), T < U;",
            "bad(#a) :- term(#a, T), term(#b, U), T < U;",
            "bad(#a) :- term(#a, 1), now(#b, 2);",
        ]),
        "got(0)@next :- none(); first(0)@next :- none(); none()@next :- none(), go(9);".to_string(),
    ];
    lines.join("\n")
}

/// Returns whether a run violates `never bad`, as a search with these reductions finds. `None` if a
/// limit cut it.
fn is_violated(program: &Program, reductions: Reductions) -> Option<bool> {
    let options = instance::Options { reductions, ..instance::Options::default() };
    let findings = explore_instance(program, &library::budget(), options, &mut |_| ());
    match findings.properties[..] {
        [Status::EXPLORED] => Some(false),
        [Status::Fails(_)] => Some(true),
        _ => None,
    }
}

fn without_outputs(text: &str) -> Option<Program> {
    let program = library::program(text).ok()?;
    Some(Program { outputs: Vec::new(), ..program })
}

#[test]
fn violations_do_not_depend_on_dead_messages() {
    let size = seeds::size(50, 150);
    let count = seeds::capped(size);
    let (mut violated, mut holds, mut cut) = (0, 0, 0);
    for seed in seeds::range(count) {
        let Some(program) = without_outputs(&program(seed)) else { continue };
        let Some(whole) = is_violated(&program, Reductions::NONE) else { continue };
        *if whole { &mut violated } else { &mut holds } += 1;
        let Some(reduced) = is_violated(&program, Reductions::ALL) else {
            cut += 1;
            continue;
        };
        assert_eq!(reduced, whole, "seed {seed}:\n{}", self::program(seed));
        // `check` searches only the part of the program on which the property depends.
        let analysis = analysis::analyse(&program);
        let options = Plan::CHECK.without_theorems();
        let answer = decide(
            &Problem::new(&program, &analysis).without_outcome(),
            options,
            &library::budget(),
            &mut |_| (),
        )
        .expect("no rule fails");
        if answer.verdict == verify::Verdict::Inconclusive {
            cut += 1;
            continue;
        }
        let is_found = answer.verdict == verify::Verdict::Violated;
        assert_eq!(is_found, whole, "seed {seed}: {:?}\n{}", answer.verdict, self::program(seed));
    }
    let least = seeds::size(6, 21);
    seeds::share("violated", violated, count).at_least(least, size);
    seeds::share("holds", holds, count).at_least(least, size);
    seeds::share("cut with reductions", cut, count).at_most_a_few();
}
