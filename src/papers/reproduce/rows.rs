//! Runs the commands of rows in separate processes, several at a time, with a time limit.

use crate::artifact::{Artifact, ArtifactRow};
use crate::evidence::{Evidence, read_programs};
use crate::judge::{RowResult, check_usage, describe_exit, is_normal_exit, judge};
use dedalus::child;
use dedalus::diagnostic::Diagnostic;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// The executable that runs the commands, and its limits.
#[derive(Debug, Clone, Copy)]
pub struct Executable<'a> {
    /// The path of the executable.
    pub file: &'a Path,
    /// The commands with the option `--threads`. They run with one thread.
    pub threaded_commands: &'a [&'a str],
    /// The time limit for each row.
    pub timeout: Duration,
    /// The number of rows that run at the same time.
    pub parallelism: usize,
    /// Whether to collect the [`Evidence`] of each row, which runs its command a second time.
    pub collects_evidence: bool,
    /// Set when the user interrupts `reproduce`, which kills all processes.
    pub interrupted: &'a AtomicBool,
}

impl Executable<'_> {
    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }
}

/// The result of running a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProcessOutcome {
    /// The process ended by itself.
    Ended {
        /// The exit code, or `None` if a signal ended the process.
        code: Option<i32>,
        /// What the process printed.
        output: String,
    },
    /// The process was killed, because it reached the time limit or the user interrupted
    /// `reproduce`.
    TimedOut,
    /// The process could not be started. The text is the reason.
    NotStarted(String),
}

/// Why an artifact has no results.
#[derive(Debug)]
pub enum Unfinished {
    /// The user interrupted `reproduce`.
    Interrupted,
    /// The command of a row lacks a file, or has invalid arguments. The error points to the first
    /// such row.
    Refused(Box<Diagnostic>),
}

/// Which output of a process is kept.
#[derive(Clone, Copy)]
enum Capture {
    Stdout,
    StdoutAndStderr,
}

/// Runs the rows for which `wanted` is true, several at a time, and compares the results with the
/// published ones. The result has an entry for each row, which is `None` if the row was not wanted.
///
/// # Errors
/// Fails if the user interrupted `reproduce`, or if a command cannot be run as it is written.
pub fn run_rows(
    artifact: &Artifact,
    executable: &Executable<'_>,
    wanted: impl Fn(&ArtifactRow) -> bool + Sync,
) -> Result<Vec<Option<RowResult>>, Unfinished> {
    let results = Mutex::new(vec![None; artifact.rows.len()]);
    let next_index = AtomicUsize::new(0);
    let worker = || {
        while !executable.is_interrupted() {
            let index = next_index.fetch_add(1, Ordering::Relaxed);
            let Some(row) = artifact.rows.get(index) else { break };
            if wanted(row) {
                let result = run_row(&artifact.folder, row, executable);
                let mut results = results.lock().expect("no thread panics while it holds the lock");
                results[index] = Some(result);
            }
        }
    };

    let workers = executable.parallelism.min(artifact.rows.len()).max(1);
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(worker);
        }
    });

    if executable.is_interrupted() {
        return Err(Unfinished::Interrupted);
    }
    let results = results.into_inner().expect("no thread panics while it holds the lock");
    let results: Result<_, _> = results.into_iter().map(Option::transpose).collect();
    results.map_err(Unfinished::Refused)
}

fn run_row(
    folder: &Path,
    row: &ArtifactRow,
    executable: &Executable<'_>,
) -> Result<RowResult, Box<Diagnostic>> {
    if row.command.is_empty() {
        return Ok(judge(row, None));
    }
    let run = |format, capture| {
        run_command(folder, &row_arguments(row, format, executable), capture, executable)
    };
    let outcome = run("json", Capture::Stdout);
    check_usage(folder, row, &outcome)?;
    let mut result = judge(row, Some(&outcome));

    if executable.collects_evidence {
        // If a program is rejected, the error message is the answer.
        let answer = match run("text", Capture::StdoutAndStderr) {
            ProcessOutcome::Ended { output, .. } => output,
            ProcessOutcome::TimedOut => "(the command took longer than `--timeout`)".to_string(),
            ProcessOutcome::NotStarted(error) => error,
        };
        result.evidence = Some(Evidence { answer, programs: read_programs(folder, &row.command) });
    }
    Ok(result)
}

/// Returns the arguments of a row, with options for the format and one thread. These come first,
/// because `equiv` treats everything after `--` as files.
fn row_arguments(row: &ArtifactRow, format: &str, executable: &Executable<'_>) -> Vec<String> {
    let (command, rest) = row.command.split_first().expect("a row that is run has a command");
    let mut arguments = vec![command.clone(), "--format".to_string(), format.to_string()];
    let sets_threads =
        rest.iter().any(|argument| argument == "--threads" || argument.starts_with("--threads="));
    if executable.threaded_commands.contains(&command.as_str()) && !sets_threads {
        arguments.extend(["--threads".to_string(), "1".to_string()]);
    }
    arguments.extend(rest.iter().cloned());
    arguments
}

/// Runs the command of a figure, and returns the picture.
///
/// # Errors
/// Returns the reason why there is no picture.
pub fn run_figure(
    folder: &Path,
    command: &[String],
    executable: &Executable<'_>,
) -> Result<String, String> {
    match run_command(folder, command, Capture::Stdout, executable) {
        ProcessOutcome::Ended { code, output } if is_normal_exit(code) && is_picture(&output) => {
            Ok(output)
        }
        ProcessOutcome::Ended { code, .. } => {
            Err(format!("the command printed no SVG picture ({})", describe_exit(code)))
        }
        ProcessOutcome::TimedOut => Err("the command took longer than `--timeout`".to_string()),
        ProcessOutcome::NotStarted(error) => {
            Err(format!("the command could not be started: {error}"))
        }
    }
}

/// Returns whether the text is a complete SVG picture.
fn is_picture(text: &str) -> bool {
    (text.starts_with("<svg") || text.starts_with("<?xml")) && text.trim_end().ends_with("</svg>")
}

fn run_command(
    folder: &Path,
    arguments: &[String],
    capture: Capture,
    executable: &Executable<'_>,
) -> ProcessOutcome {
    tracing::debug!(?folder, ?arguments, "running a command");
    let mut command = Command::new(executable.file);
    command.args(arguments).current_dir(folder).env("NO_COLOR", "1").env_remove("CLICOLOR_FORCE");

    let started = Instant::now();
    let should_stop = || started.elapsed() >= executable.timeout || executable.is_interrupted();
    match child::run(&mut command, &[], should_stop) {
        Ok(ended) if ended.was_killed => ProcessOutcome::TimedOut,
        Ok(ended) => {
            let output = match capture {
                Capture::Stdout => ended.output,
                Capture::StdoutAndStderr => ended.errors + &ended.output,
            };
            ProcessOutcome::Ended { code: ended.status.code(), output }
        }
        Err(error) => ProcessOutcome::NotStarted(error.to_string()),
    }
}
