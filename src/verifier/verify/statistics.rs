//! Search statistics: how much work an answer took.
//!
//! A search may start over several times on one task. Most sizes describe only its last attempt,
//! which the fields call the *last search*. The sizes of different tasks and instances add up.

use dedalus::program::NodeId;
use explorer::reduction::Savings;
use search::explore::{ExplorationStatistics, SearchProgress};
use serde::{Deserialize, Serialize};

/// The statistics of one or several searches.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct SearchStatistics {
    /// The number of distinct states of the last search, including the initial state and the
    /// frontier.
    pub states: usize,
    /// The further states of searches that were given up for a better one.
    pub abandoned_states: usize,
    /// The number of these states that were not expanded.
    pub frontier: usize,
    /// The number of transitions of the last search, including self-loops.
    pub transitions: usize,
    /// The number of these transitions that led to a known state. Such transitions show
    /// that different schedules lead to the same state.
    pub duplicates: usize,
    /// The number of local steps in all searches. Each transition has one.
    pub local_steps: u64,
    /// The number of maximal strongly connected parts in which a fair run can stay forever.
    pub components: usize,
    /// The number of states in the graph of loops, on which [`explorer::liveness`] judges
    /// fairness.
    pub loop_states: usize,
    /// The number of searches. Another one starts when a reduction has guessed wrong, when a
    /// message turns out to be *pumped* (a loop adds copies of it), and when [`Self::cap`] grows.
    pub searches: usize,
    /// If the search ended because one node could receive too many combinations of messages: that
    /// node, and the number of messages in flight to it.
    pub fullest_buffer: Option<(NodeId, usize)>,
    /// How many copies of a pumped message the last search counted. It is 0 if that search was
    /// exact, or *on tables*: a safety or liveness search, which memoizes local steps.
    pub cap: u32,
    /// What the last search has left out, if it was a search on tables of local steps.
    pub tables: Option<Savings>,
    /// Whether such a search has counted any of the states, in this instance or in an added one.
    pub is_reduced: bool,
    /// The number of calls of a solver.
    pub solver_calls: u64,
    /// The work of all jobs that search or simulate, in transitions or their equivalent.
    pub search_work: u64,
    /// The work of the prover, in the units of [`prover::ProofLimits`].
    pub proof_work: u64,
}

impl SearchStatistics {
    /// Returns the statistics of a search on tables that has started `starts` times, and has taken
    /// `moves` transitions since the last start.
    pub(crate) fn of_tables(
        progress: SearchProgress,
        moves: usize,
        starts: usize,
        savings: Savings,
    ) -> SearchStatistics {
        SearchStatistics {
            states: progress.states,
            frontier: progress.states - progress.expanded,
            transitions: moves,
            duplicates: count_duplicates(progress.states, moves),
            local_steps: progress.transitions as u64,
            searches: starts,
            tables: Some(savings),
            is_reduced: true,
            ..SearchStatistics::default()
        }
    }

    /// Replaces the sizes by those of a reference search with this cap, and keeps the totals.
    pub(crate) fn with_last_search(
        self,
        search: ExplorationStatistics,
        cap: u32,
    ) -> SearchStatistics {
        SearchStatistics {
            states: search.states,
            frontier: search.states - search.expanded,
            transitions: search.transitions,
            duplicates: count_duplicates(search.states, search.transitions),
            cap,
            ..self
        }
    }

    /// Adds the statistics of another instance.
    pub fn add(&mut self, other: &SearchStatistics) {
        self.states += other.states;
        self.abandoned_states += other.abandoned_states;
        self.transitions += other.transitions;
        self.duplicates += other.duplicates;
        self.local_steps += other.local_steps;
        self.components += other.components;
        self.searches += other.searches;
        self.solver_calls += other.solver_calls;
        self.search_work += other.search_work;
        self.proof_work += other.proof_work;
        self.is_reduced |= other.is_reduced;
    }

    /// Adds the statistics of later work on the same instance. The fields that do not add up, such
    /// as the frontier, come from `later` unless it has searched no state.
    #[must_use]
    pub fn followed_by(mut self, mut later: SearchStatistics) -> SearchStatistics {
        if later.states > 0 {
            later.add(&self);
            later
        } else {
            self.add(&later);
            self
        }
    }
}

/// Returns how many transitions led to a known state, given that each state but the initial one was
/// discovered by exactly one transition.
fn count_duplicates(states: usize, transitions: usize) -> usize {
    (transitions + 1).saturating_sub(states)
}
