//! Threads, checkpoints and limits on memory, on protocols at real sizes.

use dedalus::program::Program;
use explorer::driver::{Driver, ResumableSearch as _, SearchEnd, Storage};
use explorer::reduction::Reductions;
use explorer::safety::SafetySearch;
use model::FaultOptions;
use search::checkpoint::Checkpoints;
use semantics::budget::{Bound, Budget};
use semantics::threads::Threads;
use serde_json::Value;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;
use support::command::directory;
use support::load::Source;
use support::repository::root;
use support::seeds;
use verify::plan::StopCondition;
use verify::{Plan, Problem, decide};

fn folder() -> PathBuf {
    root().join("benchmarks/search")
}

fn answer(arguments: &str) -> Value {
    let mut command = Command::new(env!("CARGO_BIN_EXE_watershed"));
    let output = command
        .current_dir(folder())
        .args(["check", "--format", "json"])
        .args(arguments.split(' '))
        .output();
    let output = output.expect("a process");
    assert_ne!(
        output.status.code(),
        Some(2),
        "{arguments}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    serde_json::from_slice(&output.stdout).expect("JSON")
}

/// Returns the verdict, the states and the transitions of `check`.
fn check(arguments: &str) -> (String, u64, u64) {
    let answer = answer(arguments);
    let count = |name: &str| answer["statistics"][name].as_u64().expect("a number");
    (
        answer["verdict"].as_str().expect("a verdict").to_string(),
        count("states"),
        count("transitions"),
    )
}

#[test]
fn threads_do_not_change_the_search_on_tables() {
    for name in ["../../examples/raft.ded", "termination.ded", "dynamo.ded --no-theorems"] {
        assert_eq!(check(&format!("{name} --threads 3")), check(&format!("{name} --threads 1")));
    }
}

/// With the smallest grain, the searches work ahead in every round. Between them, these programs
/// have their searches cancelled by random runs and by the relaxed search.
#[test]
fn threads_do_not_change_an_answer_or_the_work_of_a_job() {
    for name in ["raft-lease.ded", "raft-lease-mutant-forgets-promise.ded"] {
        let faults = FaultOptions { restarts: 1, ..FaultOptions::default() };
        let (program, analysis) = Source::file(folder().join(name)).with_faults(faults).analyzed();
        let problem = Problem::new(&program, &analysis);
        let plan = Plan::CHECK.until(StopCondition::AllDecided);

        let [alone, together] = [1, 3].map(|count| {
            let count = NonZeroUsize::new(count).expect("not 0");
            let threads = Threads::new(count).with_grain(NonZeroUsize::MIN);
            let budget = Budget { threads, ..Budget::default() };
            decide(&problem, plan, &budget, &mut |_| ()).expect("no rule fails")
        });
        let mut other_jobs = alone.jobs.iter().filter(|job| job.name != "search");
        assert!(other_jobs.any(|job| !job.decided.is_empty()), "{name}: {:?}", alone.jobs);
        assert_eq!(format!("{alone:?}"), format!("{together:?}"), "{name}");
    }
}

#[test]
fn the_command_saves_the_search_on_tables_at_a_limit() {
    let directory = directory();
    let file = directory.path().join("search");
    // Only a large search reaches a limit on memory.
    let (program, limit) = seeds::size(
        ("termination.ded", "--max-states 2000"),
        ("termination.ded --const surplus=3", "--max-memory 64MiB"),
    );
    let saved = format!("{program} --checkpoint {}", file.display());
    assert_eq!(check(&format!("{saved} {limit}")).0, "inconclusive");
    assert!(file.exists());
    assert_eq!(check(&saved), check(program));
    assert!(!file.exists());
}

#[test]
fn a_resumed_search_for_fair_runs_ends_like_an_unbroken_one() {
    let directory = directory();
    let program = "dynamo.ded --no-theorems";
    let saved = format!("{program} --checkpoint {}", directory.path().join("search").display());
    for limit in [3_000, 10_000] {
        assert_eq!(check(&format!("{saved} --max-states {limit}")).0, "inconclusive");
    }
    assert_eq!(check(&saved), check(program));
}

#[cfg(target_os = "linux")]
#[test]
fn a_search_stays_within_a_small_memory_limit() {
    let statistics =
        &answer("dynamo.ded --no-theorems --const clients=3 --max-memory 100MiB")["statistics"];
    let peak = statistics["peak_bytes"].as_u64().expect("a number");
    assert!((50 << 20..100 << 20).contains(&peak), "{statistics}");
}

#[test]
fn a_resumed_search_on_tables_ends_like_an_unbroken_one() {
    for name in ["../../examples/raft.ded", "multi-paxos.ded"] {
        let read = Source::file(folder().join(name)).read();
        let program = Program { outputs: Vec::new(), ..read.program.expect("a program").0 };
        let directory = directory();
        let search = |file: &str, max_states: usize| {
            let checkpoints = Checkpoints::open(&directory.path().join(file), &[], Duration::MAX)
                .expect("a file");
            let search = SafetySearch::new(
                &program,
                &Budget { max_states, ..Budget::default() },
                Reductions::ALL,
            );
            let storage = &mut Storage::File(checkpoints);
            let mut driver = Driver::new(search, &(), storage);
            let first = driver.progress.states;
            let end = super::finish(&mut driver, storage);
            let search = driver.search;
            (first, (end, search.progress().states, search.progress().transitions, search.searches))
        };
        let (_, unbroken @ (_, states, ..)) = search("unbroken", usize::MAX);
        for limit in [states / 10, states / 2] {
            assert_eq!(search("broken", limit).1.0, SearchEnd::Bound(Bound::States));
        }
        let (first, resumed) = search("broken", usize::MAX);
        assert!(first > 1, "the search has started over");
        assert_eq!(resumed, unbroken);
    }
}
