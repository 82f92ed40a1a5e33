//! The host of a command: standard output, standard error, and the files that it writes.

use super::console::{self, Color, write_stderr, write_stdout};
use super::progress::ProgressLine;
use super::spelling::Spelling;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use watershed::session::{Host, NextStep, Request, Verbosity, replace_file};
use watershed::syntax::diagnostic::Diagnostic;
use watershed::syntax::diagnostic::render::render;
use watershed::syntax::files;
use watershed::syntax::source::SourceMap;
use watershed::{Exit, Progress, codes};

/// Where a command's output goes.
#[derive(Debug)]
pub(crate) struct Terminal {
    color: Color,
    line: Arc<Mutex<ProgressLine>>,
    spelling: Mutex<Spelling>,
    printed_exit: Mutex<Option<Exit>>,
}

pub(super) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Terminal {
    pub(super) fn new(request: &Request, color: Color, used_memory: fn() -> usize) -> Self {
        let is_visible = request.verbosity > Verbosity::Quiet;
        let line = ProgressLine::new(is_visible, &request.command, used_memory);
        Terminal {
            color,
            line: Arc::new(Mutex::new(line)),
            spelling: Mutex::default(),
            printed_exit: Mutex::default(),
        }
    }

    /// Locks how the user has named the program.
    pub(crate) fn spelling(&self) -> MutexGuard<'_, Spelling> {
        lock(&self.spelling)
    }

    /// Locks the exit code of the answer, once that is printed. While the lock is held, the
    /// watchdog does not end the process.
    pub(crate) fn printed_exit(&self) -> MutexGuard<'_, Option<Exit>> {
        lock(&self.printed_exit)
    }

    /// Removes the progress line for good.
    pub(crate) fn end_progress(&self) {
        lock(&self.line).finish();
    }

    fn write_diagnostics(&self, sources: &SourceMap, diagnostics: &[Diagnostic]) {
        let text = render(sources, diagnostics, self.color.on_stderr());
        lock(&self.line).write_above(&text);
    }
}

impl Host for Terminal {
    fn progress(&self, progress: Progress) {
        ProgressLine::update(&self.line, progress);
    }

    fn diagnostics(&self, sources: &SourceMap, diagnostics: &[Diagnostic]) {
        // Nothing may follow the watchdog's answer. But if standard error stalls, the watchdog must
        // be able to print one, so the lock is released first.
        drop(self.printed_exit());
        self.write_diagnostics(sources, diagnostics);
    }

    fn print(&self, text: &str, exit: Exit) -> Exit {
        self.end_progress();
        let mut printed_exit = self.printed_exit();
        let Err(error) = write_stdout(text) else { return *printed_exit.insert(exit) };
        let message = format!("cannot write to standard output: {error}");
        self.write_diagnostics(&SourceMap::new(), &[Diagnostic::new(codes::CANNOT_WRITE, message)]);
        Exit::Invalid
    }

    /// Replaces a file, unless our own output goes there. That is continued instead, because
    /// replacing it would lose both what it has and all that we print later.
    fn save(&self, path: &Path, text: &str) -> io::Result<()> {
        self.end_progress();
        // The lock keeps the watchdog from ending the process in the middle of the write.
        let _lock = self.printed_exit();
        if files::is_same(path, Path::new("/dev/stdout"))? {
            return write_stdout(text);
        }
        if files::is_same(path, Path::new("/dev/stderr"))? {
            write_stderr(text);
            return Ok(());
        }

        let write = || replace_file(path, text);
        // A pipe waits for its reader, but a file that is cut short would leave a part behind.
        if path.exists() && !path.is_file() { console::may_block(write) } else { write() }
    }

    fn spell(&self, step: &NextStep) -> Option<String> {
        Some(self.spelling().spell(step))
    }
}
