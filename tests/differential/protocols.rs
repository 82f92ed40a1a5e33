//! Checks random programs that look like protocols: with terms, stale messages, heartbeats, quorums
//! and symmetric nodes. Each goal must have the same answer with and without reductions, and so
//! must the outcomes.
//!
//! `WATERSHED_RANDOM` is the number of programs, and `WATERSHED_SEED` is the seed of the first one.
//! With one program, the test prints it.

mod rollback;
mod sizes;

use dedalus::program::{Fact, Program, Value};
use explorer::driver::{Driver, SearchEnd, Storage};
use explorer::reduction::symmetry::{SymbolDifference, exchange};
use explorer::reduction::{ReductionBug, Reductions, symmetry};
use explorer::safety::SafetySearch;
use model::FaultOptions;
use rayon::prelude::*;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use stepper::system::asynchronous::{AsynchronousSystem, CopyCounting};
use support::generators::protocols::{Protocol, protocol};
use support::seeds;
use verify::plan::StopCondition;
use verify::problem::Goals;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Plan, Problem, ProblemAnswer, decide};

/// The maximum number of transitions of the search without reductions.
const MAX_TRANSITIONS: usize = 20_000;

/// What happened for one program.
#[derive(Default)]
struct Report {
    /// The cases that apply to the program, with one entry for each goal or feature.
    cases: Vec<&'static str>,
    failures: Vec<String>,
}

/// Decides a problem by the search alone, so that no random run can find what a reduction loses.
fn search(
    problem: &Problem<'_>,
    options: ExhaustiveOptions,
    max_transitions: usize,
) -> Result<ProblemAnswer, String> {
    let plan = if problem.goals.outcome {
        Plan::EXPLORE
    } else {
        Plan::CHECK.until(StopCondition::AllDecided)
    };
    let plan = plan.with_search_options(options).searches_only();
    let budget = Budget { max_transitions, ..Budget::default() };
    match catch_unwind(AssertUnwindSafe(|| decide(problem, plan, &budget, &mut |_| ()))) {
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(failure)) => Err(format!("a rule fails: {:?}", failure.error)),
        Err(_) => Err("the search panics".to_string()),
    }
}

/// Returns the goals and the reductions of the searches to compare. A single goal lets reductions
/// leave out most.
fn searches(
    problem: &Problem<'_>,
    seed: u64,
    mutation: Option<ReductionBug>,
) -> Vec<(Goals, Reductions)> {
    let all = Reductions { mutation, ..Reductions::ALL };
    let mut searches = vec![(problem.goals.clone(), all)];
    for &index in &problem.goals.properties {
        let persistent = !(seed + index as u64).is_multiple_of(3);
        searches.push((
            Goals { outcome: false, properties: vec![index] },
            if persistent {
                all
            } else {
                all.without(Mechanism::PersistentSets).without(Mechanism::IndependentKeys)
            },
        ));
    }
    searches.extend(
        problem.goals.outcome.then(|| (Goals { outcome: true, properties: Vec::new() }, all)),
    );
    searches
}

/// Compares an answer with that of the search without reductions. Returns whether it leaves a goal
/// open that is decided.
fn compare(
    program: &Program,
    whole: &ProblemAnswer,
    reduced: &ProblemAnswer,
) -> Result<bool, String> {
    let mut is_open = false;
    for goal in reduced.goals.iter() {
        match (whole.goal_status(goal).holds(), reduced.goal_status(goal).holds()) {
            (Some(right), Some(given)) if right != given => {
                let name = match goal {
                    verify::Goal::Outcome => "confluence".to_string(),
                    verify::Goal::Property(index) => {
                        program.show_property(&program.properties[index])
                    }
                };
                return Err(format!("the answer on `{name}` is {given}, but must be {right}"));
            }
            (right, given) => is_open |= right.is_some() && given.is_none(),
        }
    }
    let (right, given) = (&whole.known, &reduced.known);
    if reduced.goals.outcome && right.models_complete && given.models_complete {
        let outcomes = |known: &verify::Evidence| {
            (known.models.clone(), known.certain.clone(), known.contested.clone())
        };
        if outcomes(right) != outcomes(given) {
            return Err(format!(
                "the outcomes are {:?}, but must be {:?}",
                outcomes(given),
                outcomes(right)
            ));
        }
    }
    Ok(is_open)
}

