//! The standard input and output of a child process, on which no call blocks for long.
//!
//! A thread could do the blocking instead, but waking it for each line takes longer than a step of
//! the model.

use std::collections::VecDeque;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read as _, Write as _};
use std::process::{ChildStdin, ChildStdout};
use std::time::Duration;

/// The maximum length of a line that is read, in bytes.
pub(super) const MAX_LINE: usize = 16 << 20;

pub(super) struct Pipes {
    /// `None` once it is closed.
    input: Option<ChildStdin>,
    unwritten: VecDeque<u8>,
    output: BufReader<ChildStdout>,
    /// The part of the next line that has been read.
    line: Vec<u8>,
}

impl Pipes {
    /// # Errors
    /// Fails on other systems than Unix.
    pub(super) fn new(input: ChildStdin, output: ChildStdout) -> io::Result<Self> {
        set_nonblocking(&input, &output)?;
        Ok(Pipes {
            input: Some(input),
            unwritten: VecDeque::new(),
            output: BufReader::new(output),
            line: Vec::new(),
        })
    }

    /// Queues a line, which [`Self::next_line`] writes while it reads.
    pub(super) fn send(&mut self, line: &str) {
        self.unwritten.extend(line.as_bytes());
        self.unwritten.push_back(b'\n');
    }

    pub(super) fn close_input(&mut self) {
        self.input = None;
    }

    /// Waits for at most `timeout`, and returns the next line if that is complete. It lacks its
    /// newline if it is longer than [`MAX_LINE`], or if the output has ended.
    pub(super) fn next_line(&mut self, timeout: Duration) -> Option<Vec<u8>> {
        self.write_some();
        if self.output.buffer().is_empty() {
            let input = if self.unwritten.is_empty() { None } else { self.input.as_ref() };
            wait(input, self.output.get_ref(), timeout);
        }

        let room = MAX_LINE - self.line.len();
        match self.output.by_ref().take(room as u64).read_until(b'\n', &mut self.line) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => None,
            _ => Some(std::mem::take(&mut self.line)),
        }
    }

    /// Returns whether more than a newline is still waiting for room in the pipe.
    pub(super) fn has_backlog(&self) -> bool {
        self.unwritten.len() > 1
    }

    fn write_some(&mut self) {
        let Some(input) = &mut self.input else { return };
        if self.unwritten.is_empty() {
            return;
        }

        let (front, _) = self.unwritten.as_slices();
        match input.write(front) {
            Ok(length) => drop(self.unwritten.drain(..length)),
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            // If the process has ended, the read says so.
            Err(_) => self.unwritten.clear(),
        }
    }
}

/// Waits until either pipe is ready, or a signal comes.
#[cfg(unix)]
fn wait(input: Option<&ChildStdin>, output: &ChildStdout, timeout: Duration) {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};

    // Most replies come sooner than a sleeping core would wake up, so we stay awake this long.
    const BUSY_WAIT: Duration = Duration::from_micros(200);

    let mut pipes = vec![PollFd::new(output, PollFlags::IN)];
    pipes.extend(input.map(|input| PollFd::new(input, PollFlags::OUT)));
    let start = std::time::Instant::now();
    while poll(&mut pipes, Some(&Timespec::default())) == Ok(0) {
        if start.elapsed() > BUSY_WAIT {
            let _ = poll(&mut pipes, Some(&timeout.try_into().unwrap_or_default()));
            return;
        }
        std::thread::yield_now();
    }
}

#[cfg(unix)]
fn set_nonblocking(input: &ChildStdin, output: &ChildStdout) -> io::Result<()> {
    rustix::io::ioctl_fionbio(input, true)?;
    Ok(rustix::io::ioctl_fionbio(output, true)?)
}

#[cfg(not(unix))]
fn wait(_: Option<&ChildStdin>, _: &ChildStdout, _: Duration) {}

#[cfg(not(unix))]
fn set_nonblocking(_: &ChildStdin, _: &ChildStdout) -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}
