//! Compares the goals that one run of a confluent instance decides with the reference search.

use crate::liveness::reference;
use dedalus::program::Program;
use explorer::reduction::{ReductionBug, Reductions};
use rayon::prelude::*;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use support::generators::liveness::{OUTCOMES, from_template};
use support::load::Source;
use support::seeds;
use verify::jobs::one_run::{follows_from_outcome, judge_one_run};
use verify::plan::StopCondition;
use verify::problem::Goals;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Goal, Plan, Problem};

/// If the reference search finds a program confluent, and one run decides a property, returns
/// whether both agree on it.
fn agrees(program: &Program, mutation: Option<ReductionBug>) -> Option<bool> {
    let right = reference(program)?.known;
    let index = program.properties.len().checked_sub(1)?;
    if !right.outcome.holds() || !follows_from_outcome(program, index, mutation) {
        return None;
    }

    let goals = Goals { outcome: false, properties: vec![index] };
    let found = judge_one_run(program, &goals, &Budget::default())?;
    let [right, found] = [&*right, &found].map(|known| known.status(Goal::Property(index)));
    if right.is_open() { None } else { Some(right.holds() == found.holds()) }
}

#[test]
fn one_run_agrees_with_all_runs_of_random_programs() {
    let count = seeds::count(seeds::size(200, 10_000));
    let is_decided = |&seed: &u64| {
        let Some((text, program)) = from_template(OUTCOMES, seed) else { return false };
        let result = agrees(&program, None);
        assert_ne!(result, Some(false), "seed {seed}\n{text}");
        result.is_some()
    };
    let decided = seeds::range(count).into_par_iter().filter(is_decided).count();
    println!("one run decides {decided} of {count}");
    seeds::share("decided by one run", decided as u64, count).at_least(1, 3);
}

/// Two messages race to a node that takes one at a time, and keeps both.
fn race(rules: &str) -> Program {
    let text = format!(
        "nodes a, b; serial; go(#a)@1; keep got; output got;
         m(#b, N)@async :- go(), N in 1..2; got(N) :- m(N); {rules}"
    );
    Source::text(&text).read().program.expect("a valid program").0
}

#[test]
fn each_condition_on_a_goal_is_needed() {
    use ReductionBug::*;
    let cases = [
        (OneRunUncompared, "keep won; won() :- got(2), notin got(1); finally never won;"),
        (OneRunUnkept, "output ahead; ahead() :- got(2), notin got(1); never ahead;"),
        (OneRunEvents, "never late() :- m(1), got(2);"),
        (OneRunNegated, "never ahead() :- got(2), notin got(1);"),
        (
            OneRunExact,
            "lattice top(N: max); top(3 - N) :- m(N); keep top; output top;
             never low() :- exact top(1);",
        ),
    ];
    for (bug, rules) in cases {
        let program = race(rules);
        assert_eq!(agrees(&program, None), None, "{rules}");
        assert_eq!(agrees(&program, Some(bug)), Some(false), "{bug:?}");
    }
}

#[test]
fn one_run_decides_nothing_without_confluence() {
    let program = race("keep won; output won; won() :- got(2), notin got(1); finally never won;");
    let holds = |mutation| {
        let reductions = Reductions { mutation, ..Reductions::ALL };
        let reductions = reductions.without(Mechanism::Search).without(Mechanism::RandomRuns);
        let plan = Plan::CHECK
            .without_proofs()
            .until(StopCondition::AllDecided)
            .with_search_options(ExhaustiveOptions { reductions, ..ExhaustiveOptions::DEFAULT });
        let analysis = classifier::analyze(&program);
        let problem = Problem::new(&program, &analysis);
        let answer = verify::decide(&problem, plan, &Budget::default(), &mut |_| ());
        answer.expect("no rule fails").known.status(Goal::Property(0)).holds()
    };
    assert!(!holds(None));
    assert!(holds(Some(ReductionBug::OneRunDiffluent)));
}
