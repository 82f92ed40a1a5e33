//! The search in rounds. It finds the same graph as [`super::reference`], with the same numbers.
//!
//! A *round* expands many states of one level together. This module decides which states these are, and checks the
//! limits between rounds. A [`Store`] has the graph and does the work, on threads ([`parallel`]) or on several machines.
//!
//! **Why the numbers are the same.** The transitions of a state depend only on the state. The reference search takes
//! the transitions of a round in the order of their positions: by source, and then by choice. A store takes them in any
//! order, but numbers the new states by the least position that leads to them. Each reason to end the search also has a
//! position: a limit, an error or a pumping loop. The least one wins, and the store drops everything from there on.
//!
//! The size of a round depends only on the statistics so far. So the caller sees the same progress on any number of
//! threads and machines, and may end the search because of it.

mod checkpoint;
mod estimate;
mod parallel;

use super::part::Allowance;
use super::reference::{AND_AGAIN, CYCLES_AFTER};
use super::{Exploration, Omitted, Progress, Statistics, Stopped, Supervisor};
use crate::system::Explorable;
pub use checkpoint::Saving;
use estimate::ProgressEstimate;
use parallel::Parallel;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::ops::{ControlFlow, Range};

/// Explores `system` breadth-first within `budget`, on all its threads. Calls `watch` regularly with the progress.
pub fn explore(system: &mut dyn Explorable, budget: &Budget, watch: &mut dyn FnMut(Progress)) -> Exploration {
    explore_until(system, budget, None, &mut |progress| {
        watch(progress);
        ControlFlow::Continue(())
    })
}

/// Like [`explore`], but `supervisor` can end the search between two rounds. With `saving`, the search resumes from its
/// checkpoint, and is saved.
pub fn explore_until(
    system: &mut dyn Explorable,
    budget: &Budget,
    saving: Option<Saving<'_>>,
    supervisor: &mut Supervisor<'_>,
) -> Exploration {
    let mut search = Search::default();
    let mut store = Parallel::new(system, budget, saving);
    let stopped = store.resume(&mut search).and_then(|()| search.run(&mut store, budget, supervisor)).err();
    if stopped.is_none() {
        store.save_if_long(&search);
    }
    store.graph.freeze();
    Exploration { graph: store.graph, stopped, statistics: search.statistics, omitted: Omitted::default() }
}

/// The states that a round expands, in ascending order.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Sources {
    /// The first states of the frontier.
    Frontier(Range<u32>),
    /// Partially expanded states.
    Again(Vec<u32>),
}

impl Sources {
    fn len(&self) -> usize {
        match self {
            Sources::Frontier(states) => states.len(),
            Sources::Again(states) => states.len(),
        }
    }

    fn get(&self, at: usize) -> u32 {
        match self {
            Sources::Frontier(states) => states.start + at as u32,
            Sources::Again(states) => states[at],
        }
    }
}

/// Has the graph of a search, and expands its states.
pub trait Store {
    /// Expands `sources`, as far as the allowance goes. Returns the statistics of this round, and why the search ends.
    fn expand(&mut self, search: &Search, sources: Sources, allowance: Allowance) -> (Statistics, Option<Stopped>);

    /// Returns the partially expanded states that lie on cycles, in ascending order, each with its number of transitions.
    fn partial_on_cycles(&mut self, search: &Search) -> Result<Vec<(u32, usize)>, Bound>;

    /// The number of bytes that this process may allocate at the next growth of its tables.
    fn growth(&self) -> usize {
        0
    }

    /// Saves a search that a limit ends, if the store supports checkpoints.
    fn save_at_limit(&self, _: &Search) {}
}

/// The progress is reported before each round that passes a multiple of this many expansions.
const REPORT_EVERY: usize = 64;

/// The planned size of a round, in multiples of [`Threads::grain`](semantics::threads::Threads::grain). Rounds grow with the
/// search: small ones need little memory, and in large ones threads rarely wait for each other.
const GRAINS: Range<usize> = 8..32;

/// The maximum number of states. Numbers have 32 bits, and a round needs provisional numbers too.
const MAX_STATES: usize = 15 << 28;

/// Everything that a search knows between two rounds, except the graph.
#[derive(Debug, Serialize, Deserialize)]
pub struct Search {
    /// The numbers of states and transitions so far.
    pub statistics: Statistics,
    /// The end of the level that is being expanded.
    level_end: usize,
    /// The search looks for cycles when this many states are expanded.
    cycles_after: usize,
    /// The partially expanded states that were found on cycles, and wait for their full expansion.
    on_cycles: VecDeque<u32>,
    /// Whether the search uses reductions.
    reduces: bool,
    /// The average number of transitions of a state in the latest round, at least 1.
    degree: usize,
    /// The progress that the supervisor saw last.
    reported: Option<Progress>,
    #[serde(skip)]
    estimate: ProgressEstimate,
}

