//! The fair components of the graph of loops, and closed walks in them.
//!
//! The edges that a fair run takes infinitely often are strongly connected, and have no [`Lack`].
//! We find the maximal such sets as for a Streett automaton (Emerson and Lei, 1987): remove the
//! edges that need what a component lacks, and split the rest again. We do not compare the rates at
//! which lasting messages are sent and received, so a component may belong to no real run.

use super::cycles::component_numbers;
use super::ids::MessageId;
use super::loops::{Edge, Loops, NOTHING_SHOWN};
use super::steps::Step;
use super::tables::Tables;
use crate::reduction::Mutation;
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::words::{Slices, number};
use semantics::budget::Bound;
use std::collections::VecDeque;

/// What a set of edges needs before a fair run can take exactly these forever.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lack {
    /// A step of this running node.
    Step(NodeId),
    /// This message, timer or `must` step is pending in all states, so it has to be received, or to
    /// be absent somewhere.
    Progress(MessageId),
    /// This message is received, so it has to be sent.
    Sender(MessageId),
    /// This lasting message is sent, so it has to be received.
    Receiver(MessageId),
}

impl Tables<'_> {
    pub fn step_of(&self, edge: &Edge) -> &Step {
        &self.steps[self.transition(edge.transition).step]
    }

    pub fn node_of(&self, edge: &Edge) -> NodeId {
        self.steps.node(self.transition(edge.transition).step)
    }
}

/// Returns the edges of a state. `edges` must be sorted by their sources.
fn edges_from(edges: &[Edge], state: u32) -> &[Edge] {
    &edges[edges.partition_point(|edge| edge.from < state)
        ..edges.partition_point(|edge| edge.from <= state)]
}

/// Returns the edges of each strongly connected component that has any, in their order.
fn split(edges: &[Edge]) -> Vec<Vec<Edge>> {
    let mut states: Vec<u32> = edges.iter().map(|edge| edge.from).collect();
    states.dedup();
    let index = |state| number(states.binary_search(&state).unwrap_or(states.len()));
    let ends: Vec<[u32; 2]> = edges.iter().map(|edge| [edge.from, edge.to].map(index)).collect();
    let component = component_numbers(states.len() + 1, &ends);
    let mut positions = vec![None; component.len()];
    let mut parts = Vec::new();
    for (&edge, [from, to]) in edges.iter().zip(ends) {
        if component[from as usize] == component[to as usize] {
            let position = *positions[component[from as usize] as usize].get_or_insert(parts.len());
            parts.resize(parts.len().max(position + 1), Vec::new());
            parts[position].push(edge);
        }
    }
    parts
}

/// Appends a shortest path to `walk` whose last edge passes a test. An empty walk starts at the
/// first state of `part`.
pub fn extend_walk(part: &[Edge], walk: &mut Vec<Edge>, is_goal: &mut dyn FnMut(&Edge) -> bool) {
    let start = walk.last().map_or(part[0].from, |edge| edge.to);
    let mut arrivals: FxHashMap<u32, Edge> = FxHashMap::default();
    let mut queue = VecDeque::from([start]);
    while let Some(state) = queue.pop_front() {
        for edge in edges_from(part, state) {
            if is_goal(edge) {
                let first = walk.len();
                walk.extend(std::iter::successors(Some(edge), |edge| arrivals.get(&edge.from)));
                return walk[first..].reverse();
            } else if edge.to != start && !arrivals.contains_key(&edge.to) {
                arrivals.insert(edge.to, *edge);
                queue.push_back(edge.to);
            }
        }
    }
    unreachable!("internal error: a fair component lacks an edge that it needs");
}

impl Loops {
    /// Returns the messages, timers and `must` steps that wait in a state.
    fn pending(&self, tables: &mut Tables<'_>, state: u32) -> Result<Vec<MessageId>, Bound> {
        let mut pending = Vec::new();
        for &configuration in self.nodes(state) {
            pending.extend(tables.due(configuration).iter().map(|copy| copy.message));
            pending.extend(tables.obligations(tables[configuration].local)?);
        }
        Ok(pending)
    }

    /// Returns what a nonempty set of edges lacks.
    fn lacks(&self, tables: &mut Tables<'_>, edges: &[Edge]) -> Result<Vec<Lack>, Bound> {
        let first = self.nodes(edges[0].from);
        let mut is_served: Vec<bool> =
            first.iter().map(|&one| tables.steps.has_crashed(tables[one].local)).collect();
        let mut received = Vec::new();
        let mut sent = Vec::new();
        let mut lasting = Vec::new();
        for edge in edges {
            let steps = &tables.steps;
            let step = tables.transition(edge.transition).step;
            let lasts = |&id: &MessageId| {
                steps.contains(tables[self.nodes(edge.to)[steps.message(id).to]].lasting, id)
            };
            is_served[steps.node(step)] = true;
            received.extend(steps.list(steps[step].inbox));
            sent.extend(steps.posted(step));
            lasting.extend(steps.posted(step).filter(lasts));
        }
        if tables.steps.has_bug(Mutation::LastingMustArrive) {
            lasting.extend(first.iter().flat_map(|&one| tables.steps.list(tables[one].lasting)));
        }
        for list in [&mut received, &mut sent, &mut lasting] {
            list.sort_unstable();
            list.dedup();
        }
        let is_ignored = |message: &MessageId| received.binary_search(message).is_err();
        let mut starved = self.pending(tables, edges[0].from)?;
        starved.retain(is_ignored);
        let mut others = edges.chunk_by(|one, other| one.from == other.from).skip(1);
        while !starved.is_empty()
            && let Some(of_state) = others.next()
        {
            let pending = self.pending(tables, of_state[0].from)?;
            starved.retain(|message| pending.contains(message));
        }
        let is_unsent = |&id: &MessageId| {
            !tables.steps.message(id).is_offer() && sent.binary_search(&id).is_err()
        };
        let mut lacks: Vec<Lack> = starved.into_iter().map(Lack::Progress).collect();
        lacks.extend(received.iter().copied().filter(is_unsent).map(Lack::Sender));
        lacks.extend(lasting.into_iter().filter(is_ignored).map(Lack::Receiver));
        lacks.extend(
            NodeId::enumerate(is_served)
                .filter(|(_, is_served)| !is_served)
                .map(|(node, _)| Lack::Step(node)),
        );
        Ok(lacks)
    }

