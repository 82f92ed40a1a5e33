//! Combines the ultimate models of slices to ultimate models of the program.
//!
//! What is certain or contested is the union of what is certain or contested in the slices. But an ultimate model
//! belongs to a single run of the whole program. So which models of the slices occur in the same run? A slice with one
//! model has this model in every run, so only the other slices matter.
//!
//! **When all combinations exist.** Suppose that some slices share no messages, and take a fair run of each. Atoms that
//! two slices share have the same values in both runs: without messages, they depend only on the number of the local
//! step. Each run puts its steps in an order: a node takes its steps one after the other, and a message is sent before
//! it is delivered. Suppose that these orders together have no cycle. Then there is one run with all these steps. In
//! this run, each step of a node delivers what it delivers in any of the runs. Restricted to a slice, it is the run of
//! this slice. So every combination of models occurs.
//!
//! **When there is no cycle.** A shortest cycle leads from node to node by messages of any of the slices. So it needs
//! nodes on a cycle of *channels*, for all slices together. Nodes that only send or only receive on these channels do
//! not count. Consider the graph that connects each slice with its nodes on such cycles, and suppose that it is a
//! forest. If the cycle leaves a slice in a step of a node, it can return to the slice only in a step of the same node.
//! This step is later, or else the steps between them would be a shorter cycle. So the cycle can be shortened to one
//! within the slice. But the order of a single run has no cycle.
//!
//! Slices for which this does not hold form a *group*. The union of a group is also a slice, and it is searched.

use dedalus::program::{LocatedFact, NodeId};
use engine::reduce::Mutation;
use engine::reduce::slices::Slice;
use std::collections::{BTreeMap, BTreeSet};

/// Groups slices so that the models of different groups can be combined in every way. Each group is sorted, and the
/// groups are in the order of their first members.
pub fn groups(slices: &[&Slice], mutation: Option<Mutation>) -> Vec<Vec<usize>> {
    let mut sets = Sets { parent: (0..slices.len()).collect() };
    if mutation == Some(Mutation::Entangled) {
        return sets.all();
    }
    let mut first: BTreeMap<u32, usize> = BTreeMap::new();
    for (number, slice) in slices.iter().enumerate() {
        for &message in slice.messages() {
            sets.join(*first.entry(message).or_insert(number), number);
        }
    }
    let round = on_channel_cycles(slices.iter().flat_map(|slice| slice.channels()).copied().collect());
    loop {
        let groups = sets.all();
        let nodes: Vec<BTreeSet<NodeId>> = groups
            .iter()
            .map(|group| group.iter().flat_map(|&slice| &slices[slice].nodes).copied().collect::<BTreeSet<NodeId>>())
            .map(|nodes| nodes.intersection(&round).copied().collect())
            .collect();
        let on_cycles = on_cycles(nodes);
        // Groups that share a node on a cycle are joined. Other groups stay as they are.
        let mut holder: BTreeMap<NodeId, usize> = BTreeMap::new();
        let mut joined = false;
        for (group, nodes) in groups.iter().zip(&on_cycles) {
            for &node in nodes {
                joined |= sets.join(*holder.entry(node).or_insert(group[0]), group[0]);
            }
        }
        if !joined {
            return sets.all();
        }
    }
}

/// Returns the nodes that may be on a cycle of channels, including all that are. Repeatedly removes channels whose
/// sender receives nothing, or whose addressee sends nothing.
fn on_channel_cycles(mut channels: BTreeSet<(NodeId, NodeId)>) -> BTreeSet<NodeId> {
    loop {
        let senders: BTreeSet<NodeId> = channels.iter().map(|&(from, _)| from).collect();
        let addressees: BTreeSet<NodeId> = channels.iter().map(|&(_, to)| to).collect();
        let before = channels.len();
        channels.retain(|(from, to)| addressees.contains(from) && senders.contains(to));
        if channels.len() == before {
            return senders;
        }
    }
}

