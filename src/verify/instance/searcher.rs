//! Where a search runs: in this process, or on several machines.

use crate::instance::Options;
use dedalus::program::Program;
use engine::eval::ground::Ground;
use engine::system::asynchronous::{Asynchronous, Counting};
use search::explore::{Exploration, Progress, explore};
use semantics::budget::Budget;

/// What a system was created from, and what its search is for.
#[derive(Debug, Clone, Copy)]
pub struct Task<'a> {
    /// The searched program.
    pub program: &'a Program,
    /// Its ground rules, if it could be grounded.
    pub ground: Option<&'a Ground>,
    /// How copies of messages are counted.
    pub counting: &'a Counting,
    /// The reductions of this search, and what is computed from its graph.
    pub options: Options,
}

/// Runs searches.
pub trait Searcher {
    /// Explores `system`, which was created from `task`.
    fn explore(
        &mut self,
        system: &mut Asynchronous<'_>,
        task: Task<'_>,
        budget: &Budget,
        watch: &mut dyn FnMut(Progress),
    ) -> Exploration;
}

/// Runs searches in this process only.
#[derive(Debug, Clone, Copy, Default)]
pub struct Alone;

impl Searcher for Alone {
    fn explore(
        &mut self,
        system: &mut Asynchronous<'_>,
        _: Task<'_>,
        budget: &Budget,
        watch: &mut dyn FnMut(Progress),
    ) -> Exploration {
        explore(system, budget, watch)
    }
}
