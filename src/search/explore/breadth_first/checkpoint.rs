//! Saves a search, and resumes it later ([`crate::checkpoint`]).
//!
//! A search is saved at regular intervals, when a limit or an interrupt ends it, and when all states are expanded. The
//! file always has the search as it was before a round, so no state is half expanded. A resumed search has the same
//! rounds as an uninterrupted one, on any number of threads.

use super::Search;
use super::parallel::Parallel;
use crate::checkpoint::{Checkpoints, misfit};
use crate::explore::{Graph, Stopped};
use semantics::budget::Bound;

/// Where a search is saved.
#[derive(Debug, Clone, Copy)]
pub struct Saving<'a> {
    /// The checkpoints of the answer to which the search belongs.
    pub checkpoints: &'a Checkpoints,
    /// A number that identifies the system. A search does not resume from the checkpoint of another system.
    pub identity: u64,
}

impl Parallel<'_> {
    /// Restores the search from its segment, if it has one.
    pub(super) fn resume(&mut self, search: &mut Search) -> Result<(), Stopped> {
        let Some(Saving { checkpoints, identity }) = self.saving else { return Ok(()) };
        let number = *self.saved_as.insert(checkpoints.begin());
        let system = &mut *self.team.system;
        let restored = checkpoints.load(number).and_then(|from| {
            let Some(mut from) = from else { return Ok(()) };
            // With other limits, another search may have had this number.
            if from.get::<u64>()? != identity {
                return Ok(());
            }
            let graph = Graph::restore(system.width(), &self.budget.threads, &mut from)?;
            let saved: Search = from.get()?;
            let expanded = saved.statistics.expansions.checked_sub(saved.statistics.again);
            if (saved.statistics.states, expanded) != (graph.states.len(), Some(graph.expanded())) {
                return Err(misfit());
            }
            system.restore(&mut from)?;
            (self.graph, *search) = (graph, saved);
            Ok(())
        });
        restored.map_err(|error| {
            // The search is only partly restored, so it cannot continue. The caller reports the error.
            checkpoints.give_up(error);
            Stopped::At { stop: Bound::Interrupt.into(), state: 0 }
        })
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
        if let (Some(Saving { checkpoints, identity }), Some(number)) = (self.saving, self.saved_as)
            && is_wanted(checkpoints)
        {
            checkpoints.keep(number, |to| {
                to.put(&identity)?;
                self.graph.save(to)?;
                to.put(search)?;
                self.team.system.save(to)
            });
        }
    }
}
