//! The search as process 0 sees it: it sends commands to the workers, and finally assembles an excerpt of the graph.

use crate::Cluster;
use crate::dataflow::Letter;
use crate::dictionary::Decoder;
use crate::directory::random_key;
use crate::excerpt::{Counts, Selection, Wanted};
use crate::worker::{Command, Setup};
use search::explore::breadth_first::{Search, Sources, Store};
use search::explore::label::Label;
use search::explore::part::Allowance;
use search::explore::{Exploration, Graph, Omitted, Statistics, Stopped, Supervisor};
use search::system::Stop;
use search::system::portable::Portable;
use semantics::budget::{Bound, Budget};
use semantics::threads::Threads;
use std::time::Instant;

/// The maximum number of states that workers send in reply to one command.
const PAGE: usize = 1 << 13;

/// The target of a transition that leaves an excerpt. It counts as a state that is not expanded.
const OUTSIDE: u32 = u32::MAX;

impl Cluster {
    /// Explores `system` with all workers, which create their copies of it from `task`. States must have at least one
    /// word.
    ///
    /// The statistics are those of [`explore`](search::explore::explore). The graph is an excerpt with the same answer.
    /// If a process is lost, or a limit is reached before the excerpt is complete, it has only the initial state.
    pub fn explore(
        &mut self,
        (task, system): (Vec<u8>, &mut dyn Portable),
        wanted: Wanted,
        budget: &Budget,
        supervisor: &mut Supervisor<'_>,
    ) -> Exploration {
        let (mut search, mut initial) = (Search::default(), Vec::new());
        system.initial(&mut initial);
        let time = budget.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        self.begin_search(budget.deadline);
        let setup = Setup { time, key: random_key(), grain: budget.threads.grain() };
        let started = self.ask(&Command::Start { task: task.into(), setup }).map_err(stopped_by);
        let mut coordinator = Coordinator { cluster: self, system, on_cycles: None };
        let stopped = started.and_then(|_| search.run(&mut coordinator, budget, supervisor)).err();
        let graph = Graph::new(&initial, Threads::single());
        let mut found = Exploration { graph, stopped, statistics: search.statistics, omitted: Omitted::default() };
        if let Err(stop) = coordinator.excerpt(&search, wanted, &mut found) {
            found.stopped = Some(stopped_by(stop));
        }
        // The result is complete even if a process is lost now.
        let _ = self.ask(&Command::End);
        found
    }
}

fn stopped_by(stop: impl Into<Stop>) -> Stopped {
    Stopped::At { stop: stop.into(), state: 0 }
}

struct Coordinator<'c> {
    cluster: &'c mut Cluster,
    system: &'c mut dyn Portable,
    /// The states on cycles of several states, if they were computed after the latest round.
    on_cycles: Option<Vec<u32>>,
}

impl Store for Coordinator<'_> {
    fn expand(&mut self, search: &Search, sources: Sources, allowance: Allowance) -> (Statistics, Option<Stopped>) {
        self.on_cycles = None;
        let (mut sum, mut stopped) = (Statistics::default(), None);
        match self.cluster.ask(&Command::Expand { sources, allowance, states: search.statistics.states as u32 }) {
            Err(bound) => stopped = Some(stopped_by(bound)),
            Ok(replies) => replies.iter().for_each(|reply| {
                let statistics;
                (statistics, stopped) = reply.value();
                sum.add(&statistics);
            }),
        }
        (sum, stopped)
    }

    fn partial_on_cycles(&mut self, search: &Search) -> Result<Vec<(u32, usize)>, Bound> {
        let numbers = selected(self.cluster.ask(&Command::Trim(search.statistics.expanded()))?);
        let graph = self.gather(&numbers, 0)?;
        self.on_cycles = Some(graph.cycles().iter_ones().map(|at| numbers[at]).collect());
        Ok(graph.partial_on_cycles().into_iter().map(|at| (numbers[at as usize], graph.successors(at).len())).collect())
    }
}

