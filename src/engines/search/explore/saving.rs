//! The slot of one search among those that share a checkpoint file ([`crate::checkpoint`]).

use crate::checkpoint::{CheckpointReader, CheckpointWriter, Checkpoints};
use semantics::budget::Bound;
use std::fmt::Debug;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io;

/// Where one search is saved.
#[derive(Debug)]
pub struct CheckpointSlot {
    checkpoints: Checkpoints,
    /// The position of the search among those of the answer.
    number: u64,
    /// A hash of what is searched. With other limits, another search may have had this number.
    identity: u64,
}

impl CheckpointSlot {
    /// Starts the next search. It resumes only from the checkpoint of a search with the same
    /// identity.
    pub fn next(checkpoints: &Checkpoints, identity: &dyn Debug) -> CheckpointSlot {
        let identity = BuildHasherDefault::<DefaultHasher>::new().hash_one(format!("{identity:?}"));
        CheckpointSlot {
            checkpoints: checkpoints.clone(),
            number: checkpoints.begin_search(),
            identity,
        }
    }

    /// Calls `restore` if this search was saved. Returns `false` if that fails. The search is then
    /// only partly restored, and cannot continue. The caller of the search reports the error.
    pub fn resume(&self, restore: impl FnOnce(&mut CheckpointReader) -> io::Result<()>) -> bool {
        match self.try_resume(restore) {
            Ok(()) => true,
            Err(error) => {
                tracing::info!(search = self.number, %error, "cannot resume from the checkpoint");
                self.checkpoints.set_resume_error(error);
                false
            }
        }
    }

    fn try_resume(
        &self,
        restore: impl FnOnce(&mut CheckpointReader) -> io::Result<()>,
    ) -> io::Result<()> {
        let search = self.number;
        let Some(mut reader) = self.checkpoints.load(search)? else { return Ok(()) };
        let saved_identity: u64 = reader.get()?;
        if saved_identity != self.identity {
            tracing::info!(search, "starting over, because the checkpoint is of another search");
            return Ok(());
        }

        tracing::info!(search, "resuming from the checkpoint");
        restore(&mut reader)
    }

    /// Returns whether it is time for a regular checkpoint.
    pub fn is_due(&self) -> bool {
        self.checkpoints.is_due()
    }

    /// Records that the search has ended, at `bound` if any, and returns whether to save it. If the
    /// same command may get further next time, this also keeps the file from being deleted.
    pub fn should_save_at_end(&self, bound: Option<Bound>) -> bool {
        if matches!(bound, Some(Bound::Time | Bound::Memory | Bound::Interrupt)) {
            self.checkpoints.mark_incomplete();
        }
        bound.is_some() || self.checkpoints.is_worth_saving()
    }

    /// Saves the search with `save`.
    pub fn save(&self, save: impl FnOnce(&mut CheckpointWriter<'_>) -> io::Result<()>) {
        self.checkpoints.save(self.number, |writer| {
            writer.put(&self.identity)?;
            save(writer)
        });
    }
}
