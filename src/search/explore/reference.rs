//! The definition of the search: one transition after another, on one thread. Tests compare all other searches with it.
//!
//! The search is breadth-first, because that finds the shortest schedules, which are the easiest to read. It numbers
//! states in the order of discovery.
//!
//! **Pumping.** While copies are counted exactly, a message that is sent again and again would make the system
//! infinite. When the count of a message grows ([`Counted::grew`](crate::system::Counted::grew)), the search looks for a self-covering loop on the
//! path to the new state (Karp and Miller). It stops at the first such loop, and reports the messages that the loop
//! pumps. The caller can then count these messages up to a cap.

use super::label::Label;
use super::{Exploration, Graph, Progress, Saving, Statistics, Stopped, Supervisor};
use crate::checkpoint::{Checkpoints, Reader, Writer};
use crate::system::{Explorable, Stop};
use semantics::budget::{Bound, Budget};
use std::io;
use std::ops::ControlFlow;

/// The limits on time and memory are checked after this many transitions of one state.
const CHECK_EVERY: usize = 1 << 8;

/// Explores `system` breadth first within `budget`.
pub fn explore(system: &mut dyn Explorable, budget: &Budget) -> Exploration {
    explore_until(system, budget, None, &mut |_| ControlFlow::Continue(()))
}

/// Like [`explore`], but `supervisor` can end the search between two states. With `saving`, the search resumes from its
/// checkpoint, and is saved.
pub fn explore_until(
    system: &mut dyn Explorable,
    budget: &Budget,
    saving: Option<Saving<'_>>,
    supervisor: &mut Supervisor<'_>,
) -> Exploration {
    let mut initial = Vec::new();
    system.initial(&mut initial);
    let statistics = Statistics { states: 1, ..Statistics::default() };
    let mut search = Reference { system, budget, graph: Graph::new(&initial), statistics };
    let slot = saving.map(Saving::begin);
    let save_if =
        |search: &Reference<'_>, is_wanted| slot.iter().for_each(|slot| slot.save_if(is_wanted, |to| search.save(to)));
    let mut stopped = Some(Stopped::At { stop: Bound::Interrupt.into(), state: 0 });
    if slot.is_none_or(|slot| slot.resume(|from| search.restore(from))) {
        stopped = search.run(supervisor, &|search| save_if(search, Checkpoints::is_due)).err();
        let is_cut = matches!(stopped, Some(Stopped::At { stop: Stop::Bound(_), .. }));
        save_if(&search, if is_cut { |_| true } else { Checkpoints::is_worth_keeping });
    }
    Exploration { graph: search.graph, stopped, statistics: search.statistics }
}

struct Reference<'a> {
    system: &'a mut dyn Explorable,
    budget: &'a Budget,
    graph: Graph,
    statistics: Statistics,
}

impl Reference<'_> {
    fn run(&mut self, supervisor: &mut Supervisor<'_>, after_state: &dyn Fn(&Reference<'_>)) -> Result<(), Stopped> {
        loop {
            let Statistics { states, expanded, transitions, violates_exactly, .. } = self.statistics;
            // A complete search reports too, because other methods must catch up if it comes from a checkpoint.
            let flow = supervisor(Progress { states, expanded, transitions, violates_invariant: violates_exactly });
            if expanded == states {
                return Ok(());
            } else if flow.is_break() {
                return Err(Stopped::Dismissed);
            }
            self.expand(expanded as u32)?;
            after_state(self);
        }
    }

    fn expand(&mut self, state: u32) -> Result<(), Stopped> {
        let stop = |stop: Stop| Stopped::At { stop, state };
        let words = self.graph.states.get(state).to_vec();
        let mut choices = Vec::new();
        let [mut targets, mut next] = [const { Vec::new() }; 2];
        let mut violates_invariant = false;
        self.system.enabled(&words, &mut choices).map_err(stop)?;
        for &choice in &choices {
            if targets.len().is_multiple_of(CHECK_EVERY) {
                self.budget
                    .check_growth(self.graph.growth() + self.system.growth())
                    .map_err(|bound| stop(bound.into()))?;
            }
            violates_invariant |= self.system.step(&words, choice, &mut next).map_err(stop)?;
            if self.statistics.transitions + targets.len() >= self.budget.max_transitions {
                return Err(stop(Bound::Transitions.into()));
            }
            targets.push(self.graph.states.find(&next).map_or_else(|| self.discover(state, &next), Ok)?);
        }
        let loops = targets.iter().map(|&target| target == state);
        let label = Label::new(self.system, &words, &choices, loops, violates_invariant);
        self.statistics.expanded += 1;
        self.statistics.transitions += targets.len();
        self.statistics.violates_invariant |= violates_invariant;
        self.statistics.violates_exactly |= violates_invariant && !self.system.saturated(&words);
        self.graph.expand(&targets, label);
        Ok(())
    }

    fn discover(&mut self, parent: u32, next: &[u32]) -> Result<u32, Stopped> {
        if self.statistics.states >= self.budget.max_states {
            return Err(Stopped::At { stop: Bound::States.into(), state: parent });
        }
        if self.system.grew(self.graph.states.get(parent), next) {
            let pumped = |earlier| self.system.pumped(self.graph.states.get(earlier), next);
            if let Some(messages) = self.graph.ancestors(parent).find_map(pumped) {
                return Err(Stopped::Pumped(messages));
            }
        }
        self.statistics.states += 1;
        Ok(self.graph.discover(next, parent))
    }

    fn save(&self, to: &mut Writer) -> io::Result<()> {
        to.put(&self.graph)?;
        to.put(&self.statistics)?;
        self.system.save(to)
    }

    fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        let graph = from.get()?;
        let statistics = from.get()?;
        self.system.restore(from)?;
        self.graph = graph;
        self.statistics = statistics;
        Ok(())
    }
}
