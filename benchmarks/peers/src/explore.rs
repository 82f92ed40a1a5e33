//! Explores the whole state space of a model with stateright's checker, and measures the time.

use std::hash::Hash;
use std::time::{Duration, Instant};

use stateright::{Checker, Model};

/// The exhaustive searches of stateright.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Search {
    /// `spawn_bfs`, breadth-first search. It stores the parent of each state.
    Bfs,
    /// `spawn_dfs`, depth-first search. It stores only fingerprints of states.
    Dfs,
}

/// The results of an exploration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Exploration {
    /// The number of distinct states, as the checker counts them.
    pub states: usize,
    /// The number of generated successors, as the checker counts them.
    pub transitions: usize,
    /// The time from the creation of the checker to the end of its last thread.
    pub time: Duration,
}

/// Explores all states of `model`.
pub fn explore<M>(model: M, search: Search, threads: usize) -> Exploration
where
    M: Model + Send + Sync + 'static,
    M::State: Hash + Clone + PartialEq + Send + Sync + 'static,
    M::Action: Clone + PartialEq,
{
    let roots = model.init_states().len();
    let start = Instant::now();
    let builder = model.checker().threads(threads);
    match search {
        Search::Bfs => measure(builder.spawn_bfs().join(), start, roots),
        Search::Dfs => measure(builder.spawn_dfs().join(), start, roots),
    }
}

/// Explores a model with symmetry reduction: of all states with the same representative, it
/// explores one. The search is depth-first and uses one thread.
pub fn explore_up_to<M>(model: M, representative: fn(&M::State) -> M::State) -> Exploration
where
    M: Model + Send + Sync + 'static,
    M::State: Hash + Clone + PartialEq + Send + Sync + 'static,
    M::Action: Clone + PartialEq,
{
    let roots = model.init_states().len();
    let start = Instant::now();
    measure(model.checker().symmetry_fn(representative).spawn_dfs().join(), start, roots)
}

/// Reads the results of a finished checker. Its `state_count` includes the initial states, so they
/// are subtracted.
fn measure<M: Model>(checker: impl Checker<M>, start: Instant, roots: usize) -> Exploration {
    let time = start.elapsed();
    Exploration {
        states: checker.unique_state_count(),
        transitions: checker.state_count() - roots,
        time,
    }
}
