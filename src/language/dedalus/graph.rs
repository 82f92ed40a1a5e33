//! The walk along dependencies, which all analyses share.
//!
//! They differ in what counts as a dependency, such as whether canceling a timer is one, so each
//! passes its own edges.

use std::collections::BTreeSet;

/// Returns the roots, and all that a path of `successors` leads to from them.
///
/// ```
/// let reads = [vec![1], vec![2, 0], vec![], vec![0]];
/// let cone = dedalus::graph::reachable([1], |relation: usize| reads[relation].clone());
/// assert_eq!(Vec::from_iter(cone), [0, 1, 2]);
/// ```
pub fn reachable<N: Copy + Ord, S: IntoIterator<Item = N>>(
    roots: impl IntoIterator<Item = N>,
    mut successors: impl FnMut(N) -> S,
) -> BTreeSet<N> {
    let mut reached = BTreeSet::new();
    let mut worklist = Vec::from_iter(roots);
    while let Some(node) = worklist.pop() {
        if reached.insert(node) {
            worklist.extend(successors(node));
        }
    }
    reached
}
