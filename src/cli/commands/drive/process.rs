//! A child process that answers lines, and that is not trusted to read, to reply, to stop writing,
//! or to end.
//!
//! The process and its own children share a process group with a
//! *guard*: a shell that waits for the end of a pipe from us, and then kills the group. The pipe
//! closes however we end, even by SIGKILL, so there is no path on which we have to remember it.

use super::pipes::{MAX_LINE, Pipes};
use semantics::budget::Budget;
use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};
use watershed::drive::AdapterError;
use watershed::drive::question::excerpt;

/// How much of standard error is kept: this many lines, of at most this many bytes.
const LOG_LINES: usize = 12;
const LOG_LINE_LENGTH: u64 = 4096;

/// How long a process may take to clean up after its input has ended.
const GRACE_PERIOD: Duration = Duration::from_millis(250);

/// How often a wait looks at the limits of the command.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub struct AdapterProcess {
    child: Child,
    guard: Child,
    pipes: Pipes,
    /// Gets the last lines of standard error when that ends.
    log: Receiver<Vec<String>>,
}

impl AdapterProcess {
    /// Starts a command. With `shows_log`, it inherits standard error.
    pub fn start(words: &[OsString], shows_log: bool) -> Result<Self, AdapterError> {
        Self::spawn(words, shows_log).map_err(|error| {
            AdapterError::Missing(format!(
                "cannot start the adapter `{}`: {error}",
                words[0].to_string_lossy()
            ))
        })
    }

    fn spawn(words: &[OsString], shows_log: bool) -> io::Result<Self> {
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).stdin(Stdio::piped()).stdout(Stdio::piped());
        command.stderr(if shows_log { Stdio::inherit() } else { Stdio::piped() });
        let guard = start_guard(&mut command)?;
        let mut child = command.spawn()?;
        if let Some(mut pipe) = guard.stdin.as_ref() {
            writeln!(pipe, "{}", child.id())?;
        }

        let (input, output) = child.stdin.take().zip(child.stdout.take()).expect("both are piped");
        let pipes = Pipes::new(input, output)?;

        let (ended, log) = mpsc::channel();
        if let Some(errors) = child.stderr.take() {
            thread::Builder::new().spawn(move || ended.send(last_lines(errors)))?;
        }
        Ok(AdapterProcess { child, guard, pipes, log })
    }

    /// Writes a line, and returns the one that the process answers.
    pub fn exchange(
        &mut self,
        request: &str,
        timeout: Duration,
        budget: &Budget,
    ) -> Result<Vec<u8>, AdapterError> {
        self.pipes.send(request);
        let start = Instant::now();
        let mut has_ended = false;
        loop {
            budget.check().map_err(AdapterError::Stopped)?;
            match self.pipes.next_line(POLL_INTERVAL) {
                Some(line) if line.len() >= MAX_LINE => {
                    self.kill();
                    return Err(AdapterError::Invalid(format!(
                        "the adapter wrote a line of more than {} MiB",
                        MAX_LINE >> 20
                    )));
                }
                Some(line) if line.ends_with(b"\n") => return Ok(line),
                // A child of the process can keep the pipe open after its end.
                None if !has_ended => has_ended = matches!(self.child.try_wait(), Ok(Some(_))),
                _ => {
                    return Err(AdapterError::Failed(match self.wait_briefly() {
                        Some(status) => format!("the process has ended ({status})"),
                        None => "the process has closed its standard output".to_string(),
                    }));
                }
            }
            if start.elapsed() > timeout {
                return Err(AdapterError::Hung(format!(
                    "no reply within {} s (`--step-timeout`)",
                    timeout.as_secs_f64()
                )));
            }
        }
    }

    fn wait_briefly(&mut self) -> Option<ExitStatus> {
        let start = Instant::now();
        while start.elapsed() < GRACE_PERIOD {
            if let Some(status) = self.child.try_wait().ok()? {
                return Some(status);
            }
            thread::sleep(Duration::from_millis(1));
        }
        None
    }

    /// Closes the input, and ends the process. Returns a line that it has written without a
    /// request.
    pub fn close(&mut self) -> Option<String> {
        self.pipes.close_input();
        self.wait_briefly();
        self.kill();
        let line = self.pipes.next_line(GRACE_PERIOD)?;
        (!line.is_empty()).then(|| String::from_utf8_lossy(&line).trim_end().to_string())
    }

    /// Returns the last lines of standard error, after [`Self::close`].
    pub fn into_log(self) -> Vec<String> {
        self.log.recv_timeout(GRACE_PERIOD).unwrap_or_default()
    }

    fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        // Waiting for the guard closes its pipe first.
        let _ = self.guard.wait();
    }
}

impl Drop for AdapterProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Starts a guard, and lets a command join its process group.
#[cfg(unix)]
fn start_guard(command: &mut Command) -> io::Result<Child> {
    use std::os::unix::process::CommandExt as _;

    // It is told the adapter's ID, because wrappers such as `timeout` found a group of their own.
    const GUARD: &str = "trap '' HUP INT TERM TSTP TTIN TTOU; read adapter; read end; \
        [ -z \"$adapter\" ] || kill -s KILL -- -$adapter; kill -s KILL 0";

    let guard = Command::new("/bin/sh")
        .args(["-c", GUARD])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()?;
    command.process_group(guard.id().cast_signed());
    Ok(guard)
}

/// Without process groups, we could not promise to leave no process behind.
#[cfg(not(unix))]
fn start_guard(_: &mut Command) -> io::Result<Child> {
    Err(io::ErrorKind::Unsupported.into())
}

fn last_lines(stream: impl Read) -> Vec<String> {
    let mut stream = BufReader::new(stream);
    let mut lines = VecDeque::new();
    loop {
        let mut line = Vec::new();
        let _ = stream.by_ref().take(LOG_LINE_LENGTH).read_until(b'\n', &mut line);
        if line.is_empty() {
            return lines
                .iter()
                .map(|line: &Vec<u8>| excerpt(String::from_utf8_lossy(line).trim_end()))
                .collect();
        }
        if lines.len() == LOG_LINES {
            lines.pop_front();
        }
        lines.push_back(line);
    }
}
