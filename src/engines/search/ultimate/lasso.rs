//! Turns a fair component into a lasso: a path to the component, and a closed walk in it that is
//! fair by itself.
//!
//! A closed walk in a fair component need not be fair. A message may be absent from some state of
//! the component, but in flight in every state of the walk. So the walk has *goals*, which it must
//! contain:
//!
//! - for each node, a step of the node;
//! - for each message, a state without the message, or a delivery of it;
//! - for [`LoopClaim::Lacks`], a step of the fact's node in which the fact does not hold;
//! - for [`LoopClaim::Exactly`], a step of each node for each set of facts that its steps have.
//!
//! The walk reaches each goal by a shortest path from its current state, and takes the nearest goal
//! first. Unnecessary parts of the walk are removed later, when the lasso is replayed.

use super::adjacency::EdgeOffsets;
use super::fairness::{ComponentEdge, GraphComponent, GraphRegion};
use super::set_contains;
use crate::explore::StateGraph;
use crate::system::{Explorable, MessageNumber, NodeId, OutputNumber, OutputSet, TransitionChoice};
use bitvec::vec::BitVec;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A path: transitions in order, each as its source state and the choice.
pub type ChoicePath = Vec<(u32, TransitionChoice)>;

/// What a lasso must show about a fact.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoopClaim {
    /// The fact holds in every step of its node in the loop. The component must already ensure
    /// this, so any fair walk will do.
    Holds,
    /// The fact does not hold in some step of its node in the loop.
    Lacks(OutputNumber),
    /// The facts that become permanently true are exactly those that hold in all steps of their
    /// node in the component.
    Exactly,
}

/// Returns a shortest path from the initial state to a state for which `is_target` returns true,
/// and that state. The path uses only the states `within`, or all states if `within` is `None`.
/// Returns `None` if there is no such path.
pub fn stem(
    graph: &StateGraph,
    system: &mut dyn Explorable,
    within: Option<&BitVec>,
    is_target: impl Fn(u32) -> bool,
) -> Option<(ChoicePath, u32)> {
    if let Some(within) = within {
        let tree = breadth_first_tree(graph, |state| within[state as usize]);
        let end = *tree.order.iter().find(|&&state| is_target(state))?;
        let path = path_to(graph, system, |state| tree.parents[state as usize], end);
        Some((path, end))
    } else {
        // The graph was built breadth first, so its own parents give shortest paths.
        let end = (0..graph.states.len() as u32).find(|&state| is_target(state))?;
        let path = path_to(graph, system, |state| graph.parent(state), end);
        Some((path, end))
    }
}

/// The states that a breadth-first search reached.
pub struct BreadthFirstTree {
    /// The states, in the order of the search.
    pub order: Vec<u32>,
    /// The parent of each state. The entry has no meaning if the state was not reached.
    pub parents: Vec<u32>,
}

/// Searches the explored graph breadth-first from the initial state. Visits only states for which
/// `keep` returns true.
pub fn breadth_first_tree(graph: &StateGraph, keep: impl Fn(u32) -> bool) -> BreadthFirstTree {
    const UNREACHED: u32 = u32::MAX;
    let mut parents = vec![UNREACHED; graph.states.len()];
    let mut order = Vec::new();
    if keep(0) {
        parents[0] = 0;
        order.push(0);
    }

    // `order` doubles as the queue.
    let mut expanded = 0;
    while let Some(&state) = order.get(expanded) {
        expanded += 1;
        for &target in graph.successors(state) {
            if parents[target as usize] == UNREACHED && keep(target) {
                parents[target as usize] = state;
                order.push(target);
            }
        }
    }
    BreadthFirstTree { order, parents }
}

/// Returns the path from the initial state to `end` that follows the parents of the states.
pub fn path_to(
    graph: &StateGraph,
    system: &mut dyn Explorable,
    parent: impl Fn(u32) -> u32,
    end: u32,
) -> ChoicePath {
    let mut path = Vec::new();
    let mut choices = Vec::new();
    let mut state = end;
    while state != 0 {
        // The graph stores no choices, but lists successors in the same order as the system does.
        let source = parent(state);
        let index = graph.successors(source).iter().position(|&target| target == state);
        let listed = system.enabled(graph.states.get(source), &mut choices);
        if listed.is_ok()
            && let Some(index) = index
        {
            path.push((source, choices[index]));
        }
        state = source;
    }
    path.reverse();
    path
}

/// Returns a closed walk in `component` that is fair and shows the claim. It starts at `start`,
/// which must be a state of `component`. `component` must be a fair component with exact counts.
/// For [`LoopClaim::Lacks`], it must have a step of the fact's node in which the fact does not
/// hold.
///
/// # Panics
/// Panics if `start` is not in `component`, or if `component` is not strongly connected.
pub fn cycle(
    region: &mut GraphRegion<'_>,
    component: &GraphComponent,
    start: u32,
    claim: LoopClaim,
) -> ChoicePath {
    let start_index = component
        .states
        .binary_search(&start)
        .expect("internal error: the walk starts outside its component")
        as u32;
    let mut walk = Walk::new(region, component, start_index, claim);

    while let Some(path) = walk.shortest_path(|edge| walk.reaches_goal(edge)) {
        walk.follow(path);
    }

    if walk.current != start_index {
        let way_back = walk
            .shortest_path(|edge| component.edges[edge].to == start_index)
            .expect("internal error: a component that is not strongly connected");
        walk.follow(way_back);
    }
    walk.path
}

