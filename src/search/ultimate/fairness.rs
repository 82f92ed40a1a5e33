//! Fair components: the parts of the graph in which a fair run can stay forever (semantics §3).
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

use super::rates;
use super::timely::WaitingParts;
use crate::explore::Graph;
use crate::explore::components::components;
use crate::sorting::SharedSort;
use crate::system::{Choice, Copies, Effect, Explorable, Message, NodeId, OMEGA, OutputSet, Stop};
use crate::words::Sets;
use bitvec::vec::BitVec;
use rustc_hash::FxHashMap;
use semantics::budget::Budget;
use std::rc::Rc;

/// A transition inside a component.
#[derive(Debug, Clone, Copy)]
pub struct Edge {
    /// The source, as an index into the component's states.
    pub from: u32,
    /// The target, as an index into the component's states.
    pub to: u32,
    /// The choice that leads from the source to the target.
    pub choice: Choice,
    /// The number of the set of messages delivered. The sets are in [`Marks`].
    pub delivered: u32,
    /// The number of the set of messages sent. The sets are in [`Marks`].
    pub sent: u32,
    /// The set of output facts that hold in the step.
    pub outputs: OutputSet,
}

/// A part of the graph: some states, and some of the transitions between them.
#[derive(Debug, Clone)]
pub struct Component {
    /// The numbers of the states, sorted.
    pub states: Vec<u32>,
    /// The transitions, ordered by source.
    pub edges: Vec<Edge>,
}

/// Sets of messages that transitions refer to by number. The system stores the sets of output
/// facts.
#[derive(Debug, Default)]
pub struct Marks {
    /// The sets of messages.
    pub messages: Sets,
}

/// The part of a graph in which to look for fair components.
pub struct Region<'a> {
    /// The explored graph.
    pub graph: &'a Graph,
    /// The system that was explored.
    pub system: &'a mut dyn Explorable,
    /// The states that belong to the region, or `None` for all expanded states. In a graph with ω,
    /// this selects the part with exact counts.
    pub within: Option<&'a BitVec>,
    /// The limits of the analysis.
    pub budget: &'a Budget,
    /// The sets of messages of the transitions analyzed so far.
    pub marks: Marks,
    /// The weakly fair steps of the states analyzed so far, if they have any.
    obligations: FxHashMap<u32, Vec<Message>>,
    /// The waiting parts of the whole region, once a system with history has needed them.
    pub(super) waiting: Option<Rc<WaitingParts>>,
}

impl<'a> Region<'a> {
    /// Creates the region of `graph` with the states `within`, or with all expanded states if
    /// `within` is `None`.
    pub fn new(
        graph: &'a Graph,
        system: &'a mut dyn Explorable,
        within: Option<&'a BitVec>,
        budget: &'a Budget,
    ) -> Self {
        Region {
            graph,
            system,
            within,
            budget,
            marks: Marks::default(),
            obligations: FxHashMap::default(),
            waiting: None,
        }
    }

    /// Whether a state belongs to the region.
    pub fn has(&self, state: u32) -> bool {
        self.graph.is_expanded(state) && self.within.is_none_or(|within| within[state as usize])
    }

    /// Returns the strongly connected components that contain all fair components. The
    /// components and their states are sorted.
    pub fn strongly_connected(&self) -> Vec<Vec<u32>> {
        let graph = self.graph;
        let cycles = self.graph.cycles();
        let alone = (0..graph.expanded() as u32).filter(|&state| {
            graph.label(state).may_stay && self.has(state) && !cycles[state as usize]
        });
        let mut found: Vec<Vec<u32>> = alone.map(|state| vec![state]).collect();
        if cycles.any() {
            self.cycles_from(0..graph.expanded() as u32, |members| {
                if members.len() > 1 || graph.label(members[0]).may_stay {
                    found.push(members.to_vec());
                }
            });
        }
        found.sort_unstable();
        found
    }

    /// Returns the states of the strongly connected component of `state`, sorted. `state` must
    /// belong to the region.
    pub fn strongly_connected_with(&self, state: u32) -> Vec<u32> {
        let mut states = vec![state];
        if self.graph.cycles()[state as usize] {
            self.cycles_from(state..state + 1, |members| {
                if members.binary_search(&state).is_ok() {
                    states = members.to_vec();
                }
            });
        }
        states
    }

    fn cycles_from(&self, roots: std::ops::Range<u32>, found: impl FnMut(&[u32])) {
        let graph = self.graph;
        let cycles = self.graph.cycles();
        let keep = |state: u32| self.has(state) && cycles[state as usize];
        components(graph.expanded(), roots, |state| graph.successors(state), keep, found);
    }

    /// Returns the component with the given states and all transitions between them that can
    /// repeat. `states` must be a whole strongly connected component of the region, sorted.
    ///
    /// # Errors
    /// Returns an error if a limit is reached or a local step fails.
    pub fn component(&mut self, states: Vec<u32>) -> Result<Component, Stop> {
        let (mut component, mut early) = self.transitions(states)?;
        if !early.is_empty() {
            let waiting = WaitingParts::new(self, &component)?;
            early.retain(|edge| {
                waiting.justifying(self, component.states[edge.from as usize], edge).is_some()
            });
            component.edges.append(&mut early);
            component.edges.shared_sort_by_key(|edge| edge.from);
        }
        Ok(component)
    }

