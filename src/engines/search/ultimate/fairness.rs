//! Fair components: the parts of the graph in which a fair run can stay forever (semantics §3).
//!
//! This is fair-cycle detection by repeated decomposition into strongly connected components, as in
//! Emerson and Lei, *Modalities for model checking: branching time logic strikes back*, Science of
//! Computer Programming, 1987. A *part* is any subgraph, and ω is the count of a message with more
//! copies than the system counts exactly.
//!
//! **Example.** Node `a` has sent one `ping` to node `b`. While it is in flight, the idle steps of
//! both nodes form a strongly connected part. That part is unfair, because `ping` is always in
//! flight and never delivered. The idle steps after the delivery form a fair component.
//!
//! **Necessary conditions.** Let E be the set of transitions that a fair run uses infinitely often.
//! E forms a strongly connected part of the graph. It has these properties:
//!
//! - Every node takes a step in E, unless it has stopped forever.
//! - If a message is in flight in all states of E, some transition of E delivers it. Otherwise, a
//!   copy of it would never be delivered. If a message is absent from some state of E, all its
//!   copies have been delivered whenever the run reaches that state. The same goes for a weakly
//!   fair step that is possible in all states.
//! - If timeouts are eventually long enough, E fires a timer only where [`super::timely`] allows
//!   it.
//! - Copies drawn from ω are sent at least as fast as they are delivered ([`super::rates`]).
//!
//! **Sufficient conditions.** Conversely, let E be strongly connected, with these properties and
//! without ω. Repeat the closed walk through all of E forever. This is a fair run that uses exactly
//! E. So with exact counts, the conditions are necessary and sufficient. If any part of a maximal
//! strongly connected part satisfies them, the whole part does. The reason is that each condition
//! requires the existence of *some* transition or state, and a larger part has more of them.
//!
//! Fairness depends on transitions, not on states. If a node has two steps from one state, E may
//! contain one or both.

use super::adjacency::EdgeOffsets;
use super::rates::{self, Pruning};
use super::timely::WaitingParts;
use crate::explore::StateGraph;
use crate::explore::components::components;
use crate::system::{
    CopyCount, Explorable, MessageNumber, NodeId, OMEGA, OutputSet, TransitionChoice,
    TransitionEffect, TransitionError,
};
use crate::words::SetInterner;
use bitvec::vec::BitVec;
use rustc_hash::FxHashMap;
use semantics::budget::Budget;
use std::cell::OnceCell;
use std::rc::Rc;

/// The limits on time and memory are checked once for this many states.
const CHECK_EVERY: u32 = 256;

/// A transition inside a component.
#[derive(Debug, Clone, Copy)]
pub struct ComponentEdge {
    /// The source, as an index into the component's states.
    pub from: u32,
    /// The target, as an index into the component's states.
    pub to: u32,
    /// The choice that leads from the source to the target.
    pub choice: TransitionChoice,
    /// The messages delivered, as a set in [`GraphRegion::message_sets`].
    pub delivered: u32,
    /// The messages sent, as a set in [`GraphRegion::message_sets`].
    pub sent: u32,
    /// The set of output facts that hold in the step.
    pub outputs: OutputSet,
}

/// A part of the graph: some states, and some of the transitions between them.
#[derive(Debug, Clone)]
pub struct GraphComponent {
    /// The numbers of the states, sorted.
    pub states: Vec<u32>,
    /// The transitions, ordered by source.
    pub edges: Vec<ComponentEdge>,
}

impl GraphComponent {
    /// The number that the source of `edge` has in the whole graph.
    pub(super) fn source(&self, edge: &ComponentEdge) -> u32 {
        self.states[edge.from as usize]
    }

    pub(super) fn edge_offsets(&self) -> EdgeOffsets {
        EdgeOffsets::new(self.states.len(), self.edges.iter().map(|edge| edge.from))
    }
}

