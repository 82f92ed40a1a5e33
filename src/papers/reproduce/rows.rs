//! Runs the commands of rows in separate processes, several at a time, with a time limit.

use crate::artifact::{Artifact, ArtifactRow};
use crate::judge::{RowResult, describe_exit, is_normal_exit, judge};
use std::io::Read as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// How often we check whether a process has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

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
        /// The standard output.
        output: String,
    },
    /// The process was killed, because it reached the time limit or the user interrupted
    /// `reproduce`.
    TimedOut,
    /// The process could not be started. The text is the reason.
    NotStarted(String),
}

/// Runs the rows for which `wanted` is true, several at a time, and compares the results with the
/// published ones. The result has an entry for each row, which is `None` if the row was not wanted.
/// Returns `None` if the user interrupted `reproduce`.
pub fn run_rows(
    artifact: &Artifact,
    executable: &Executable<'_>,
    wanted: impl Fn(&ArtifactRow) -> bool + Sync,
) -> Option<Vec<Option<RowResult>>> {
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
        return None;
    }
    Some(results.into_inner().expect("no thread panics while it holds the lock"))
}

fn run_row(folder: &Path, row: &ArtifactRow, executable: &Executable<'_>) -> RowResult {
    if row.command.is_empty() {
        return judge(row, None);
    }
    let outcome = run_command(folder, &json_arguments(row, executable), executable);
    judge(row, Some(&outcome))
}

/// Returns the arguments of a row, with options for JSON output and one thread. These come first,
/// because `equiv` treats everything after `--` as files.
fn json_arguments(row: &ArtifactRow, executable: &Executable<'_>) -> Vec<String> {
    let (command, rest) = row.command.split_first().expect("a row that is run has a command");
    let mut arguments = vec![command.clone(), "--format".to_string(), "json".to_string()];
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
    match run_command(folder, command, executable) {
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

fn run_command(folder: &Path, arguments: &[String], executable: &Executable<'_>) -> ProcessOutcome {
    tracing::debug!(?folder, ?arguments, "running a command");
    let child = Command::new(executable.file)
        .args(arguments)
        .current_dir(folder)
        .env("NO_COLOR", "1")
        .env_remove("CLICOLOR_FORCE")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn();
    match child {
        Ok(child) => wait_for(child, executable),
        Err(error) => ProcessOutcome::NotStarted(error.to_string()),
    }
}

/// Waits for a process. Kills it if it reaches the time limit or if the user interrupts
/// `reproduce`.
fn wait_for(mut child: Child, executable: &Executable<'_>) -> ProcessOutcome {
    let mut pipe = child.stdout.take().expect("standard output was asked for");
    // Another thread reads the output, because a process with a full pipe does not end.
    let reader = std::thread::spawn(move || {
        let mut output = Vec::new();
        let _ = pipe.read_to_end(&mut output);
        String::from_utf8_lossy(&output).into_owned()
    });

    let started = Instant::now();
    let status = loop {
        let may_continue = started.elapsed() < executable.timeout && !executable.is_interrupted();
        match child.try_wait() {
            Ok(Some(status)) => break Some(status),
            Ok(None) if may_continue => std::thread::sleep(POLL_INTERVAL),
            _ => {
                let _ = child.kill();
                let _ = child.wait();
                break None;
            }
        }
    };

    let output = reader.join().unwrap_or_default();
    match status {
        Some(status) => ProcessOutcome::Ended { code: status.code(), output },
        None => ProcessOutcome::TimedOut,
    }
}
