//! Expands a round on the threads of this process.
//!
//! Each thread has its own fork of the system ([`Explorable::fork`]), and takes one [`Part`] of the round after another.
//! Then all threads number the successors ([`Rows::number`](crate::words::Rows::number)), look for pumping
//! loops, and store the transitions.

use super::checkpoint::Slot;
use super::{Saving, Search, Sources, Store};
use crate::explore::part::{Allowance, Cut, Part};
use crate::explore::{Graph, Statistics, Stopped};
use crate::system::team::Team;
use crate::system::{Explorable, Stop};
use semantics::budget::{Bound, Budget};
use semantics::threads::Threads;

/// The approximate number of bytes that a thread needs to list and take one choice of a large state.
const CHOICE_BYTES: usize = 256;

/// The graph of a search in this process, and the systems of its threads.
pub struct Parallel<'s> {
    pub graph: Graph,
    pub team: Team<'s>,
    pub budget: &'s Budget,
    pub slot: Option<Slot<'s>>,
    /// The greatest number of transitions that a part has had.
    largest: usize,
    /// Buffers for reuse.
    parts: Vec<Part>,
}

impl<'s> Parallel<'s> {
    pub fn new(system: &'s mut dyn Explorable, budget: &'s Budget, saving: Option<Saving<'s>>) -> Self {
        let mut initial = Vec::new();
        system.initial(&mut initial);
        let graph = Graph::new(&initial, &budget.threads);
        Parallel {
            graph,
            team: Team::new(system, budget),
            budget,
            slot: saving.map(Saving::begin),
            largest: 0,
            parts: Vec::new(),
        }
    }

    /// Finds the first new state of a part that covers a state on the path to it.
    fn look_for_pumping(&self, part: &mut Part) {
        let (graph, system) = (&self.graph, &*self.team.system);
        let mut grew = None;
        let grown = part.discovered().filter(|(at, next)| system.grew(graph.states.get(at.state), next));
        let cut = { grown }.find_map(|(at, next)| {
            grew.get_or_insert(at);
            let pumped =
                graph.ancestors(at.state).find_map(|earlier| system.pumped(graph.states.get(earlier), next))?;
            Some(Cut { at, stopped: Some(Stopped::Pumped(pumped)) })
        });
        (part.cut, part.grew) = (cut, grew);
    }
}

impl Store for Parallel<'_> {
    fn expand(&mut self, search: &Search, sources: Sources, allowance: Allowance) -> (Statistics, Option<Stopped>) {
        self.save_if_due(search);
        let (budget, graph) = (self.budget, &self.graph);
        // Listing the choices of a state costs as much as several transitions.
        let cost = search.degree + 4;
        // If all threads expanded a large state at once, they could pass the memory limit before any of them checks it.
        let fits = self.largest * CHOICE_BYTES * budget.threads.count() <= budget.max_memory / 4;
        let threads = if fits { budget.threads.for_work(sources.len() * cost) } else { Threads::single() };
        let size = budget.threads.grain().div_ceil(cost);
        let count = sources.len().div_ceil(size);
        let mut buffers = std::mem::take(&mut self.parts);
        buffers.resize_with(buffers.len().max(count), Part::default);
        let parts = &mut buffers[..count];
        self.team.share(threads, parts, |system, taken, number, part| {
            let states = (number * size..sources.len()).take(size).map(|at| sources.get(at));
            part.expand(system, states.map(|state| (state, graph.states.get(state))), (&allowance, budget), taken);
        });
        self.largest = parts.iter().map(Part::transitions).fold(self.largest, usize::max);
        let is_used = allowance.is_used_by(parts.iter().map(Part::transitions).sum());
        let counted = is_used.then(|| allowance.cut(parts.iter().flat_map(Part::degrees))).flatten();
        let cut = Cut::first([counted, parts.iter_mut().find_map(|part| part.cut.take())]);
        parts.iter_mut().for_each(|part| part.truncate(cut.as_ref()));

        self.graph.states.number(&mut parts.iter_mut().map(|part| &mut part.successors).collect::<Vec<_>>(), threads);
        threads.share(parts, |_, part| self.look_for_pumping(part));
        let is_full = self.graph.states.len() - search.statistics.states > allowance.states;
        let excess = is_full.then(|| parts.iter().flat_map(Part::discovered).nth(allowance.states)).flatten();
        let excess = excess.map(|(at, _)| Cut::by(Bound::States, at));
        let cut = Cut::first([excess, parts.iter_mut().find_map(|part| part.cut.take()), cut]);
        if let Some(Cut { stopped: Some(Stopped::At { stop: Stop::Bound(_), .. }), .. }) = cut {
            self.save_at_limit(search);
        }

        let mut statistics = Statistics::default();
        for part in &mut *parts {
            part.truncate(cut.as_ref());
            part.count(&mut statistics);
            part.discovered().for_each(|(at, _)| self.graph.discover(at.state));
        }
        self.graph.expand_all(parts, threads);
        // A part with an unusually large state would keep its memory until the search ends.
        buffers.retain(|part| part.transitions() <= 8 * budget.threads.grain());
        self.parts = buffers;
        (statistics, cut.and_then(|cut| cut.stopped))
    }

    fn partial_on_cycles(&mut self, _: &Search) -> Result<Vec<(u32, usize)>, Bound> {
        Ok(self
            .graph
            .partial_on_cycles()
            .into_iter()
            .map(|state| (state, self.graph.successors(state).len()))
            .collect())
    }

    fn growth(&self) -> usize {
        self.graph.growth() + self.team.system.growth()
    }

    fn save_at_limit(&self, search: &Search) {
        self.save_if(search, |checkpoints| checkpoints.is_empty() || checkpoints.is_worth_keeping());
    }
}