/// The part of a graph in which to look for fair components.
pub struct GraphRegion<'a> {
    /// The explored graph.
    pub graph: &'a StateGraph,
    /// The system that was explored.
    pub system: &'a mut dyn Explorable,
    /// The states that belong to the region, or `None` for all expanded states. In a graph with ω,
    /// this selects the part with exact counts.
    pub within: Option<&'a BitVec>,
    /// The limits of the analysis.
    pub budget: &'a Budget,
    /// The sets of messages of the transitions analyzed so far.
    pub message_sets: SetInterner,
    /// The weakly fair steps of the states analyzed so far, if they have any.
    obligations: FxHashMap<u32, Vec<MessageNumber>>,
    /// The waiting parts of the whole region, once they were needed. In a *waiting part*, the
    /// system can stay busy forever while a timer stays set.
    pub(super) waiting: Option<Rc<WaitingParts>>,
    /// The result of [`Self::has_approximate_order`].
    has_approximate_order: OnceCell<bool>,
}

impl<'a> GraphRegion<'a> {
    /// Creates the region of `graph` with the states `within`, or with all expanded states if
    /// `within` is `None`.
    pub fn new(
        graph: &'a StateGraph,
        system: &'a mut dyn Explorable,
        within: Option<&'a BitVec>,
        budget: &'a Budget,
    ) -> Self {
        GraphRegion {
            graph,
            system,
            within,
            budget,
            message_sets: SetInterner::default(),
            obligations: FxHashMap::default(),
            waiting: None,
            has_approximate_order: OnceCell::new(),
        }
    }

    /// Whether a state belongs to the region.
    pub fn contains(&self, state: u32) -> bool {
        self.graph.is_expanded(state) && self.within.is_none_or(|within| within[state as usize])
    }

    /// Whether some state of the region has forgotten a part of the order of its messages.
    pub(super) fn has_approximate_order(&self) -> bool {
        *self.has_approximate_order.get_or_init(|| {
            let mut states =
                (0..self.graph.expanded() as u32).filter(|&state| self.contains(state));
            states.any(|state| self.system.has_approximate_order(self.graph.states.get(state)))
        })
    }

    /// Returns the strongly connected components that might contain a fair component. The
    /// components and their states are sorted.
    pub fn strongly_connected(&self) -> Vec<Vec<u32>> {
        let expanded = 0..self.graph.expanded() as u32;
        let is_on_cycle = self.graph.cycles();
        let may_stay = |state| self.graph.label(state).may_stay;

        // A state that lies on no cycle with other states is a component by itself.
        let mut candidates = Vec::new();
        for state in expanded.clone() {
            if may_stay(state) && self.contains(state) && !is_on_cycle[state as usize] {
                candidates.push(vec![state]);
            }
        }

        // The cycles of the whole graph can fall apart within the region.
        if is_on_cycle.any() {
            self.visit_components(expanded, |members| {
                if members.len() > 1 || may_stay(members[0]) {
                    candidates.push(members.to_vec());
                }
            });
        }

        candidates.sort_unstable();
        candidates
    }

    /// Returns the states of the strongly connected component of `state`, sorted. `state` must
    /// belong to the region.
    pub fn strongly_connected_with(&self, state: u32) -> Vec<u32> {
        let mut states = vec![state];
        if self.graph.cycles()[state as usize] {
            self.visit_components(state..state + 1, |members| {
                if members.binary_search(&state).is_ok() {
                    states = members.to_vec();
                }
            });
        }
        states
    }

    /// Reports the strongly connected components that are reachable from `roots`, using only the
    /// states of the region that lie on a cycle of the whole graph.
    fn visit_components(&self, roots: std::ops::Range<u32>, report: impl FnMut(&[u32])) {
        let graph = self.graph;
        let is_on_cycle = graph.cycles();
        let keep = |state: u32| self.contains(state) && is_on_cycle[state as usize];
        components(graph.expanded(), roots, |state| graph.successors(state), keep, report);
    }

