//! Finds strongly connected components.
//!
//! This is Pearce's variant of Tarjan's algorithm, which needs only one array (*A space-efficient
//! algorithm for finding strongly connected components*, 2016,
//! <https://doi.org/10.1016/j.ipl.2015.08.010>). It does not use recursion. It takes linear time in
//! states and transitions, and 4 bytes per state besides the stacks. Components are reported in
//! reverse topological order.
//!
//! A visited state is *open* until its component is reported, and *closed* afterwards.
//!
//! The last states are tried as roots first. States are numbered in the order of discovery, so most
//! transitions lead to states with higher numbers. For most states, all successors are then already
//! closed, and the state is closed immediately. Long paths of open states are rare.

use std::ops::Range;

/// Calls `report` with the members of each strongly connected component, sorted.
///
/// The graph consists of the states `0..count` for which `keep` returns true, as far as they can be
/// reached from `roots`. `successors` returns the successors of a state. It may return states
/// beyond `count`, but only ones that `keep` rejects. A component with a single state is reported
/// whether or not the state has a transition to itself.
///
/// ```
/// use search::explore::components::components;
///
/// let successors = [vec![1], vec![0, 2], vec![]];
/// let mut all = Vec::new();
/// let report = |members: &[u32]| all.push(members.to_vec());
/// components(3, 0..3, |state| &successors[state as usize], |_| true, report);
/// assert_eq!(all, [vec![2], vec![0, 1]]);
/// ```
pub fn components<'g>(
    count: usize,
    roots: Range<u32>,
    successors: impl Fn(u32) -> &'g [u32],
    keep: impl Fn(u32) -> bool,
    mut report: impl FnMut(&[u32]),
) {
    let mut ranks = Ranks::new(count);
    let mut calls: Vec<Call> = Vec::new();
    // Tarjan's stack: the open states whose calls have returned.
    let mut open = Vec::new();
    let mut members = Vec::new();

    for root in roots.rev() {
        if ranks.get(root) != UNVISITED || !keep(root) {
            continue;
        }

        // The common case needs no depth-first search.
        let is_singleton = successors(root)
            .iter()
            .all(|&next| next == root || !keep(next) || ranks.is_closed(next));
        if is_singleton {
            ranks.close(&[root]);
            report(&[root]);
            continue;
        }

        calls.push(ranks.visit(root));
        while let Some(call) = calls.last_mut() {
            let state = call.state;
            if let Some(&target) = successors(state).get(call.next_successor) {
                call.next_successor += 1;
                if !keep(target) {
                    continue;
                }
                if ranks.get(target) == UNVISITED {
                    calls.push(ranks.visit(target));
                } else {
                    ranks.update_low_link(call, target);
                }
                continue;
            }

            // All successors are done, so the call returns.
            if call.is_component_root {
                ranks.pop_component(state, &mut open, &mut members);
                report(&members);
            } else {
                open.push(state);
            }
            calls.pop();
            if let Some(caller) = calls.last_mut() {
                ranks.update_low_link(caller, state);
            }
        }
    }
}

/// A stack frame of the depth-first search.
struct Call {
    state: u32,
    /// An index into the successors of `state`.
    next_successor: usize,
    /// Whether no path from `state` to an earlier open state is known.
    is_component_root: bool,
}

const UNVISITED: u32 = 0;

/// Pearce's array `rindex`. The *rank* of an open state is its low link, counted up from 1. That of
/// a closed state is the number of its component, counted down from `u32::MAX`. So a closed state
/// never lowers the rank of an open one.
struct Ranks {
    by_state: Vec<u32>,
    next_open: u32,
    next_closed: u32,
}

impl Ranks {
    #[inline]
    fn new(count: usize) -> Self {
        Ranks { by_state: vec![UNVISITED; count], next_open: 1, next_closed: u32::MAX }
    }

    #[inline]
    fn get(&self, state: u32) -> u32 {
        self.by_state[state as usize]
    }

    #[inline]
    fn is_closed(&self, state: u32) -> bool {
        self.get(state) > self.next_closed
    }

    #[inline]
    fn visit(&mut self, state: u32) -> Call {
        self.by_state[state as usize] = self.next_open;
        self.next_open += 1;
        Call { state, next_successor: 0, is_component_root: true }
    }

    #[inline]
    fn update_low_link(&mut self, call: &mut Call, successor: u32) {
        if self.get(successor) < self.get(call.state) {
            self.by_state[call.state as usize] = self.get(successor);
            call.is_component_root = false;
        }
    }

    #[inline]
    fn close(&mut self, members: &[u32]) {
        for &member in members {
            self.by_state[member as usize] = self.next_closed;
        }
        self.next_closed -= 1;
    }

    /// Takes the component of `root` off `open`, closes it, and writes it into `members`, sorted.
    fn pop_component(&mut self, root: u32, open: &mut Vec<u32>, members: &mut Vec<u32>) {
        members.clear();
        while let Some(member) = open.pop_if(|top| self.get(*top) >= self.get(root)) {
            members.push(member);
        }
        members.push(root);
        members.sort_unstable();

        self.close(members);
        // Reusing the ranks of the members keeps open ranks below closed ones.
        self.next_open -= members.len() as u32;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use itertools::Itertools;
    use petgraph::graph::DiGraph;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn components_are_those_of_petgraph(
            count in 1usize..24,
            edges in prop::collection::vec((0usize..24, 0usize..24), 0..80),
            dropped in prop::collection::vec(any::<bool>(), 24)
        ) {
            let mut lists = vec![Vec::new(); count];
            let mut graph = DiGraph::<(), ()>::new();
            let nodes: Vec<_> = (0..count).map(|_| graph.add_node(())).collect();
            let keep = |s: u32| (s as usize) < count && !dropped[s as usize];
            for &(a, b) in edges.iter().filter(|&&(a, _)| a < count) {
                lists[a].push(b as u32);
                if keep(a as u32) && keep(b as u32) {
                    graph.add_edge(nodes[a], nodes[b], ());
                }
            }

            let successors = |state: u32| lists[state as usize].as_slice();
            let mut ours = Vec::new();
            let roots = 0..count as u32;
            components(count, roots, successors, keep, |members| ours.push(members.to_vec()));
            let mut theirs: Vec<Vec<u32>> = petgraph::algo::tarjan_scc(&graph)
                .iter()
                .map(|members| members.iter().map(|node| node.index() as u32).sorted().collect())
                .collect();
            theirs.retain(|members| keep(members[0]));
            ours.sort();
            theirs.sort();
            prop_assert_eq!(&ours, &theirs);

            let root = 0;
            let mut from_root = Vec::new();
            components(count, root..root + 1, successors, keep, |members| {
                if members.contains(&root) {
                    from_root.push(members.to_vec());
                }
            });
            theirs.retain(|component| component.contains(&root));
            prop_assert_eq!(from_root, theirs);
        }
    }
}
