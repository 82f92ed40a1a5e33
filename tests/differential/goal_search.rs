//! Compares the search for steps that make a fact true with `check`, and with random runs.

use dedalus::program::{Program, Property, PropertyKind, RelationId};
use dedalus::schedule::Schedule;
use dedalus::schedule::parse::parse;
use machine::{SchedulingPolicy, run};
use semantics::Simulation;
use semantics::budget::Budget;
use semantics::violation::check_violation;
use support::load::Source;
use verify::{Plan, Problem, Verdict, decide};
use web::reach::{ReachTarget, Reachability, reach};

/// A counter that never stops.
const ENDLESS: &str = "nodes a; never bad; n(#a, 0)@1; n(N + 2)@next :- n(N); bad() :- n(7);";

fn limited(max_transitions: usize) -> Budget {
    Budget { max_transitions, ..Budget::default() }
}

/// Returns the steps that make a goal true after a schedule, or `impossible`, or `inconclusive`.
fn answer(text: &str, schedule: &str, goal: &str) -> String {
    let read = Source::text(text).read();
    let (program, _) = read.program.unwrap_or_else(|| panic!("{:?}", read.diagnostics));
    let budget = limited(20_000);
    let mut simulation = Simulation::memoizing(&program, &budget);
    for step in parse(&program, "", schedule).expect("a schedule").steps() {
        simulation.deliver(step).expect("a possible step");
    }
    match reach(&mut simulation, &ReachTarget::parse(&program, goal).expect("a goal"), &budget) {
        Ok(Reachability::Possible { steps, .. }) => {
            Schedule { stem: steps, cycle: Vec::new() }.show(&program)
        }
        Ok(Reachability::Impossible { .. }) => "impossible".to_string(),
        Err(_) => "inconclusive".to_string(),
    }
}

#[test]
fn restrictions_copies_and_events_count() {
    let two = "nodes a, b; p(#a, 1)@1; p(#a, 2)@2; m(#b, X)@async :- p(X); got(X) :- m(X); got(X)@next :- got(X);
        both() :- m(1), m(2); early() :- m(2), notin got(1);";
    assert_eq!(answer(two, "a", "both"), "a ; b{m(#b, 1), m(#b, 2)}");
    assert_eq!(answer(two, "a ; b{m(1)}", "both"), "impossible");
    assert_eq!(answer(two, "a ; b{m(1)}", "got(#b, 1)"), "");
    assert_eq!(answer(two, "a ; b crash", "got"), "impossible");
    assert_eq!(answer(two, "a", "early(#b)"), "a ; b{m(#b, 2)}");
    assert_eq!(answer(two, "a", "early(#a)"), "impossible");
    assert_eq!(answer(&format!("serial; {two}"), "a", "both"), "impossible");
    assert_eq!(answer(&format!("fifo m; {two}"), "a", "early"), "impossible");
    assert_eq!(
        answer(&format!("fifo m; {two}"), "a", "both"),
        "a ; b{m(#b, 1) from a, m(#b, 2) from a}"
    );
    assert_eq!(answer(&format!("drift 1; {two}"), "a", "early"), "b ; a ; b{m(#b, 2)}");

    let twice = "nodes a, b; p(#a)@1; p(#a)@2; m(#b)@async :- p(); n(#b, 0)@1;
        n(N + 1)@next :- n(N), m(), N < 3; n(N)@next :- n(N), notin m();";
    assert_eq!(answer(twice, "a ; a", "n(#b, 2)"), "b{m(#b)} ; b{m(#b)} ; b");
    assert_eq!(answer(twice, "a ; a", "n(#b, 3)"), "impossible");
    assert_eq!(answer("nodes a; p(#a)@4; q() :- p();", "a", "q"), "a ; a ; a");
    assert_eq!(answer("nodes a; p(#a, 0)@2; q(1 / X) :- p(X);", "a", "q"), "inconclusive");
    let merges = "nodes a; lattice s(X: set); p(#a, 1)@2; p(#a, 2)@2; s({X}) :- p(X);";
    assert_eq!(answer(merges, "a", "s(#a, {1})"), "a");
    assert_eq!(answer(merges, "a", "s(#a, {3})"), "impossible");
    assert_eq!(answer(ENDLESS, "a", "bad"), "inconclusive");
}