    /// Returns the component with the given states and all transitions between them that can
    /// repeat. `states` must be a whole strongly connected component of the region, sorted.
    ///
    /// # Errors
    /// Returns an error if a limit is reached or a local step fails.
    pub fn component(&mut self, states: Vec<u32>) -> Result<GraphComponent, TransitionError> {
        let (mut component, mut early) = self.transitions(states)?;
        if !early.is_empty() {
            // An early transition fires a timer while the system has other work. It can repeat only
            // if that work could go on forever, in a waiting loop.
            let waiting = WaitingParts::for_component(self, &component)?;
            early.retain(|edge| waiting.loop_starts(self, component.source(edge), edge).is_some());
            component.edges.append(&mut early);
            component.edges.sort_by_key(|edge| edge.from);
        }
        Ok(component)
    }

    /// Returns the transitions between `states` in two groups: a component with the ordinary ones,
    /// and a list of those that fire a timer early ([`super::timely`]).
    pub(super) fn transitions(
        &mut self,
        states: Vec<u32>,
    ) -> Result<(GraphComponent, Vec<ComponentEdge>), TransitionError> {
        let mut edges = Vec::new();
        let mut early = Vec::new();
        let mut choices = Vec::new();
        let mut effect = TransitionEffect::default();
        for (from, &state) in (0u32..).zip(&states) {
            if (from + 1).is_multiple_of(CHECK_EVERY) {
                self.budget.check()?;
            }

            let words = self.graph.states.get(state);
            let obligations = self.system.obligations(words)?;
            if !obligations.is_empty() {
                self.obligations.insert(state, obligations);
            }

            self.system.enabled(words, &mut choices)?;
            for (&choice, target) in choices.iter().zip(self.graph.successors(state)) {
                let Ok(to) = states.binary_search(target) else { continue };
                self.system.effect(words, choice, &mut effect)?;
                let is_early = self.system.is_early(words, choice)?;
                let edge = ComponentEdge {
                    from,
                    to: to as u32,
                    choice,
                    delivered: self.message_sets.intern(&effect.delivered),
                    sent: self.message_sets.intern(&effect.sent),
                    outputs: effect.outputs,
                };
                if is_early {
                    early.push(edge);
                } else {
                    edges.push(edge);
                }
            }
        }
        Ok((GraphComponent { states, edges }, early))
    }

    /// Writes the messages, timers and weakly fair steps that wait in a state of a component into
    /// `messages`, sorted.
    pub(super) fn pending(&mut self, state: u32, messages: &mut Vec<(MessageNumber, CopyCount)>) {
        self.system.in_flight(self.graph.states.get(state), messages);
        if let Some(obligations) = self.obligations.get(&state) {
            messages.extend(obligations.iter().map(|&obligation| (obligation, 1)));
            messages.sort_unstable();
        }
    }

