//! Finds strongly connected components.
//!
//! This is Pearce's variant of Tarjan's algorithm, which needs only one array. It does not use
//! recursion. It takes linear time in states and transitions, and 4 bytes per state besides the
//! stacks. Components are reported in reverse topological order.
//!
//! The last states are tried as roots first. States are numbered in the order of discovery, so most
//! transitions lead to states with higher numbers. For most states, all successors are then already
//! closed, and the state is closed immediately. Long paths of open states are rare.

use std::ops::Range;

/// Calls `found` with the members of each strongly connected component, sorted.
///
/// The graph consists of the states `0..count` for which `keep` returns true, as far as they can be
/// reached from `roots`. `successors` returns the successors of a state. It may return states
/// beyond `count`, but only ones that `keep` rejects. A component with a single state is reported
/// whether or not the state has a transition to itself.
pub fn components<'g>(
    count: usize,
    roots: Range<u32>,
    successors: impl Fn(u32) -> &'g [u32],
    keep: impl Fn(u32) -> bool,
    mut found: impl FnMut(&[u32]),
) {
    // `rank` is 0 for unvisited states. For open states it is a visiting number, counted up from 1.
    // For closed states it is a component number, counted down from the maximum. So a closed state
    // never lowers the rank of an open one.
    let mut rank = vec![0u32; count];
    let mut next_rank = 1u32;
    let mut closed = u32::MAX;
    let mut open: Vec<u32> = Vec::new();
    let mut members: Vec<u32> = Vec::new();
    let mut calls: Vec<Call> = Vec::new();
    for root in roots.rev() {
        if rank[root as usize] != 0 || !keep(root) {
            continue;
        }
        if successors(root)
            .iter()
            .all(|&next| next == root || !keep(next) || rank[next as usize] > closed)
        {
            rank[root as usize] = closed;
            closed -= 1;
            found(&[root]);
            continue;
        }
        calls.push(Call::enter(root, &mut rank, &mut next_rank));
        while let Some(call) = calls.last_mut() {
            let state = call.state;
            if let Some(&target) = successors(state).get(call.at) {
                call.at += 1;
                if !keep(target) {
                    continue;
                }
                if rank[target as usize] == 0 {
                    calls.push(Call::enter(target, &mut rank, &mut next_rank));
                } else {
                    call.lower(target, &mut rank);
                }
                continue;
            }
            let is_root = call.is_root;
            calls.pop();
            if is_root {
                members.clear();
                while let Some(&top) = open.last() {
                    if rank[top as usize] < rank[state as usize] {
                        break;
                    }
                    open.pop();
                    members.push(top);
                }
                members.push(state);
                for &member in &members {
                    rank[member as usize] = closed;
                }
                next_rank -= members.len() as u32;
                closed -= 1;
                members.sort_unstable();
                found(&members);
            } else {
                open.push(state);
            }
            if let Some(caller) = calls.last_mut() {
                caller.lower(state, &mut rank);
            }
        }
    }
}

struct Call {
    state: u32,
    at: usize,
    is_root: bool,
}

impl Call {
    fn enter(state: u32, rank: &mut [u32], next_rank: &mut u32) -> Call {
        rank[state as usize] = *next_rank;
        *next_rank += 1;
        Call { state, at: 0, is_root: true }
    }

    fn lower(&mut self, target: u32, rank: &mut [u32]) {
        if rank[target as usize] < rank[self.state as usize] {
            rank[self.state as usize] = rank[target as usize];
            self.is_root = false;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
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
            let mut ours = Vec::new();
            components(count, 0..count as u32, |s| &lists[s as usize], keep, |c| ours.push(c.to_vec()));
            let mut theirs: Vec<Vec<u32>> = petgraph::algo::tarjan_scc(&graph)
                .into_iter()
                .map(|c| { let mut c: Vec<u32> = c.into_iter().map(|n| n.index() as u32).collect(); c.sort_unstable(); c })
                .filter(|c| !dropped[c[0] as usize])
                .collect();
            ours.sort();
            theirs.sort();
            prop_assert_eq!(&ours, &theirs);

            let root = 0;
            let mut from_root = Vec::new();
            components(
                count,
                root..root + 1,
                |s| &lists[s as usize],
                keep,
                |c| from_root.extend(c.contains(&root).then(|| c.to_vec())),
            );
            theirs.retain(|component| component.contains(&root));
            prop_assert_eq!(from_root, theirs);
        }
    }
}