fn cases(program: &Program, whole: &ProblemAnswer) -> Vec<&'static str> {
    use dedalus::program::Feature::*;
    let features = [
        (Serial, "serial"),
        (Fifo, "fifo"),
        (Omissions, "omissions"),
        (Crashes, "crashes"),
        (Restarts, "restarts"),
        (Duplications, "duplications"),
        (Lattices, "tuples or sets"),
        (Timers, "timers"),
        (Inputs, "may"),
        (History, "history"),
    ];
    let mut cases: Vec<&str> =
        features.into_iter().filter(|case| program.has(case.0)).map(|case| case.1).collect();
    for class in symmetry::classes(program, None) {
        cases.push(if program.node_of(class[0]).is_some() {
            "symmetric nodes"
        } else {
            "symmetric values"
        });
    }
    for goal in whole.goals.iter() {
        let names = match goal {
            verify::Goal::Outcome => ["diffluent", "confluent"],
            verify::Goal::Property(index) => match &program.properties[index] {
                property if property.promise.is_some() => continue,
                property if property.kind.is_eventual() => ["finally is violated", "finally holds"],
                property if program.is_global(property) => {
                    ["global never is violated", "global never holds"]
                }
                _ => ["local never is violated", "local never holds"],
            },
        };
        cases.extend(whole.goal_status(goal).holds().map(|holds| names[usize::from(holds)]));
    }
    cases
}

/// Compares the searches of a protocol. The seed varies their options.
fn check(protocol: &Protocol, seed: u64, mutation: Option<ReductionBug>) -> Report {
    let (program, analysis) = protocol.source().analyzed();
    let problem = Problem::new(&program, &analysis);
    let complaint = |text: String| format!("seed {seed}: {text}\n{}", protocol.command());
    let whole = match search(
        &problem,
        ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::DEFAULT },
        MAX_TRANSITIONS,
    ) {
        Ok(whole) => whole,
        Err(text) => return Report { failures: vec![complaint(text)], ..Report::default() },
    };
    crate::rendering::render_answer(&protocol.text, &program, &whole);
    if whole.needs_greater_limits() {
        return Report { cases: vec!["too large"], ..Report::default() };
    }
    let mut report = Report { cases: cases(&program, &whole), ..Report::default() };
    for (goals, reductions) in searches(&problem, seed, mutation) {
        // With a head start, a small search has the attempts beside it that only large ones have.
        let options = ExhaustiveOptions {
            reductions,
            head_start: (seed as usize % 2) << 18,
            is_large: seed % 8 == 2,
            ..ExhaustiveOptions::DEFAULT
        };
        let asked =
            format!("{goals:?} with {reductions:?} and a head start of {}", options.head_start);
        let reduced = search(&Problem { goals, ..problem.clone() }, options, 10 * MAX_TRANSITIONS);
        match reduced.and_then(|reduced| compare(&program, &whole, &reduced)) {
            Ok(false) => {}
            Ok(true) => {
                println!("seed {seed}: a goal is open: {asked}");
                report.cases.push("open");
            }
            Err(text) => report.failures.push(complaint(format!("{text}: {asked}"))),
        }
    }
    report
}

