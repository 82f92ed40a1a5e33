//! A child process that answers lines, and that is not trusted to read, to reply, to stop writing,
//! or to end.
//!
//! The process and its own children share a process group with a *guard*: a shell that waits for
//! the end of a pipe from us, and then kills the group. The pipe closes however we end, even by
//! SIGKILL, so there is no path on which we have to remember it.

use super::pipes::{MAX_LINE, Pipes};
use crate::{AdapterError, excerpt};
#[cfg(unix)]
use rustix::process::{Pid, Signal, kill_process_group};
use semantics::budget::Budget;
use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

/// How much of standard error is kept: this many lines, of at most this many bytes.
const LOG_LINES: usize = 12;
const LOG_LINE_LENGTH: u64 = 4096;

/// How long a process may take to clean up after its input has ended.
const GRACE_PERIOD: Duration = Duration::from_millis(250);

/// How often a wait looks at the limits of the command.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) struct AdapterProcess {
    child: Child,
    /// `None` once the processes have been killed.
    guard: Option<Child>,
    pipes: Pipes,
    /// Gets the last lines of standard error when that ends.
    log: Receiver<Vec<String>>,
}

impl AdapterProcess {
    /// Starts a command. With `shows_log`, it inherits standard error.
    pub(super) fn start(words: &[OsString], shows_log: bool) -> Result<Self, AdapterError> {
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
        Ok(AdapterProcess { child, guard: Some(guard), pipes, log })
    }

    /// Writes a line, and returns the one that the process answers.
    pub(super) fn exchange(
        &mut self,
        request: &str,
        timeout: Duration,
        budget: &Budget,
    ) -> Result<Vec<u8>, AdapterError> {
        if self.pipes.has_backlog() {
            return Err(AdapterError::Invalid(
                "the adapter replies without reading its requests".to_string(),
            ));
        }
        self.pipes.send(request);

        let mut waited = Duration::ZERO;
        let mut has_ended = false;
        loop {
            let start = Instant::now();
            budget.check().map_err(AdapterError::Stopped)?;
            match self.pipes.next_line(POLL_INTERVAL) {
                Some(line) if line.ends_with(b"\n") => return Ok(line),
                Some(line) if line.len() >= MAX_LINE => {
                    self.kill();
                    return Err(AdapterError::Invalid(format!(
                        "the adapter wrote a line of more than {} MiB",
                        MAX_LINE >> 20
                    )));
                }
                // A child of the process can keep the pipe open after its end.
                None if !has_ended => has_ended = matches!(self.child.try_wait(), Ok(Some(_))),
                _ => {
                    return Err(AdapterError::Failed(match self.wait_briefly() {
                        Some(status) => format!("the process has ended ({status})"),
                        None => "the process has closed its standard output".to_string(),
                    }));
                }
            }

            // If it took much longer, we were suspended, which is not the fault of the adapter.
            waited += start.elapsed().min(2 * POLL_INTERVAL);
            if waited > timeout {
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
    pub(super) fn close(&mut self) -> Option<String> {
        self.pipes.close_input();
        self.wait_briefly();
        self.kill();
        let line = self.pipes.next_line(GRACE_PERIOD)?;
        (!line.is_empty()).then(|| String::from_utf8_lossy(&line).trim_end().to_string())
    }

    /// Returns the last lines of standard error, after [`Self::close`].
    pub(super) fn into_log(self) -> Vec<String> {
        self.log.recv_timeout(GRACE_PERIOD).unwrap_or_default()
    }

    fn kill(&mut self) {
        // The adapter may have stopped the guard, so we do not leave this to it.
        let Some(mut guard) = self.guard.take() else { return };
        for process in [&mut self.child, &mut guard] {
            #[cfg(unix)]
            let _ = kill_process_group(Pid::from_child(process), Signal::KILL);
            let _ = process.kill();
            let _ = process.wait();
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
fn start_guard(command: &mut Command) -> io::Result<Child> {
    use std::os::unix::process::CommandExt as _;

    // It is told the adapter's ID, because wrappers such as `timeout` found a group of their own.
    const GUARD: &str = "trap '' HUP INT TERM TSTP TTIN TTOU QUIT ABRT ALRM USR1 USR2; \
        read adapter; read end; \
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

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn exchange(script: &str, request: &str, timeout: Duration) -> Result<Vec<u8>, AdapterError> {
        let words = ["sh", "-c", script].map(OsString::from);
        AdapterProcess::start(&words, false)?.exchange(request, timeout, &Budget::default())
    }

    #[test]
    fn a_process_can_reply_while_it_reads_a_long_request() {
        let request = "x".repeat(1 << 20);
        let reply = exchange("cat", &request, Duration::from_secs(60)).expect("a reply");
        assert_eq!(reply.len(), request.len() + 1);
    }

    #[test]
    fn a_process_that_stops_its_guard_is_still_killed() {
        let reply = exchange("kill -s STOP 0", "", Duration::from_millis(200));
        assert!(matches!(reply, Err(AdapterError::Hung(_))));
    }
}
