//! Best-first search with partial expansion, directed by a [`Guide`].
//!
//! The cheapest state is expanded first. Because a state may have too many steps to list at once,
//! the guide lists them in *stages*, and after each stage the state returns to the queue at a
//! higher cost. Costs only affect the order: if no goal is found, all stages of all states were
//! expanded.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hash::Hash;

/// The budget is checked and progress is reported once in this many expansions.
const CHECK_INTERVAL: usize = 256;

/// States are numbered in the order in which they are found.
pub(crate) type StateNumber = u32;

pub(crate) const INITIAL_STATE: StateNumber = 0;

/// Whether a state has further stages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Expanded {
    Partly,
    Fully,
}

/// Generates the successors of states, and assigns their costs.
pub(crate) trait Guide: Sized {
    /// A state. Equal states are expanded once.
    type State: Hash + Eq;
    /// What leads from one state to another.
    type Step;
    /// What is added to the cost of a state after each of its stages.
    const STAGE_COST: u32;

    /// Returns whether the search ends in this state.
    fn is_goal(&self, state: &Self::State) -> bool;

    /// Adds the successors that belong to one stage of a state, counting stages from 0.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    fn expand(
        &mut self,
        frontier: &mut Frontier<Self>,
        state: StateNumber,
        stage: u32,
    ) -> Result<Expanded, Bound>;
}

/// All states found so far, with a queue of those that are not fully expanded.
#[derive(Debug)]
pub(crate) struct Frontier<G: Guide> {
    states: IndexSet<G::State, FxBuildHasher>,
    /// How each state was first reached, starting with state 1.
    edges: Vec<Edge<G::Step>>,
    queue: BinaryHeap<Queued>,
}

#[derive(Debug)]
struct Edge<Step> {
    parent: StateNumber,
    step: Step,
}

/// The next stage of a state. The heap yields the lowest cost first, and then the newest state.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Queued {
    cost: Reverse<u32>,
    state: StateNumber,
    stage: u32,
}

impl<G: Guide> Frontier<G> {
    /// Creates a frontier with the initial state, which has this cost.
    pub(crate) fn new(initial: G::State, cost: u32) -> Self {
        Frontier {
            states: IndexSet::from_iter([initial]),
            edges: Vec::new(),
            queue: [Queued { cost: Reverse(cost), state: INITIAL_STATE, stage: 0 }].into(),
        }
    }

    /// Adds the state to which a step leads from `parent`. Returns its number if it is new.
    pub(crate) fn add(
        &mut self,
        parent: StateNumber,
        step: G::Step,
        state: G::State,
        cost: u32,
    ) -> Option<StateNumber> {
        let (index, is_new) = self.states.insert_full(state);
        if !is_new {
            return None;
        }
        let number = index as StateNumber;
        self.edges.push(Edge { parent, step });
        self.queue.push(Queued { cost: Reverse(cost), state: number, stage: 0 });
        Some(number)
    }

    /// Iterates over all states in the order of their numbers.
    pub(crate) fn states(&self) -> impl ExactSizeIterator<Item = &G::State> {
        self.states.iter()
    }

    pub(crate) fn state(&self, number: StateNumber) -> &G::State {
        &self.states[number as usize]
    }

    /// Iterates over the steps that led to a state, from the last one to the first one.
    pub(crate) fn steps_back(&self, state: StateNumber) -> impl Iterator<Item = &G::Step> {
        std::iter::successors(self.edge_to(state), |edge| self.edge_to(edge.parent))
            .map(|edge| &edge.step)
    }

    fn edge_to(&self, state: StateNumber) -> Option<&Edge<G::Step>> {
        if state == INITIAL_STATE { None } else { self.edges.get(state as usize - 1) }
    }

    /// Searches for a goal, and reports the progress. Returns the number of the goal, or `None` if
    /// none can be reached.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub(crate) fn search(
        &mut self,
        guide: &mut G,
        budget: &Budget,
        report_progress: &mut dyn FnMut(SearchProgress),
    ) -> Result<Option<StateNumber>, Bound> {
        let mut expansions = 0usize;
        while let Some(Queued { cost: Reverse(cost), state, stage }) = self.queue.pop() {
            if guide.is_goal(self.state(state)) {
                return Ok(Some(state));
            }

            let states = self.states.len();
            if states > budget.max_states {
                return Err(Bound::States);
            }
            expansions += 1;
            if expansions.is_multiple_of(CHECK_INTERVAL) {
                budget.check_growth(self.imminent_growth())?;
                let expanded = states - self.queue.len();
                report_progress(SearchProgress { states, expanded, ..SearchProgress::default() });
            }

            if guide.expand(self, state, stage)? == Expanded::Partly {
                let cost = Reverse(cost.saturating_add(G::STAGE_COST));
                self.queue.push(Queued { cost, state, stage: stage + 1 });
            }
        }
        Ok(None)
    }

    /// Estimates the bytes that will soon be allocated because the tables double in size.
    fn imminent_growth(&self) -> usize {
        let states = self.states.len();
        let is_nearly_full = states > self.states.capacity() / 8 * 7;
        if is_nearly_full { 2 * states * size_of::<(G::State, G::Step)>() } else { 0 }
    }
}
