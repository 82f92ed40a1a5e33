//! Compares the runs of a program from three sources: an answer-set solver, the reference
//! evaluator, and the transition system that Watershed searches (semantics §2).
//!
//! The solver is clingo, which `make setup` installs into `.venv`. Without it, these tests are
//! skipped with a message.

mod cases;
mod mutants;
mod refused;

use dedalus::program::Program;
use std::collections::BTreeSet;
use std::path::PathBuf;
use support::generators::general::{self, Fragment};
use support::load::Source;
use support::oracles::asp::to_asp;
use support::oracles::bounded_runs::{self, Trace};
use support::oracles::clingo::Solver;
use support::repository::root;
use support::seeds;

/// The maximum length of runs, and the maximum number of runs of a program. If there are more runs,
/// shorter ones are compared.
const LIMITS: (usize, usize) = (6, 200);

fn program(text: &str) -> Program {
    Source::text(text).resolve().checked().program
}

/// Statistics about the compared programs.
#[derive(Debug, Default)]
struct Tally {
    programs: usize,
    runs: usize,
    /// The number of programs whose runs have at least four transitions.
    deep: usize,
    /// The number of programs that deliver a message in some run.
    delivering: usize,
}

fn show(trace: Option<&Trace>) -> String {
    trace.map_or("none".to_string(), |trace| {
        trace.iter().map(|atom| format!("\n    {atom}")).collect()
    })
}

fn assert_same(what: &str, name: &str, one: &BTreeSet<Trace>, other: &BTreeSet<Trace>) {
    let (missing, excess) = (one.difference(other).next(), other.difference(one).next());
    assert!(
        one == other,
        "{name}\n{what}\n  missing: {}\n  too many: {}",
        show(missing),
        show(excess)
    );
}

/// Checks that all three sources give the same runs of a program, and returns them.
fn compare(
    solver: &mut Solver,
    name: &str,
    program: &Program,
    tally: &mut Tally,
) -> BTreeSet<Trace> {
    let asp = to_asp(program).unwrap_or_else(|error| panic!("{name}: {error}"));
    let (horizon, explored) = bounded_runs::by_explorer(program, LIMITS);
    let (length, defined) = bounded_runs::by_definition(program, LIMITS);
    assert_eq!(length, horizon, "{name}");
    assert_same("the explorer, against the definition", name, &defined, &explored);
    let solved = solver.runs(&asp, horizon);
    assert_same("the answer sets, against the definition", name, &defined, &solved);
    tally.programs += 1;
    tally.runs += solved.len();
    tally.deep += usize::from(horizon >= 4);
    let delivers = |trace: &Trace| trace.iter().any(|atom| atom.starts_with("delivered("));
    tally.delivering += usize::from(solved.iter().any(delivers));
    solved
}

/// Returns the files of the corpus.
fn corpus() -> Vec<PathBuf> {
    let corpus = root().join("tests/corpus");
    let mut files = Vec::new();
    for family in std::fs::read_dir(corpus)
        .expect("the corpus")
        .flatten()
        .filter(|entry| entry.path().is_dir())
    {
        files.extend(
            std::fs::read_dir(family.path())
                .expect("a family of the corpus")
                .flatten()
                .map(|file| file.path()),
        );
    }
    // A program with unknown inputs stands for many instances.
    let is_known = |path: &PathBuf| !path.components().any(|part| part.as_os_str() == "unknown");
    files.retain(|path| {
        path.extension().is_some_and(|extension| extension == "ded") && is_known(path)
    });
    files.sort();
    files
}

/// Returns whether a fact of the relation holds in some transition of some run.
fn some_holds(runs: &BTreeSet<Trace>, relation: &str) -> bool {
    let name = |atom: &str| {
        let fact = atom.strip_prefix("holds(")?.split_once(',')?.1;
        let fact = fact.strip_prefix("relation(\"").unwrap_or(fact);
        let end = fact.find(['(', ')', '"']).unwrap_or(fact.len());
        Some(fact[..end].to_string())
    };
    runs.iter().flatten().any(|atom| name(atom).as_deref() == Some(relation))
}

#[test]
fn answer_sets_are_the_runs_of_programs_feature_by_feature() {
    let Some(mut solver) = Solver::find() else { return };
    let mut tally = Tally::default();
    for (name, text) in cases::CASES {
        let program = program(&format!("{}{text}", cases::HASH));
        let runs = compare(&mut solver, name, &program, &mut tally);
        for relation in
            program.relations.iter().map(|r| r.name.as_str()).filter(|r| !cases::HASH.contains(r))
        {
            let expected = !cases::NEVER_HOLD.contains(&(name, relation));
            assert_eq!(some_holds(&runs, relation), expected, "{name}: {relation}");
        }
    }
    compare(&mut solver, "first-column locations", &program(cases::FIRST_COLUMN), &mut tally);
    assert!(tally.deep * 4 > tally.programs * 3, "{tally:?}");
}

#[test]
fn answer_sets_are_the_runs_of_the_corpus() {
    let Some(mut solver) = Solver::find() else { return };
    let mut tally = Tally::default();
    for path in seeds::sample(corpus(), 7) {
        let program = Source::file(path.clone()).resolve().checked().program;
        // The translation does not support restrictions on deliveries and steps, and only has
        // integers and symbols. It knows no timers, inputs or history either.
        if !program.is_restricted()
            && program.first_compound().is_none()
            && program.environment.words.is_empty()
        {
            compare(&mut solver, &path.display().to_string(), &program, &mut tally);
        }
    }
    assert!(
        tally.programs > seeds::size(12, 100) && tally.delivering * 3 > tally.programs * 2,
        "{tally:?}"
    );
}

#[test]
fn answer_sets_are_the_runs_of_random_programs() {
    let Some(mut solver) = Solver::find() else { return };
    let mut tally = Tally::default();
    let size = seeds::size(25, 100);
    for seed in seeds::range(seeds::capped(size)) {
        let text = general::program(seed, Fragment::Dedalus).text();
        compare(&mut solver, &text, &program(&text), &mut tally);
    }
    seeds::share("delivering", tally.delivering as u64, tally.programs as u64)
        .at_least(seeds::size(13, 61), size);
    assert!(!seeds::is_fixed() || tally.runs > seeds::size(1000, 5000), "{tally:?}");
}
