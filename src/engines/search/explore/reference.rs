//! The reference search, which takes one transition after another, on one thread. Tests compare all
//! other searches with it.
//!
//! The search is breadth-first, because that finds the shortest schedules, which are the easiest to
//! read. It numbers states in the order of discovery.
//!
//! **Pumping.** While copies are counted exactly, a message that is sent again and again would make
//! the system infinite. When the count of a message grows
//! ([`CountsMessages::grew`](crate::system::CountsMessages::grew)), the search looks for an
//! ancestor of the new state with the same local states and fewer messages. The path between them
//! is a *self-covering* loop (Karp and Miller, *Parallel program schemata*, 1969,
//! <https://doi.org/10.1016/S0022-0000(69)80011-5>). The search stops at the first such loop, and
//! reports the messages that it *pumps*, so that the caller can count them only up to a cap.
//!
//! For example, if node `a` sends `ping` to node `b` at every step without changing its own state,
//! each step of `a` is such a loop, and pumps `ping`.

use super::label::StateLabel;
use super::{
    CheckpointSlot, Exploration, ExplorationStatistics, ExplorationStop, SearchProgress, StateGraph,
};
use crate::checkpoint::{CheckpointReader, CheckpointWriter};
use crate::system::{Explorable, TransitionError};
use semantics::budget::{Bound, Budget};
use std::io;

/// The limits on time and memory are checked after this many transitions of one state.
const CHECK_EVERY: usize = 1 << 8;

/// Explores `system` breadth first within `budget`.
pub fn explore(system: &mut dyn Explorable, budget: &Budget) -> Exploration {
    let mut search = ReferenceSearch::new(system, budget.clone(), None);
    while search.step(system) {}
    search.finish(system)
}

/// A search that can pause between two states. Each method must get the same system.
#[derive(Debug)]
pub struct ReferenceSearch {
    budget: Budget,
    graph: StateGraph,
    statistics: ExplorationStatistics,
    stopped: Option<ExplorationStop>,
    slot: Option<CheckpointSlot>,
}

impl ReferenceSearch {
    /// Prepares a search. Given a slot, which is its place in a checkpoint file, it resumes from
    /// the checkpoint there, if any, and saves new ones. If the checkpoint cannot be read, the
    /// search ends as if it had been interrupted.
    pub fn new(system: &mut dyn Explorable, budget: Budget, slot: Option<CheckpointSlot>) -> Self {
        let mut initial = Vec::new();
        system.initial(&mut initial);
        let statistics = ExplorationStatistics { states: 1, ..ExplorationStatistics::default() };
        let mut search = ReferenceSearch {
            budget,
            graph: StateGraph::new(&initial),
            statistics,
            stopped: None,
            slot: None,
        };

        if let Some(slot) = slot {
            let is_intact = slot.resume(|reader| search.restore(system, reader));
            if is_intact {
                search.slot = Some(slot);
            } else {
                search.stopped =
                    Some(ExplorationStop::At { stop: Bound::Interrupt.into(), state: 0 });
            }
        }
        search
    }

    /// Returns the size of the search so far.
    pub fn progress(&self) -> SearchProgress {
        let ExplorationStatistics { states, expanded, transitions, .. } = self.statistics;
        let violates_invariant = self.statistics.violates_with_exact_counts;
        SearchProgress { states, expanded, transitions, violates_invariant }
    }

    /// Returns the statistics so far.
    pub fn statistics(&self) -> ExplorationStatistics {
        self.statistics
    }

    fn can_continue(&self) -> bool {
        self.stopped.is_none() && self.statistics.expanded < self.statistics.states
    }

    /// Expands the next state. Returns `false` if the search has ended instead.
    pub fn step(&mut self, system: &mut dyn Explorable) -> bool {
        if !self.can_continue() {
            return false;
        }

        let state = self.statistics.expanded as u32;
        if let Err(reason) = self.expand(system, state) {
            self.stopped = Some(reason);
            return false;
        }

        if let Some(slot) = &self.slot
            && slot.is_due()
        {
            slot.save(|writer| self.save(system, writer));
        }
        true
    }

