//! A child process that answers lines, and that is not trusted to read, to reply, to stop writing,
//! or to end.
//!
//! Threads do all that can block. The process and its own children share a process group with a
//! *guard*: a shell that waits for the end of a pipe from us, and then kills the group. The pipe
//! closes however we end, even by SIGKILL, so there is no path on which we have to remember it.

use semantics::budget::Budget;
use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};
use watershed::drive::AdapterError;
use watershed::drive::question::excerpt;

/// The maximum length of a reply, in bytes.
const MAX_LINE: usize = 16 << 20;

/// How much of standard error is kept: this many lines, of at most this many bytes.
const LOG_LINES: usize = 12;
const LOG_LINE_LENGTH: usize = 4096;

/// How long a process may take to clean up after its input has ended.
const GRACE_PERIOD: Duration = Duration::from_millis(250);

/// How often a wait looks at the limits of the command.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub struct AdapterProcess {
    child: Child,
    guard: Option<Child>,
    /// `None` once the input is closed.
    requests: Option<Sender<String>>,
    /// One line for each request, and one more after the last. It is empty if the output has ended.
    replies: Receiver<Vec<u8>>,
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
        if let Some(mut pipe) = guard.as_ref().and_then(|guard| guard.stdin.as_ref()) {
            writeln!(pipe, "{}", child.id())?;
        }

        let (requests, pending) = mpsc::channel();
        let (answered, replies) = mpsc::channel();
        let (input, output) = child.stdin.take().zip(child.stdout.take()).expect("both are piped");
        thread::Builder::new().spawn(move || relay(pending, input, output, &answered))?;

        let (ended, log) = mpsc::channel();
        if let Some(errors) = child.stderr.take() {
            thread::Builder::new().spawn(move || ended.send(last_lines(errors)))?;
        }
        Ok(AdapterProcess { child, guard, requests: Some(requests), replies, log })
    }

    /// Writes a line, and returns the one that the process answers.
    pub fn exchange(
        &mut self,
        request: String,
        timeout: Duration,
        budget: &Budget,
    ) -> Result<Vec<u8>, AdapterError> {
        if let Some(requests) = &self.requests {
            let _ = requests.send(request + "\n");
        }
        let start = Instant::now();
        let mut has_ended = false;
        loop {
            budget.check().map_err(AdapterError::Stopped)?;
            match self.replies.recv_timeout(POLL_INTERVAL) {
                Ok(line) if line.len() >= MAX_LINE => {
                    self.kill();
                    return Err(AdapterError::Invalid(format!(
                        "the adapter wrote a line of more than {} MiB",
                        MAX_LINE >> 20
                    )));
                }
                Ok(line) if line.ends_with(b"\n") => return Ok(line),
                // A child of the process can keep the pipe open after its end.
                Err(RecvTimeoutError::Timeout) if !has_ended => {
                    has_ended = matches!(self.child.try_wait(), Ok(Some(_)))
                }
                Ok(_) | Err(_) => {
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
        self.requests = None;
        self.wait_briefly();
        self.kill();
        let line = self.replies.recv_timeout(GRACE_PERIOD).ok()?;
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
        if let Some(guard) = &mut self.guard {
            let _ = guard.wait();
        }
    }
}

impl Drop for AdapterProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Starts a guard, and lets a command join its process group.
#[cfg(unix)]
fn start_guard(command: &mut Command) -> io::Result<Option<Child>> {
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
    Ok(Some(guard))
}

/// Without process groups, only the adapter itself is killed.
#[cfg(not(unix))]
fn start_guard(_: &mut Command) -> io::Result<Option<Child>> {
    Ok(None)
}

/// Writes each request and reads a line for it. A process that writes more just fills its pipe.
fn relay(
    requests: Receiver<String>,
    mut input: ChildStdin,
    output: ChildStdout,
    replies: &Sender<Vec<u8>>,
) {
    let mut output = BufReader::new(output);
    for request in requests {
        // If the process has ended, the read says so.
        let _ = input.write_all(request.as_bytes());
        let _ = replies.send(read_line(&mut output, MAX_LINE));
    }
    drop(input);
    let _ = replies.send(read_line(&mut output, LOG_LINE_LENGTH));
}

/// Returns up to `max_length` bytes of a line with its newline, or none at the end of the stream.
fn read_line(stream: &mut impl BufRead, max_length: usize) -> Vec<u8> {
    let mut line = Vec::new();
    let _ = stream.take(max_length as u64).read_until(b'\n', &mut line);
    line
}

fn last_lines(stream: impl Read) -> Vec<String> {
    let mut stream = BufReader::new(stream);
    let mut lines = VecDeque::new();
    loop {
        let line = read_line(&mut stream, LOG_LINE_LENGTH);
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