    /// Returns the component with the transitions between `states` that can repeat in any case, and
    /// the early ones.
    pub(super) fn transitions(&mut self, states: Vec<u32>) -> Result<(Component, Vec<Edge>), Stop> {
        let mut edges = Vec::new();
        let mut early = Vec::new();
        let mut choices = Vec::new();
        let mut effect = Effect::default();
        for (from, &state) in (0u32..).zip(&states) {
            if from % 256 == 255 {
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
                let list =
                    if self.system.is_early(words, choice)? { &mut early } else { &mut edges };
                list.push(Edge {
                    from,
                    to: to as u32,
                    choice,
                    delivered: self.marks.messages.intern(&effect.delivered),
                    sent: self.marks.messages.intern(&effect.sent),
                    outputs: effect.outputs,
                });
            }
        }
        Ok((Component { states, edges }, early))
    }

    /// Writes the messages, timers and weakly fair steps that wait in a state of a component into
    /// `messages`, sorted.
    pub(super) fn pending(&mut self, state: u32, messages: &mut Vec<(Message, Copies)>) {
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
    pub fn fair_parts(&mut self, component: Component) -> Result<Vec<Component>, Stop> {
        self.parts_fair_to(component, |_, _| true)
    }

    /// Like [`Self::fair_parts`], but only some messages have to arrive.
    pub(super) fn parts_fair_to(
        &mut self,
        component: Component,
        must_arrive: fn(&dyn Explorable, Message) -> bool,
    ) -> Result<Vec<Component>, Stop> {
        let mut fair = Vec::new();
        let mut open = vec![component];
        while let Some(part) = open.pop() {
            self.budget.check()?;
            for part in split(&part) {
                let mut in_flight = self.in_flight(&part);
                in_flight.retain(|&(message, _)| must_arrive(self.system, message));
                let saturated = in_flight.iter().any(|(_, always)| always.omega);
                let usable = if saturated {
                    rates::usable(&part, &in_flight, &self.marks, self.budget)?
                } else {
                    None
                };
                match usable {
                    Some(edges) => open.push(Component { states: part.states, edges }),
                    None if self.is_just(&part, &in_flight) => fair.push(part),
                    None => {}
                }
            }
        }
        fair.shared_sort_by(|a, b| a.states.cmp(&b.states));
        Ok(fair)
    }

    /// Returns all messages that are in flight in some state of the part, sorted. For each one,
    /// tells whether it is in flight in all states, and whether its count is ω in some state.
    fn in_flight(&mut self, part: &Component) -> Vec<(Message, InFlight)> {
        let mut found: FxHashMap<Message, (usize, bool)> = FxHashMap::default();
        let mut messages: Vec<(Message, Copies)> = Vec::new();
        for &state in &part.states {
            self.pending(state, &mut messages);
            for &(message, copies) in &messages {
                let entry = found.entry(message).or_default();
                entry.0 += 1;
                entry.1 |= copies == OMEGA;
            }
        }
        let mut list: Vec<(Message, InFlight)> = found
            .into_iter()
            .map(|(message, (states, omega))| {
                (message, InFlight { always: states == part.states.len(), omega })
            })
            .collect();
        list.shared_sort_by_key(|&(message, _)| message);
        list
    }

    fn is_just(&self, part: &Component, in_flight: &[(Message, InFlight)]) -> bool {
        let state = self.graph.states.get(part.states[0]);
        let mut steps: Vec<bool> = NodeId::range(self.system.nodes())
            .map(|node| self.system.has_stopped(state, node))
            .collect();
        let mut delivered: Vec<u32> = Vec::new();
        for edge in &part.edges {
            steps[edge.choice.node] = true;
            delivered.push(edge.delivered);
        }
        delivered.sort_unstable();
        delivered.dedup();
        let mut messages = Vec::new();
        for set in delivered {
            self.marks.messages.read(set, &mut messages);
        }
        messages.sort_unstable();
        steps.iter().all(|&stepped| stepped)
            && in_flight
                .iter()
                .all(|(message, state)| !state.always || messages.binary_search(message).is_ok())
    }
}

/// How a message is in flight in the states of a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InFlight {
    /// Whether it is in flight in all states.
    pub always: bool,
    /// Whether its count is ω in some state.
    pub omega: bool,
}

/// Returns the strongly connected components of a part that have a transition, with the transitions
/// inside them.
pub(super) fn split(part: &Component) -> Vec<Component> {
    let count = part.states.len();
    let mut starts = vec![0usize; count + 1];
    for edge in &part.edges {
        starts[edge.from as usize + 1] += 1;
    }
    for at in 0..count {
        starts[at + 1] += starts[at];
    }
    let targets: Vec<u32> = part.edges.iter().map(|edge| edge.to).collect();
    let mut place = vec![(u32::MAX, 0u32); count];
    let mut parts: Vec<Component> = Vec::new();
    components(
        count,
        0..count as u32,
        |state| &targets[starts[state as usize]..starts[state as usize + 1]],
        |_| true,
        |members| {
            let number = parts.len() as u32;
            for (at, &member) in (0u32..).zip(members) {
                place[member as usize] = (number, at);
            }
            parts.push(Component {
                states: members.iter().map(|&member| part.states[member as usize]).collect(),
                edges: Vec::new(),
            });
        },
    );
    for edge in &part.edges {
        let source = place[edge.from as usize];
        let target = place[edge.to as usize];
        if source.0 == target.0 {
            parts[source.0 as usize].edges.push(Edge { from: source.1, to: target.1, ..*edge });
        }
    }
    parts.retain(|part| !part.edges.is_empty());
    parts
}