    /// Returns the result. A search that could go on counts as dismissed.
    pub fn finish(self, system: &dyn Explorable) -> Exploration {
        let bound = match self.stopped {
            Some(ExplorationStop::At { stop: TransitionError::Bound(bound), .. }) => Some(bound),
            _ => None,
        };
        if let Some(slot) = &self.slot {
            let should_save = slot.should_save_at_end(bound);
            if should_save {
                slot.save(|writer| self.save(system, writer));
            }
        }

        let stopped =
            if self.can_continue() { Some(ExplorationStop::Dismissed) } else { self.stopped };
        tracing::debug!(states = self.statistics.states, ?stopped, "the reference search ended");
        Exploration { graph: self.graph, stopped, statistics: self.statistics }
    }

    /// Adds the transitions of `state` to the graph. After an error, the state remains unexpanded.
    fn expand(&mut self, system: &mut dyn Explorable, state: u32) -> Result<(), ExplorationStop> {
        let stop_here = |stop: TransitionError| ExplorationStop::At { stop, state };
        let words = self.graph.states.get(state).to_vec();
        let mut choices = Vec::new();
        system.enabled(&words, &mut choices).map_err(stop_here)?;

        let mut targets = Vec::new();
        let mut next = Vec::new();
        let mut violates_invariant = false;
        for &choice in &choices {
            if targets.len().is_multiple_of(CHECK_EVERY) {
                let growth = self.graph.growth() + system.growth();
                self.budget.check_growth(growth).map_err(|bound| stop_here(bound.into()))?;
            }

            let step_violates = system.step(&words, choice, &mut next).map_err(stop_here)?;
            violates_invariant |= step_violates;
            if self.statistics.transitions + targets.len() >= self.budget.max_transitions {
                return Err(stop_here(Bound::Transitions.into()));
            }

            let target = match self.graph.states.find(&next) {
                Some(known) => known,
                None => self.discover(system, state, &next)?,
            };
            targets.push(target);
        }

        let is_self_loop = targets.iter().map(|&target| target == state);
        let label = StateLabel::new(system, &words, &choices, is_self_loop, violates_invariant);
        self.graph.expand(&targets, label);

        self.statistics.expanded += 1;
        self.statistics.transitions += targets.len();
        if violates_invariant {
            self.statistics.violates_invariant = true;
            if !system.saturated(&words) {
                self.statistics.violates_with_exact_counts = true;
            }
        }
        Ok(())
    }

    /// Adds the new state `next` and returns its number, unless the limit on states is reached or
    /// the state closes a self-covering loop.
    fn discover(
        &mut self,
        system: &mut dyn Explorable,
        parent: u32,
        next: &[u32],
    ) -> Result<u32, ExplorationStop> {
        if self.statistics.states >= self.budget.max_states {
            return Err(ExplorationStop::At { stop: Bound::States.into(), state: parent });
        }

        if system.grew(self.graph.states.get(parent), next) {
            let pumped = |earlier| system.pumped(self.graph.states.get(earlier), next);
            if let Some(messages) = self.graph.ancestors(parent).find_map(pumped) {
                return Err(ExplorationStop::Pumped(messages));
            }
        }

        self.statistics.states += 1;
        Ok(self.graph.discover(next, parent))
    }

    fn save(&self, system: &dyn Explorable, writer: &mut CheckpointWriter) -> io::Result<()> {
        writer.put(&self.graph)?;
        writer.put(&self.statistics)?;
        system.save(writer)
    }

    fn restore(
        &mut self,
        system: &mut dyn Explorable,
        reader: &mut CheckpointReader,
    ) -> io::Result<()> {
        let graph = reader.get()?;
        let statistics = reader.get()?;
        system.restore(reader)?;
        self.graph = graph;
        self.statistics = statistics;
        Ok(())
    }
}
