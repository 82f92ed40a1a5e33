//! The explored part of a transition system, stored as compressed rows.
//!
//! States are numbered in the order of discovery. The search is breadth-first, so this is also the order of their
//! distance from the initial state. The transitions of a state are stored in the order of its choices, so each
//! transition stores only its target. To find out who took the step and what was delivered, [`Graph::choices`] lists
//! the choices again. A state is *partially expanded* if a reduction left out some of its choices
//! ([`System::ample`](crate::system::System::ample)).
//!
//! All data is stored in chunks of [`CHUNK`] states, which never move. A search can therefore use almost all of its
//! memory. A single array that doubles when it is full would briefly need three times its size.

use super::components::on_cycles;
use super::label::Label;
use super::part::Part;
use crate::checkpoint::{Reader, Writer, misfit};
use crate::system::{Choice, Explorable, Stop};
use crate::words::{Rows, number};
use bitvec::vec::BitVec;
use rustc_hash::FxHashMap;
use semantics::threads::Threads;
use serde::{Deserialize, Serialize};
use std::io;
use std::sync::OnceLock;

/// The states and transitions of a transition system that were explored so far.
#[derive(Debug)]
pub struct Graph {
    /// The words of each state. During a round, there are also rows that a limit may still exclude.
    pub states: Rows,
    /// For each state, the state from which it was discovered. The initial state has itself.
    parents: Vec<Vec<u32>>,
    discovered: usize,
    /// The transitions of the expanded states, by chunk.
    transitions: Vec<Transitions>,
    expanded: usize,
    /// The transitions of states that were first partially expanded, and later in full.
    again: FxHashMap<u32, Box<[u32]>>,
    cycles: OnceLock<BitVec>,
    threads: Threads,
}

const CHUNK: usize = 1 << 10;

/// The transitions of the states of one chunk.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Transitions {
    /// For each state, where its transitions end in `targets`.
    ends: Vec<u32>,
    labels: Vec<Label>,
    targets: Vec<u32>,
}

impl Transitions {
    fn push(&mut self, targets: impl Iterator<Item = u32>, label: Label) {
        self.targets.extend(targets);
        self.ends.push(number(self.targets.len()));
        self.labels.push(label);
        if self.ends.len() == CHUNK {
            self.targets.shrink_to_fit();
            self.ends.shrink_to_fit();
        }
    }
}

impl Graph {
    /// Creates a graph that contains only the initial state, not expanded.
    pub fn new(initial: &[u32], threads: &Threads) -> Self {
        let mut graph = Graph::empty(initial.len(), threads);
        graph.states.intern(initial);
        graph.discover(0);
        graph
    }

    /// Creates a graph without states. Its states will have `width` words.
    pub fn empty(width: usize, threads: &Threads) -> Self {
        Graph {
            states: Rows::new(width, threads),
            parents: Vec::new(),
            discovered: 0,
            transitions: Vec::new(),
            expanded: 0,
            again: FxHashMap::default(),
            cycles: OnceLock::new(),
            threads: threads.clone(),
        }
    }

    /// The number of expanded states. The states from this number on are the frontier.
    pub fn expanded(&self) -> usize {
        self.expanded
    }

    /// Whether the transitions of this state are in the graph.
    pub fn is_expanded(&self, state: u32) -> bool {
        (state as usize) < self.expanded
    }

    /// Makes the next row of [`Self::states`] a state that was discovered from `parent`.
    #[inline]
    pub fn discover(&mut self, parent: u32) {
        if self.discovered.is_multiple_of(CHUNK) {
            self.parents.push(Vec::with_capacity(CHUNK));
        }
        self.parents[self.discovered / CHUNK].push(parent);
        self.discovered += 1;
    }

    /// Sets the transitions of a state. It must be the first state of the frontier, or partially expanded. `targets`
    /// are in the order of the choices.
    pub fn expand(&mut self, state: u32, targets: impl Iterator<Item = u32>, label: Label) {
        self.cycles.take();
        if self.is_expanded(state) {
            self.transitions[state as usize / CHUNK].labels[state as usize % CHUNK] = label;
            self.again.insert(state, targets.collect());
        } else {
            self.transitions.resize_with(self.expanded / CHUNK + 1, Transitions::default);
            self.transitions[self.expanded / CHUNK].push(targets, label);
            self.expanded += 1;
        }
    }

    /// Like [`Self::expand`] for all states of `parts`, whose successors must have their numbers.
    pub(super) fn expand_all(&mut self, parts: &[Part], threads: &Threads) {
        let mut all = parts.iter().flat_map(|part| part.expansions.iter().map(move |expansion| (part, expansion)));
        if all.clone().next().is_none_or(|(_, first)| self.is_expanded(first.state)) {
            return all.for_each(|(part, of)| self.expand(of.state, part.targets(of), of.label));
        }
        self.cycles.take();
        let end = all.next_back().map_or(0, |(_, last)| last.state as usize + 1);
        threads.fill_chunks(&mut self.transitions, CHUNK, self.expanded..end, |range, chunk| {
            let inside = parts.iter().map(|part| (part, part.expansions_of(&range)));
            chunk.targets.reserve(inside.clone().flat_map(|(_, list)| list).map(|of| of.transitions.len()).sum());
            chunk.ends.reserve(range.len());
            chunk.labels.reserve(range.len());
            inside.for_each(|(part, list)| list.iter().for_each(|of| chunk.push(part.targets(of), of.label)));
        });
        self.expanded = end;
    }

    /// What the search noted about an expanded state.
    #[inline]
    pub fn label(&self, state: u32) -> Label {
        self.transitions[state as usize / CHUNK].labels[state as usize % CHUNK]
    }