/// Numbers the goals of `claim`, and returns for each transition the goal that it reaches, if any.
fn claim_goals(
    system: &mut dyn Explorable,
    edges: &[ComponentEdge],
    claim: LoopClaim,
) -> Vec<Option<u32>> {
    let mut goals = vec![None; edges.len()];
    match claim {
        LoopClaim::Holds => {}
        // A single goal, which any step of the node without the fact reaches.
        LoopClaim::Lacks(fact) => {
            let node = system.output_node(fact);
            for (edge, goal) in edges.iter().zip(&mut goals) {
                if edge.choice.node == node && !set_contains(system, node, edge.outputs, fact) {
                    *goal = Some(0);
                }
            }
        }
        // One goal for each node and each set of facts that holds in one of its steps.
        LoopClaim::Exactly => {
            let mut numbers: BTreeMap<(NodeId, OutputSet), u32> = BTreeMap::new();
            for (edge, goal) in edges.iter().zip(&mut goals) {
                let next = numbers.len() as u32;
                *goal = Some(*numbers.entry((edge.choice.node, edge.outputs)).or_insert(next));
            }
        }
    }
    goals
}

/// A walk under construction, and the goals that it has not reached yet. Except in `path`, states
/// and transitions are indices into the lists of the component.
struct Walk<'c> {
    component: &'c GraphComponent,
    offsets: EdgeOffsets,
    /// For each state, the messages in flight, sorted.
    in_flight: Vec<Vec<MessageNumber>>,
    /// For each transition, the messages that it delivers, sorted.
    delivered: Vec<Vec<MessageNumber>>,
    /// For each transition, the goal of the claim that it reaches, if any.
    claim_goals: Vec<Option<u32>>,

    /// For each node, whether it still has to take a step.
    needs_step: Vec<bool>,
    /// The messages that were in flight in all states so far, and were never delivered.
    starved: Vec<MessageNumber>,
    open_claim_goals: BTreeSet<u32>,

    path: ChoicePath,
    /// The state in which `path` ends.
    current: u32,
}

impl<'c> Walk<'c> {
    fn new(
        region: &mut GraphRegion<'_>,
        component: &'c GraphComponent,
        start: u32,
        claim: LoopClaim,
    ) -> Self {
        let mut in_flight: Vec<Vec<MessageNumber>> = Vec::with_capacity(component.states.len());
        let mut pending = Vec::new();
        for &state in &component.states {
            region.pending(state, &mut pending);
            in_flight.push(pending.iter().map(|&(message, _)| message).collect());
        }

        let edges = &component.edges;
        let delivered =
            edges.iter().map(|edge| region.message_sets.members(edge.delivered)).collect();
        let claim_goals = claim_goals(region.system, edges, claim);
        Walk {
            component,
            offsets: component.edge_offsets(),
            needs_step: region.running_nodes(component),
            starved: in_flight[start as usize].clone(),
            open_claim_goals: claim_goals.iter().copied().flatten().collect(),
            in_flight,
            delivered,
            claim_goals,
            path: Vec::new(),
            current: start,
        }
    }

    /// Whether a transition delivers `message`, or leads to a state without it.
    fn is_fair_to(&self, edge: usize, message: MessageNumber) -> bool {
        let target = self.component.edges[edge].to;
        self.delivered[edge].binary_search(&message).is_ok()
            || self.in_flight[target as usize].binary_search(&message).is_err()
    }

    /// Whether a transition reaches some goal that is still open.
    fn reaches_goal(&self, edge: usize) -> bool {
        let node = self.component.edges[edge].choice.node;
        self.needs_step[node]
            || self.claim_goals[edge].is_some_and(|goal| self.open_claim_goals.contains(&goal))
            || self.starved.iter().any(|&message| self.is_fair_to(edge, message))
    }

    /// Appends transitions to the walk, and removes the goals that they reach.
    fn follow(&mut self, edges: Vec<usize>) {
        for index in edges {
            let edge = &self.component.edges[index];
            self.path.push((self.component.source(edge), edge.choice));
            self.current = edge.to;

            self.needs_step[edge.choice.node] = false;
            if let Some(goal) = self.claim_goals[index] {
                self.open_claim_goals.remove(&goal);
            }
            let mut starved = std::mem::take(&mut self.starved);
            starved.retain(|&message| !self.is_fair_to(index, message));
            self.starved = starved;
        }
    }

    /// Returns a shortest path from the current state whose last transition satisfies `is_goal`, or
    /// `None` if there is none.
    fn shortest_path(&self, is_goal: impl Fn(usize) -> bool) -> Option<Vec<usize>> {
        let mut parent_edges = vec![None; self.component.states.len()];
        let mut queue = VecDeque::from([self.current]);
        while let Some(state) = queue.pop_front() {
            for edge in self.offsets.outgoing(state) {
                if is_goal(edge) {
                    return Some(self.path_ending_with(edge, &parent_edges));
                }
                let target = self.component.edges[edge].to;
                if target != self.current && parent_edges[target as usize].is_none() {
                    parent_edges[target as usize] = Some(edge);
                    queue.push_back(target);
                }
            }
        }
        None
    }

    /// Reconstructs a path from the root of a search tree, which has no parent edge.
    fn path_ending_with(&self, last_edge: usize, parent_edges: &[Option<usize>]) -> Vec<usize> {
        let mut path = vec![last_edge];
        let mut state = self.component.edges[last_edge].from;
        while let Some(edge) = parent_edges[state as usize] {
            path.push(edge);
            state = self.component.edges[edge].from;
        }
        path.reverse();
        path
    }
}