#[test]
fn reductions_keep_all_answers() {
    let count = seeds::count(seeds::size(60, 300));
    if count == 1 {
        println!("{}", protocol(seeds::first()).command());
    }
    let print =
        |report: &Report| report.failures.iter().take(1).for_each(|text| println!("{text}"));
    let reports: Vec<Report> = seeds::range(count)
        .into_par_iter()
        .map(|seed| check(&protocol(seed), seed, None))
        .inspect(print)
        .collect();
    let mut counts = std::collections::BTreeMap::new();
    reports
        .iter()
        .flat_map(|report| &report.cases)
        .for_each(|&case| *counts.entry(case).or_insert(0) += 1);
    counts.iter().for_each(|(case, count)| println!("{count:>7}  {case}"));
    assert_eq!(
        reports.iter().filter(|report| !report.failures.is_empty()).count(),
        0,
        "programs get wrong answers"
    );

    let [large, open] = ["too large", "open"].map(|case| counts.remove(case).unwrap_or(0));
    seeds::share("too large", large, count).at_most(1, 3);
    seeds::share("an open goal", open, count).at_most(1, 20);
    let rarest = if counts.len() == 20 { counts.into_values().min().unwrap_or(0) } else { 0 };
    seeds::share("the rarest of the 20 cases", rarest, count).at_least(1, 100);
}

/// Returns the snapshots with all their renamings.
fn with_images(
    program: &Program,
    mut open: Vec<Vec<BTreeSet<Fact>>>,
) -> BTreeSet<Vec<BTreeSet<Fact>>> {
    let (classes, mut all) = (symmetry::classes(program, None), BTreeSet::new());
    while let Some(snapshot) = open.pop() {
        let is_new = all.insert(snapshot.clone());
        for pair in classes.iter().flat_map(|class| class.windows(2)).filter(|_| is_new) {
            let value = |&value: &Value| {
                symmetry::renamed(value, &|value| exchange((pair[0], pair[1]), value))
            };
            let fact = |fact: &Fact| Fact {
                relation: fact.relation,
                values: fact.values.iter().map(value).collect(),
            };
            let nodes = program
                .nodes
                .iter()
                .filter_map(|node| program.node_of(value(node)))
                .map(|node| node.0 as usize);
            open.push(
                nodes
                    .chain([program.nodes.len()])
                    .map(|at| snapshot[at].iter().map(fact).collect())
                    .collect(),
            );
        }
    }
    all
}

/// The only property is never violated, so both searches are complete. Its rule adds, so it may
/// fail as far as the search knows, and no snapshot stands for another one.
#[test]
fn the_search_on_tables_reaches_the_same_snapshots() {
    let count = seeds::count(seeds::size(40, 300));
    let compare = |seed: u64| {
        let mut protocol = protocol(seed);
        protocol.text +=
            "never unseen; unit(1); unseen(#A) :- unit(#A, X), unit(#B, Y), X + Y == 0;\n";
        let (mut program, _) = protocol.source().analyzed();
        let unseen = program.relation_named("unseen");
        program.properties.retain(|property| Some(property.relation) == unseen);
        (program.outputs, program.choices) = (Vec::new(), Vec::new());
        let budget = Budget { max_transitions: MAX_TRANSITIONS, ..Budget::default() };
        let mut whole = AsynchronousSystem::new(&program, &budget, &CopyCounting::default());
        // A search that stops at a pumped message has seen only some of the snapshots.
        let is_complete = search::explore::explore(&mut whole, &budget).stopped.is_none();
        let mut tables = Driver::new(
            SafetySearch::new(&program, &budget, Reductions::ALL),
            &(),
            &mut Storage::Memory,
        );
        if finish(&mut tables, &mut Storage::Memory) != SearchEnd::Complete {
            return 0;
        }
        let (right, given) = (whole.tested_snapshots(), tables.search.system().tested_snapshots());
        let given = with_images(&program, given.into_iter().collect());
        // The tables also test the initial snapshot, to which no step may lead.
        let mut initial = Vec::new();
        search::system::System::initial(&mut whole, &mut initial);
        whole.observed_violations(&initial).expect("no observer rule fails");
        let is_same = given == whole.tested_snapshots();
        assert!(
            right.is_subset(&given) && (is_same || !is_complete),
            "seed {seed}
{}",
            protocol.command()
        );
        u64::from(is_complete && right.len() > 4)
    };
    let compared: u64 = seeds::range(count).into_par_iter().map(compare).sum();
    println!("{compared} programs with more than four snapshots have the same ones");
    seeds::share("compared", compared, count).at_least(1, 5);
}