    /// Returns the expanded states whose labels satisfy `wanted`, in ascending order.
    pub fn labeled(&self, wanted: impl Fn(Label) -> bool) -> impl Iterator<Item = u32> {
        let labels = self.transitions.iter().flat_map(|chunk| &chunk.labels);
        labels.enumerate().filter(move |&(_, &label)| wanted(label)).map(|(state, _)| state as u32)
    }

    /// Whether the state is partially expanded.
    pub fn is_partial(&self, state: u32) -> bool {
        self.is_expanded(state) && self.label(state).is_partial()
    }

    /// For each expanded state, whether it lies on a cycle of several states. The first call after a change of the
    /// graph takes linear time.
    pub fn cycles(&self) -> &BitVec {
        self.cycles.get_or_init(|| on_cycles(self.expanded, |state| self.successors(state), &self.threads))
    }

    /// Returns the partially expanded states that lie on cycles, including self-loops, in ascending order.
    pub fn partial_on_cycles(&self) -> Vec<u32> {
        let is_on_cycle = |&state: &u32| self.label(state).loops() || self.cycles()[state as usize];
        self.labeled(Label::is_partial).filter(is_on_cycle).collect()
    }

    /// Writes the choices that were taken in a state into `choices`, in the order of its transitions. `choices` is
    /// cleared first.
    ///
    /// # Errors
    /// Returns the error of the system, if listing the choices fails.
    pub fn choices(&self, system: &mut dyn Explorable, state: u32, choices: &mut Vec<Choice>) -> Result<(), Stop> {
        let words = self.states.get(state);
        system.enabled(words, choices)?;
        if self.is_partial(state) {
            system.ample(words, choices)?;
        }
        Ok(())
    }

    /// The state from which a state was discovered. The parent of the initial state is itself.
    pub fn parent(&self, state: u32) -> u32 {
        self.parents[state as usize / CHUNK][state as usize % CHUNK]
    }

    /// Returns a state, its parent, and so on, up to the initial state.
    pub fn ancestors(&self, state: u32) -> impl Iterator<Item = u32> {
        std::iter::successors(Some(state), |&state| (state > 0).then(|| self.parent(state)))
    }

    /// Saves the graph.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        let mut again: Vec<_> = self.again.iter().collect();
        again.sort_unstable();
        self.states.save(self.discovered, to)?;
        to.put(&(&self.parents, &self.transitions, again))
    }

    /// Restores a graph that [`Self::save`] wrote. Its states must have `width` words.
    ///
    /// # Errors
    /// Returns an error if reading fails, or if the values contradict each other.
    pub fn restore(width: usize, threads: &Threads, from: &mut Reader) -> io::Result<Self> {
        let mut graph = Graph::empty(width, threads);
        graph.states.restore(from)?;
        let again: Vec<(u32, Box<[u32]>)>;
        (graph.parents, graph.transitions, again) = from.get()?;
        graph.discovered = graph.parents.iter().map(Vec::len).sum();
        graph.expanded = graph.transitions.iter().map(|chunk| chunk.ends.len()).sum();
        // Every parent must have a smaller number, so that walks along parents end.
        let is_tree = graph.parents.iter().flatten().zip(0u32..).all(|(&parent, state)| parent < state.max(1));
        let first = graph.transitions.iter().flat_map(|chunk| &chunk.targets);
        let mut targets = first.chain(again.iter().flat_map(|(_, to)| to));
        if !is_tree || graph.discovered != graph.states.len() || targets.any(|&to| to as usize >= graph.discovered) {
            return Err(misfit());
        }
        graph.again = again.into_iter().collect();
        Ok(graph)
    }

    /// Frees the memory that only a search needs. No states can be looked up after this.
    pub fn freeze(&mut self) {
        self.states.freeze(self.discovered);
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        let targets = self.transitions.last().map_or(0, |chunk| chunk.targets.capacity());
        self.states.growth() + (2 * CHUNK + 3 * targets) * size_of::<u32>()
    }

    /// The targets of a state's transitions, in the order of its choices. The slice is empty if the state is not
    /// expanded.
    #[inline]
    pub fn successors(&self, state: u32) -> &[u32] {
        if !self.is_expanded(state) {
            return &[];
        }
        if !self.again.is_empty()
            && let Some(targets) = self.again.get(&state)
        {
            return targets;
        }
        let chunk = &self.transitions[state as usize / CHUNK];
        let at = state as usize % CHUNK;
        let start = if at == 0 { 0 } else { chunk.ends[at - 1] };
        &chunk.targets[start as usize..chunk.ends[at] as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transitions_and_parents_are_read_back_across_chunks() {
        let states = 3 * CHUNK as u32 + 5;
        let mut graph = Graph::new(&[0], Threads::single());
        let targets = |state: u32| (0..state % 4).map(move |at| (state * 7 + at) % states);
        for state in 1..states {
            assert_eq!(graph.states.intern(&[state]), state);
            graph.discover(state / 2);
        }
        for state in 0..states - 1 {
            graph.expand(state, targets(state), Label::default());
        }
        for state in 0..states - 1 {
            assert!(targets(state).eq(graph.successors(state).iter().copied()));
            assert_eq!(graph.parent(state), state / 2);
        }
        assert!(graph.successors(states - 1).is_empty() && !graph.is_expanded(states - 1));
    }

    #[test]
    fn a_state_expanded_again_has_its_new_transitions_only() {
        let mut graph = Graph::new(&[0], Threads::single());
        graph.expand(0, [1].into_iter(), Label::default());
        graph.expand(1, [1].into_iter(), Label::default());
        assert!(graph.cycles().not_any());
        graph.expand(1, [0, 1, 0].into_iter(), Label::default());
        assert_eq!((graph.successors(0), graph.successors(1)), (&[1][..], &[0, 1, 0][..]));
        assert!(graph.cycles().all());
    }
}
