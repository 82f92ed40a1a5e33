//! The caller's side of a command.

use super::{Interim, NextStep, SearchProgress};
use dedalus::diagnostic::Diagnostic;
use dedalus::files;
use dedalus::source::SourceMap;
use questions::report::Exit;
use std::fmt;
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use verify::effort::work_so_far;

/// Follows a command while it works. A closure that takes a [`Progress`] is a host too.
pub trait Host: Send + Sync {
    /// Gets news about the work.
    fn progress(&self, progress: Progress);

    /// Gets warnings and errors as soon as they are known. The report has them too.
    fn diagnostics(&self, _sources: &SourceMap, _diagnostics: &[Diagnostic]) {}

    /// Gets the text of the answer, or a part of it. Returns `exit`, or [`Exit::Invalid`] if the
    /// text is lost.
    fn print(&self, _text: &str, exit: Exit) -> Exit {
        exit
    }

    /// Replaces a file that the command was asked to write.
    ///
    /// # Errors
    /// Returns the error of the operating system, and leaves the old file.
    fn save(&self, path: &Path, text: &str) -> io::Result<()> {
        replace_file(path, text)
    }

    /// Returns a step as its user would type it. With `None`, the answer leaves it out.
    fn spell(&self, _step: &NextStep) -> Option<String> {
        None
    }
}

/// What [`Host::save`] does by default.
///
/// # Errors
/// Returns the error of the operating system, and leaves the old file.
pub fn replace_file(path: &Path, text: &str) -> io::Result<()> {
    files::replace(path, |file| file.write_all(text.as_bytes()))
}

impl<F: Fn(Progress) + Send + Sync> Host for F {
    fn progress(&self, progress: Progress) {
        self(progress);
    }
}

impl fmt::Debug for dyn Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Host")
    }
}

/// News from a command that is at work.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Progress {
    /// What is being decided from now on, such as `confluence and 2 more`.
    Goals(String),
    /// How far a search has come.
    Search(SearchProgress),
    /// How far a real system has been driven.
    Runs {
        /// The number of runs.
        runs: usize,
        /// The number of steps in all of them.
        steps: usize,
    },
    /// A proof begins. A single query can last for seconds, so another thread has to read this.
    Proof(ProofMeter),
    /// Where the first attempt at a proof has failed, in lines for people.
    Obstacle(Vec<String>),
    /// A remark for people, such as why a search may never end.
    Note(String),
    /// The answer so far has changed.
    Interim(Interim),
}

/// Measures the work of `prove`. Proofs that run at the same time in one process count as one.
#[derive(Debug, Clone)]
pub struct ProofMeter {
    total: u64,
    earlier: u64,
    transitions: Arc<AtomicUsize>,
}

impl ProofMeter {
    pub(crate) fn start(total: u64) -> Self {
        ProofMeter { total, earlier: work_so_far(0), transitions: Arc::default() }
    }

    /// Counts the search that runs beside the proof. Its count drops when it starts over.
    pub(crate) fn record(&self, search: SearchProgress) {
        self.transitions.fetch_max(search.transitions, Ordering::Relaxed);
    }

    /// Returns how much of its effort the proof has used.
    pub fn percent(&self) -> u64 {
        let work = work_so_far(self.transitions.load(Ordering::Relaxed)) - self.earlier;
        (100 * work / self.total.max(1)).min(100)
    }
}
