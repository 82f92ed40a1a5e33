//! The slot of one search among those that share a checkpoint file ([`crate::checkpoint`]).

use crate::checkpoint::{Checkpoints, Reader, Writer};
use semantics::budget::Bound;
use std::fmt::Debug;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io;

/// Where one search is saved.
#[derive(Debug)]
pub struct Slot {
    checkpoints: Checkpoints,
    number: u64,
    /// A hash of what is searched. With other limits, another search may have had this number.
    identity: u64,
}

impl Slot {
    /// Starts the next search. It resumes only from the checkpoint of a search with the same
    /// identity.
    pub fn next(checkpoints: &Checkpoints, identity: &dyn Debug) -> Slot {
        let identity = BuildHasherDefault::<DefaultHasher>::new().hash_one(format!("{identity:?}"));
        Slot { checkpoints: checkpoints.clone(), number: checkpoints.begin(), identity }
    }

    /// Calls `restore` if this search was saved. Returns `false` if that fails. The search is then
    /// only partly restored, and cannot continue. The caller of the search reports the error.
    pub fn resume(&self, restore: impl FnOnce(&mut Reader) -> io::Result<()>) -> bool {
        let restored = self.checkpoints.load(self.number).and_then(|from| {
            let Some(mut from) = from else { return Ok(()) };
            if from.get::<u64>()? == self.identity { restore(&mut from) } else { Ok(()) }
        });
        restored.map_err(|error| self.checkpoints.give_up(error)).is_ok()
    }

    /// Returns whether it is time for a regular checkpoint.
    pub fn is_due(&self) -> bool {
        self.checkpoints.is_due()
    }

    /// Returns whether to save a search that has ended, perhaps at a limit. If the same command may
    /// get further next time, this also keeps the file from being deleted.
    pub fn keeps_ended(&self, bound: Option<Bound>) -> bool {
        if matches!(bound, Some(Bound::Time | Bound::Memory | Bound::Interrupt)) {
            self.checkpoints.note_cut();
        }
        bound.is_some() || self.checkpoints.is_worth_keeping()
    }

    /// Saves the search with `save`.
    pub fn save(&self, save: impl FnOnce(&mut Writer<'_>) -> io::Result<()>) {
        self.checkpoints.keep(self.number, |to| to.put(&self.identity).and_then(|()| save(to)));
    }
}
