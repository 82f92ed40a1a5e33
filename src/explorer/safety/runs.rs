//! Turns a path of the search into a run of the program.
//!
//! The run is built from its end. Each state of the path is a renaming of what the move before it
//! leads to, so the steps before it are renamed in the same way. The initial state is its own
//! image.
//!
//! A state with ω stands for enough copies. Going backward shows how many the rest of the run
//! needs, and the loop that was accelerated is repeated until there are as many.

use super::node_states::{FAILURE, NodeStateId, Step};
use super::system::Tables;
use crate::reduction::names::Names;
use crate::reduction::renaming::Scratch;
use crate::system::asynchronous::buffer;
use dedalus::program::{LocatedFact, NodeId, Value};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use search::cover::{Cover, Monotone as _};
use search::sorting::InsertAll;
use search::system::{OMEGA, Stop, System as _};
use semantics::budget::Bound;
use std::collections::BTreeMap;

/// No further loop is added to a run with this many steps.
const MAX_STEPS: usize = 1 << 16;

/// The maximum number of loops inside each other.
const MAX_DEPTH: usize = 1 << 6;

/// Returns a run that violates a goal, which the search has found to be violated in `state`.
/// `words` has this state and its ancestors.
pub fn run_to(
    tables: &mut Tables<'_>,
    (cover, words): (&Cover, &BTreeMap<u32, Vec<u32>>),
    state: u32,
    goal: u32,
) -> Result<Schedule, Stop> {
    let program = tables.node_states.system.program();
    let mut builder = Builder {
        names: Names { program, images: BTreeMap::new() },
        tables,
        cover,
        words,
        steps: Vec::new(),
        needed: BTreeMap::new(),
    };
    builder.add_ending(&words[&state], goal)?;
    builder.add_path(0, state, usize::MAX, 0)?;
    builder.steps.reverse();
    Ok(Schedule { stem: builder.steps, cycle: Vec::new() })
}

struct Builder<'b, 'p> {
    tables: &'b mut Tables<'p>,
    cover: &'b Cover,
    words: &'b BTreeMap<u32, Vec<u32>>,
    /// The names in the run for those in the state that the builder has reached.
    names: Names<'p>,
    /// The end of the run, in reverse order.
    steps: Vec<ScheduledStep>,
    /// How many copies of each message must be in flight before these steps.
    needed: BTreeMap<LocatedFact, u32>,
}

impl Builder<'_, '_> {
    /// Adds the silent paths from a state that violate a goal.
    fn add_ending(&mut self, state: &[u32], goal: u32) -> Result<(), Stop> {
        let nodes = self.tables.node_states.system.nodes();
        for node in NodeId::range(nodes) {
            let node_states = &mut self.tables.node_states;
            let start = node_states.number(node_states.of(state, node));
            let Some(&(node_state, _)) = node_states
                .walk(start)?
                .iter()
                .find(|(node_state, _)| node_states.violated(*node_state).contains(&goal))
            else {
                continue;
            };
            let (alone, choices) = node_states.choices(node_state)?;
            let violates = |&choice| {
                node_states
                    .take(&alone, choice, &mut Vec::new())
                    .is_ok_and(|goals| goals.contains(&goal))
            };
            let choice = choices
                .iter()
                .position(violates)
                .expect("internal error: no step violates the goal");
            self.add_step(node_state, choice as u32, goal == FAILURE)?;
            return self.add_silent_path(start, node_state);
        }
        let view = self.tables.retry(|tables| tables.view(state))?;
        let mut shown = None;
        self.tables.observe(&view, |snapshots, goals| {
            shown = shown.take().or_else(|| goals.contains(&goal).then(|| snapshots.to_vec()));
        })?;
        let shown = shown.expect("internal error: no snapshot violates the goal");
        for node in
            NodeId::range(nodes).rev().filter(|&node| shown[node] != view[nodes + node.index()])
        {
            let node_states = &mut self.tables.node_states;
            let start = node_states.number(node_states.of(state, node));
            let walked = node_states.walk(start)?;
            let mut steps =
                walked.iter().flat_map(|&(node_state, _)| node_states.steps(node_state));
            let last = steps.find(|step| step.is_silent() && step.snapshot == shown[node]);
            let Step { from, choice, .. } =
                *last.expect("internal error: no silent step has the snapshot");
            self.add_step(from, choice, false)?;
            self.add_silent_path(start, from)?;
        }
        Ok(())
    }

