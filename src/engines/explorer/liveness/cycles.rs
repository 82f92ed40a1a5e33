//! Finds the local steps that a run may take infinitely often. Loops consist of these alone.
//!
//! A known step, one that the search has found possible, is *cyclic* if
//!
//! - it is an ordinary step that uses no counter (a limit on restarts or inputs) and does not fail,
//! - it lies on a cycle of cyclic steps of its node, and
//! - it receives only offers (inputs from `may` and `must` rules) and *recurring* messages, which
//!   are those that a cyclic step sends.
//!
//! The definition is recursive, and we take the greatest such set. The steps that a run takes
//! infinitely often meet all three conditions, so they are in this set.
//!
//! # Example
//!
//! Node `b` answers each `ping` with a `pong` and stays in its local state, so this step lies on a
//! cycle. If `a` sends `ping` only in its first step, then `ping` does not recur, and the answer is
//! not cyclic. If `a` also answers each `pong` with a `ping`, both answers are cyclic.

use super::components::{VertexPair, component_numbers};
use super::ids::{LocalRef, MessageId, StepId};
use super::steps::{StepAction, Steps};
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use search::words::number;
use serde::{Deserialize, Serialize};

/// The cyclic steps among those that were known at the time of the latest analysis.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct CycleAnalysis {
    /// The number of steps that were known.
    pub analyzed_steps: usize,
    analyzed_steps_by_node: Vec<usize>,
    /// For each local state, its index in `components` if it has a cyclic step.
    component_by_local: Vec<Option<u32>>,
    /// The cyclic steps of each strongly connected component of local states, sorted.
    components: Vec<Vec<StepId>>,
    /// For each message, whether a cyclic step sends it.
    recurs: Vec<bool>,
    /// For each node, whether it is the addressee of such a message.
    gets_mail: Vec<bool>,
    /// Whether timers in loops fire only when the system is quiet (semantics §2). That is so if the
    /// program is `timely`, and nothing goes on forever without timers.
    pub timers_wait_for_quiet: bool,
}

impl CycleAnalysis {
    pub(super) fn analyze(steps: &Steps<'_>) -> Self {
        let mut analyzed_steps_by_node = vec![0; steps.program.nodes.len()];
        for &step in &steps.table.known {
            analyzed_steps_by_node[steps.node(step)] += 1;
        }

        let cyclic = CyclicSteps::among(steps, repeatable_steps(steps));
        let components = cyclic.grouped_by_component(steps);
        let mut component_by_local = vec![None; steps.table.locals.len()];
        for (index, component) in components.iter().enumerate() {
            for &step in component {
                component_by_local[steps[step].from] = Some(number(index));
            }
        }

        let mut gets_mail = vec![false; steps.program.nodes.len()];
        for (message, &recurs) in steps.table.messages.iter().zip(&cyclic.recurs) {
            gets_mail[message.to] |= recurs;
        }

        CycleAnalysis {
            gets_mail,
            analyzed_steps: steps.table.known.len(),
            analyzed_steps_by_node,
            component_by_local,
            components,
            recurs: cyclic.recurs,
            timers_wait_for_quiet: steps.program.is_timely() && !may_stay_busy(steps, cyclic.steps),
        }
    }

    pub(super) fn analyzed_steps_of(&self, node: NodeId) -> usize {
        self.analyzed_steps_by_node.get(node.index()).copied().unwrap_or(0)
    }

    /// Returns whether a local state already existed at the time of the analysis.
    pub(super) fn has_analyzed(&self, local: LocalRef) -> bool {
        local.index() < self.component_by_local.len()
    }

    /// Returns whether a cyclic step sends a message, or sets it as a timer.
    pub(super) fn recurs(&self, message: MessageId) -> bool {
        self.recurs.get(message.index()) == Some(&true)
    }

    /// Returns whether a cyclic step sends to a node, or sets one of its timers.
    pub(super) fn gets_mail(&self, node: NodeId) -> bool {
        self.gets_mail.get(node.index()) == Some(&true)
    }

    /// Returns the component of a local state, or `None` if no cyclic step starts there.
    pub(super) fn component(&self, local: LocalRef) -> Option<u32> {
        self.component_by_local.get(local.index()).copied().flatten()
    }

    pub(super) fn steps_in(&self, component: u32) -> &[StepId] {
        &self.components[component as usize]
    }

    /// Returns the cyclic steps on the cycles through a local state, sorted.
    pub(super) fn steps_around(&self, local: LocalRef) -> &[StepId] {
        self.component(local).map_or(&[], |component| self.steps_in(component))
    }

    pub(super) fn is_cyclic(&self, steps: &Steps<'_>, step: StepId) -> bool {
        self.steps_around(steps[step].from).binary_search(&step).is_ok()
    }
}

/// Returns the known steps that meet the first condition for a cyclic step.
pub(super) fn repeatable_steps(steps: &Steps<'_>) -> Vec<StepId> {
    let is_repeatable = |&step: &StepId| {
        steps[step].action == StepAction::Evaluate
            && steps[step].used_counters.is_empty()
            && !steps.fails(step)
    };
    steps.table.known.iter().copied().filter(is_repeatable).collect()
}

