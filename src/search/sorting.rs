//! Sorting that is cheap to compile.
//!
//! The standard library compiles its sorting algorithms anew for each element type and each
//! closure, and collecting into a `BTreeMap` or `BTreeSet` sorts too. Those copies once made up a
//! fifth of the machine code of the model checker, mostly for lists that are sorted once per
//! program. The functions here share one copy, at the price of an indirect call for each
//! comparison. So hot loops over integers still use `sort_unstable`.

use std::cmp::Ordering;

/// Stable sorts for slices. They take O(n log n) comparisons, and allocate n indices unless the
/// slice is short.
///
/// ```
/// use search::sorting::SharedSort;
///
/// let mut votes = [("b", 2), ("c", 1), ("a", 2)];
/// votes.shared_sort_by_key(|&(_, term)| term);
/// assert_eq!(votes, [("c", 1), ("b", 2), ("a", 2)]);
/// ```
pub trait SharedSort<T> {
    /// Sorts by a comparison, which must be a total order.
    fn shared_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts by a key, which is computed again for each comparison.
    fn shared_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Sorts in ascending order.
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }
}

/// Up to this length, an insertion sort is faster than allocating indices.
const SHORT: usize = 12;

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        if self.len() <= SHORT {
            insertion_sort(self, compare);
        } else {
            let sources =
                sorted_indices(self.len(), &mut |one, other| compare(&self[one], &self[other]));
            permute(self, sources);
        }
    }
}

#[inline]
fn insertion_sort<T>(items: &mut [T], mut compare: impl FnMut(&T, &T) -> Ordering) {
    for end in 1..items.len() {
        let mut at = end;
        while at > 0 && compare(&items[at - 1], &items[at]).is_gt() {
            items.swap(at - 1, at);
            at -= 1;
        }
    }
}

/// Moves the item at position `sources[i]` to position `i`, for each `i`.
fn permute<T>(items: &mut [T], mut sources: Vec<usize>) {
    // Each cycle of the permutation is rotated into place. A position that is its own source is
    // done.
    for start in 0..items.len() {
        let mut at = start;
        while sources[at] != start {
            let source = sources[at];
            items.swap(at, source);
            sources[at] = at;
            at = source;
        }
        sources[at] = at;
    }
}

#[inline(never)]
fn sorted_indices(count: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut indices: Vec<usize> = (0..count).collect();
    indices.sort_by(|&one, &other| compare(one, other));
    indices
}

/// Fills a `BTreeMap` or `BTreeSet` without compiling a sort for it.
pub trait InsertAll: Iterator + Sized {
    /// Returns the same collection as `collect`, by inserting the items one at a time.
    fn insert_all<C: Default + Extend<Self::Item>>(self) -> C {
        let mut collection = C::default();
        collection.extend(self);
        collection
    }
}

impl<I: Iterator> InsertAll for I {}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_order_is_that_of_the_standard_library(
            keys in prop::collection::vec(0..8u8, 0..4 * SHORT),
        ) {
            let mut ours: Vec<(usize, u8)> = keys.into_iter().enumerate().collect();
            let mut theirs = ours.clone();
            ours.shared_sort_by_key(|&(_, key)| key);
            theirs.sort_by_key(|&(_, key)| key);
            prop_assert_eq!(ours, theirs);
        }
    }
}
