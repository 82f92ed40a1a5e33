//! Runs the built `watershed` on mutated programs. No command may panic, or exceed its limits on
//! time and memory.
//!
//! The other targets call the library. This one starts processes, because only they have an exit
//! code and a memory use of their own.

use crate::seeds;
use fuzzing::mutate::Mutator;
use fuzzing::target::Target;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use wait4::Wait4 as _;

/// The limits for each command.
const LIMITS: [&str; 4] = ["--timeout", "2", "--max-memory", "300MB"];

/// The maximum time for a command: one second more than its `--timeout`.
const LONGEST: Duration = Duration::from_secs(3);

/// The maximum physical memory of a command, in bytes: a tenth more than its `--max-memory`.
const LARGEST: u64 = 330_000_000;

/// The maximum length of a mutant, in bytes.
const MAX_BYTES: usize = 64 << 10;

/// The commands. `P` stands for the program, and `W` for the witness file that `check` wrote.
const COMMANDS: [&str; 8] = [
    "check P --witness W",
    "replay P --schedule W",
    "prove P",
    "coordinate P",
    "equiv P -- P",
    "faults P --eot 6 --eff 3 --crashes 1",
    "flow P",
    "run P",
];

/// The time and the memory of one command. `input` is the number of its input.
struct Used {
    command: &'static str,
    input: u64,
    time: Duration,
    memory: u64,
}

/// Runs all commands on `inputs` programs: first those of the test corpus, then mutants. Returns
/// whether no command failed. Writes programs for which a command failed to `crashes`.
pub(crate) fn run(inputs: u64, seed: u64, crashes: &Path) -> bool {
    let example = std::env::current_exe().expect("this program has a path");
    let binary = example.ancestors().nth(2).expect("a directory of examples").join("watershed");
    assert!(binary.is_file(), "{} is missing: run `cargo build` first", binary.display());
    let directory = tempfile::tempdir().expect("a temporary directory");
    let [program, witness] = ["input.ded", "witness.json"].map(|name| directory.path().join(name));
    let programs = seeds::fresh(Target::Check);
    let mut mutator = Mutator::new(seed, programs.clone(), MAX_BYTES);
    let mut programs = programs.into_iter();
    let mut used: Vec<Used> = Vec::new();
    let mut failures = 0;
    for input in 1..=inputs {
        let text = programs.next().unwrap_or_else(|| mutator.mutant());
        std::fs::write(&program, &text).expect("the input can be written");
        let _ = std::fs::remove_file(&witness);
        for command in COMMANDS {
            if command.ends_with('W') && command.starts_with("replay") && !witness.exists() {
                continue;
            }
            let (one, failure) = put(&binary, command, [&program, &witness], input);
            if let Some(failure) = failure {
                failures += 1;
                let kept = crashes.join(format!("commands-{seed}-{input}.ded"));
                std::fs::write(&kept, &text).expect("the input can be written");
                println!(
                    "{failure}: {command}, {:.1} s, {} MB: {}",
                    one.time.as_secs_f64(),
                    one.memory / 1_000_000,
                    kept.display()
                );
            }
            used.push(one);
        }
    }
    println!("{inputs} inputs, {} commands, {failures} failures", used.len());
    for command in COMMANDS {
        let of = || used.iter().filter(|used| used.command == command);
        if let (Some(slowest), Some(largest)) =
            (of().max_by_key(|used| used.time), of().max_by_key(|used| used.memory))
        {
            println!(
                "{command}: {} runs, slowest {:.2} s (input {}), largest {} MB (input {})",
                of().count(),
                slowest.time.as_secs_f64(),
                slowest.input,
                largest.memory / 1_000_000,
                largest.input
            );
        }
    }
    failures == 0
}

/// Runs one command. Returns the time and memory that it used, and the reason if it failed.
fn put(
    binary: &Path,
    command: &'static str,
    [program, witness]: [&PathBuf; 2],
    input: u64,
) -> (Used, Option<String>) {
    let mut words = command.split(' ');
    let mut started = Command::new(binary);
    // The limits come before the other words, because everything after `--` is a file.
    started.args(words.next()).args(LIMITS).args(["--format", "json"]);
    for word in words {
        match word {
            "P" => started.arg(program),
            "W" => started.arg(witness),
            _ => started.arg(word),
        };
    }
    let start = Instant::now();
    let child =
        started.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the command starts");
    let ended = child.wait4().expect("the command ends");
    let (time, memory) = (start.elapsed(), ended.rusage.maxrss);
    let failure = match ended.status.code() {
        Some(0..=3) if time > LONGEST => Some("too slow".to_string()),
        Some(0..=3) if memory > LARGEST => Some("too large".to_string()),
        Some(0..=3) => None,
        _ => Some(ended.status.to_string()),
    };
    (Used { command, input, time, memory }, failure)
}
