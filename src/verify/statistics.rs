//! Search statistics: how much work an answer took.

use dedalus::program::NodeId;
use explorer::reduction::Savings;
use search::explore::{Exploration, Progress};

/// The statistics of one or several searches.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct SearchStatistics {
    /// The number of distinct states of the last search, including the initial state and the
    /// frontier.
    pub states: usize,
    /// The number of these states that were not expanded.
    pub frontier: usize,
    /// The number of transitions of the last search, including self-loops.
    pub transitions: usize,
    /// The number of transitions to known states, summed over all searches. Such transitions show
    /// that different schedules lead to the same state.
    pub duplicates: usize,
    /// The number of local steps in all searches. Each transition has one.
    pub local_steps: u64,
    /// The number of maximal fair components.
    pub components: usize,
    /// The number of states in the graph of loops, which a search on tables judges after its other
    /// states.
    pub loop_states: usize,
    /// The number of searches. A wrong guess, a pumped message, and an increase of the cap each
    /// start another one.
    pub searches: usize,
    /// The node and the number of messages in flight to it, if their deliveries were too many to
    /// list and this ended the search.
    pub fullest_buffer: Option<(NodeId, usize)>,
    /// The cap on copies of pumped messages in the last search. It is 0 if that search was exact,
    /// or on tables.
    pub cap: u32,
    /// What the last search has left out, if it was a search on tables of local steps.
    pub tables: Option<Savings>,
    /// The number of calls of a solver.
    pub solver_calls: u64,
}

impl SearchStatistics {
    /// Returns the statistics of a search on tables that has taken this many moves since the last
    /// of its starts.
    pub(crate) fn of_tables(
        progress: Progress,
        moves: usize,
        starts: usize,
        savings: Savings,
    ) -> SearchStatistics {
        SearchStatistics {
            states: progress.states,
            frontier: progress.states - progress.expanded,
            transitions: moves,
            duplicates: (moves + 1).saturating_sub(progress.states),
            local_steps: progress.transitions as u64,
            searches: starts,
            tables: Some(savings),
            ..SearchStatistics::default()
        }
    }

    /// Returns the statistics of all searches, of which `found` is the last one. It has this cap.
    pub(crate) fn with_search(self, found: &Exploration, cap: u32) -> SearchStatistics {
        let statistics = found.statistics;
        SearchStatistics {
            states: statistics.states,
            frontier: statistics.states - statistics.expanded,
            transitions: statistics.transitions,
            // For each state but the first, there is one transition that led to a new state.
            duplicates: (statistics.transitions + 1).saturating_sub(statistics.states),
            cap,
            ..self
        }
    }

    /// Adds the statistics of another instance.
    pub fn add(&mut self, other: &SearchStatistics) {
        self.states += other.states;
        self.transitions += other.transitions;
        self.duplicates += other.duplicates;
        self.local_steps += other.local_steps;
        self.components += other.components;
        self.searches += other.searches;
        self.solver_calls += other.solver_calls;
    }

    /// Returns the statistics of this work and of later work on the same instance. What is about
    /// the last search is taken from the later work, if it has a search with states.
    #[must_use]
    pub fn followed_by(self, later: SearchStatistics) -> SearchStatistics {
        let (mut last, other) = if later.states > 0 { (later, self) } else { (self, later) };
        last.add(&other);
        last
    }
}
