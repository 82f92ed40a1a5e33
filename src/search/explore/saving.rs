//! The place of one search among those that share a checkpoint file ([`crate::checkpoint`]).

use crate::checkpoint::{Checkpoints, Reader, Writer};
use std::io;

/// Where a search is saved.
#[derive(Debug, Clone, Copy)]
pub struct Saving<'a> {
    /// The checkpoints of the answer to which the search belongs.
    pub checkpoints: &'a Checkpoints,
    /// A number that identifies the system. A search does not resume from the checkpoint of another system.
    pub identity: u64,
}

/// The place of one search in a checkpoint file.
#[derive(Debug, Clone, Copy)]
pub struct Slot<'a> {
    saving: Saving<'a>,
    number: u64,
}

impl<'a> Saving<'a> {
    /// Starts the next search.
    pub fn begin(self) -> Slot<'a> {
        Slot { saving: self, number: self.checkpoints.begin() }
    }
}

impl Slot<'_> {
    /// Calls `restore` if this search was saved. Returns `false` if that fails. The search is then only partly restored, and
    /// cannot continue. The caller of the search reports the error.
    pub fn resume(&self, restore: impl FnOnce(&mut Reader) -> io::Result<()>) -> bool {
        let Saving { checkpoints, identity } = self.saving;
        let restored = checkpoints.load(self.number).and_then(|from| {
            let Some(mut from) = from else { return Ok(()) };
            // With other limits, another search may have had this number.
            if from.get::<u64>()? == identity { restore(&mut from) } else { Ok(()) }
        });
        restored.map_err(|error| checkpoints.give_up(error)).is_ok()
    }

    /// Saves the search with `save`, if that is wanted.
    pub fn save_if(&self, is_wanted: fn(&Checkpoints) -> bool, save: impl FnOnce(&mut Writer<'_>) -> io::Result<()>) {
        let Saving { checkpoints, identity } = self.saving;
        if is_wanted(checkpoints) {
            checkpoints.keep(self.number, |to| to.put(&identity).and_then(|()| save(to)));
        }
    }
}
