//! Validates the JSON output of each command for each program of the corpus. It must match the
//! schema, and must not have other fields. Limits keep each command short, and an answer that
//! reached a limit has the same schema. `make test` takes one program in 17.

use super::schemas::{errors, strict};
use jsonschema::Validator;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use support::command::{corpus, directory, watershed};
use support::seeds;
use watershed::commands::test::collect_programs;

/// Commands with limits. `F` stands for the program, and `W` for a witness file if `check` has
/// written one.
const COMMANDS: [&str; 11] = [
    "classify F",
    "check F --max-states 50 --timeout 0.1 --witness W",
    "replay F --schedule W --timeout 0.1",
    "explore F --max-states 50 --no-reduction --timeout 0.1",
    "run F --max-states 50",
    "prove F --max-states 50 --timeout 0.2",
    "coordinate F --max-states 50 --timeout 0.1",
    "reclaim F --max-states 50 --timeout 0.1",
    "test F --max-states 50 --timeout 0.1",
    "equiv F --max-states 50 --timeout 0.1 -- F",
    "faults F --eot 3 --eff 2 --timeout 0.1",
];

/// Further commands. Each program gets one of them in turn.
const FURTHER: &[&str] = &[
    "check F --why --max-states 50 --timeout 0.1",
    "check F --network fifo --max-states 50 --timeout 0.1",
    "run F --semantics stratified",
    "coordinate F --full --max-states 50 --timeout 0.1",
];

/// Further commands for programs with a fault specification.
const FAULTS: [&str; 2] = [
    "faults F --sweep --eot 3 --crashes 1 --timeout 0.2",
    "faults F --eot 4 --eff 2 --crashes 1 --all --timeout 0.2",
];

struct Seen {
    validators: BTreeMap<&'static str, Validator>,
    /// The verdicts that occurred, with their commands.
    verdicts: Mutex<BTreeSet<String>>,
    /// The number of commands without `replay`, which runs only if `check` has found a witness in
    /// time.
    printed: AtomicUsize,
    /// The validation errors.
    wrong: Mutex<Vec<String>>,
}

impl Seen {
    /// Runs a command and validates its output.
    fn run(&self, line: &str, program: &str, witness: &Path) {
        let kept = witness.to_str().expect("UTF-8");
        let words = line.split(' ').map(|word| match word {
            "F" => program,
            "W" => kept,
            word => word,
        });
        let mut words: Vec<&str> = words.collect();
        words.splice(1..1, ["--format", "json"]);
        let output = watershed(&words);
        // A witness that `check` has written replays, unless there is no time left.
        let accepted = if words[0] == "replay" { [0, 3].as_slice() } else { &[0, 1, 2, 3] };
        assert!(output.code.is_some_and(|code| accepted.contains(&code)), "{words:?}: {output:#?}");
        let json = output.json();
        let command = words[0];
        self.validate(
            if command == "explore" { "check" } else { command },
            &json,
            &words.join(" "),
        );
        self.verdicts
            .lock()
            .expect("no test panics here")
            .insert(format!("{command} {}", json["verdict"]));
        self.printed.fetch_add(usize::from(command != "replay"), Ordering::Relaxed);
    }

    fn validate(&self, schema: &str, json: &Value, of: &str) {
        let errors = errors(&self.validators[schema], json);
        if !errors.is_empty() {
            self.wrong.lock().expect("no test panics here").push(format!("{of}: {errors:#?}"));
        }
    }

    fn program(&self, at: usize, program: &str, witness: &Path) {
        let _ = std::fs::remove_file(witness);
        if program.ends_with(".yaml") {
            return self.run("flow F --max-states 200", program, witness);
        }
        let faulty = program.contains("/faults/");
        let further = std::iter::once(FURTHER[at % FURTHER.len()])
            .chain(faulty.then_some(FAULTS).into_iter().flatten());
        // The first three commands run for every program, because they find and replay runs. Of the
        // others, each program gets two.
        let others = &COMMANDS[3..];
        let others = [others[at % others.len()], others[(at + 3) % others.len()]];
        for line in COMMANDS[..3].iter().copied().chain(others).chain(further) {
            if line.starts_with("replay") {
                let Ok(text) = std::fs::read_to_string(witness) else { continue };
                let json: Value = serde_json::from_str(&text).expect("JSON");
                self.validate("witness", &json, program);
            }
            self.run(line, program, witness);
        }
    }
}

#[test]
#[ignore = "slow"]
fn what_the_corpus_prints_validates() {
    let mut files = Vec::new();
    collect_programs(Path::new("tests/corpus"), &mut files).expect("the corpus can be read");
    let flows = std::fs::read_dir("tests/corpus/flow").expect("component graphs");
    files.extend(flows.map(|entry| entry.expect("an entry").path()));
    files.retain(|file| file.extension().is_some_and(|end| end == "ded" || end == "yaml"));
    files.sort();
    files.dedup();
    assert!(files.len() >= 230, "the corpus has {} programs", files.len());
    let files = seeds::sample(files, 17);
    let schemas = [
        "check",
        "classify",
        "coordinate",
        "equiv",
        "faults",
        "flow",
        "prove",
        "reclaim",
        "replay",
        "run",
        "test",
        "witness",
    ];
    let seen = Seen {
        validators: schemas.into_iter().map(|name| (name, strict(name))).collect(),
        verdicts: Mutex::default(),
        printed: AtomicUsize::new(0),
        wrong: Mutex::default(),
    };
    let next = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                let directory = directory();
                let witness = directory.path().join("w.json");
                while let Some((at, file)) = {
                    let at = next.fetch_add(1, Ordering::Relaxed);
                    files.get(at).map(|file| (at, file))
                } {
                    seen.program(at, file.to_str().expect("UTF-8"), &witness);
                }
            });
        }
    });
    // On a busy machine, each `check` above may reach its time limit, so these verdicts come from
    // commands without one.
    for program in ["papers/flip-flop.ded", "papers/errors/aggregate-cycle.ded"] {
        seen.run("check F", &corpus(program), Path::new("unused"));
    }
    // The sample changes as the corpus grows, so it may lack a program with one of the verdicts
    // below.
    if !seeds::is_full() {
        for (line, program) in [
            ("explore F --max-states 5", "paxos/duel.ded"),
            ("flow F", "flow/ads-poor.yaml"),
            ("run F", "papers/marriage.ded"),
        ] {
            seen.run(line, &corpus(program), Path::new("unused"));
        }
    }
    let wrong = seen.wrong.into_inner().expect("no test panics here");
    assert!(
        wrong.is_empty(),
        "{} are not as their schemas say:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
    let printed = seen.printed.into_inner();
    let verdicts = seen.verdicts.into_inner().expect("no test panics here");
    println!("{printed} objects");
    assert!(printed >= seeds::size(100, 1200), "{printed} objects");
    for verdict in [
        "check \"confluent\"",
        "check null",
        "explore \"inconclusive\"",
        "flow \"anomaly\"",
        "run \"ended\"",
    ] {
        assert!(verdicts.contains(verdict), "{verdict} is not among {verdicts:#?}");
    }
}
