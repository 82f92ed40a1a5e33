//! Compares the search on threads and the distributed search with the search on one thread.
//!
//! All findings and statistics must be equal, also if a limit cuts the search.

use super::restricted::{Extra, with};
use super::{answers, random};
use dedalus::program::{DeliveryOrder, Program};
use explorer::driver::SharedStore;
use explorer::reduction::Reductions;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use semantics::budget::Budget;
use semantics::threads::Threads;
use std::num::NonZeroUsize;
use support::campaign::{Tally, each_seed};
use support::generators::protocols::protocol;
use support::load::{Source, try_program};
use support::repository::root;
use support::seeds;
use verify::knowledge::KnownStatus;
use verify::scheduler::{SchedulerContext, Storage};
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, explore_instance_in};
use watershed::commands::test::collect_programs;

/// Returns an error that shows the first difference of two texts.
fn same(expected: &str, found: &str, setting: &str) -> Result<(), String> {
    let Some(at) = expected.chars().zip(found.chars()).position(|(one, other)| one != other) else {
        return Ok(());
    };
    let around =
        |text: &str| text.chars().skip(at.saturating_sub(200)).take(400).collect::<String>();
    Err(format!("{setting}\nexpected {}\nfound    {}", around(expected), around(found)))
}

/// Compares the three searches, with random numbers of threads and workers, and a random size of
/// rounds.
fn compare(
    program: &Program,
    budget: &Budget,
    options: ExhaustiveOptions,
    seed: u64,
    tally: &mut Tally,
) -> Result<(), String> {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let [count, grain, workers] =
        [rng.random_range(1..4), 1 << rng.random_range(2..8), rng.random_range(2..4)]
            .map(|number| NonZeroUsize::new(number).expect("not 0"));
    let setting = format!(
        "{options:?}, {} states, {} transitions",
        budget.max_states, budget.max_transitions
    );
    let run = |store: Option<&mut dyn SharedStore>, budget: &Budget| {
        #[expect(
            clippy::redundant_closure,
            reason = "the closure shortens the lifetime of the trait object"
        )]
        let storage = store.map_or(Storage::Memory, |store| Storage::Shared(store));
        explore_instance_in(
            program,
            options,
            SchedulerContext { storage, ..SchedulerContext::new(budget, &mut |_| ()) },
        )
    };
    let findings = run(None, budget);
    let expected = format!("{findings:?}");
    let budget = &Budget { threads: Threads::new(count).with_grain(grain), ..budget.clone() };
    same(
        &expected,
        &format!("{:?}", run(None, budget)),
        &format!("{count} threads, grain {grain}, {setting}"),
    )?;
    #[cfg(feature = "timely")]
    {
        let layout =
            cluster::Layout { workers: workers.get(), process: 0, connections: vec![None] };
        let mut crew = cluster::Workers::start(budget, layout, std::sync::Arc::new(|_, _| None))?;
        let found = format!("{:?}", run(Some(&mut crew), budget));
        tally.count_if(crew.searched_alone, "not distributed");
        crew.cluster.finish(0);
        same(&expected, &found, &format!("{workers} workers, grain {grain}, {setting}"))?;
    }
    tally.count("compared");
    tally.count_by(findings.statistics.states as u64, "states");
    tally.count_if(findings.stop_reason.is_some(), "cut");
    tally.count_if(!findings.contested.is_empty(), "diffluent");
    tally.count_if(
        findings.properties.iter().any(|found| matches!(found, KnownStatus::Fails(_))),
        "violated",
    );
    tally.count_if(findings.statistics.cap > 0, "pumped");
    tally.count_if(
        findings.statistics.tables.is_some_and(|savings| savings.symmetric > 0),
        "symmetric",
    );
    tally.count_if(findings.models_found > findings.models.len(), "more models than are listed");
    Ok(())
}

