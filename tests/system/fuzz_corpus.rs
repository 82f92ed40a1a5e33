//! Runs the stored fuzzing corpus and mutants of it, with the mutator and the targets of `fuzz/`.

use fuzzing::mutate::{LONGEST_SEED, Mutator};
use fuzzing::target::{Limits, Target, Trail};
use fuzzing::watch::Watch;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use support::repository::root;
use support::seeds::size;

/// Prints the input if it causes a panic.
struct Shown<'a>(&'a [u8]);

impl Drop for Shown<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the input:\n{}", String::from_utf8_lossy(self.0));
        }
    }
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries =
        fs::read_dir(directory).unwrap_or_else(|error| panic!("{}: {error}", directory.display()));
    let mut files: Vec<PathBuf> =
        entries.map(|entry| entry.expect("the directory can be read").path()).collect();
    files.sort();
    files
}

/// Runs the stored inputs of `name`, and `mutants` mutants of these inputs and of some programs of
/// the corpus. Returns what they reached.
fn campaign(target: Target, name: &str, mutants: u64, max_states: usize) -> Trail {
    let root = root();
    let mut seeds: Vec<Vec<u8>> = Vec::new();
    let mut directories = vec![root.join("tests/fuzz/corpus").join(name)];
    if target != Target::Replay {
        directories
            .extend(["papers", "counting"].map(|family| root.join("tests/corpus").join(family)));
    }
    for path in
        directories.iter().flat_map(|directory| files(directory)).filter(|path| path.is_file())
    {
        seeds.push(fs::read(&path).expect("a seed can be read"));
    }
    let watch = Watch::new(Duration::from_secs(600));
    let limits = Limits {
        max_states,
        timeout: Duration::from_secs(1),
        max_memory: usize::MAX,
        memory: || 0,
    };
    let mut reached = Trail::new();
    let mut run = |input: &[u8]| {
        let _shown = Shown(input);
        let (mut trail, _) = watch.time(|| target.run(input, &limits));
        let new = !trail.is_subset(&reached);
        reached.append(&mut trail);
        new
    };
    for seed in &seeds {
        run(seed);
    }
    let mut mutator = Mutator::new(support::seeds::first() + 1, seeds, 16 << 10);
    // What the other targets reach depends on their time limit, so it must not change the later
    // mutants.
    let is_guided = target == Target::Classify;
    for _ in 0..support::seeds::capped(mutants) {
        let input = mutator.mutant();
        if run(&input) && is_guided && input.len() <= LONGEST_SEED {
            mutator.add(&input);
        }
    }
    reached
}

fn reaches(trail: &Trail, marks: &[(&str, &str)]) {
    for mark in marks {
        assert!(trail.contains(mark), "no input reaches {mark:?}: {trail:?}");
    }
}

#[test]
fn any_text_is_classified() {
    let trail = campaign(Target::Classify, "classify", size(400, 2000), 0);
    reaches(
        &trail,
        &[
            ("class", "dedalus+"),
            ("class", "dedalus-s"),
            ("class", "dedalus"),
            ("observers", "some"),
        ],
    );
    assert!(trail.iter().filter(|(what, _)| *what == "code").count() >= 50, "{trail:?}");
}

#[test]
fn any_program_is_checked() {
    let trail = campaign(Target::Check, "check", size(100, 500), 300);
    reaches(&trail, &[("verdict", "confluent"), ("verdict", "diffluent"), ("verdict", "violated")]);
    reaches(&trail, &[("verdict", "inconclusive"), ("verdict", "fault"), ("witness", "replayed")]);
}

#[test]
fn any_witness_is_replayed_or_refused() {
    let trail = campaign(Target::Replay, "replay", size(150, 500), 100);
    reaches(&trail, &[("witness file", "reproduced"), ("witness file", "refused")]);
    reaches(&trail, &[("schedule", "possible"), ("schedule", "impossible")]);
}
