//! Runs Watershed on mutated inputs:
//! `cargo run --example fuzz -- classify --inputs 1000000 --seed 1`.
//!
//! A child process does the work, and this process supervises it. The reason is that a stack
//! overflow, exhausted memory or a hang ends the whole process. The child writes each input to a
//! file before it runs it. If the child fails, that file is moved to `tests/fuzz/crashes/`, and the
//! exit code is 1.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr
)]

mod campaign;
mod commands;
mod seeds;

use clap::{Parser, ValueEnum};
use fuzzing::target::Target;
use peak_alloc::PeakAlloc;
use rustix::process::{Resource, Rlimit, setrlimit};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

/// The maximum size of the child's data. Further allocations fail, which counts as a crash.
const MAX_BYTES: u64 = 1 << 30;

#[global_allocator]
static MEMORY: PeakAlloc = PeakAlloc;

/// Run Watershed on mutated programs, witness files and schedules
#[derive(Parser)]
struct Arguments {
    /// Part of Watershed to test
    #[arg(value_enum)]
    target: Name,
    /// Number of mutants
    #[arg(long, default_value_t = 10_000)]
    inputs: u64,
    /// Seed of the random generator. The same seed gives the same mutants
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Add inputs that reach something new to the corpus
    #[arg(long)]
    keep: bool,
    /// Run only the input in this file
    #[arg(long)]
    file: Option<PathBuf>,
    /// The file to which the child process writes each input. Only the supervising process sets it.
    #[arg(long, hide = true)]
    note: Option<PathBuf>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Name {
    /// Parse, print, resolve and analyze programs
    Classify,
    /// Check programs with at most 1,000 states and one second
    Check,
    /// Read and replay witness files and schedules
    Replay,
    /// Run the built `watershed` with limits on time and memory
    Commands,
}

impl Name {
    /// Returns the target of the library, or `None` for [`Name::Commands`].
    fn target(self) -> Option<Target> {
        match self {
            Name::Classify => Some(Target::Classify),
            Name::Check => Some(Target::Check),
            Name::Replay => Some(Target::Replay),
            Name::Commands => None,
        }
    }

    fn text(self) -> &'static str {
        match self {
            Name::Classify => "classify",
            Name::Check => "check",
            Name::Replay => "replay",
            Name::Commands => "commands",
        }
    }
}

/// Returns the directory that contains the corpus and the crashes.
fn home() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fuzz"))
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let Some(target) = arguments.target.target() else {
        let kept = commands::run(arguments.inputs, arguments.seed, &crashes());
        return if kept { ExitCode::SUCCESS } else { ExitCode::FAILURE };
    };
    match &arguments.note {
        Some(note) => {
            let limit = Some(MAX_BYTES);
            setrlimit(Resource::Data, Rlimit { current: limit, maximum: limit }).expect("a limit");

            // This is a quarter of the main thread's stack. So an input fails here before it comes
            // close to an overflow there.
            let stack = std::thread::Builder::new().stack_size(2 << 20);
            let note = note.clone();
            let worker = stack
                .spawn(move || campaign::run(target, &arguments, &note))
                .expect("a thread starts");
            if worker.join().is_ok_and(|flat| flat) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        None => supervise(&arguments),
    }
}

/// Returns the directory for inputs that failed, and creates it if necessary.
fn crashes() -> PathBuf {
    let crashes = home().join("crashes");
    std::fs::create_dir_all(&crashes).expect("the directory for crashes can be made");
    crashes
}

fn supervise(arguments: &Arguments) -> ExitCode {
    let crashes = crashes();
    let name = format!("{}-{}-{}", arguments.target.text(), arguments.seed, std::process::id());
    let note = crashes.join(format!("{name}.running"));
    let program = std::env::current_exe().expect("this program has a path");
    let mut worker = Command::new(program);
    worker.args(std::env::args_os().skip(1)).arg("--note").arg(&note);
    let status = worker.status().expect("this program starts");
    if status.success() {
        std::fs::remove_file(&note).ok();
        return ExitCode::SUCCESS;
    }
    let crash = crashes.join(format!("{name}.input"));
    std::fs::rename(&note, &crash).ok();
    eprintln!("{status}; the input is {}", crash.display());
    ExitCode::FAILURE
}
