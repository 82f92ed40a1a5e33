//! The strongly connected components of the graph of flows, and what can happen to values that go
//! around in them.

use super::flows::{Column, Flow, ValueFlowGraph};
use dedalus::lattice::Lattice;
use dedalus::program::{Program, RuleKind};
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{EdgeReference, NodeIndex};
use petgraph::visit::{EdgeFiltered, EdgeRef};

pub(super) struct FlowCycles<'g> {
    flows: &'g ValueFlowGraph,
    is_included: fn(&Flow) -> bool,
    components: Vec<Vec<NodeIndex>>,
    /// For each node, its index in `components`.
    component: Vec<usize>,
}

impl<'g> FlowCycles<'g> {
    /// Finds the components of the part of the graph whose edges `is_included` selects.
    pub(super) fn new(flows: &'g ValueFlowGraph, is_included: fn(&Flow) -> bool) -> Self {
        let part = EdgeFiltered::from_fn(&flows.graph, |edge| is_included(edge.weight()));
        let components = kosaraju_scc(&part);
        let mut component = vec![0; flows.graph.node_count()];
        for (index, members) in components.iter().enumerate() {
            for member in members {
                component[member.index()] = index;
            }
        }
        FlowCycles { flows, is_included, components, component }
    }

    pub(super) fn component(&self, node: NodeIndex) -> usize {
        self.component[node.index()]
    }

    /// Iterates over the edges that are on a cycle, as pairs of the component's index and the edge.
    pub(super) fn edges(&self) -> impl Iterator<Item = (usize, EdgeReference<'g, Flow>)> {
        self.flows
            .graph
            .edge_references()
            .filter(|edge| (self.is_included)(edge.weight()))
            .filter(|edge| self.component(edge.source()) == self.component(edge.target()))
            .map(|edge| (self.component(edge.source()), edge))
    }

    /// Returns the least column of each component.
    pub(super) fn least_columns(&self) -> Vec<Option<Column>> {
        self.components.iter().map(|members| self.columns(members).min()).collect()
    }

    /// Returns for each component a column that one of its inductive rules writes, or else one that
    /// an async rule writes.
    pub(super) fn stored_columns(&self) -> Vec<Option<Column>> {
        let mut stored = vec![None; self.components.len()];
        for kind in [RuleKind::Inductive, RuleKind::Async] {
            for (component, edge) in self.edges() {
                if edge.weight().kind == kind && stored[component].is_none() {
                    stored[component] = self.flows.graph[edge.target()].column();
                }
            }
        }
        stored
    }

    /// Returns for each component whether it has an edge of an inductive or async rule.
    pub(super) fn are_temporal(&self) -> Vec<bool> {
        let mut is_temporal = vec![false; self.components.len()];
        for (component, edge) in self.edges() {
            if edge.weight().kind != RuleKind::Deductive {
                is_temporal[component] = true;
            }
        }
        is_temporal
    }

    /// Returns for each component whether all its columns merge by `min`, or all by `max`.
    pub(super) fn merge_uniformly(&self, program: &Program) -> Vec<bool> {
        let all_merge_by = |members, lattice: Lattice| {
            self.columns(members).all(|(relation, column)| {
                let relation = program.relation(relation);
                column + 1 == relation.arity && relation.lattice.as_ref() == Some(&lattice)
            })
        };
        self.components
            .iter()
            .map(|members| {
                all_merge_by(members, Lattice::Min) || all_merge_by(members, Lattice::Max)
            })
            .collect()
    }

    /// Returns for each component whether it has a cycle that adds more levels of nesting than it
    /// removes. This is the Bellman–Ford test: only such a cycle can still lengthen a path after as
    /// many rounds as the component has nodes.
    pub(super) fn nest_forever(&self) -> Vec<bool> {
        let mut nests_forever = vec![false; self.components.len()];
        let edges = Vec::from_iter(self.edges());
        if edges.iter().all(|(_, edge)| edge.weight().nesting <= 0) {
            return nests_forever;
        }

        let last_round = self.components.iter().map(Vec::len).max().unwrap_or(0);
        let mut depths = vec![0; self.flows.graph.node_count()];
        for round in 0..=last_round {
            for &(component, edge) in &edges {
                let depth = depths[edge.source().index()] + edge.weight().nesting;
                if depth > depths[edge.target().index()] {
                    depths[edge.target().index()] = depth;
                    if round == last_round {
                        nests_forever[component] = true;
                    }
                }
            }
        }
        nests_forever
    }

    fn columns(&self, nodes: &[NodeIndex]) -> impl Iterator<Item = Column> {
        nodes.iter().filter_map(|&node| self.flows.graph[node].column())
    }
}
