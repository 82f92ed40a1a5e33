//! Finds the outgoing edges of a state in a list of edges that is sorted by source.

use std::ops::Range;

/// The row offsets of a graph in compressed sparse row format.
pub(super) struct EdgeOffsets {
    /// For each state, the index of its first edge. The last entry is the number of edges.
    starts: Vec<usize>,
}

impl EdgeOffsets {
    /// Indexes a graph on the states `0..states`, given the source of each edge.
    pub(super) fn new(states: usize, sources: impl Iterator<Item = u32>) -> Self {
        // Count the edges of each state, and then take prefix sums.
        let mut starts = vec![0; states + 1];
        for source in sources {
            starts[source as usize + 1] += 1;
        }
        for state in 0..states {
            starts[state + 1] += starts[state];
        }
        EdgeOffsets { starts }
    }

    /// The indices of the edges that leave `state`.
    #[inline]
    pub(super) fn outgoing(&self, state: u32) -> Range<usize> {
        self.starts[state as usize]..self.starts[state as usize + 1]
    }
}
