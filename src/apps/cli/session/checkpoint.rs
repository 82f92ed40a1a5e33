//! `--checkpoint`: saves a search, so that the same command can resume it after an interruption.

use crate::session::quantity;
use dedalus::diagnostic::{Diagnostic, codes};
use questions::Error;
use search::checkpoint::Checkpoints;
use std::path::PathBuf;
use std::time::Duration;
use verify::read::AnalyzedProgram;

/// Options that save a search.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "Search")]
pub(crate) struct CheckpointOptions {
    /// Save the search to this file. The same command resumes from it. The file is deleted when the
    /// search finishes
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
    /// Seconds between checkpoints, or longer if saving takes more than a tenth of the time
    /// [default: 30]
    #[arg(long, value_name = "SECONDS", requires = "checkpoint", value_parser = quantity::time)]
    checkpoint_every: Option<Duration>,
}

/// The default time between two checkpoints.
const DEFAULT_INTERVAL: Duration = Duration::from_secs(30);

impl CheckpointOptions {
    /// Returns whether the search is to be saved.
    pub(crate) fn is_enabled(&self) -> bool {
        self.checkpoint.is_some()
    }

    /// Opens the checkpoint file for a question, which says what is searched and how. Returns
    /// `None` without `--checkpoint`.
    ///
    /// # Errors
    /// Returns an error if the search cannot resume from the file, or if `--checkpoint-every` is
    /// invalid.
    pub(crate) fn open(
        &self,
        question: &str,
        model: &AnalyzedProgram,
        is_distributed: bool,
    ) -> Result<Option<Checkpoints>, Error> {
        let interval = self.checkpoint_every;
        let Some(path) = &self.checkpoint else { return Ok(None) };
        if is_distributed {
            let message = "a search that is shared among workers or processes cannot be saved";
            let help = "remove `--checkpoint`, or remove `--workers` and `--processes`";
            return Err(Diagnostic::new(codes::CHECKPOINT_REFUSED, message).help(help).into());
        }

        let program = format!("{:?}", model.program);
        match Checkpoints::open(path, &[question, &program], interval.unwrap_or(DEFAULT_INTERVAL)) {
            Ok(checkpoints) => Ok(Some(checkpoints)),
            Err(error) => Err(self.resume_error(&error.to_string())),
        }
    }

    fn file_name(&self) -> String {
        self.checkpoint.as_ref().map(|path| path.display().to_string()).unwrap_or_default()
    }

    /// Returns the error for a checkpoint from which a search cannot resume.
    fn resume_error(&self, why: &str) -> Error {
        let name = self.file_name();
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
        let message = format!("cannot write checkpoint `{}`: {why}", self.file_name());
        let help = "the answer is the same, but if the command is interrupted, \
                    it starts over or from an older checkpoint";
        Ok(Some(Diagnostic::new(codes::CHECKPOINT_NOT_WRITTEN, message).help(help)))
    }
}
