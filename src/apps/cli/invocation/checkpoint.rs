//! `--checkpoint`: saves a search, so that the same command can resume it after an interruption.

use crate::invocation::quantity;
use std::path::PathBuf;
use std::time::Duration;
use watershed::commands::check::CheckpointFile;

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

impl CheckpointOptions {
    pub(crate) fn file(&self) -> Option<CheckpointFile> {
        Some(CheckpointFile { path: self.checkpoint.clone()?, interval: self.checkpoint_every })
    }
}
