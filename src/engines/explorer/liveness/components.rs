//! Strongly connected components of a graph that is given as a list of edges.

use search::explore::components::components;
use search::words::number;

/// An edge between two vertices, which are numbered from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct VertexPair {
    pub from: u32,
    pub to: u32,
}

/// Adjacency lists in compressed sparse row format.
struct Adjacency {
    /// For each vertex, where its successors start in `targets`, and finally the number of edges.
    offsets: Vec<usize>,
    targets: Vec<u32>,
}

impl Adjacency {
    /// Sorts the edges by source, with a stable counting sort.
    fn new(vertex_count: usize, edges: &[VertexPair]) -> Self {
        let mut offsets = vec![0; vertex_count + 1];
        for edge in edges {
            offsets[edge.from as usize] += 1;
        }
        for vertex in 1..offsets.len() {
            offsets[vertex] += offsets[vertex - 1];
        }

        // Each offset is now at the end of its list. Filling that backward moves it to the start.
        let mut targets = vec![0; edges.len()];
        for edge in edges.iter().rev() {
            let offset = &mut offsets[edge.from as usize];
            *offset -= 1;
            targets[*offset] = edge.to;
        }
        Adjacency { offsets, targets }
    }

    fn successors(&self, vertex: u32) -> &[u32] {
        let vertex = vertex as usize;
        &self.targets[self.offsets[vertex]..self.offsets[vertex + 1]]
    }
}

/// Returns the number of the strongly connected component of each vertex. The numbers are in
/// reverse topological order, so no edge leads to a greater one.
pub(super) fn component_numbers(vertex_count: usize, edges: &[VertexPair]) -> Vec<u32> {
    let graph = Adjacency::new(vertex_count, edges);
    let roots = 0..number(vertex_count);
    let successors = |vertex| graph.successors(vertex);
    let keep_all = |_| true;

    let mut numbers = vec![0; vertex_count];
    let mut next_number = 0;
    components(vertex_count, roots, successors, keep_all, |members| {
        for &member in members.iter() {
            numbers[member as usize] = next_number;
        }
        next_number += 1;
    });
    numbers
}
