//! The definition of the search: one transition after another, on one thread. Tests compare all other searches with it.
//!
//! The search is breadth-first, because that finds the shortest schedules, which are the easiest to read. It numbers
//! states in the order of discovery. A *level* contains the states at one distance from the initial state.
//!
//! **Pumping.** While copies are counted exactly, a message that is sent again and again would make the system
//! infinite. When the count of a message grows ([`Counted::grew`](crate::system::Counted::grew)), the search looks for a self-covering loop on the
//! path to the new state (Karp and Miller). It stops at the first such loop, and reports the messages that the loop
//! pumps. The caller can then count these messages up to a cap.
//!
//! **Reductions.** If the system names a subset of the choices that is enough ([`System::ample`](crate::system::System::ample)), the search takes
//! only these choices. The state is then *partially expanded*. That is sound only for states that no run passes
//! infinitely often. So the search finds the partially expanded states on cycles, expands them in full, and repeats
//! this until there are none. Then every state on a cycle of the graph is fully expanded.
//!
//! This cycle proviso is stronger than the usual one, which requires one fully expanded state on each cycle. The
//! usual proviso preserves runs except for idle steps, but output facts must hold in idle steps too to become
//! permanently true. If more than half of the partially expanded states lie on cycles, the search stops using
//! reductions.

use super::components::components;
use super::label::Label;
use super::part::Expansion;
use super::{Exploration, Graph, Omitted, Statistics, Stopped};
use crate::system::{Explorable, Stop};
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};
use semantics::threads::Threads;

/// The search looks for cycles at the end of the level in which it has expanded this many states. It looks again
/// whenever it has expanded [`AND_AGAIN`] times as many, and when all states are expanded.
pub(super) const CYCLES_AFTER: usize = 1 << 11;
pub(super) const AND_AGAIN: usize = 4;

/// Explores `system`. Of `budget`, only the limits on states and transitions apply.
pub fn explore(system: &mut dyn Explorable, budget: &Budget) -> Exploration {
    let mut initial = Vec::new();
    system.initial(&mut initial);
    let graph = Graph::new(&initial, Threads::single());
    let statistics = Statistics { states: 1, ..Statistics::default() };
    let mut search =
        ReferenceSearch { system, budget, graph, numbers: FxHashMap::from_iter([(initial, 0)]), statistics };
    let stopped = search.run().err();
    Exploration { graph: search.graph, stopped, statistics: search.statistics, omitted: Omitted::default() }
}

struct ReferenceSearch<'a> {
    system: &'a mut dyn Explorable,
    budget: &'a Budget,
    graph: Graph,
    numbers: FxHashMap<Vec<u32>, u32>,
    statistics: Statistics,
}

impl ReferenceSearch<'_> {
    fn run(&mut self) -> Result<(), Stopped> {
        let (mut reduces, mut cycles_after) = (true, CYCLES_AFTER);
        loop {
            let level = self.graph.expanded() as u32..self.numbers.len() as u32;
            level.clone().try_for_each(|state| self.expand(state, reduces))?;
            if !level.is_empty() {
                if self.graph.expanded() < cycles_after {
                    continue;
                }
                cycles_after = AND_AGAIN * self.graph.expanded();
            }
            let on_cycles = self.partial_on_cycles();
            if level.is_empty() && on_cycles.is_empty() {
                return Ok(());
            }
            reduces &= on_cycles.len() <= self.statistics.still_partial() / 2;
            self.statistics.replaced +=
                on_cycles.iter().map(|&state| self.graph.successors(state).len()).sum::<usize>();
            for state in on_cycles {
                self.expand(state, false)?;
                self.statistics.again += 1;
            }
        }
    }

    fn partial_on_cycles(&self) -> Vec<u32> {
        let (graph, mut found) = (&self.graph, Vec::new());
        let note = |members: &[u32]| {
            if members.len() > 1 || graph.successors(members[0]).contains(&members[0]) {
                found.extend(members.iter().filter(|&&state| graph.is_partial(state)));
            }
        };
        let all = 0..graph.expanded() as u32;
        components(all.len(), all, |state| graph.successors(state), |state| graph.is_expanded(state), note);
        found.sort_unstable();
        found
    }

    fn expand(&mut self, state: u32, reduces: bool) -> Result<(), Stopped> {
        let stop = |stop: Stop| Stopped::At { stop, state };
        let words = self.graph.states.get(state).to_vec();
        let (mut choices, mut targets, mut violates_invariant) = (Vec::new(), Vec::new(), false);
        let mut expansion = Expansion::default();
        self.system.enabled(&words, &mut choices).map_err(stop)?;
        if reduces {
            expansion.reduction = self.system.ample(&words, &mut choices).map_err(stop)?.map(Statistics::index_of);
        }
        for &choice in &choices {
            let mut next = Vec::new();
            violates_invariant |= self.system.step(&words, choice, &mut next).map_err(stop)?;
            if self.statistics.transitions() + targets.len() >= self.budget.max_transitions {
                return Err(stop(Bound::Transitions.into()));
            }
            if next != words && self.system.represent(&words, choice, &mut next) {
                expansion.mapped += 1;
            }
            if !self.numbers.contains_key(&next) {
                self.discover(state, &next)?;
            }
            targets.push(self.numbers[&next]);
        }
        let loops = targets.iter().map(|&target| target == state);
        expansion.label =
            Label::new(self.system, &words, &choices, loops, expansion.reduction.is_some(), violates_invariant);
        expansion.transitions = 0..targets.len() as u32;
        self.statistics.count(&expansion);
        self.graph.expand(state, targets.into_iter(), expansion.label);
        Ok(())
    }

    fn discover(&mut self, parent: u32, next: &[u32]) -> Result<(), Stopped> {
        if self.numbers.len() >= self.budget.max_states {
            return Err(Stopped::At { stop: Bound::States.into(), state: parent });
        }
        if self.system.grew(self.graph.states.get(parent), next) {
            let pumped = |earlier| self.system.pumped(self.graph.states.get(earlier), next);
            if let Some(messages) = self.graph.ancestors(parent).find_map(pumped) {
                return Err(Stopped::Pumped(messages));
            }
            self.statistics.grew = true;
        }
        self.numbers.insert(next.to_vec(), self.numbers.len() as u32);
        self.graph.states.push(next);
        self.graph.discover(parent);
        self.statistics.states += 1;
        Ok(())
    }
}
