//! Compares the reference search with the shortcuts for stores and quorums: independent keys,
//! lasting messages, staging under views, and unread history.
//!
//! The searches that race each other get a plan each, so that none can hide the mistake of another.

use dedalus::program::Program;
use explorer::reduction::{ReductionBug, Reductions};
use rayon::prelude::*;
use semantics::budget::Budget;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::LazyLock;
use support::generators::keyed::keyed;
use support::generators::protocols::Protocol;
use support::oracles::unreduced::omits_certain_facts;
use support::seeds;
use verify::plan::{JobKind, StopCondition, WorkShare};
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Plan, Problem, ProblemAnswer, Verdict, decide};

const MAX_TRANSITIONS: usize = 30_000;

const LEAD: &str = "search";
const KEYS: &str = "independent keys";
const LASTING: &str = "lasting messages";
const JOBS: [&str; 3] = [LEAD, KEYS, LASTING];

/// For each of the jobs, its rows in the plan of `check`, and that of the lead search.
static SHARES: LazyLock<[Vec<(JobKind, WorkShare)>; 3]> = LazyLock::new(|| {
    let rows = || Plan::CHECK.shares.iter().copied();
    JOBS.map(|job| rows().filter(|(kind, _)| [job, LEAD].contains(&kind.name)).collect())
});

/// Returns the answer of one job and the lead search, or `None` after a runtime error.
fn search(problem: &Problem<'_>, job: usize, options: ExhaustiveOptions) -> Option<ProblemAnswer> {
    let plan = Plan { shares: &SHARES[job], ..Plan::CHECK };
    let plan = plan.until(StopCondition::AllDecided).with_search_options(options);
    let budget = Budget { max_transitions: MAX_TRANSITIONS, ..Budget::default() };
    decide(problem, plan, &budget, &mut |_| ()).ok()
}

/// Fails if two answers contradict each other. A counterexample may hide a runtime error.
fn compare(
    program: &Program,
    right: Option<&ProblemAnswer>,
    given: Option<&ProblemAnswer>,
) -> Result<(), String> {
    let (Some(right), Some(given)) = (right, given) else {
        let is_verified = right
            .or(given)
            .is_some_and(|answer| matches!(answer.verdict, Verdict::Holds | Verdict::Confluent));
        return if is_verified { Err("only one search fails".to_string()) } else { Ok(()) };
    };

    for goal in right.goals.iter() {
        if let [Some(right), Some(given)] = [right, given].map(|all| all.goal_status(goal).holds())
            && right != given
        {
            return Err(format!("{goal:?} is {given}"));
        }
    }
    if right.known.outcome.holds()
        && given.known.outcome.holds()
        && !omits_certain_facts(program, &right.known, &given.known)
        && let (Some(right), Some(given)) = (&right.known.certain, &given.known.certain)
        && right != given
    {
        return Err(format!("the certain facts are {given:?}, but must be {right:?}"));
    }
    Ok(())
}

/// Returns what has happened to a program, or how a job contradicts the reference search.
fn check(protocol: &Protocol, seed: u64, bug: Option<ReductionBug>) -> Result<Vec<String>, String> {
    let Some((program, analysis)) = protocol.source().read().program else {
        return Ok(vec!["invalid".to_string()]);
    };
    let problem = Problem::new(&program, &analysis);
    let unreduced =
        ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::DEFAULT };
    let right = search(&problem, 0, unreduced);
    if right.as_ref().is_some_and(|right| right.verdict == Verdict::Inconclusive) {
        return Ok(vec!["too large".to_string()]);
    }
    if let Some(right) = &right {
        crate::rendering::render_answer(&protocol.text, &program, right);
    }

    let options = ExhaustiveOptions {
        reductions: Reductions { mutation: bug, ..Reductions::ALL },
        head_start: 1 << 17,
        is_large: seed % 4 == 1,
        shortens_runs: false,
        ..ExhaustiveOptions::DEFAULT
    };
    let mut events = vec!["compared".to_string()];
    for (index, job) in JOBS.into_iter().enumerate() {
        let given = catch_unwind(AssertUnwindSafe(|| search(&problem, index, options)))
            .map_err(|_| format!("{job} panics"))?;
        compare(&program, right.as_ref(), given.as_ref())
            .map_err(|what| format!("{job}: {what}"))?;

        if let Some(given) = given
            && given.jobs.iter().any(|summary| summary.name == job && !summary.decided.is_empty())
        {
            events.push(format!("{job}: {}", given.verdict.name()));
        }
    }
    Ok(events)
}