    /// Returns the maximal fair components among edges that are sorted by their sources.
    pub fn fair_components(
        &self,
        tables: &mut Tables<'_>,
        edges: &[Edge],
    ) -> Result<Vec<Vec<Edge>>, Bound> {
        tables.learned.work += edges.len();
        tables.check_work()?;
        tables.steps.budget.check()?;
        let mut fair = Vec::new();
        let mut open = split(edges);
        open.reverse();
        while let Some(mut part) = open.pop() {
            tables.tick()?;
            let lacks = self.lacks(tables, &part)?;
            if lacks.is_empty() {
                fair.push(part);
                continue;
            }
            let before = part.len();
            part.retain(|edge| {
                lacks.iter().all(|&lack| match lack {
                    Lack::Step(_) | Lack::Progress(_) => false,
                    Lack::Sender(message) => {
                        !tables.steps.contains(tables.step_of(edge).inbox, message)
                    }
                    Lack::Receiver(message) => {
                        !tables.steps.contains(tables.step_of(edge).effect.sent, message)
                    }
                })
            });
            if (1..before).contains(&part.len()) {
                open.extend(split(&part).into_iter().rev());
            }
        }
        Ok(fair)
    }

    /// Extends a nonempty walk in a fair component until it is closed, and fair by itself.
    pub fn close_fairly(
        &self,
        tables: &mut Tables<'_>,
        part: &[Edge],
        walk: &mut Vec<Edge>,
    ) -> Result<(), Bound> {
        loop {
            tables.steps.budget.check()?;
            let home = walk[0].from;
            let lack = self.lacks(tables, walk)?.first().copied();
            if lack.is_none() && walk[walk.len() - 1].to == home {
                return Ok(());
            }
            extend_walk(part, walk, &mut |edge| match lack {
                None => edge.to == home,
                Some(Lack::Step(node)) => tables.node_of(edge) == node,
                Some(Lack::Sender(id)) => tables
                    .steps
                    .posted(tables.transition(edge.transition).step)
                    .any(|one| one == id),
                Some(Lack::Receiver(message)) => {
                    tables.steps.contains(tables.step_of(edge).inbox, message)
                }
                Some(Lack::Progress(message)) => {
                    tables.steps.contains(tables.step_of(edge).inbox, message)
                        || !self
                            .pending(tables, edge.from)
                            .is_ok_and(|pending| pending.contains(&message))
                }
            });
        }
    }

    /// Returns the properties that a run in a fair component can contradict again and again, each
    /// with a walk that ends with such a snapshot. We pair states with snapshots, starting where
    /// every node has taken a step of the component.
    pub fn contradictions(
        &self,
        tables: &mut Tables<'_>,
        part: &[Edge],
    ) -> Result<Vec<(u32, Vec<Edge>)>, Bound> {
        let first = self.state(part[0].from);
        let mut prefix = Vec::new();
        for (node, &configuration) in NodeId::enumerate(&first.nodes) {
            if !tables.steps.has_crashed(tables[configuration].local) {
                extend_walk(part, &mut prefix, &mut |edge| tables.node_of(edge) == node);
            }
        }
        // A pair has the snapshot of each node, and then the state.
        let follow = |tables: &Tables<'_>, pair: &mut [u32], edge: &Edge| {
            pair[tables.node_of(edge)] = tables.step_of(edge).effect.snapshot;
            pair[tables.nodes] = edge.to;
        };
        let mut pair = vec![NOTHING_SHOWN; tables.nodes + 1];
        for edge in prefix.iter() {
            follow(tables, &mut pair, edge);
        }
        let mut pairs = Slices::default();
        pairs.intern(&pair);
        let mut arrivals: Vec<Option<(u32, Edge)>> = vec![None];
        let mut found: Vec<(u32, Vec<Edge>)> = Vec::new();
        let mut at = 0;
        while (at as usize) < pairs.len() {
            tables.check_work()?;
            for goal in tables.contradicted(&pairs.get(at)[..first.nodes.len()], &first)? {
                if found.iter().all(|known| known.0 != goal) {
                    let back = std::iter::successors(arrivals[at as usize], |&(parent, _)| {
                        arrivals[parent as usize]
                    });
                    let back: Vec<Edge> = back.map(|(_, edge)| edge).collect();
                    found.push((goal, prefix.iter().chain(back.iter().rev()).copied().collect()));
                }
            }
            for edge in edges_from(part, pairs.get(at)[tables.nodes]) {
                pair.copy_from_slice(pairs.get(at));
                follow(tables, &mut pair, edge);
                if pairs.intern(&pair) as usize == arrivals.len() {
                    arrivals.push(Some((at, *edge)));
                }
            }
            at += 1;
        }
        Ok(found)
    }
}
