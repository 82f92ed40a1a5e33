//! Finds the states in which a busy system could wait for a timer forever, so that `timely` lets it
//! fire (semantics §2).
//!
//! `timely` assumes that timeouts are eventually long enough. It is our own, untimed counterpart of
//! partial synchrony (Dwork, Lynch and Stockmeyer, *Consensus in the presence of partial
//! synchrony*, JACM, 1988). A transition is *early* if it fires a timer while the system has other
//! work. A run may repeat it forever only if that work could go on forever too, in a waiting loop.
//!
//! **Example.** Node `a` sends a request to node `b`, and sets a timer. If all work ends with the
//! reply, the timer eventually stops firing before the reply arrives. But if the nodes pass a token
//! back and forth forever while the timer stays set, no timeout is long enough, and it may keep
//! firing.
//!
//! A *waiting loop* for a timer fires no timer, leaves this one set, and is fair to everything
//! else. The states on such loops are those of the *waiting parts*: the fair components of the
//! graph without the steps that fire timers, and without the states in which this timer is not set.
//! No loop has a fault, because faults are limited.
//!
//! **One component of the graph is enough.** Take a fair run that fires a timer in a state again
//! and again, and insert the waiting loop each time. The result is a fair run too, so both loops
//! lie in one strongly connected component.
//!
//! **Snapshots do not count.** The *snapshot* in a state is what properties see of the latest step
//! of each node. It may record that a timer has just fired, and no waiting loop returns to that.
//! But every node steps in the loop, so a second iteration ends with the snapshot of the first. So
//! the component has a state on a waiting loop that differs only in its snapshot, and from which
//! the same steps are possible.
//!
//! **Nor does history.** If a waiting loop adds a fact to a `history` relation, the run with the
//! inserted loops ends in a component with a larger history than the run without them. So with
//! history we collect the waiting parts of all components.
//!
//! **Approximated counts.** The count ω stands for any large number of copies. A graph with ω
//! contains every waiting loop of the program, so it keeps all timely runs. Its part without ω has
//! only real loops, so its runs are timely.
//!
//! **Approximated order.** Once a causal message has ω, states forget a part of the causal order,
//! and what they forget depends on the path. The image of a waiting loop then need not return to
//! its start. But it returns to the same local states and buffers, so some repetition of it is a
//! waiting loop of the graph, perhaps in another component. In a region with such states, we
//! therefore collect the waiting parts of all components, and ignore the order when we look them
//! up. This can only keep more runs, and the part without ω has no such states.

use super::fairness::{ComponentEdge, GraphComponent, GraphRegion};
use super::lasso::{ChoicePath, LoopClaim, cycle};
use crate::system::{MessageNumber, TransitionChoice, TransitionError};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::rc::Rc;

/// Where a waiting loop starts.
#[derive(Clone, Copy)]
pub(super) struct LoopStart {
    /// An index into [`WaitingParts::parts`].
    part: usize,
    /// A state of that part, numbered as in the whole graph.
    state: u32,
}

/// The waiting parts of some strongly connected components.
#[derive(Default)]
pub(super) struct WaitingParts {
    parts: Vec<GraphComponent>,
    /// For the [`loop_key`] of each state, the timers for which it has a waiting loop.
    starts: FxHashMap<Vec<u32>, BTreeMap<MessageNumber, LoopStart>>,
}

impl WaitingParts {
    /// Returns the waiting parts that can justify the early transitions of `component`.
    pub(crate) fn for_component(
        region: &mut GraphRegion<'_>,
        component: &GraphComponent,
    ) -> Result<Rc<Self>, TransitionError> {
        if let Some(cached) = &region.waiting {
            return Ok(Rc::clone(cached));
        }

        let mut waiting = WaitingParts::default();
        if !region.system.has_history() && !region.has_approximate_order() {
            waiting.add_component(region, component.clone())?;
            return Ok(Rc::new(waiting));
        }

        // Otherwise the result is the same for all components, so it is cached.
        for states in region.strongly_connected() {
            let (component, _early) = region.transitions(states)?;
            waiting.add_component(region, component)?;
        }
        let waiting = Rc::new(waiting);
        region.waiting = Some(Rc::clone(&waiting));
        Ok(waiting)
    }