#[test]
fn random_stores_have_the_answers_of_the_reference_search() {
    let count = seeds::count(seeds::size(150, 3_000));
    let events_of = |seed| {
        check(&keyed(seed), seed, None).unwrap_or_else(|what| {
            println!("seed {seed}: {what}\n{}", keyed(seed).command());
            vec!["wrong".to_string()]
        })
    };

    let mut tally: BTreeMap<String, u64> = BTreeMap::new();
    for event in seeds::range(count).into_par_iter().flat_map(events_of).collect::<Vec<_>>() {
        *tally.entry(event).or_default() += 1;
    }
    println!("{tally:#?}");
    assert!(!tally.contains_key("wrong"));

    let share = |event| seeds::share(event, tally.get(event).copied().unwrap_or(0), count);
    share("compared").at_least(1, 2);
    share("independent keys: holds").at_least(1, 50);
    share("independent keys: violated").at_least(1, 50);
    share("independent keys: confluent").at_least(1, 200);
    share("lasting messages: holds").at_least(1, 50);
}

fn without_faults(text: &str) -> Protocol {
    Protocol { text: text.to_string(), faults: Default::default() }
}

/// Asserts that each program, after `common`, gets a wrong answer exactly if its bug is planted.
fn assert_detected(common: &str, cases: &[(ReductionBug, &str)]) {
    let mut missed = Vec::new();
    for &(bug, text) in cases {
        let protocol = without_faults(&format!("{common} {text}"));
        check(&protocol, 0, None).unwrap_or_else(|what| panic!("without {bug:?}: {what}"));
        if let Ok(events) = check(&protocol, 0, Some(bug)) {
            missed.push((bug, events));
        }
    }
    assert_eq!(missed, []);
}

#[test]
fn each_condition_for_independent_keys_is_needed() {
    use ReductionBug::*;
    let common = "nodes a, b; serial; go(#a, 1)@1; go(#a, 2)@1; keep got;
        m(#b, K)@async :- go(K); n(#a, K)@async :- m(K); got(K)@next :- n(K);";
    let cases = [
        (KeysLeak, "never bad; any()@next :- n(_); bad(K) :- n(K), any();"),
        (KeysJoined, "never bad; bad(K) :- got(K), got(L), K < L;"),
        (KeysNegated, "output first; keep first; first(K)@next :- n(K), notin got(_);"),
        (KeysAggregated, "never bad; all(count<K>) :- got(K); bad() :- all(2);"),
        (KeysPooled, "never bad; any() :- got(_); bad() :- n(_), any();"),
        (
            KeysMerged,
            "never bad; lattice top(K: max); top(K) :- got(K);
            is(K) :- exact top(K); bad(K) :- got(K), notin is(K);",
        ),
        (KeysOutputs, "output any; any() :- on(_); on(K)@next :- got(K), notin on(K);"),
        (
            KeysChoices,
            "output won; choice any; keep won, any; o(#a, K)@async :- m(K);
            won(K)@next :- o(K), got(K); any() :- won(_);",
        ),
        (
            KeysInputs,
            "output hit, got; keep hit; may 1 poke() :- due(_); hit()@next :- poke(), late();
            due(K)@next :- go(K), K == 1; wait(K)@next :- go(K), K == 2; due(K)@next :- wait(K);
            up(#a); ready()@next :- up(); late()@next :- ready();",
        ),
        (
            KeysFlicker,
            "never bad; start(#b)@1; up(#b); tick(#a)@async :- start(); just()@next :- tick();
            p(#a) :- got(#a, 1), notin just(#a); p(#a) :- got(#a, 2), notin tick(#a);
            bad() :- p(#a), just(#a), up(#b);",
        ),
        (
            KeysCancel,
            "output fired; timer t; t(K, 2)@async :- go(K), K == 1; keep fired;
            fired(K) :- t(K, _); delete t(_, K)@next :- n(K);",
        ),
        (KeysHideErrors, "never bad; bad(K) :- got(K), got(L), 1 / (K + 1 - L) > 1, K == L;"),
        (KeysAlike, "never bad; bad(K) :- got(K), K > 1;"),
        (
            KeysUnseen,
            "never bad; bad(K) :- got(K), K > 2; step(#b, 0)@1;
            step(N + 1)@next :- step(N), N < 600; n(#a, 3)@async :- step(600);",
        ),
    ];
    assert_detected(common, &cases);
}

/// The shortest loop adds to the history, so it is no counterexample.
#[test]
fn a_loop_without_its_history_is_searched_again() {
    let text = "nodes a; up(#a); on()@next :- up(), notin on(); finally on; never bad;
        history seen; seen() :- on(); bad() :- seen(), notin up(#a);";
    let events = check(&without_faults(text), 0, None).expect("the right answer");
    assert!(events.contains(&"search: violated".to_string()), "{events:?}");
}
