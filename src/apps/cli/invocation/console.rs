//! Writes to standard output and standard error, and decides on color and width.
#![expect(clippy::disallowed_methods, reason = "this is the module that prints")]

use clap::ValueEnum;
use std::borrow::Cow;
use std::io::{ErrorKind, IsTerminal as _, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;
use watershed::syntax::escape;

/// When to use color (`--color`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Color {
    /// Use color on a terminal, unless `NO_COLOR`, `CLICOLOR` or `TERM` says otherwise.
    #[value(help = None)]
    Auto,
    /// Always use color.
    #[value(help = None)]
    Always,
    /// Never use color.
    #[value(help = None)]
    Never,
}

impl Color {
    /// Returns whether to use color on standard output.
    pub(crate) fn on_stdout(self) -> bool {
        self.resolve(|| anstream::AutoStream::choice(&std::io::stdout()))
    }

    /// Returns whether to use color on standard error.
    pub(crate) fn on_stderr(self) -> bool {
        self.resolve(|| anstream::AutoStream::choice(&std::io::stderr()))
    }

    fn resolve(self, automatic: impl Fn() -> anstream::ColorChoice) -> bool {
        match self {
            Color::Always => true,
            Color::Never => false,
            Color::Auto => automatic() != anstream::ColorChoice::Never,
        }
    }
}

/// The width of output if there is no terminal.
const DEFAULT_WIDTH: usize = 120;

/// Returns the number of columns to use for output.
///
/// If standard output is not a terminal, the number is fixed, so that the same input gives the same
/// bytes.
pub(crate) fn width() -> usize {
    if std::io::stdout().is_terminal() {
        terminal_size::terminal_size().map_or(DEFAULT_WIDTH, |(width, _)| usize::from(width.0))
    } else {
        DEFAULT_WIDTH
    }
}

/// Writes to standard output. On a terminal, hidden characters are escaped.
///
/// # Errors
/// Returns an error if writing fails, for example because the disk is full. A closed pipe is not an
/// error.
pub(crate) fn write_stdout(text: &str) -> std::io::Result<()> {
    let mut stdout = std::io::stdout();
    let text =
        if stdout.is_terminal() { Cow::Owned(escape::terminal(text)) } else { Cow::Borrowed(text) };
    match may_block(|| stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush())) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

/// Writes to standard error, with hidden characters escaped. Errors are ignored, because they
/// cannot be reported.
pub(crate) fn write_stderr(text: &str) {
    let text = escape::terminal(text);
    let _ = may_block(|| std::io::stderr().write_all(text.as_bytes()));
}

/// Erases the line on which a terminal shows the progress of a search.
pub(crate) fn erase_progress() {
    if std::io::stderr().is_terminal() {
        let _ = may_block(|| std::io::stderr().write_all(b"\r\x1b[2K"));
    }
}

/// The start of each call of [`may_block`] that has not returned, oldest first.
static PENDING_WRITES: Mutex<Vec<Instant>> = Mutex::new(Vec::new());

fn pending_writes() -> MutexGuard<'static, Vec<Instant>> {
    PENDING_WRITES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Calls `write`, which waits forever if its reader has stalled. Meanwhile, the watchdog can see
/// that with [`oldest_pending_write`].
pub(crate) fn may_block<T>(write: impl FnOnce() -> T) -> T {
    let start = Instant::now();
    pending_writes().push(start);
    let result = write();

    let mut pending = pending_writes();
    if let Some(index) = pending.iter().position(|&other| other == start) {
        pending.remove(index);
    }
    result
}

/// Returns since when a thread has been writing to a stream, if any is.
pub(crate) fn oldest_pending_write() -> Option<Instant> {
    pending_writes().first().copied()
}

/// Makes [`oldest_pending_write`] ignore the writes that have started so far.
pub(crate) fn forget_pending_writes() {
    pending_writes().clear();
}
