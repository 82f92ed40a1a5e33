//! Where a search runs: in this process, or on several machines.

use engine::system::asynchronous::Asynchronous;
use engine::tables::{End, Search};
use search::checkpoint::Checkpoints;
use search::explore::{Exploration, Saving, Stopped, Supervisor, explore_until};
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

/// Runs searches.
pub trait Searcher {
    /// Runs the reference search. A checkpoint recognizes it by its identity.
    fn explore(
        &mut self,
        system: &mut Asynchronous<'_>,
        identity: &dyn Debug,
        budget: &Budget,
        supervisor: &mut Supervisor<'_>,
    ) -> Exploration;

    /// Runs a search on tables of local steps. A checkpoint recognizes it by its identity.
    fn search(&mut self, search: &mut dyn Search, identity: &dyn Debug, supervisor: &mut Supervisor<'_>) -> End;

    /// Records that the latest search could go on with greater limits, although the answer may not say so.
    fn note_limit(&mut self) {}
}

/// Runs searches in this process only.
#[derive(Debug, Clone, Default)]
pub struct Alone {
    /// Where searches are saved, so that an interrupted answer can be resumed (`--checkpoint`).
    pub checkpoints: Option<Checkpoints>,
}

impl Alone {
    /// The searches of one answer are about different parts of a program, so each is saved with a hash of its task.
    fn saving(&self, task: &dyn Debug) -> Option<Saving<'_>> {
        self.checkpoints.as_ref().map(|checkpoints| {
            let mut hasher = DefaultHasher::new();
            format!("{task:?}").hash(&mut hasher);
            Saving { checkpoints, identity: hasher.finish() }
        })
    }
}

impl Searcher for Alone {
    fn explore(
        &mut self,
        system: &mut Asynchronous<'_>,
        identity: &dyn Debug,
        budget: &Budget,
        supervisor: &mut Supervisor<'_>,
    ) -> Exploration {
        let found = explore_until(system, budget, self.saving(identity), supervisor);
        if let Some(Stopped::At { stop: Stop::Bound(Bound::Time | Bound::Memory | Bound::Interrupt), .. }) =
            found.stopped
        {
            self.note_limit();
        }
        found
    }

    fn search(&mut self, search: &mut dyn Search, identity: &dyn Debug, supervisor: &mut Supervisor<'_>) -> End {
        let end = engine::tables::run(search, self.saving(identity), supervisor);
        if let End::Bound(Bound::Time | Bound::Memory | Bound::Interrupt) = end {
            self.note_limit();
        }
        end
    }

    fn note_limit(&mut self) {
        self.checkpoints.iter().for_each(Checkpoints::note_cut);
    }
}