impl Default for Search {
    fn default() -> Self {
        Search {
            statistics: Statistics { states: 1, ..Statistics::default() },
            level_end: 0,
            cycles_after: CYCLES_AFTER,
            on_cycles: VecDeque::new(),
            reduces: true,
            degree: 1,
            reported: None,
            estimate: ProgressEstimate::default(),
        }
    }
}

impl Search {
    /// Continues the search until all states are expanded.
    ///
    /// A resumed search first repeats its latest report, even if nothing is left to expand. The supervisor schedules
    /// other methods by the progress, and checkpoints do not contain what those have found.
    pub fn run(
        &mut self,
        store: &mut dyn Store,
        budget: &Budget,
        supervisor: &mut Supervisor<'_>,
    ) -> Result<(), Stopped> {
        if self.reported.is_some_and(|progress| supervisor(progress).is_break()) {
            return Err(Stopped::Dismissed);
        }
        loop {
            let expanded = self.statistics.expanded();
            if expanded < self.level_end || !self.on_cycles.is_empty() {
                self.round(store, budget, supervisor)?;
            } else if expanded >= self.cycles_after {
                self.cycles_after = AND_AGAIN * expanded;
                self.find_cycles(store)?;
            } else if expanded < self.statistics.states {
                self.level_end = self.statistics.states;
                self.estimate.begin_level(expanded, self.level_end);
            } else {
                self.find_cycles(store)?;
                if self.on_cycles.is_empty() {
                    return Ok(());
                }
            }
        }
    }

    fn find_cycles(&mut self, store: &mut dyn Store) -> Result<(), Stopped> {
        let partial = self.statistics.still_partial();
        if partial > 0 {
            let found = store.partial_on_cycles(self).map_err(|bound| Stopped::At { stop: bound.into(), state: 0 })?;
            self.reduces &= found.len() <= partial / 2;
            self.statistics.replaced += found.iter().map(|&(_, degree)| degree).sum::<usize>();
            self.on_cycles = found.into_iter().map(|(state, _)| state).collect();
        }
        Ok(())
    }

    fn round(
        &mut self,
        store: &mut dyn Store,
        budget: &Budget,
        supervisor: &mut Supervisor<'_>,
    ) -> Result<(), Stopped> {
        let Statistics { states, taken, expansions, .. } = self.statistics;
        let grain = budget.threads.grain();
        let planned = (taken / 64).clamp(GRAINS.start * grain, GRAINS.end * grain);
        let (first, count) = (self.statistics.expanded(), planned.div_ceil(self.degree));
        let is_again = !self.on_cycles.is_empty();
        let sources = if is_again {
            Sources::Again(self.on_cycles.iter().take(count).copied().collect())
        } else {
            Sources::Frontier(first as u32..self.level_end.min(first + count) as u32)
        };
        if (expansions.next_multiple_of(REPORT_EVERY) < expansions + sources.len() || self.degree >= grain)
            && let Err(stopped) = self.report(store, budget, sources.get(0), supervisor)
        {
            store.save_at_limit(self);
            return Err(stopped);
        }
        let allowance = Allowance {
            reduces: self.reduces && !is_again,
            pause: 2 * planned,
            transitions: budget.max_transitions.saturating_sub(self.statistics.transitions()),
            states: budget.max_states.min(MAX_STATES).saturating_sub(states),
        };
        let (mut round, stopped) = store.expand(self, sources, allowance);
        if is_again {
            round.again = round.expansions;
            self.on_cycles.drain(..round.again);
        }
        self.degree = round.taken.div_ceil(round.expansions.max(1)).max(1);
        self.statistics.add(&round);
        stopped.map_or(Ok(()), Err)
    }

