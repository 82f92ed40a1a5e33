//! A best-first search for a goal, which a [`Guide`] directs.
//!
//! The cheapest state is expanded first. A state may have too many steps to list them all, so the
//! guide lists them in stages, and each stage costs more than the one before it. If no goal is
//! found, all stages of all states were expanded.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hash::Hash;

/// Lists and rates the steps of a best-first search.
pub trait Guide: Sized {
    /// A state. Equal states are expanded once.
    type State: Hash + Eq;
    /// What leads from one state to another.
    type Step;
    /// How much a stage of a state costs more than the stage before it.
    const STAGE_COST: u32;

    /// Returns whether the search ends in this state.
    fn is_goal(&self, state: &Self::State) -> bool;

    /// Takes the steps of one stage from the state with this number, and adds the states after
    /// them. Returns whether a later stage has more steps.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    fn expand(
        &mut self,
        frontier: &mut Frontier<Self>,
        state: u32,
        stage: u32,
    ) -> Result<bool, Bound>;
}

/// The states of a best-first search, numbered in the order in which they were found.
#[derive(Debug)]
pub struct Frontier<G: Guide> {
    states: IndexSet<G::State, FxBuildHasher>,
    /// For each state but the first one, the state and the step by which it was found.
    arrivals: Vec<(u32, G::Step)>,
    /// Costs, states and stages. Among equal costs, the latest state comes first.
    queue: BinaryHeap<(Reverse<u32>, u32, u32)>,
}

impl<G: Guide> Frontier<G> {
    /// Creates a frontier with the initial state, which has this cost.
    pub fn new(initial: G::State, cost: u32) -> Self {
        Frontier {
            states: IndexSet::from_iter([initial]),
            arrivals: Vec::new(),
            queue: [(Reverse(cost), 0, 0)].into(),
        }
    }

    /// Adds the state to which a step leads from the state `from`. Returns its number if it is new.
    pub fn add(&mut self, from: u32, step: G::Step, state: G::State, cost: u32) -> Option<u32> {
        let (number, is_new) = self.states.insert_full(state);
        is_new.then(|| {
            self.arrivals.push((from, step));
            self.queue.push((Reverse(cost), number as u32, 0));
            number as u32
        })
    }

    /// Iterates over all states in the order of their numbers.
    pub fn states(&self) -> impl ExactSizeIterator<Item = &G::State> {
        self.states.iter()
    }

    /// Returns the state with this number.
    pub fn state(&self, number: u32) -> &G::State {
        &self.states[number as usize]
    }

    /// Iterates over the steps that led to a state, from the last one to the first one.
    pub fn steps_back(&self, state: u32) -> impl Iterator<Item = &G::Step> {
        let arrival = |state: u32| self.arrivals.get(state.checked_sub(1)? as usize);
        std::iter::successors(arrival(state), move |(from, _)| arrival(*from)).map(|(_, step)| step)
    }

    /// Searches for a goal, and reports the progress. Returns the number of the goal, or `None` if
    /// none can be reached.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub fn search(
        &mut self,
        guide: &mut G,
        budget: &Budget,
        update: &mut dyn FnMut(Progress),
    ) -> Result<Option<u32>, Bound> {
        let mut expanded = 0usize;
        while let Some((Reverse(cost), state, stage)) = self.queue.pop() {
            if guide.is_goal(self.state(state)) {
                return Ok(Some(state));
            }
            let states = self.states.len();
            if states > budget.max_states {
                return Err(Bound::States);
            }
            expanded += 1;
            if expanded.is_multiple_of(256) {
                let is_full = states > self.states.capacity() / 8 * 7;
                budget.check_growth(if is_full {
                    2 * states * size_of::<(G::State, G::Step)>()
                } else {
                    0
                })?;
                update(Progress {
                    states,
                    expanded: states - self.queue.len(),
                    ..Progress::default()
                });
            }
            if guide.expand(self, state, stage)? {
                self.queue.push((Reverse(cost.saturating_add(G::STAGE_COST)), state, stage + 1));
            }
        }
        Ok(None)
    }
}