/// Compares the searches with random limits and options.
fn compare_somehow(
    program: &Program,
    rng: &mut ChaCha8Rng,
    tally: &mut Tally,
) -> Result<(), String> {
    let mut budget =
        Budget { max_states: 500, max_transitions: 2_000, max_facts: 10_000, ..Budget::default() };
    match rng.random_range(0..12) {
        0 => budget.max_states = rng.random_range(1..100),
        1 => budget.max_transitions = rng.random_range(1..500),
        2 => budget.max_facts = 20,
        3 => (budget.max_states, budget.max_transitions) = (4_000, 16_000),
        _ => {}
    }
    let reductions = [Reductions::NONE, Reductions::ALL];
    let options = ExhaustiveOptions {
        shortens_runs: true,
        head_start: 0,
        max_models: *[1, 2, 64].choose(rng).expect("not empty"),
        reductions: *reductions.choose(rng).expect("not empty"),
        detail: if rng.random() { OutcomeDetail::Models } else { OutcomeDetail::Verdict },
        is_large: rng.random(),
    };
    compare(program, &budget, options, rng.random(), tally)
}

#[test]
fn random_programs_have_the_same_findings_in_all_searches() {
    let tally = each_seed(seeds::size(70, 400), |seed, tally| {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let model = random(seed);
        let program = match rng.random_range(0..6) {
            0 => with(&model, Extra::Several),
            1 => try_program(&model.text())
                .ok()
                .map(|program| Program { order: DeliveryOrder::Fifo, ..program }),
            2 | 3 => Some(protocol(seed).source().analyzed().0),
            _ => try_program(&model.text()).ok(),
        };
        program.map_or(Ok(()), |program| compare_somehow(&program, &mut rng, tally))
    });
    for case in
        ["cut", "diffluent", "violated", "pumped", "symmetric", "more models than are listed"]
    {
        tally.share(case).at_least(1, seeds::size(70, 50));
    }
}

#[test]
fn the_corpus_has_the_same_findings_in_all_searches() {
    let (mut files, mut tally) = (Vec::new(), Tally::default());
    collect_programs(&root().join("tests/corpus"), &mut files).expect("a readable corpus");
    for (file, seed) in seeds::sample(files.iter().zip(seeds::first()..), 7) {
        let Some((program, _)) = Source::file(file).read().program else {
            continue;
        };
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        for _ in 0..if program.nodes.is_empty() { 0 } else { seeds::size(1, 2) } {
            compare_somehow(&program, &mut rng, &mut tally)
                .unwrap_or_else(|error| panic!("{file:?}: {error}"));
        }
    }
    assert!(!seeds::is_fixed() || tally.of("states") > seeds::size(700, 10_000), "{tally}");
}

/// Returns a program in which a node records the order of some messages. None of its local steps
/// occurs twice.
fn order_recording(messages: usize) -> Program {
    let mut text = "m(#S, X)@async :- go(#C, S, X); seen(X) :- m(X); seen(X)@next :- seen(X);\
        before(X, Y) :- seen(X), all(Y), notin seen(Y); before(X, Y)@next :- before(X, Y); output before; up(#s);"
        .to_string();
    (1..=messages).for_each(|x| text.push_str(&format!("go(#c, s, x{x})@1; all(#s, x{x});")));
    try_program(&text).expect("a program")
}

#[test]
fn a_limit_cuts_all_searches_at_the_same_transition() {
    let (messages, states, stride) = seeds::size((5, 1_083_usize, 199), (6, 9_367, 797));
    let (program, mut tally) = (order_recording(messages), Tally::default());
    for most in (1..states).step_by(stride).chain(states - 2..=states) {
        let by_states = Budget { max_states: most, ..Budget::default() };
        for budget in [by_states, Budget { max_transitions: 3 * most, ..Budget::default() }] {
            compare(&program, &budget, answers::WHOLE, most as u64, &mut tally)
                .unwrap_or_else(|error| panic!("{error}"));
        }
    }
    assert!((1..tally.of("compared")).contains(&tally.of("cut")), "{tally}");
}
