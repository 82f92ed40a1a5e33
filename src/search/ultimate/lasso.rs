//! Turns a fair component into a lasso: a path to the component, and a closed walk in it that is
//! fair by itself.
//!
//! A closed walk in a fair component need not be fair. A message may be absent from some state of
//! the component, but in flight in every state of the walk. So the walk must contain:
//!
//! - for each node, a step of the node;
//! - for each message, a state without the message, or a delivery of it;
//! - for [`Claim::Lacks`], a step of the fact's node in which the fact does not hold;
//! - for [`Claim::Exactly`], a step of each node for each set of facts that its steps have.
//!
//! The walk reaches each goal by a shortest path from its current state, and takes the nearest goal
//! first. Unnecessary parts of the walk are removed later, when the lasso is replayed.

use super::fairness::{Component, Edge, Region};
use super::has;
use crate::explore::Graph;
use crate::system::{Choice, Explorable, Message, NodeId, Output};
use bitvec::vec::BitVec;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A path: transitions in order, each as its source state and the choice.
pub type Path = Vec<(u32, Choice)>;

/// What a lasso must show about a fact.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Claim {
    /// The fact holds in every step of its node in the loop. This is true for every walk in the
    /// component.
    Holds,
    /// The fact does not hold in some step of its node in the loop.
    Lacks(Output),
    /// The facts that become permanently true are exactly those that hold in all steps of their
    /// node in the component.
    Exactly,
}

/// Returns a shortest path from the initial state to a state for which `goal` returns true, and
/// that state. The path uses only the states `within`, or all states if `within` is `None`. Returns
/// `None` if there is no such path.
pub fn stem(
    graph: &Graph,
    system: &mut dyn Explorable,
    within: Option<&BitVec>,
    goal: impl Fn(u32) -> bool,
) -> Option<(Path, u32)> {
    let has = |state: u32| within.is_none_or(|within| within[state as usize]);
    let end = match within {
        None => (0..graph.states.len() as u32).find(|&state| goal(state))?,
        Some(_) => {
            let tree = reach(graph, has);
            let end = *tree.order.iter().find(|&&state| goal(state))?;
            return Some((path_to(graph, system, |state| tree.parents[state as usize], end), end));
        }
    };
    Some((path_to(graph, system, |state| graph.parent(state), end), end))
}

/// The states that a breadth-first search reached.
pub struct Reached {
    /// The states, in the order of the search.
    pub order: Vec<u32>,
    /// The parent of each state. The entry has no meaning if the state was not reached.
    pub parents: Vec<u32>,
}

/// Searches the explored graph breadth-first from the initial state. Visits only states for which
/// `has` returns true.
pub fn reach(graph: &Graph, has: impl Fn(u32) -> bool) -> Reached {
    let mut parents = vec![u32::MAX; graph.states.len()];
    let mut order = Vec::new();
    if has(0) {
        parents[0] = 0;
        order.push(0);
    }
    let mut at = 0;
    while let Some(&state) = order.get(at) {
        at += 1;
        for &target in graph.successors(state) {
            if parents[target as usize] == u32::MAX && has(target) {
                parents[target as usize] = state;
                order.push(target);
            }
        }
    }
    Reached { order, parents }
}

/// Returns the path from the initial state to `end` that follows the parents of the states.
pub fn path_to(
    graph: &Graph,
    system: &mut dyn Explorable,
    parent: impl Fn(u32) -> u32,
    end: u32,
) -> Path {
    let mut path = Vec::new();
    let mut choices = Vec::new();
    let mut state = end;
    while state != 0 {
        let parent = parent(state);
        let at = graph.successors(parent).iter().position(|&target| target == state);
        if system.enabled(graph.states.get(parent), &mut choices).is_ok()
            && let Some(at) = at
        {
            path.push((parent, choices[at]));
        }
        state = parent;
    }
    path.reverse();
    path
}

/// Returns a closed walk in `component` that is fair and shows the claim. It starts at `start`,
/// which must be a state of `component`. `component` must be a fair component with exact counts.
/// For [`Claim::Lacks`], it must have a step of the fact's node in which the fact does not hold.
///
/// # Panics
/// Panics if `start` is not in `component`, or if `component` is not strongly connected.
pub fn cycle(region: &mut Region<'_>, component: &Component, start: u32, claim: Claim) -> Path {
    let mut walk = Walk::new(region, component, claim);
    let home = component
        .states
        .binary_search(&start)
        .expect("internal error: the walk starts outside its component");
    let mut at = home as u32;
    walk.pass(at);
    while let Some(path) = walk.nearest(at, |walk, edge| walk.serves(edge)) {
        for edge in path {
            walk.take(edge);
            at = component.edges[edge].to;
        }
    }
    if at != home as u32 {
        let back = walk.nearest(at, |_, edge| component.edges[edge].to == home as u32);
        for edge in back.expect("internal error: a component that is not strongly connected") {
            walk.take(edge);
        }
    }
    walk.taken
        .iter()
        .map(|&edge| {
            (component.states[component.edges[edge].from as usize], component.edges[edge].choice)
        })
        .collect()
}