/// Returns whether the comparison passes with the true reductions, and a deliberate bug makes an
/// answer wrong or open.
fn detects(protocol: &Protocol, seed: u64, mutation: ReductionBug) -> bool {
    let fails = |mutation| {
        let report = check(protocol, seed, mutation);
        !report.failures.is_empty() || report.cases.contains(&"open")
    };
    fails(Some(mutation)) && !fails(None)
}

/// Each bug has the first seed that detected it. If the generator or a search changes, a later seed
/// may be needed.
#[test]
#[ignore = "slow"]
fn random_protocols_detect_deliberate_bugs() {
    for (mutation, first) in [
        (ReductionBug::Unconfirmed, 40),
        (ReductionBug::DeadUnseen, 0),
        (ReductionBug::SilentUnseen, 7),
        (ReductionBug::SilentHistory, 39),
        (ReductionBug::ShowsMore, 11),
        (ReductionBug::MoveUnseen, 20),
        (ReductionBug::CoverUnseen, 15),
        (ReductionBug::CoverFaults, 93),
        (ReductionBug::CoverCopies, 31),
        (ReductionBug::NeverLasting, 107),
        (ReductionBug::Overlooked(SymbolDifference::Facts), 63),
        (ReductionBug::Overlooked(SymbolDifference::Named), 14),
    ] {
        assert!(
            (first..first + 1000).any(|seed| detects(&protocol(seed), seed, mutation)),
            "{mutation:?}"
        );
    }
}

/// Random protocols seldom have what these bugs need.
#[test]
fn small_programs_detect_further_deliberate_bugs() {
    let together =
        "nodes a, b; serial a; start(#a)@1; x(#b)@async :- start(); y(#b)@async :- start();
        both()@next :- x(), y(); bad() :- both();";
    let revived =
        "nodes a, b; serial; durable seen; start(#b)@1; flag()@next :- start(); keep flag, seen;
        hello(#a)@async :- start(); old(#b)@async :- hello(); new(#b)@async :- hello();
        seen()@next :- new(), flag(); bad() :- old(), seen(), notin flag();";
    let once = "nodes a, b; serial; timer tick; start(#a)@1; single(#b)@async :- start();
        tick()@async :- start(); tick()@async :- tick(); beat(#b)@async :- tick();
        odd()@next :- beat(), notin odd(); odd()@next :- odd(), notin beat();
        got()@next :- single(); keep got; bad() :- single(), got(), odd();";
    let images =
        "nodes hub, b; serial; v(x); v(y); start(#hub)@1; early(#b, X)@async :- start(), v(X); keep ready, open, got;
        ready()@next :- start(); may 1 pick(P) :- ready(), v(P); unlock(#b, P)@async :- pick(P);
        open(P)@next :- unlock(P); got()@next :- early(X), open(P), P != X; bad() :- got();";
    for (mutation, text, restarts) in [
        (ReductionBug::DeadInBatch, together, 0),
        (ReductionBug::DeadAfterRestart, revived, 1),
        (ReductionBug::Accelerated, once, 0),
        (ReductionBug::DeadImages, images, 0),
    ] {
        let faults = FaultOptions { restarts, ..FaultOptions::default() };
        let protocol = Protocol { text: format!("never bad; {text}\n"), faults };
        assert!(detects(&protocol, 0, mutation), "{mutation:?}");
    }
}

/// Runs a search on tables to its end.
fn finish(driver: &mut Driver<SafetySearch<'_>>, storage: &mut Storage<'_>) -> SearchEnd {
    loop {
        if let Some(end) = driver.step(storage) {
            return end;
        }
    }
}
