//! The definition of the search: one transition after another, on one thread. Tests compare all
//! other searches with it.
//!
//! The search is breadth-first, because that finds the shortest schedules, which are the easiest to
//! read. It numbers states in the order of discovery.
//!
//! **Pumping.** While copies are counted exactly, a message that is sent again and again would make
//! the system infinite. When the count of a message grows
//! ([`Counted::grew`](crate::system::Counted::grew)), the search looks for a self-covering loop on
//! the path to the new state (Karp and Miller). It stops at the first such loop, and reports the
//! messages that the loop pumps. The caller can then count these messages up to a cap.

use super::label::Label;
use super::{Exploration, Graph, Progress, Slot, Statistics, Stopped};
use crate::checkpoint::{Reader, Writer};
use crate::system::{Explorable, Stop};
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
    graph: Graph,
    statistics: Statistics,
    stopped: Option<Stopped>,
    slot: Option<Slot>,
}

impl ReferenceSearch {
    /// Prepares a search. With a slot, it resumes from its checkpoint, and is saved.
    pub fn new(system: &mut dyn Explorable, budget: Budget, slot: Option<Slot>) -> Self {
        let mut initial = Vec::new();
        system.initial(&mut initial);
        let statistics = Statistics { states: 1, ..Statistics::default() };
        let mut search = ReferenceSearch {
            budget,
            graph: Graph::new(&initial),
            statistics,
            stopped: None,
            slot: None,
        };
        if slot.as_ref().is_none_or(|slot| slot.resume(|from| search.restore(system, from))) {
            search.slot = slot;
        } else {
            search.stopped = Some(Stopped::At { stop: Bound::Interrupt.into(), state: 0 });
        }
        search
    }

    /// Returns the size of the search so far.
    pub fn progress(&self) -> Progress {
        let Statistics { states, expanded, transitions, violates_exactly, .. } = self.statistics;
        Progress { states, expanded, transitions, violates_invariant: violates_exactly }
    }

    fn can_go_on(&self) -> bool {
        self.stopped.is_none() && self.statistics.expanded < self.statistics.states
    }

    /// Expands the next state. Returns `false` if the search has ended instead.
    pub fn step(&mut self, system: &mut dyn Explorable) -> bool {
        if !self.can_go_on() {
            return false;
        }
        self.stopped = self.expand(system, self.statistics.expanded as u32).err();
        if let Some(slot) =
            self.slot.as_ref().filter(|slot| self.stopped.is_none() && slot.is_due())
        {
            slot.save(|to| self.save(system, to));
        }
        self.stopped.is_none()
    }

    /// Returns the result. A search that could go on counts as dismissed.
    pub fn finish(self, system: &dyn Explorable) -> Exploration {
        let bound = if let Some(Stopped::At { stop: Stop::Bound(bound), .. }) = self.stopped {
            Some(bound)
        } else {
            None
        };
        if let Some(slot) = self.slot.as_ref().filter(|slot| slot.keeps_ended(bound)) {
            slot.save(|to| self.save(system, to));
        }
        let stopped = if self.can_go_on() { Some(Stopped::Dismissed) } else { self.stopped };
        Exploration { graph: self.graph, stopped, statistics: self.statistics }
    }

    fn expand(&mut self, system: &mut dyn Explorable, state: u32) -> Result<(), Stopped> {
        let stop = |stop: Stop| Stopped::At { stop, state };
        let words = self.graph.states.get(state).to_vec();
        let mut choices = Vec::new();
        let [mut targets, mut next] = [const { Vec::new() }; 2];
        let mut violates_invariant = false;
        system.enabled(&words, &mut choices).map_err(stop)?;
        for &choice in &choices {
            if targets.len().is_multiple_of(CHECK_EVERY) {
                self.budget
                    .check_growth(self.graph.growth() + system.growth())
                    .map_err(|bound| stop(bound.into()))?;
            }
            violates_invariant |= system.step(&words, choice, &mut next).map_err(stop)?;
            if self.statistics.transitions + targets.len() >= self.budget.max_transitions {
                return Err(stop(Bound::Transitions.into()));
            }
            targets.push(
                self.graph
                    .states
                    .find(&next)
                    .map_or_else(|| self.discover(system, state, &next), Ok)?,
            );
        }
        let loops = targets.iter().map(|&target| target == state);
        let label = Label::new(system, &words, &choices, loops, violates_invariant);
        self.statistics.expanded += 1;
        self.statistics.transitions += targets.len();
        self.statistics.violates_invariant |= violates_invariant;
        self.statistics.violates_exactly |= violates_invariant && !system.saturated(&words);
        self.graph.expand(&targets, label);
        Ok(())
    }

    fn discover(
        &mut self,
        system: &mut dyn Explorable,
        parent: u32,
        next: &[u32],
    ) -> Result<u32, Stopped> {
        if self.statistics.states >= self.budget.max_states {
            return Err(Stopped::At { stop: Bound::States.into(), state: parent });
        }
        if system.grew(self.graph.states.get(parent), next) {
            let pumped = |earlier| system.pumped(self.graph.states.get(earlier), next);
            if let Some(messages) = self.graph.ancestors(parent).find_map(pumped) {
                return Err(Stopped::Pumped(messages));
            }
        }
        self.statistics.states += 1;
        Ok(self.graph.discover(next, parent))
    }

    fn save(&self, system: &dyn Explorable, to: &mut Writer) -> io::Result<()> {
        to.put(&self.graph)?;
        to.put(&self.statistics)?;
        system.save(to)
    }

    fn restore(&mut self, system: &mut dyn Explorable, from: &mut Reader) -> io::Result<()> {
        let graph = from.get()?;
        let statistics = from.get()?;
        system.restore(from)?;
        self.graph = graph;
        self.statistics = statistics;
        Ok(())
    }
}