    /// Adds the path from an ancestor to `state`, as it was after its first `loops` accelerations.
    fn add_path(
        &mut self,
        ancestor: u32,
        mut state: u32,
        mut loops: usize,
        depth: usize,
    ) -> Result<(), Stop> {
        while state != ancestor {
            let arrival = self.cover.arrival(state);
            let before = &self.words[&arrival.parent];
            let (node, last) = self.tables.retry(|tables| {
                let mut moves = Vec::new();
                for node in NodeId::range(tables.node_states.system.nodes()) {
                    moves.extend(
                        tables
                            .node_states
                            .moves(tables.summary(before, node)?)
                            .iter()
                            .map(|&last| (node, last)),
                    );
                }
                Ok(moves[arrival.successor as usize])
            })?;
            let mut next = before.to_vec();
            let permutation = self.tables.retry(|tables| {
                tables.follow(before, (node, &last), &mut next, &mut Scratch::default())
            })?;
            self.add_loops(state, next, loops, depth)?;
            if let Some(renaming) = &self.tables.node_states.renaming {
                let image =
                    |&value: &Value| (value, self.names.value(renaming.value(permutation, value)));
                self.names.images = renaming.values().iter().map(image).insert_all();
            }
            self.add_step(last.from, last.choice, false)?;
            let start = self.tables.node_states.number(self.tables.node_states.of(before, node));
            self.add_silent_path(start, last.from)?;
            state = arrival.parent;
            loops = usize::MAX;
        }
        Ok(())
    }

    /// Repeats the first `count` loops of a state as often as needed. `words` is the state before
    /// its accelerations.
    fn add_loops(
        &mut self,
        state: u32,
        mut words: Vec<u32>,
        count: usize,
        depth: usize,
    ) -> Result<(), Stop> {
        let cover = self.cover;
        let mut stages = Vec::new();
        for &start in cover.loops(state).iter().take(count) {
            let before = words.clone();
            self.tables.accelerate(&self.words[&start], &mut words);
            stages.push((start, before, words.clone()));
        }
        for (index, (start, before, after)) in stages.into_iter().enumerate().rev() {
            while self.lacks_copies(&before, &after) {
                if depth >= MAX_DEPTH || self.steps.len() >= MAX_STEPS {
                    return Err(Bound::Copies.into());
                }
                self.add_path(start, state, index, depth + 1)?;
            }
        }
        Ok(())
    }

    /// Whether the run needs more copies than `before` has of a message whose count is ω in
    /// `after`.
    fn lacks_copies(&self, before: &[u32], after: &[u32]) -> bool {
        let system = &self.tables.node_states.system;
        let mut lacks = false;
        for node in self.names.program.node_ids() {
            let [before, after] = [before, after].map(|state| {
                let mut counts = BTreeMap::new();
                system.traffic().messages(buffer(state, node), node, |_, fact, copies| {
                    counts.insert(fact, copies);
                });
                counts
            });
            for (fact, _) in after.into_iter().filter(|&(_, copies)| copies == OMEGA) {
                let message = self.names.located(node, system.local_steps().fact(fact));
                lacks |= self.needed.get(&message) > before.get(&fact);
            }
        }
        lacks
    }

    fn add_silent_path(
        &mut self,
        start: NodeStateId,
        mut node_state: NodeStateId,
    ) -> Result<(), Stop> {
        let arrivals: BTreeMap<NodeStateId, Option<Step>> =
            self.tables.node_states.walk(start)?.into_iter().insert_all();
        while let Some(step) = arrivals[&node_state] {
            self.add_step(step.from, step.choice, false)?;
            node_state = step.from;
        }
        Ok(())
    }

    /// Adds the step with this index among the choices at a node state.
    fn add_step(&mut self, node_state: NodeStateId, choice: u32, fails: bool) -> Result<(), Stop> {
        self.tables.node_states.budget.check()?;
        let (state, choices) = self.tables.node_states.choices(node_state)?;
        let system = &mut self.tables.node_states.system;
        let names = &self.names;
        let choice = choices[choice as usize];
        for (to, fact) in if fails { Vec::new() } else { system.posted(&state, choice)? } {
            self.needed
                .entry(names.located(to, &fact))
                .and_modify(|copies| *copies = copies.saturating_sub(1));
        }
        let (input, faults) = system.injections(&state, choice);
        let delivered =
            system.delivered_copies(&state, choice).into_iter().filter(|_| input.is_none());
        let deliver: Vec<Delivered> =
            delivered.map(|(fact, from, copies)| Delivered { fact, from, copies }).collect();
        let step = names
            .step(ScheduledStep::of(choice.node, deliver).with_input(input).with_faults(faults));
        for Delivered { fact, copies, .. } in &step.deliver {
            *self.needed.entry(LocatedFact { node: step.node, fact: fact.clone() }).or_default() +=
                *copies as u32;
        }
        self.steps.push(step);
        Ok(())
    }
}