    /// Adds the waiting parts among the transitions of a component.
    fn add_component(
        &mut self,
        region: &mut GraphRegion<'_>,
        mut component: GraphComponent,
    ) -> Result<(), TransitionError> {
        component.edges.retain(|edge| fired_timers(region, edge).next().is_none());
        for part in fair_apart_from_timers(region, component)? {
            for (timer, is_set) in pending_timers(region, &part) {
                let mut while_set = part.clone();
                while_set.edges.retain(|edge| is_set[edge.from as usize]);
                for waiting_part in fair_apart_from_timers(region, while_set)? {
                    self.add_part(region, timer, waiting_part);
                }
            }
        }
        Ok(())
    }

    /// Records that each state of `part` has a waiting loop for `timer`.
    fn add_part(&mut self, region: &GraphRegion<'_>, timer: MessageNumber, part: GraphComponent) {
        for &state in &part.states {
            let starts = self.starts.entry(loop_key(region, state)).or_default();
            starts.entry(timer).or_insert(LoopStart { part: self.parts.len(), state });
        }
        self.parts.push(part);
    }

    /// Returns the start of a waiting loop for each timer that `edge` fires in `state`, or `None`
    /// if some timer has no such loop.
    pub(super) fn loop_starts(
        &self,
        region: &GraphRegion<'_>,
        state: u32,
        edge: &ComponentEdge,
    ) -> Option<Vec<LoopStart>> {
        let starts = self.starts.get(&loop_key(region, state))?;
        fired_timers(region, edge).map(|timer| starts.get(&timer).copied()).collect()
    }
}

/// Returns the words of a state in which the start of its waiting loop must agree with it.
fn loop_key(region: &GraphRegion<'_>, state: u32) -> Vec<u32> {
    let words = region.graph.states.get(state);
    if region.has_approximate_order() {
        region.system.without_order(words)
    } else {
        region.system.without_observations(words)
    }
}

/// Returns the maximal parts of `component` that are fair, except that timers need not fire.
fn fair_apart_from_timers(
    region: &mut GraphRegion<'_>,
    component: GraphComponent,
) -> Result<Vec<GraphComponent>, TransitionError> {
    region.parts_fair_to(component, |system, message| !system.is_timeout(message))
}

/// Iterates over the timers that a transition fires.
fn fired_timers(
    region: &GraphRegion<'_>,
    edge: &ComponentEdge,
) -> impl Iterator<Item = MessageNumber> {
    let delivered = region.message_sets.members(edge.delivered);
    delivered.into_iter().filter(|&message| region.system.is_timeout(message))
}

/// Returns the timers of a component, and for each of its states whether the timer is set there.
fn pending_timers(
    region: &mut GraphRegion<'_>,
    component: &GraphComponent,
) -> BTreeMap<MessageNumber, Vec<bool>> {
    let mut timers = BTreeMap::new();
    let mut pending = Vec::new();
    for (index, &state) in component.states.iter().enumerate() {
        region.pending(state, &mut pending);
        for &(message, _) in &pending {
            if region.system.is_timeout(message) {
                let is_set =
                    timers.entry(message).or_insert_with(|| vec![false; component.states.len()]);
                is_set[index] = true;
            }
        }
    }
    timers
}

/// Returns the waiting loops that justify the early steps of a closed walk in a fair component,
/// each with the index of its step.
///
/// # Errors
/// Returns an error if a limit is reached or a local step fails.
pub fn waiting_loops(
    region: &mut GraphRegion<'_>,
    walk: &[(u32, TransitionChoice)],
) -> Result<Vec<(usize, ChoicePath)>, TransitionError> {
    let (first_state, _) = walk[0];
    let (component, early) = region.transitions(region.strongly_connected_with(first_state))?;
    let waiting = WaitingParts::for_component(region, &component)?;

    let mut loops = Vec::new();
    for (index, &(state, choice)) in walk.iter().enumerate() {
        let early_edge =
            early.iter().find(|edge| edge.choice == choice && component.source(edge) == state);
        let Some(edge) = early_edge else { continue };
        for start in waiting.loop_starts(region, state, edge).unwrap_or_default() {
            let path = cycle(region, &waiting.parts[start.part], start.state, LoopClaim::Holds);
            loops.push((index, path));
        }
    }
    Ok(loops)
}