#[test]
fn random_runs_find_what_is_too_deep_for_the_search() {
    let items: String = (1..=24).map(|item| format!("p(#a, {item})@1;")).collect();
    let rules =
        "m(#b, X)@async :- p(X); got(X) :- m(X); got(X)@next :- got(X); total(count<X>) :- got(X);
        most() :- total(N), N >= 20;";
    assert_eq!(
        answer(&format!("nodes a, b; {items} {rules}"), "a", "most").matches("m(#b").count(),
        20
    );
}

#[test]
fn the_corpus_agrees_with_check_and_with_random_runs() {
    let (mut possible, mut impossible, mut later) = (0, 0, 0);
    let folder = |name| std::fs::read_dir(format!("tests/corpus/{name}")).expect("a directory");
    for entry in ["papers", "channels", "commit", "questions"].into_iter().flat_map(folder) {
        let path = entry.expect("an entry").path();
        let Some((program, _)) = Source::file(path.clone()).read().program else {
            continue;
        };
        let budget = limited(1_500);
        let mut simulation = Simulation::memoizing(&program, &budget);
        for (id, relation) in
            (0..).zip(&program.relations).filter(|(_, relation)| !relation.is_edb())
        {
            // No program can name the helper relation of a `may` rule.
            if program.input_rule(RelationId(id)).is_some() {
                continue;
            }
            let goal = ReachTarget::parse(&program, &relation.name).expect("a goal");
            let never = Property {
                kind: PropertyKind::Never,
                relation: RelationId(id),
                span: relation.span,
                promise: None,
            };
            match reach(&mut simulation, &goal, &budget) {
                Ok(Reachability::Possible { steps, .. }) => {
                    let schedule = Schedule { stem: steps, cycle: Vec::new() };
                    assert!(
                        check_violation(&program, &schedule, &never, &budget).is_ok(),
                        "{path:?} {}",
                        relation.name
                    );
                    possible += 1;
                }
                Ok(Reachability::Impossible { .. }) => {
                    let asked = Program {
                        properties: vec![never],
                        outputs_declared: false,
                        properties_declared: true,
                        choices: Vec::new(),
                        ..program.clone()
                    };
                    let answer = decide(
                        &Problem::new(&asked, &classifier::analyze(&asked)),
                        Plan::CHECK.without_proofs(),
                        &limited(200_000),
                        &mut |_| {},
                    );
                    assert_eq!(
                        answer.expect("no rule fails").verdict,
                        Verdict::Holds,
                        "{path:?} {}",
                        relation.name
                    );
                    impossible += 1;
                }
                Err(_) => {}
            }
        }
        // What a run derives later is not impossible now.
        let records = run(&program, SchedulingPolicy::Seeded(1), &limited(40)).records;
        for (at, record) in records.iter().enumerate().take(8) {
            simulation.deliver(&record.scheduled()).expect("a possible step");
            let Some(ahead) = records.get(at + 5) else { break };
            let is_goal = |relation| {
                !program.relation(relation).is_edb() && program.input_rule(relation).is_none()
            };
            for fact in ahead.derived.iter().filter(|fact| is_goal(fact.relation)) {
                let goal = ReachTarget::parse(&program, &program.show_fact(ahead.node, fact))
                    .expect("a goal");
                let found = reach(&mut simulation, &goal, &budget);
                assert!(
                    !matches!(found, Ok(Reachability::Impossible { .. })),
                    "{path:?} {goal:?} after step {at}"
                );
                later += usize::from(
                    matches!(found, Ok(Reachability::Possible { steps, .. }) if !steps.is_empty()),
                );
            }
        }
    }
    println!("{possible} possible, {impossible} impossible, {later} found from later states");
    assert!(possible >= 100 && impossible >= 5 && later >= 100);
}
