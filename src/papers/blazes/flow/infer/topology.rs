//! Finds the cycles of a component graph, and a good order in which to label its components.
//!
//! Cycles run through interfaces rather than whole components. A cache that forwards requests to a
//! server on one path and receives the responses on another, unrelated one is not on a cycle.

use crate::flow::graph::FlowGraph;
use itertools::Itertools;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;

pub(super) struct Topology {
    /// The components, in the topological order of their last interfaces.
    pub component_order: Vec<usize>,
    /// The streams of each cycle, in ascending order. Overlapping cycles count as one.
    pub cycles: Vec<Vec<usize>>,
}

#[derive(Clone, Copy)]
enum Vertex {
    Stream(usize),
    Interface { component: usize },
}

impl Topology {
    pub(super) fn new(graph: &FlowGraph) -> Self {
        let vertices = interface_graph(graph);
        let mut interface_owners = Vec::new();
        let mut cycles = Vec::new();

        // petgraph's Kosaraju is not recursive, so deep graphs are safe. It returns the strongly
        // connected components in reverse topological order.
        for scc in kosaraju_scc(&vertices).iter().rev() {
            let mut streams = Vec::new();
            for &vertex in scc {
                match vertices[vertex] {
                    Vertex::Stream(stream) => streams.push(stream),
                    Vertex::Interface { component } => interface_owners.push(component),
                }
            }
            if scc.len() > 1 {
                streams.sort_unstable();
                cycles.push(streams);
            }
        }
        cycles.sort_unstable();

        // Keep only the last occurrence of each component.
        let mut component_order: Vec<usize> = interface_owners.into_iter().rev().unique().collect();
        component_order.reverse();
        Topology { component_order, cycles }
    }
}

/// Builds a graph with the edges stream → input → output → stream.
fn interface_graph(graph: &FlowGraph) -> DiGraph<Vertex, ()> {
    let mut digraph = DiGraph::new();
    let streams: Vec<_> =
        (0..graph.streams.len()).map(|index| digraph.add_node(Vertex::Stream(index))).collect();

    let mut inputs: Vec<Vec<_>> = Vec::new();
    let mut outputs: Vec<Vec<_>> = Vec::new();
    for (index, component) in graph.components.iter().enumerate() {
        let interface = Vertex::Interface { component: index };
        inputs.push(component.inputs.iter().map(|_| digraph.add_node(interface)).collect());
        outputs.push(component.outputs.iter().map(|_| digraph.add_node(interface)).collect());
        for path in &component.paths {
            digraph.update_edge(inputs[index][path.from], outputs[index][path.to], ());
        }
    }

    for (stream, &vertex) in graph.streams.iter().zip(&streams) {
        for port in &stream.from {
            digraph.update_edge(outputs[port.component][port.interface], vertex, ());
        }
        for port in &stream.to {
            digraph.update_edge(vertex, inputs[port.component][port.interface], ());
        }
    }
    digraph
}