/// Repeatedly removes groups with at most one node, and nodes with at most one group, from the graph that connects
/// groups with their nodes. Returns the rest. It is empty if the graph is a forest.
fn on_cycles(mut nodes: Vec<BTreeSet<NodeId>>) -> Vec<BTreeSet<NodeId>> {
    loop {
        let mut groups: BTreeMap<NodeId, usize> = BTreeMap::new();
        nodes.iter().flatten().for_each(|&node| *groups.entry(node).or_default() += 1);
        let mut removed = false;
        for of_group in &mut nodes {
            let before = of_group.len();
            of_group.retain(|node| groups[node] > 1);
            if of_group.len() == 1 {
                of_group.clear();
            }
            removed |= of_group.len() != before;
        }
        if !removed {
            return nodes;
        }
    }
}

/// Disjoint sets of numbers. The smallest member identifies a set.
struct Sets {
    parent: Vec<usize>,
}

impl Sets {
    fn least(&self, mut number: usize) -> usize {
        while self.parent[number] != number {
            number = self.parent[number];
        }
        number
    }

    /// Joins the sets of two numbers. Returns whether the sets were different.
    fn join(&mut self, one: usize, other: usize) -> bool {
        let (one, other) = (self.least(one), self.least(other));
        self.parent[one.max(other)] = one.min(other);
        one != other
    }

    fn all(&self) -> Vec<Vec<usize>> {
        let mut sets: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        (0..self.parent.len()).for_each(|number| sets.entry(self.least(number)).or_default().push(number));
        sets.into_values().collect()
    }
}

type Model = BTreeSet<LocatedFact>;

/// Combines one model of each list with `always`, in every way. Returns at most `most` different combinations.
pub fn combinations(always: &Model, lists: &[Vec<Model>], most: usize) -> Vec<Model> {
    let mut models = vec![always.clone()];
    for list in lists {
        let mut longer = Vec::new();
        for model in &models {
            for more in list.iter().take(most - longer.len()) {
                longer.push(model.union(more).cloned().collect());
            }
        }
        models = longer;
    }
    models.sort();
    models.dedup();
    models.truncate(most);
    models
}

#[cfg(test)]
mod tests {
    use super::{on_channel_cycles, on_cycles};
    use dedalus::program::NodeId;
    use std::collections::BTreeSet;

    fn left(groups: &[&[u32]]) -> Vec<usize> {
        let nodes = groups.iter().map(|group| group.iter().map(|&node| NodeId(node)).collect()).collect();
        on_cycles(nodes).iter().map(BTreeSet::len).collect()
    }

    #[test]
    fn stars_and_chains_have_no_cycles() {
        assert_eq!(left(&[&[0, 1], &[0, 2], &[0, 3]]), [0, 0, 0]);
        assert_eq!(left(&[&[0, 1], &[1, 2], &[2, 3]]), [0, 0, 0]);
    }

    #[test]
    fn two_common_nodes_are_a_cycle_and_so_is_a_ring() {
        assert_eq!(left(&[&[0, 1], &[0, 1, 2]]), [2, 2]);
        assert_eq!(left(&[&[0, 1], &[1, 2], &[2, 0], &[2, 3]]), [2, 2, 2, 0]);
    }

    #[test]
    fn who_only_sends_or_only_receives_is_on_no_cycle() {
        let channels = |list: &[(u32, u32)]| list.iter().map(|&(from, to)| (NodeId(from), NodeId(to))).collect();
        let nodes = |list: &[u32]| list.iter().map(|&node| NodeId(node)).collect::<BTreeSet<NodeId>>();
        assert_eq!(on_channel_cycles(channels(&[(0, 1), (1, 2), (0, 2)])), nodes(&[]));
        assert_eq!(on_channel_cycles(channels(&[(0, 1), (1, 2), (2, 1), (2, 3)])), nodes(&[1, 2]));
    }
}
