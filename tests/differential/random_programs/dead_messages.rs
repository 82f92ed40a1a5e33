//! Random protocols whose nodes keep the greatest value that they have heard of, such as a term.
//! Searches for violations drop messages that can no longer have an effect, and assume a bound for
//! terms that are counted up.

use super::answers;
use dedalus::program::Program;
use explorer::reduction::Reductions;
use support::generators::terms::program;
use support::load::try_program;
use support::seeds;
use verify::knowledge::KnownStatus;
use verify::ultimate_models::{ExhaustiveOptions, explore_instance};
use verify::{Plan, Problem, decide};

/// Returns whether a run violates `never bad`, as a search with these reductions finds. `None` if a
/// limit cut it.
fn is_violated(program: &Program, reductions: Reductions) -> Option<bool> {
    let options = ExhaustiveOptions { reductions, ..ExhaustiveOptions::default() };
    let findings = explore_instance(program, &answers::budget(), options, &mut |_| ());
    match findings.properties[..] {
        [KnownStatus::EXPLORED] => Some(false),
        [KnownStatus::Fails(_)] => Some(true),
        _ => None,
    }
}

fn without_outputs(text: &str) -> Option<Program> {
    let program = try_program(text).ok()?;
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
        let analysis = analysis::analyze(&program);
        let options = Plan::CHECK.without_theorems();
        let answer = decide(
            &Problem::new(&program, &analysis).without_outcome(),
            options,
            &answers::budget(),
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