/// Returns the states that the workers have selected, in ascending order.
fn selected(replies: Vec<Letter>) -> Vec<u32> {
    let mut numbers: Vec<u32> = replies.into_iter().flat_map(Letter::lists::<1>).flatten().collect();
    numbers.sort_unstable();
    numbers
}

/// Returns the number of a state in the excerpt with these states.
fn renumbered(numbers: &[u32], state: u32) -> u32 {
    if numbers.get(state as usize) == Some(&state) {
        return state;
    }
    numbers.binary_search(&state).map_or(OUTSIDE, |at| at as u32)
}

impl Coordinator<'_> {
    /// Replaces the graph of `found` by the excerpt.
    fn excerpt(&mut self, search: &Search, wanted: Wanted, found: &mut Exploration) -> Result<(), Stop> {
        let (last, is_interrupted) = match found.stopped {
            // The caller starts over, and needs no graph.
            Some(Stopped::Pumped(_)) => return Ok(()),
            Some(Stopped::Dismissed) => (0, false),
            Some(Stopped::At { stop, state }) => (state, stop == Bound::Interrupt.into()),
            None => (0, false),
        };
        if self.on_cycles.is_none() && !wanted.everything && !is_interrupted {
            self.partial_on_cycles(search)?;
        }
        let selection =
            Selection { wanted, on_cycles: self.on_cycles.take(), last, expanded: search.statistics.expanded() as u32 };
        let replies = self.cluster.ask(&Command::Select(selection))?;
        let counts: Vec<Counts> =
            replies.iter().map(Letter::value::<Result<Counts, Stop>>).collect::<Result<_, _>>()?;
        let numbers = selected(replies);
        found.graph = self.gather(&numbers, self.system.width())?;
        let quiescent: usize = counts.iter().map(|&(quiescent, _)| quiescent).sum();
        found.omitted = Omitted {
            components: quiescent - found.graph.labeled(Label::is_quiescent).count(),
            all_models: counts.iter().map(|&(_, models)| models).sum(),
        };
        if let Some(Stopped::At { state, .. }) = &mut found.stopped {
            *state = renumbered(&numbers, *state);
        }
        Ok(())
    }

    /// Returns the graph of the selected states, which have these numbers. With a `width` of 0, it lacks their words.
    fn gather(&mut self, numbers: &[u32], width: usize) -> Result<Graph, Bound> {
        let mut graph = Graph::empty(width, Threads::single());
        let mut decoders = vec![Decoder::new(self.system.width()); self.cluster.workers()];
        for page in numbers.chunks(PAGE) {
            self.cluster.check_memory()?;
            let states = page[0]..page[page.len() - 1] + 1;
            let replies = self.cluster.ask(&Command::Send { states, with_words: width > 0 })?;
            let (mut order, mut lists) = (Vec::new(), Vec::new());
            for (from, (reply, decoder)) in replies.into_iter().zip(&mut decoders).enumerate() {
                let (labels, [heads, targets, definitions, mut words]): (Vec<Label>, _) =
                    (reply.value(), reply.lists());
                decoder.translate(self.system, &definitions, &mut words);
                order.extend(heads.as_chunks::<4>().0.iter().enumerate().map(|(at, &head)| (head, from, at)));
                lists.push((labels, targets, words));
            }
            order.sort_unstable_by_key(|&([state, ..], ..)| state);
            for ([_, parent, start, end], from, at) in order {
                let (labels, targets, words) = &lists[from];
                graph.states.push(&words[at * width..][..width]);
                graph.discover(renumbered(numbers, parent));
                if let Some(&label) = labels.get(at) {
                    let targets =
                        targets[start as usize..end as usize].iter().map(|&target| renumbered(numbers, target));
                    graph.expand(graph.expanded() as u32, targets, label);
                }
            }
        }
        Ok(graph)
    }
}