    /// Checks the limits before a round that starts with `state`, and reports the progress.
    fn report(
        &mut self,
        store: &dyn Store,
        budget: &Budget,
        state: u32,
        supervisor: &mut Supervisor<'_>,
    ) -> Result<(), Stopped> {
        budget.check_growth(store.growth()).map_err(|bound| Stopped::At { stop: bound.into(), state })?;
        let Statistics { states, violates_exactly: violates_invariant, .. } = self.statistics;
        let (expanded, transitions) = (self.statistics.expanded(), self.statistics.transitions());
        let share = self.estimate.share(expanded);
        let progress = Progress { states, expanded, transitions, share, violates_invariant, is_slow: false };
        self.reported = Some(progress);
        match supervisor(progress) {
            ControlFlow::Continue(()) => Ok(()),
            ControlFlow::Break(()) => Err(Stopped::Dismissed),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::{Choice, Copies, Effect, Message, MessageKey, Output, OutputBounds, OutputSet, Stop};
    use crate::system::{Counted, Outcomes, Stored, System};

    /// Node 0 flips a bit forever, and node 1 sets a bit. The reduction claims that the choice of node 0 is always
    /// enough, which is wrong on cycles.
    struct Flipping;

    impl System for Flipping {
        fn width(&self) -> usize {
            2
        }

        fn nodes(&self) -> usize {
            2
        }

        fn initial(&mut self, state: &mut Vec<u32>) {
            state.extend([0, 0]);
        }

        fn enabled(&mut self, _: &[u32], choices: &mut Vec<Choice>) -> Result<(), Stop> {
            choices.clear();
            choices.extend([0, 1].map(|node| Choice { node, inbox: 0, rest: 0, incidents: 0 }));
            Ok(())
        }

        fn ample(&mut self, _: &[u32], choices: &mut Vec<Choice>) -> Result<Option<&'static str>, Stop> {
            choices.truncate(1);
            Ok(Some("persistent"))
        }

        fn step(&mut self, state: &[u32], choice: Choice, next: &mut Vec<u32>) -> Result<bool, Stop> {
            next.clear();
            next.extend(if choice.node == 0 { [1 - state[0], state[1]] } else { [state[0], 1] });
            Ok(false)
        }

        fn violated_invariants(&mut self, _: &[u32], _: Choice) -> Result<Vec<u32>, Stop> {
            Ok(Vec::new())
        }
    }

    impl Outcomes for Flipping {
        fn effect(&mut self, _: &[u32], _: Choice, _: &mut Effect) -> Result<(), Stop> {
            Ok(())
        }

        fn outputs(&mut self, _: &[u32], _: Choice) -> Result<OutputSet, Stop> {
            Ok(0)
        }

        fn members(&mut self, _: u32, _: OutputSet, outputs: &mut Vec<Output>) {
            outputs.clear();
        }

        fn output_bounds(&mut self, _: u32, sets: &[OutputSet]) -> OutputBounds {
            OutputBounds { intersection: sets[0], union: sets[0] }
        }

        fn output_node(&self, _: Output) -> u32 {
            0
        }
    }

    impl Counted for Flipping {
        fn in_flight(&mut self, _: &[u32], messages: &mut Vec<(Message, Copies)>) {
            messages.clear();
        }

        fn at_rest(&self, _: &[u32]) -> bool {
            true
        }

        fn saturated(&self, _: &[u32]) -> bool {
            false
        }

        fn grew(&self, _: &[u32], _: &[u32]) -> bool {
            false
        }

        fn pumped(&self, _: &[u32], _: &[u32]) -> Option<Vec<MessageKey>> {
            None
        }
    }

    impl Stored for Flipping {
        fn release_caches(&mut self) {}

        fn growth(&self) -> usize {
            0
        }
    }

    impl Explorable for Flipping {}

    #[test]
    fn a_search_that_resumes_after_its_end_repeats_its_last_report() {
        let budget = Budget::default();
        let mut system = Flipping;
        let mut store = Parallel::new(&mut system, &budget, None);
        let mut last_report = |search: &mut Search| {
            let mut states = None;
            let mut supervisor = |progress: Progress| {
                states = Some(progress.states);
                ControlFlow::Continue(())
            };
            search.run(&mut store, &budget, &mut supervisor).expect("a complete search");
            states.expect("a report")
        };
        let mut search = Search::default();
        let before = last_report(&mut search);
        let mut buffer = [0; 256];
        let saved = postcard::to_slice(&search, &mut buffer).expect("enough room");
        let mut resumed = postcard::from_bytes(saved).expect("a search");
        assert_eq!(last_report(&mut resumed), before);
    }

    #[test]
    fn states_in_part_on_loops_are_expanded_in_full() {
        let found = explore(&mut Flipping, &Budget::default(), &mut |_| ());
        assert!(found.stopped.is_none());
        let statistics = found.statistics;
        assert_eq!((statistics.states, statistics.still_partial(), statistics.transitions()), (4, 0, 8));
        assert!(statistics.again > 0 && !(0..4).any(|state| found.graph.is_partial(state)));
    }
}
