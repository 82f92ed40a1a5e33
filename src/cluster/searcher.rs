//! Runs searches on the workers of a timely dataflow, in this and other processes.

use crate::{Cluster, Layout};
use engine::system::asynchronous::Asynchronous;
use engine::tables::{End, Search};
use search::explore::{Exploration, Supervisor, explore_until};
use semantics::budget::Budget;
use std::fmt::Debug;
use verify::instance::searcher::Searcher;

/// The workers of this process, which are connected to all others.
#[derive(Debug)]
pub struct Workers {
    /// The threads and connections.
    pub cluster: Cluster,
    /// Whether this process made a search alone, because the reference search is not distributed.
    pub searched_alone: bool,
}

impl Workers {
    /// Starts the workers of this process for searches within `budget`.
    ///
    /// # Errors
    /// Returns an error if the operating system cannot start the threads.
    pub fn start(budget: &Budget, layout: Layout) -> Result<Workers, String> {
        Ok(Workers { cluster: Cluster::start(layout, budget)?, searched_alone: false })
    }
}

impl Searcher for Workers {
    fn explore(
        &mut self,
        system: &mut Asynchronous<'_>,
        _: &dyn Debug,
        budget: &Budget,
        supervisor: &mut Supervisor<'_>,
    ) -> Exploration {
        self.searched_alone = true;
        explore_until(system, budget, None, supervisor)
    }

    fn search(&mut self, search: &mut dyn Search, _: &dyn Debug, supervisor: &mut Supervisor<'_>) -> End {
        let mut store = self.cluster.store(search.has_wide_states());
        engine::tables::run_with(search, &mut store, supervisor)
    }
}
