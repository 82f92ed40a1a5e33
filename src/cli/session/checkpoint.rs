//! `--checkpoint`: saves a search, so that the same command can resume it after an interruption.

use crate::session::options::{parsed, seconds};
use dedalus::diagnostic::{Diagnostic, codes};
use search::checkpoint::Checkpoints;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use verify::read::Model;
use watershed::Error;

/// Options that save a search.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "Search")]
pub struct CheckpointOptions {
    /// Save the search to this file. The same command resumes from it. The file is deleted when the
    /// search finishes
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
    /// Seconds between checkpoints, or longer if saving takes more than a tenth of the time
    /// [default: 30]
    #[arg(long, value_name = "SECONDS", allow_hyphen_values = true, requires = "checkpoint")]
    checkpoint_every: Option<String>,
}

/// The default time between two checkpoints.
const EVERY: Duration = Duration::from_secs(30);

impl CheckpointOptions {
    /// Returns whether the search is to be saved.
    pub fn is_asked(&self) -> bool {
        self.checkpoint.is_some()
    }

    /// Opens the checkpoint file for a question, which says what is searched and how. Returns
    /// `None` without `--checkpoint`.
    ///
    /// # Errors
    /// Returns an error if the search cannot resume from the file, or if `--checkpoint-every` is
    /// invalid.
    pub fn open(
        &self,
        question: &str,
        model: &Model,
        is_shared: bool,
    ) -> Result<Option<Checkpoints>, Error> {
        let every = parsed(|wrong| seconds("--checkpoint-every", &self.checkpoint_every, wrong))?
            .unwrap_or(EVERY);
        let Some(path) = &self.checkpoint else { return Ok(None) };
        if is_shared {
            let message = "a search that is shared among workers or processes cannot be saved";
            let finding = Diagnostic::new(codes::CHECKPOINT_REFUSED, message);
            return Err(finding
                .help("remove `--checkpoint`, or remove `--workers` and `--processes`")
                .into());
        }
        let opened = Checkpoints::open(path, &[question, &format!("{:?}", model.program)], every);
        opened.map(Some).map_err(|why| self.not_resumed(&why.to_string()))
    }

    /// Returns the error for a checkpoint from which a search cannot resume.
    pub fn not_resumed(&self, why: &str) -> Error {
        let name =
            self.checkpoint.as_ref().map(|path| path.display().to_string()).unwrap_or_default();
        let message = format!("cannot resume from checkpoint `{name}`: {why}");
        let help = "use another file, or delete this one to start over";
        Diagnostic::new(codes::CHECKPOINT_REFUSED, message).help(help).into()
    }

    /// Deletes the file if the answer is complete. Returns a warning if the file could not be
    /// written.
    ///
    /// # Errors
    /// Returns an error if a search could not resume from the file.
    pub fn close(&self, checkpoints: &Checkpoints) -> Result<Option<Diagnostic>, Error> {
        let name =
            self.checkpoint.as_ref().map(|path| path.display().to_string()).unwrap_or_default();
        if let Some(why) = checkpoints.gave_up() {
            return Err(self.not_resumed(&why));
        }
        checkpoints.finish();
        let warn = |why| {
            Diagnostic::new(codes::CHECKPOINT_NOT_WRITTEN, format!("cannot write checkpoint `{name}`: {why}")).help(
                "the answer is the same, but if the command is interrupted, it starts over or from an older checkpoint",
            )
        };
        Ok(checkpoints.unwritten().map(warn))
    }
}

static RESUMING: AtomicBool = AtomicBool::new(false);

/// Returns whether [`resumed`] is running, which catches and reports panics.
pub fn is_resuming() -> bool {
    RESUMING.load(Ordering::Relaxed)
}

/// Calls `answer`, and returns `None` if it panics.
///
/// A search that resumes from a damaged checkpoint may panic. This is not an internal error.
pub fn resumed<T>(answer: impl FnOnce() -> T) -> Option<T> {
    RESUMING.store(true, Ordering::Relaxed);
    let answer = catch_unwind(AssertUnwindSafe(answer)).ok();
    RESUMING.store(false, Ordering::Relaxed);
    answer
}

#[cfg(test)]
mod tests {
    use super::resumed;

    #[test]
    fn a_panic_is_no_answer() {
        assert_eq!(resumed(|| 7), Some(7));
        assert_eq!(resumed(|| -> u32 { panic!("a value that does not fit") }), None);
        assert!(!super::is_resuming());
    }
}
