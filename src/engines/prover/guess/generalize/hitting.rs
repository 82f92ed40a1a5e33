//! Finds a cheap *hitting set*, which has an element of each of some sets. This is branch and
//! bound with greedy choices and few branches, so the result need not be the cheapest.

use std::cmp::Reverse;

/// The number of elements that are tried for one set.
const MAX_BRANCHES: usize = 5;

/// The number of partial solutions that are extended.
const MAX_NODES: usize = 100;

/// Returns at most `max_count` elements that hit all sets and cost at most `budget`, in ascending
/// order. The elements are indices into `costs`, and the sets are sorted.
pub(super) fn cheapest_hitting_set(
    sets: &[Vec<u16>],
    costs: &[usize],
    budget: usize,
    max_count: usize,
    visits: &mut u64,
) -> Option<Vec<u16>> {
    let mut search = HittingSearch {
        costs,
        limit: budget + 1,
        max_count,
        chosen: Vec::new(),
        is_barred: vec![false; costs.len()],
        best: None,
        nodes: 0,
        visits,
    };
    search.extend(&Vec::from_iter(sets.iter().map(Vec::as_slice)), 0);
    search.best
}

struct HittingSearch<'s> {
    costs: &'s [usize],
    /// A solution must cost less than this.
    limit: usize,
    max_count: usize,
    chosen: Vec<u16>,
    /// The elements for which earlier branches have covered all solutions that have them.
    is_barred: Vec<bool>,
    best: Option<Vec<u16>>,
    nodes: usize,
    visits: &'s mut u64,
}

impl HittingSearch<'_> {
    /// Hits the `missed` sets, given that the elements so far have this cost.
    fn extend(&mut self, missed: &[&[u16]], cost: usize) {
        if missed.is_empty() {
            let mut best = self.chosen.clone();
            best.sort_unstable();
            self.best = Some(best);
            self.limit = cost;
            return;
        }
        self.nodes += 1;
        if self.nodes > MAX_NODES || self.chosen.len() >= self.max_count {
            return;
        }

        let options = self.best_options(missed, cost);
        for &element in &options {
            let total = cost + self.costs[usize::from(element)];
            if total < self.limit {
                let still_missed = missed.iter().filter(|set| set.binary_search(&element).is_err());
                self.chosen.push(element);
                self.extend(&Vec::from_iter(still_missed.copied()), total);
                self.chosen.pop();
            }
            self.is_barred[usize::from(element)] = true;
        }
        for element in options {
            self.is_barred[usize::from(element)] = false;
        }
    }

    /// Returns those elements of the smallest set that hit the most sets for their cost.
    fn best_options(&mut self, missed: &[&[u16]], cost: usize) -> Vec<u16> {
        let mut hits = vec![0; self.costs.len()];
        let mut smallest: (usize, &[u16]) = (usize::MAX, &[]);
        for &set in missed {
            *self.visits += 2 + set.len() as u64 / 4;
            let mut size = 0;
            for element in set.iter().copied().map(usize::from) {
                if cost + self.costs[element] < self.limit && !self.is_barred[element] {
                    hits[element] += 1;
                    size += 1;
                }
            }
            if size == 0 {
                return Vec::new();
            }
            if size < smallest.0 {
                smallest = (size, set);
            }
        }

        let mut options = smallest.1.to_vec();
        options.retain(|&element| hits[usize::from(element)] > 0);
        options.sort_by_key(|&element| {
            let element = usize::from(element);
            Reverse(1000 * hits[element] / (self.costs[element] + 2))
        });
        options.truncate(MAX_BRANCHES);
        options
    }
}