/// A walk under construction, and the goals that it has not reached yet.
struct Walk<'c> {
    component: &'c Component,
    /// Where the transitions of each source begin in the component's list of transitions.
    starts: Vec<usize>,
    nodes: Vec<bool>,
    messages: Vec<Message>,
    /// For each transition, the part of the claim that it shows, if any. `unshown` contains the
    /// parts that are still missing.
    shows: Vec<Option<u32>>,
    unshown: BTreeSet<u32>,
    in_flight: Vec<Vec<Message>>,
    delivered: Vec<Vec<Message>>,
    taken: Vec<usize>,
}

impl<'c> Walk<'c> {
    fn new(region: &mut Region<'_>, component: &'c Component, claim: Claim) -> Self {
        let mut starts = vec![0usize; component.states.len() + 1];
        for edge in &component.edges {
            starts[edge.from as usize + 1] += 1;
        }
        for at in 0..component.states.len() {
            starts[at + 1] += starts[at];
        }
        let mut found = Vec::new();
        let in_flight: Vec<Vec<Message>> = component
            .states
            .iter()
            .map(|&state| {
                region.pending(state, &mut found);
                found.iter().map(|&(message, _)| message).collect()
            })
            .collect();
        let mut messages: Vec<Message> = in_flight.iter().flatten().copied().collect();
        messages.sort_unstable();
        messages.dedup();
        let first = region.graph.states.get(component.states[0]);
        let mut sets: BTreeMap<(NodeId, u32), u32> = BTreeMap::new();
        let shows: Vec<Option<u32>> = match claim {
            Claim::Holds => vec![None; component.edges.len()],
            Claim::Lacks(fact) => {
                let node = region.system.output_node(fact);
                let system = &mut *region.system;
                let mut lacks =
                    |e: &Edge| e.choice.node == node && !has(system, node, e.outputs, fact);
                component.edges.iter().map(|edge| lacks(edge).then_some(0)).collect()
            }
            // One goal for each node and each set of facts that holds in one of its steps.
            Claim::Exactly => {
                let mut number = |edge: &Edge| {
                    let next = sets.len() as u32;
                    *sets.entry((edge.choice.node, edge.outputs)).or_insert(next)
                };
                component.edges.iter().map(|edge| Some(number(edge))).collect()
            }
        };
        Walk {
            component,
            starts,
            nodes: NodeId::range(region.system.nodes())
                .map(|node| !region.system.has_stopped(first, node))
                .collect(),
            messages,
            unshown: shows.iter().copied().flatten().collect(),
            shows,
            in_flight,
            delivered: component
                .edges
                .iter()
                .map(|edge| region.marks.messages.members(edge.delivered))
                .collect(),
            taken: Vec::new(),
        }
    }

    /// Removes the goals for messages that are not in flight in `state`.
    fn pass(&mut self, state: u32) {
        let here = &self.in_flight[state as usize];
        self.messages.retain(|message| here.binary_search(message).is_ok());
    }

    fn serves(&self, edge: usize) -> bool {
        let Some(step) = self.component.edges.get(edge) else { return false };
        let target = &self.in_flight[step.to as usize];
        self.nodes[step.choice.node]
            || self.shows[edge].is_some_and(|shown| self.unshown.contains(&shown))
            || self.messages.iter().any(|m| {
                self.delivered[edge].binary_search(m).is_ok() || target.binary_search(m).is_err()
            })
    }

    fn take(&mut self, edge: usize) {
        let step = &self.component.edges[edge];
        self.nodes[step.choice.node] = false;
        let delivered = &self.delivered[edge];
        self.messages.retain(|message| delivered.binary_search(message).is_err());
        if let Some(shown) = self.shows[edge] {
            self.unshown.remove(&shown);
        }
        self.pass(step.to);
        self.taken.push(edge);
    }

    /// Returns a shortest path from `from` whose last transition satisfies `goal`. Returns `None`
    /// if there is none.
    fn nearest(&self, from: u32, goal: impl Fn(&Self, usize) -> bool) -> Option<Vec<usize>> {
        let mut by: Vec<Option<usize>> = vec![None; self.component.states.len()];
        let mut queue = VecDeque::from([from]);
        while let Some(state) = queue.pop_front() {
            for edge in self.starts[state as usize]..self.starts[state as usize + 1] {
                if goal(self, edge) {
                    let mut path = vec![edge];
                    let mut back = state;
                    while back != from {
                        let edge = by[back as usize]
                            .expect("internal error: a visited state without a way to it");
                        path.push(edge);
                        back = self.component.edges[edge].from;
                    }
                    path.reverse();
                    return Some(path);
                }
                let to = self.component.edges[edge].to;
                if to != from && by[to as usize].is_none() {
                    by[to as usize] = Some(edge);
                    queue.push_back(to);
                }
            }
        }
        None
    }
}
