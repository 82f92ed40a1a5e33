//! Builds a closed walk in a [fair component](super::fairness), as the loop of a counterexample.
//!
//! A walk through all edges of the component would be fair, but too long to read. So we begin with
//! the edges that the counterexample needs, and add a shortest detour for each *defect* that
//! remains: a reason why the walk is unfair, such as a node that takes no step.

use super::fairness::FairnessDefect;
use super::ids::LoopStateId;
use super::loops::{LoopEdge, LoopGraph};
use super::tables::FairTables;
use rustc_hash::FxHashMap;
use search::system::SearchStop;
use std::collections::VecDeque;

/// Returns the edges that leave a state. `edges` must be sorted by their sources.
pub(super) fn edges_from(edges: &[LoopEdge], state: LoopStateId) -> &[LoopEdge] {
    let start = edges.partition_point(|edge| edge.from < state);
    let end = edges.partition_point(|edge| edge.from <= state);
    &edges[start..end]
}

/// Appends a shortest path to `walk` whose last edge is wanted. An empty walk starts at the first
/// state of the component.
///
/// # Panics
/// Panics if the component has no wanted edge.
pub(super) fn extend_walk(
    component: &[LoopEdge],
    walk: &mut Vec<LoopEdge>,
    is_wanted: &mut dyn FnMut(&LoopEdge) -> bool,
) {
    let start = walk.last().map_or(component[0].from, |edge| edge.to);
    let mut reached_by: FxHashMap<LoopStateId, LoopEdge> = FxHashMap::default();
    let mut queue = VecDeque::from([start]);
    while let Some(state) = queue.pop_front() {
        for edge in edges_from(component, state) {
            if is_wanted(edge) {
                let backward = std::iter::successors(Some(edge), |edge| reached_by.get(&edge.from));
                let old_length = walk.len();
                walk.extend(backward);
                walk[old_length..].reverse();
                return;
            }
            if edge.to != start && !reached_by.contains_key(&edge.to) {
                reached_by.insert(edge.to, *edge);
                queue.push_back(edge.to);
            }
        }
    }
    unreachable!("internal error: a fair component lacks an edge that it needs");
}

impl LoopGraph {
    /// Extends a nonempty walk in a fair component until it is closed, and fair by itself.
    pub(crate) fn close_fairly(
        &self,
        tables: &mut FairTables<'_>,
        component: &[LoopEdge],
        walk: &mut Vec<LoopEdge>,
    ) -> Result<(), SearchStop> {
        let start = walk[0].from;
        // Each extension can bring new defects, even the one that closes the walk.
        loop {
            tables.steps.budget.check()?;
            let defects = self.defects(tables, walk)?;
            let is_closed = walk[walk.len() - 1].to == start;
            if let Some(&defect) = defects.first() {
                extend_walk(component, walk, &mut |edge| self.repairs(tables, edge, defect));
            } else if !is_closed {
                extend_walk(component, walk, &mut |edge| edge.to == start);
            } else {
                return Ok(());
            }
        }
    }

    /// Returns whether adding an edge to a walk removes a defect.
    fn repairs(
        &self,
        tables: &mut FairTables<'_>,
        edge: &LoopEdge,
        defect: FairnessDefect,
    ) -> bool {
        let step = tables.step_of(edge);
        match defect {
            FairnessDefect::StarvedNode(node) => tables.steps.node(step) == node,
            FairnessDefect::NeverSent(message) => {
                tables.steps.sent_and_timers(step).any(|sent| sent == message)
            }
            FairnessDefect::NeverReceived(message) => tables.steps.receives(step, message),
            FairnessDefect::StarvedMessage(message) => {
                if tables.steps.receives(step, message) {
                    return true;
                }
                match self.pending(tables, edge.from) {
                    Ok(pending) => !pending.contains(&message),
                    // End the detour. `close_fairly` checks the limits next.
                    Err(_) => true,
                }
            }
        }
    }
}
