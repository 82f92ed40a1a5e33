//! Runs searches on the workers of a timely dataflow, in this and other processes.
//!
//! The searched program is often a variant of the user's program. So the workers receive it for each search.

use crate::{Cluster, Layout, Wanted};
use dedalus::program::{Feature, Program};
use engine::eval::ground::Ground;
use engine::reduce::Reductions;
use engine::system::asynchronous::{Asynchronous, Counting};
use engine::tables::{End, TableSearch};
use search::explore::{Exploration, Supervisor, explore_until};
use search::system::portable::Portable;
use semantics::budget::Budget;
use std::fmt::Debug;
use verify::instance::searcher::{Searcher, Task};

/// The workers of this process, which are connected to all others.
#[derive(Debug)]
pub struct Workers {
    /// The threads and connections.
    pub cluster: Cluster,
    /// Whether this process made a search alone, because the program could not be grounded or sent.
    pub searched_alone: bool,
    /// Whether the workers made a search. They compare states by their fingerprints.
    pub searched_together: bool,
}

impl Workers {
    /// Starts the workers of this process for searches within `budget`.
    ///
    /// # Errors
    /// Returns an error if the operating system cannot start the threads.
    pub fn start(budget: &Budget, layout: Layout) -> Result<Workers, String> {
        Ok(Workers {
            cluster: Cluster::start(layout, with_system, budget)?,
            searched_alone: false,
            searched_together: false,
        })
    }
}

impl Searcher for Workers {
    fn explore(
        &mut self,
        system: &mut Asynchronous<'_>,
        task: Task<'_>,
        budget: &Budget,
        supervisor: &mut Supervisor<'_>,
    ) -> Exploration {
        let Task { program, ground, counting, options } = task;
        if program.nodes.is_empty() {
            return explore_until(system, budget, None, supervisor);
        }
        let encode = |ground| postcard::to_stdvec(&(program, ground, counting, options.reductions)).ok();
        // Workers exchange neither history nor inputs, and with `timely` the answer needs more than their excerpt.
        let is_portable = [Feature::History, Feature::Inputs, Feature::Must, Feature::Timely]
            .iter()
            .all(|&feature| !program.has(feature));
        let Some(bytes) = ground.filter(|_| is_portable).and_then(encode) else {
            self.searched_alone = true;
            return explore_until(system, budget, None, supervisor);
        };
        let wanted = Wanted { models: options.max_models, everything: !counting.is_exact() };
        self.searched_together = true;
        self.cluster.explore((bytes, system), wanted, budget, supervisor)
    }

    fn search_tables(&mut self, search: &mut TableSearch<'_>, _: &dyn Debug, supervisor: &mut Supervisor<'_>) -> End {
        search.run_with(&mut self.cluster.store(), supervisor)
    }
}

fn with_system(task: &[u8], budget: &Budget, search: &mut dyn FnMut(&mut dyn Portable)) {
    let (program, ground, counting, reductions): (Program, Ground, Counting, Reductions) =
        postcard::from_bytes(task).expect("internal error: a task that cannot be read");
    search(&mut Asynchronous::grounded(&program, Some(ground), budget, &counting, reductions));
}
