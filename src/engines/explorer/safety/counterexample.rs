//! Turns a path of the safety search into a run of the program.
//!
//! The run is built backward from the violation, and undoes three reductions on the way:
//!
//! - **Moves.** A move is a *silent path*, whose steps no other node notices, and one more step.
//!   The tables have only that last step, so the path is found again.
//! - **Symmetry.** Each state of the path is a renaming of what the move before it leads to, so all
//!   earlier steps are renamed in the same way. They still start in the initial state, which is its
//!   own image.
//! - **Acceleration.** A count of ω stands for enough copies of a message. Going backward shows how
//!   many the rest of the run needs, and the accelerated loop is repeated until it has sent them.

use super::FetchedStates;
use super::node_states::{NodeStateId, NodeStep, RUNTIME_ERROR};
use super::system::MoveSystem;
use crate::reduction::names::ValuePermutation;
use crate::reduction::renaming::RenamingScratch;
use dedalus::program::{LocatedFact, NodeId};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use search::cover::{CoverSearch, MonotoneSystem as _};
use search::system::SearchStop;
use search::system::{OMEGA, TransitionChoice};
use semantics::budget::Bound;
use std::collections::BTreeMap;
use stepper::eval::store::FactId;
use stepper::system::asynchronous::buffer;

/// No further loop is added to a run with this many steps.
const MAX_STEPS: usize = 1 << 16;

/// The maximum nesting depth of loops.
const MAX_DEPTH: usize = 1 << 6;

/// The number that the search gives to the initial state.
const INITIAL_STATE: u32 = 0;

/// Returns a run that violates a goal, which the search has found to be violated in `state`.
/// `states` must contain this state and its ancestors.
pub(super) fn build(
    move_system: &mut MoveSystem<'_>,
    cover: &CoverSearch,
    states: &FetchedStates,
    state: u32,
    goal: u32,
) -> Result<Schedule, SearchStop> {
    let program = move_system.node_states.system.program();
    let mut builder = RunBuilder {
        move_system,
        cover,
        states,
        to_run_names: ValuePermutation { program, images: BTreeMap::new() },
        reversed_steps: Vec::new(),
        needed_copies: BTreeMap::new(),
        loop_depth: 0,
    };
    builder.prepend_violation(&states[&state], goal)?;
    builder.prepend_path(INITIAL_STATE, state, cover.loops(state))?;

    let mut stem = builder.reversed_steps;
    stem.reverse();
    Ok(Schedule::without_loop(stem))
}

struct RunBuilder<'b, 'p> {
    move_system: &'b mut MoveSystem<'p>,
    cover: &'b CoverSearch,
    states: &'b FetchedStates,
    /// Maps the names in the state that the builder has reached to the names in the run.
    to_run_names: ValuePermutation<'p>,
    /// The end of the run, last step first.
    reversed_steps: Vec<ScheduledStep>,
    /// How many copies of each message must be in flight before these steps.
    needed_copies: BTreeMap<LocatedFact, u32>,
    /// The number of nested loops that are being unrolled.
    loop_depth: usize,
}

/// The words of a state before and after one of its loops was accelerated.
struct Acceleration {
    before: Vec<u32>,
    after: Vec<u32>,
}

