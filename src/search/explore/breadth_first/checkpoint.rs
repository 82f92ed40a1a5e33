//! Saves a search, and resumes it later ([`crate::checkpoint`]).
//!
//! A search is saved at regular intervals, when a limit or an interrupt ends it, and when all states are expanded. The
//! file always has the search as it was before a round, so no state is half expanded. A resumed search has the same
//! rounds as an uninterrupted one, on any number of threads.

use super::Search;
use super::parallel::Parallel;
use crate::checkpoint::{Checkpoints, Reader, Writer, misfit};
use crate::explore::{Graph, Stopped};
use semantics::budget::Bound;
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

impl Parallel<'_> {
    /// Restores the search from its segment, if it has one.
    pub(super) fn resume(&mut self, search: &mut Search) -> Result<(), Stopped> {
        let Some(slot) = self.slot else { return Ok(()) };
        let system = &mut *self.team.system;
        let is_restored = slot.resume(|from| {
            let graph = Graph::restore(system.width(), &self.budget.threads, from)?;
            let saved: Search = from.get()?;
            let expanded = saved.statistics.expansions.checked_sub(saved.statistics.again);
            if (saved.statistics.states, expanded) != (graph.states.len(), Some(graph.expanded())) {
                return Err(misfit());
            }
            system.restore(from)?;
            (self.graph, *search) = (graph, saved);
            Ok(())
        });
        if is_restored { Ok(()) } else { Err(Stopped::At { stop: Bound::Interrupt.into(), state: 0 }) }
    }

    /// Saves the search if the interval has passed.
    pub(super) fn save_if_due(&self, search: &Search) {
        self.save_if(search, Checkpoints::is_due);
    }

    /// Saves a finished search if it took some time.
    pub(super) fn save_if_long(&self, search: &Search) {
        self.save_if(search, Checkpoints::is_worth_keeping);
    }

    pub(super) fn save_if(&self, search: &Search, is_wanted: fn(&Checkpoints) -> bool) {
        if let Some(slot) = self.slot {
            slot.save_if(is_wanted, |to| {
                self.graph.save(to)?;
                to.put(search)?;
                self.team.system.save(to)
            });
        }
    }
}
