//! `--checkpoint`: saves a search, so that the same command can resume it after an interruption.

use crate::codes;
use dedalus::diagnostic::Diagnostic;
use questions::Error;
use search::checkpoint::Checkpoints;
use std::path::PathBuf;
use std::time::Duration;
use verify::read::AnalyzedProgram;

/// The file to which a search is saved, and from which it resumes. It is deleted when the search
/// finishes.
#[derive(Debug, Clone)]
pub struct CheckpointFile {
    /// The file.
    pub path: PathBuf,
    /// The time between two checkpoints, unless saving takes more than a tenth of it. The default
    /// is 30 seconds.
    pub interval: Option<Duration>,
}

const DEFAULT_INTERVAL: Duration = Duration::from_secs(30);

impl CheckpointFile {
    /// Opens the checkpoint file for a question, which says what is searched and how.
    ///
    /// # Errors
    /// Returns an error if the search cannot resume from the file.
    pub(crate) fn open(
        &self,
        question: &str,
        model: &AnalyzedProgram,
        is_distributed: bool,
    ) -> Result<Checkpoints, Error> {
        if is_distributed {
            let message = "a search that is shared among workers or processes cannot be saved";
            let help = "remove `--checkpoint`, or remove `--workers` and `--processes`";
            return Err(Diagnostic::new(codes::CHECKPOINT_REFUSED, message).help(help).into());
        }

        let program = format!("{:?}", model.program);
        let interval = self.interval.unwrap_or(DEFAULT_INTERVAL);
        Checkpoints::open(&self.path, &[question, &program], interval)
            .map_err(|error| self.resume_error(&error.to_string()))
    }

    /// Returns the error for a checkpoint from which a search cannot resume.
    fn resume_error(&self, why: &str) -> Error {
        let name = self.path.display();
        let message = format!("cannot resume from checkpoint `{name}`: {why}");
        let help = "use another file, or delete this one to start over";
        Diagnostic::new(codes::CHECKPOINT_REFUSED, message).help(help).into()
    }

    /// Deletes the file if the answer is complete. Returns a warning if the file could not be
    /// written.
    ///
    /// # Errors
    /// Returns an error if a search could not resume from the file.
    pub(crate) fn close(&self, checkpoints: &Checkpoints) -> Result<Option<Diagnostic>, Error> {
        if let Some(why) = checkpoints.resume_error() {
            return Err(self.resume_error(&why));
        }
        checkpoints.finish();

        let Some(why) = checkpoints.write_error() else { return Ok(None) };
        let message = format!("cannot write checkpoint `{}`: {why}", self.path.display());
        let help = "the answer is the same, but if the command is interrupted, \
                    it starts over or from an older checkpoint";
        Ok(Some(Diagnostic::new(codes::CHECKPOINT_NOT_WRITTEN, message).help(help)))
    }
}