    /// Returns the maximal fair components inside `component`.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub fn fair_parts(
        &mut self,
        component: GraphComponent,
    ) -> Result<Vec<GraphComponent>, TransitionError> {
        self.parts_fair_to(component, |_, _| true)
    }

    /// Like [`Self::fair_parts`], but only the messages that `must_arrive` accepts have to arrive.
    pub(super) fn parts_fair_to(
        &mut self,
        component: GraphComponent,
        must_arrive: fn(&dyn Explorable, MessageNumber) -> bool,
    ) -> Result<Vec<GraphComponent>, TransitionError> {
        let mut fair = Vec::new();
        let mut worklist = vec![component];
        while let Some(subgraph) = worklist.pop() {
            self.budget.check()?;
            for part in split(&subgraph) {
                let mut in_flight = self.in_flight(&part);
                in_flight.retain(|&(message, _)| must_arrive(self.system, message));

                let has_omega = in_flight.iter().any(|(_, presence)| presence.has_omega);
                if has_omega
                    && let Pruning::Reduced(edges) =
                        rates::prune(&part, &in_flight, &self.message_sets, self.budget)?
                {
                    // What remains need not be strongly connected, so it is split again.
                    worklist.push(GraphComponent { states: part.states, edges });
                    continue;
                }
                if self.is_fair_to_nodes(&part) && self.is_fair_to_messages(&part, &in_flight) {
                    fair.push(part);
                }
            }
        }

        fair.sort_by(|a, b| a.states.cmp(&b.states));
        Ok(fair)
    }

    /// Returns all messages that are in flight in some state of the part, sorted.
    fn in_flight(&mut self, part: &GraphComponent) -> Vec<(MessageNumber, MessagePresence)> {
        let mut presences: FxHashMap<MessageNumber, MessagePresence> = FxHashMap::default();
        let mut pending = Vec::new();
        for &state in &part.states {
            self.pending(state, &mut pending);
            for &(message, copies) in &pending {
                let presence = presences.entry(message).or_default();
                presence.states += 1;
                if copies == OMEGA {
                    presence.has_omega = true;
                }
            }
        }

        let mut in_flight: Vec<_> = presences.into_iter().collect();
        in_flight.sort_by_key(|&(message, _)| message);
        in_flight
    }

    /// For each node, whether it still runs in a strongly connected part. Stopping is permanent, so
    /// all states of the part agree on that.
    pub(super) fn running_nodes(&self, part: &GraphComponent) -> Vec<bool> {
        let state = self.graph.states.get(part.states[0]);
        NodeId::range(self.system.nodes())
            .map(|node| !self.system.has_stopped(state, node))
            .collect()
    }

    /// Whether each running node takes a step in `part`.
    fn is_fair_to_nodes(&self, part: &GraphComponent) -> bool {
        let mut needs_step = self.running_nodes(part);
        for edge in &part.edges {
            needs_step[edge.choice.node] = false;
        }
        !needs_step.contains(&true)
    }

    /// Whether `part` delivers each message that is in flight in all its states.
    fn is_fair_to_messages(
        &self,
        part: &GraphComponent,
        in_flight: &[(MessageNumber, MessagePresence)],
    ) -> bool {
        let mut delivered_sets: Vec<u32> = part.edges.iter().map(|edge| edge.delivered).collect();
        delivered_sets.sort_unstable();
        delivered_sets.dedup();

        let mut delivered = Vec::new();
        for set in delivered_sets {
            self.message_sets.append_members(set, &mut delivered);
        }
        delivered.sort_unstable();

        in_flight
            .iter()
            .filter(|(_, presence)| presence.states == part.states.len())
            .all(|(message, _)| delivered.binary_search(message).is_ok())
    }
}

/// How a message is in flight in the states of a part.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct MessagePresence {
    /// The number of states in which it is in flight.
    pub states: usize,
    /// Whether its count is ω in some state.
    pub has_omega: bool,
}

/// The part in which [`split`] puts a state, and its index among the states of that part.
#[derive(Clone, Copy, Default)]
struct Position {
    part: u32,
    index: u32,
}

/// Returns the strongly connected components of `whole` that have a transition, with the
/// transitions inside them.
pub(super) fn split(whole: &GraphComponent) -> Vec<GraphComponent> {
    let count = whole.states.len();
    let offsets = whole.edge_offsets();
    let targets: Vec<u32> = whole.edges.iter().map(|edge| edge.to).collect();
    let successors = |state| &targets[offsets.outgoing(state)];

    let mut positions = vec![Position::default(); count];
    let mut parts: Vec<GraphComponent> = Vec::new();
    let add_part = |members: &[u32]| {
        for (index, &member) in (0u32..).zip(members) {
            positions[member as usize] = Position { part: parts.len() as u32, index };
        }
        let states = members.iter().map(|&member| whole.states[member as usize]).collect();
        parts.push(GraphComponent { states, edges: Vec::new() });
    };
    components(count, 0..count as u32, successors, |_| true, add_part);

    for edge in &whole.edges {
        let source = positions[edge.from as usize];
        let target = positions[edge.to as usize];
        if source.part == target.part {
            let renumbered = ComponentEdge { from: source.index, to: target.index, ..*edge };
            parts[source.part as usize].edges.push(renumbered);
        }
    }
    parts.retain(|part| !part.edges.is_empty());
    parts
}
