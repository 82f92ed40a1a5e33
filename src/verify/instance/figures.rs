//! Search statistics: how much work an answer took.

use dedalus::program::NodeId;
use engine::reduce::Reductions;
use engine::system::asynchronous::Asynchronous;
use engine::tables::Savings;
use search::explore::Exploration;

/// The statistics of one or several searches.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct SearchStatistics {
    /// The number of distinct states of the last search, including the initial state and the frontier.
    pub states: usize,
    /// The number of these states that were not expanded.
    pub frontier: usize,
    /// The number of transitions of the last search, including self-loops.
    pub transitions: usize,
    /// The number of transitions to known states, summed over all searches. Such transitions show that different
    /// schedules lead to the same state.
    pub duplicates: usize,
    /// The number of local steps in all searches. Each transition has one.
    pub local_steps: u64,
    /// The number of maximal fair components.
    pub components: usize,
    /// The number of searches. Each pumped message, and each increase of the cap, starts another search.
    pub searches: usize,
    /// The node and the number of messages in flight to it, if their deliveries were too many to list and this ended
    /// the search.
    pub crowd: Option<(NodeId, usize)>,
    /// The cap on copies of pumped messages in the last search. It is 0 if all messages were counted exactly. It is
    /// also 1 if the search only told none from some copies.
    pub cap: u32,
    /// The number of eager messages in the last search.
    pub eager_messages: usize,
    /// The number of partially expanded states in the last search, for each of [`Reductions::OF_STATES`].
    pub in_part: [usize; Reductions::OF_STATES.len()],
    /// How many of these states were later expanded in full, because they lie on cycles.
    pub again: usize,
    /// The number of transitions of the last search to states that were replaced by symmetric ones.
    pub mapped: usize,
    /// What the last search has left out, if it was a search on tables of local steps.
    pub tables: Option<Savings>,
    /// The number of calls of a solver.
    pub solver_calls: u64,
}

impl SearchStatistics {
    /// Returns the statistics of all searches, of which `found` is the last one. It has this cap.
    pub(super) fn with_search(self, system: &Asynchronous<'_>, found: &Exploration, cap: u32) -> SearchStatistics {
        let statistics = found.statistics;
        SearchStatistics {
            states: statistics.states,
            frontier: statistics.states - statistics.expanded(),
            transitions: statistics.transitions(),
            // For each state but the first, there is one transition that led to a new state.
            duplicates: (statistics.transitions() + 1).saturating_sub(statistics.states),
            eager_messages: system.eager_messages(),
            in_part: statistics.partial,
            again: statistics.again,
            mapped: statistics.mapped,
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

    /// Returns the statistics of this work and of later work on the same instance. What is about the last search is
    /// taken from the later work, if it has a search with states.
    #[must_use]
    pub fn followed_by(self, later: SearchStatistics) -> SearchStatistics {
        let (mut last, other) = if later.states > 0 { (later, self) } else { (self, later) };
        last.add(&other);
        last
    }
}