/// The greatest subset of some steps that meets the last two conditions for cyclic steps.
pub(super) struct CyclicSteps {
    pub steps: Vec<StepId>,
    /// For each local state, the number of its strongly connected component.
    component: Vec<u32>,
    /// For each message, whether one of the steps sends it.
    recurs: Vec<bool>,
}

impl CyclicSteps {
    /// Removes candidates until both conditions hold.
    fn among(steps: &Steps<'_>, mut candidates: Vec<StepId>) -> Self {
        loop {
            let component = local_components(steps, &candidates);
            candidates.retain(|&id| component[steps[id].from] == component[steps[id].effect.to]);

            // Removing a step can break a cycle, so any removal calls for another pass.
            let on_cycles = candidates.len();
            let recurs = remove_unsupplied_steps(steps, &mut candidates);
            if candidates.len() == on_cycles {
                return CyclicSteps { steps: candidates, component, recurs };
            }
        }
    }

    /// Returns the sorted steps of each component that has any.
    fn grouped_by_component(&self, steps: &Steps<'_>) -> Vec<Vec<StepId>> {
        let mut keyed: Vec<(u32, StepId)> =
            self.steps.iter().map(|&step| (self.component[steps[step].from], step)).collect();
        keyed.sort_unstable();
        keyed
            .chunk_by(|(component, _), (next_component, _)| component == next_component)
            .map(|group| group.iter().map(|&(_, step)| step).collect())
            .collect()
    }
}

/// Makes one pass that removes the candidates which receive something that no candidate sends.
/// Returns for each message whether a remaining candidate sends it.
fn remove_unsupplied_steps(steps: &Steps<'_>, candidates: &mut Vec<StepId>) -> Vec<bool> {
    let mut sender_counts = vec![0usize; steps.table.messages.len()];
    for message in candidates.iter().flat_map(|&step| steps.sent_and_timers(step)) {
        sender_counts[message] += 1;
    }

    // A step usually became known after its cause. So by updating the counts as we go, one pass
    // removes a whole chain of messages.
    for step in std::mem::take(candidates) {
        let is_supplied = steps.inbox(step).iter().all(|&message| {
            let needs_no_sender = steps.message(message).is_offer();
            plant_bug!(steps.mutation, ReductionBug::CyclicInputs, needs_no_sender = false);
            needs_no_sender || sender_counts[message] > 0
        });
        if is_supplied {
            candidates.push(step);
        } else {
            for message in steps.sent_and_timers(step) {
                sender_counts[message] -= 1;
            }
        }
    }
    sender_counts.iter().map(|&count| count > 0).collect()
}

/// Returns for each local state its strongly connected component, in the graph that has these
/// steps as its edges.
fn local_components(steps: &Steps<'_>, edges: &[StepId]) -> Vec<u32> {
    let edges: Vec<VertexPair> = edges
        .iter()
        .map(|&step| VertexPair { from: steps[step].from.0, to: steps[step].effect.to.0 })
        .collect();
    component_numbers(steps.table.locals.len(), &edges)
}

/// Returns whether the system may stay busy forever without firing a timer. In the terms of
/// semantics §2, a state that is not quiet may then have a waiting loop. Such a loop consists of
/// steps that are cyclic without timers, and one of them receives, sends or changes its local
/// state.
fn may_stay_busy(steps: &Steps<'_>, mut cyclic: Vec<StepId>) -> bool {
    plant_bug!(steps.mutation, ReductionBug::AlwaysQuiet, return false);
    cyclic.retain(|&step| !steps.fires_timer(step));
    let without_timers = CyclicSteps::among(steps, cyclic).steps;
    without_timers.iter().any(|&id| steps[id].communicates() || steps[id].changes_local_state())
}

impl Steps<'_> {
    /// Recomputes [`super::steps::LocalStateInfo::height`] as the longest path in the acyclic graph
    /// of components. Restarts are left out, because they would merge most components into one.
    pub(crate) fn update_heights(&mut self) {
        let mut forward = self.table.known.clone();
        forward.retain(|&step| {
            self[step].action != StepAction::Restart && self[step].changes_local_state()
        });
        let component = local_components(self, &forward);

        let mut edges: Vec<VertexPair> = forward
            .iter()
            .map(|&step| &self[step])
            .map(|step| VertexPair { from: component[step.from], to: component[step.effect.to] })
            .filter(|edge| edge.from != edge.to)
            .collect();
        edges.sort_unstable();

        // Edges lead to smaller numbers, so descending order is topological.
        let mut heights = vec![1; component.len()];
        for &VertexPair { from, to } in edges.iter().rev() {
            heights[to as usize] = heights[to as usize].max(heights[from as usize] + 1);
        }

        for (local, component) in self.table.locals.iter_mut().zip(component) {
            let is_reached_by_known_step = local.height > 0;
            if is_reached_by_known_step {
                local.height = heights[component as usize];
            }
        }
    }
}