impl<'b> RunBuilder<'b, '_> {
    /// Prepends the steps from the last state of the path to the violation of a goal.
    fn prepend_violation(&mut self, state: &[u32], goal: u32) -> Result<(), SearchStop> {
        for node in NodeId::range(self.move_system.node_count) {
            let start = self.node_state(state, node);
            let node_states = &mut self.move_system.node_states;
            for visit in node_states.walk_silent_paths(start)? {
                if node_states.violated_from(visit.node_state).contains(&goal) {
                    self.prepend_violating_step(visit.node_state, goal)?;
                    return self.prepend_silent_path(start, visit.node_state);
                }
            }
        }

        // No node violates the goal by itself, so a combination of snapshots does.
        self.prepend_paths_to_snapshots(state, goal)
    }

    fn prepend_violating_step(&mut self, from: NodeStateId, goal: u32) -> Result<(), SearchStop> {
        let node_states = &mut self.move_system.node_states;
        let (isolated, choices) = node_states.choices(from)?;
        let violating_choice = choices.iter().position(|&choice| {
            let violated = node_states.take_step(&isolated, choice, &mut Vec::new());
            violated.is_ok_and(|goals| goals.contains(&goal))
        });
        let index = violating_choice.expect("internal error: no step violates the goal");

        let (isolated, choice) = self.look_up_choice(from, index)?;
        // A step that fails sends nothing.
        if goal != RUNTIME_ERROR {
            self.credit_sent_copies(&isolated, choice)?;
        }
        self.prepend_choice(&isolated, choice);
        Ok(())
    }

    /// Finds snapshots that together violate a goal, and prepends a silent path to each of them.
    fn prepend_paths_to_snapshots(&mut self, state: &[u32], goal: u32) -> Result<(), SearchStop> {
        let view = self.move_system.retry(|system| system.view(state))?;
        let violating = self.move_system.test_snapshots(&view)?.by_goal.remove(&goal);
        let snapshots = violating.expect("internal error: no snapshot violates the goal");

        for node in NodeId::range(self.move_system.node_count).rev() {
            if snapshots[node] == self.move_system.stored_snapshot(&view, node) {
                continue;
            }
            let start = self.node_state(state, node);
            let node_states = &mut self.move_system.node_states;
            let visits = node_states.walk_silent_paths(start)?;
            let &last_step = visits
                .iter()
                .flat_map(|visit| node_states.steps_from(visit.node_state))
                .find(|step| step.is_silent() && step.snapshot == snapshots[node])
                .expect("internal error: no silent step has the snapshot");
            self.prepend_step(last_step)?;
            self.prepend_silent_path(start, last_step.from)?;
        }
        Ok(())
    }

    /// Prepends the path from an ancestor to `state`.
    ///
    /// Of the accelerated loops that end in `state` itself, only those that begin in `loop_starts`
    /// may be repeated, so that no loop is unrolled within itself. `loop_starts` must be a prefix
    /// of [`CoverSearch::loops`].
    fn prepend_path(
        &mut self,
        ancestor: u32,
        mut state: u32,
        mut loop_starts: &'b [u32],
    ) -> Result<(), SearchStop> {
        while state != ancestor {
            let arrival = self.cover.arrival(state);
            let parent = &self.states[&arrival.parent];
            let (node, last_step) = self.nth_move(parent, arrival.successor as usize)?;
            let mut successor = parent.to_vec();
            let permutation = self.move_system.retry(|system| {
                system.apply_move(
                    parent,
                    node,
                    &last_step,
                    &mut successor,
                    &mut RenamingScratch::default(),
                )
            })?;

            // The search took the move, renamed the result and then accelerated it.
            self.prepend_loops(state, successor, loop_starts)?;
            self.rename_earlier_steps(permutation);
            self.prepend_step(last_step)?;
            let start = self.node_state(parent, node);
            self.prepend_silent_path(start, last_step.from)?;

            state = arrival.parent;
            loop_starts = self.cover.loops(state);
        }
        Ok(())
    }

    /// Returns the node and the last step of the move to the successor with this index.
    fn nth_move(&mut self, state: &[u32], index: usize) -> Result<(NodeId, NodeStep), SearchStop> {
        self.move_system.retry(|system| {
            let mut moves = Vec::new();
            for node in NodeId::range(system.node_count) {
                for &last_step in system.moves(state, node)? {
                    moves.push((node, last_step));
                }
            }
            Ok(moves[index])
        })
    }

    /// Updates `to_run_names` as the builder goes back past a renaming by the search.
    fn rename_earlier_steps(&mut self, permutation: u32) {
        let Some(renaming) = &self.move_system.node_states.renaming else { return };
        let mut images = BTreeMap::new();
        for &earlier_name in renaming.values() {
            let later_name = renaming.value(permutation, earlier_name);
            images.insert(earlier_name, self.to_run_names.value(later_name));
        }
        self.to_run_names.images = images;
    }

    /// Repeats the loops from `loop_starts` to `state` until they have sent enough copies for the
    /// rest of the run. `words` is that state before its accelerations.
    fn prepend_loops(
        &mut self,
        state: u32,
        mut words: Vec<u32>,
        loop_starts: &'b [u32],
    ) -> Result<(), SearchStop> {
        let mut accelerations = Vec::new();
        for start in loop_starts {
            let before = words.clone();
            self.move_system.accelerate(&self.states[start], &mut words);
            accelerations.push(Acceleration { before, after: words.clone() });
        }

        for (index, acceleration) in accelerations.iter().enumerate().rev() {
            // Each repetition sends copies, which lowers `needed_copies`.
            while self.needs_repetition(acceleration) {
                self.prepend_repetition(loop_starts[index], state, &loop_starts[..index])?;
            }
        }
        Ok(())
    }

    /// Prepends one repetition of the loop from `start` to `end`. It may in turn need copies from
    /// the loops to `end` that were accelerated before it, which begin in `earlier_starts`.
    fn prepend_repetition(
        &mut self,
        start: u32,
        end: u32,
        earlier_starts: &'b [u32],
    ) -> Result<(), SearchStop> {
        if self.loop_depth >= MAX_DEPTH || self.reversed_steps.len() >= MAX_STEPS {
            return Err(Bound::Copies.into());
        }
        self.loop_depth += 1;
        self.prepend_path(start, end, earlier_starts)?;
        self.loop_depth -= 1;
        Ok(())
    }

    /// Whether the rest of the run needs more copies of an accelerated message than there were
    /// before the acceleration.
    fn needs_repetition(&self, acceleration: &Acceleration) -> bool {
        let steps = &self.move_system.node_states.system.steps;
        let mut lacks_copies = false;
        for node in NodeId::range(self.move_system.node_count) {
            let available = self.copies_in_flight(&acceleration.before, node);
            for (fact, copies) in self.copies_in_flight(&acceleration.after, node) {
                if copies != OMEGA {
                    continue;
                }
                let message = self.to_run_names.located(node, steps.fact(fact));
                let needed = self.needed_copies.get(&message).copied().unwrap_or(0);
                if needed > available[&fact] {
                    lacks_copies = true;
                }
            }
        }
        lacks_copies
    }

    fn copies_in_flight(&self, state: &[u32], addressee: NodeId) -> BTreeMap<FactId, u32> {
        let traffic = self.move_system.node_states.system.traffic();
        let mut counts = BTreeMap::new();
        traffic.for_each_message(buffer(state, addressee), addressee, |_, fact, copies| {
            counts.insert(fact, copies);
        });
        counts
    }

    fn node_state(&mut self, state: &[u32], node: NodeId) -> NodeStateId {
        let node_states = &mut self.move_system.node_states;
        node_states.intern(node_states.read(state, node))
    }

    fn prepend_silent_path(
        &mut self,
        start: NodeStateId,
        end: NodeStateId,
    ) -> Result<(), SearchStop> {
        let visits = self.move_system.node_states.walk_silent_paths(start)?;
        let incoming: BTreeMap<NodeStateId, Option<NodeStep>> =
            visits.into_iter().map(|visit| (visit.node_state, visit.incoming)).collect();

        let mut current = end;
        while let Some(step) = incoming[&current] {
            self.prepend_step(step)?;
            current = step.from;
        }
        Ok(())
    }

    fn prepend_step(&mut self, step: NodeStep) -> Result<(), SearchStop> {
        let (isolated, choice) = self.look_up_choice(step.from, step.choice as usize)?;
        self.credit_sent_copies(&isolated, choice)?;
        self.prepend_choice(&isolated, choice);
        Ok(())
    }

    /// Returns a state that has only this node state, and the choice with this index in it.
    fn look_up_choice(
        &mut self,
        from: NodeStateId,
        index: usize,
    ) -> Result<(Vec<u32>, TransitionChoice), SearchStop> {
        let node_states = &mut self.move_system.node_states;
        node_states.budget.check()?;
        let (isolated, choices) = node_states.choices(from)?;
        Ok((isolated, choices[index]))
    }

    /// Subtracts what a step sends from the copies that earlier steps have to provide.
    fn credit_sent_copies(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<(), SearchStop> {
        for (to, fact) in self.move_system.node_states.system.sent_copies(state, choice)? {
            let message = self.to_run_names.located(to, &fact);
            if let Some(needed) = self.needed_copies.get_mut(&message) {
                *needed = needed.saturating_sub(1);
            }
        }
        Ok(())
    }

    /// Prepends the step of a choice, and notes that earlier steps have to send what it delivers.
    fn prepend_choice(&mut self, state: &[u32], choice: TransitionChoice) {
        let system = &mut self.move_system.node_states.system;
        let (input, faults) = system.input_and_faults(state, choice);
        let mut deliveries = Vec::new();
        // A step with an input takes nothing from its buffer.
        if input.is_none() {
            for (fact, from, copies) in system.delivered_copies(state, choice) {
                deliveries.push(Delivered { fact, from, copies });
            }
        }
        let step =
            ScheduledStep::new(choice.node, deliveries).with_input(input).with_faults(faults);
        let step = self.to_run_names.step(step);

        for delivered in &step.deliver {
            let message = LocatedFact { node: step.node, fact: delivered.fact.clone() };
            *self.needed_copies.entry(message).or_default() += delivered.copies as u32;
        }
        self.reversed_steps.push(step);
    }
}
