//! What a unit of work reports before it ends. This waits until the caller takes the unit, because
//! a counterexample for a later size, for example, may never become the answer.

use crate::answer::ProblemAnswer;
use crate::read::ReadResult;
use search::explore::SearchProgress;
use semantics::threads::lock;
use std::sync::{Arc, Mutex};

/// News from a unit that has not ended yet.
#[derive(Debug)]
pub enum UnitUpdate {
    /// The progress of its search.
    Progress(SearchProgress),
    /// Its answer so far ([`crate::scheduler::SchedulerContext::on_interim`]).
    Interim(Box<ProblemAnswer>),
    /// An answer with a counterexample, and the text and the program of its case.
    Counterexample(Box<ProblemAnswer>, String, Box<ReadResult>),
}

/// Collects the updates of one unit. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct UnitWatcher(Arc<Mutex<Vec<UnitUpdate>>>);

impl UnitWatcher {
    /// Adds an update. Of consecutive reports of progress, only the last is kept.
    pub fn send(&self, update: UnitUpdate) {
        let mut updates = lock(&self.0);
        if let (Some(UnitUpdate::Progress(_)), UnitUpdate::Progress(_)) = (updates.last(), &update)
        {
            updates.pop();
        }
        updates.push(update);
    }

    pub(super) fn drain(&self) -> Vec<UnitUpdate> {
        std::mem::take(&mut lock(&self.0))
    }
}
