//! Notices that a counter keeps growing while a search runs, so that the user need not wait for a
//! limit to learn why it does not end.
//!
//! The rules alone suggest many counters that a protocol does bound. So whenever the work of the
//! search has doubled, we count the values that it has seen for each of them. A bounded counter
//! usually has all its values early. This is only a guess, and no answer depends on it.

use crate::problem::Problem;
use classifier::infinite::{Counter, unlimited};
use dedalus::program::{Fact, RelationId, RuleKind, Value};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The work at which the values are first counted. A smaller search ends before anyone waits.
const FIRST_COUNT: usize = 1 << 15;

/// A counter with fewer values is not blamed.
const MANY_VALUES: usize = 12;

/// Watches the counters in one search.
#[derive(Debug, Default)]
pub(crate) struct GrowthWatch {
    /// The work at the latest count.
    counted_at: usize,
    /// The number of values that each column of a counter had then.
    value_counts: BTreeMap<(RelationId, usize), usize>,
}

impl GrowthWatch {
    /// Returns a counter that has grown since the last count, if it is time for another. `facts`
    /// are all that the search has seen in its `work` so far.
    pub(crate) fn growing_counter<'f>(
        &mut self,
        problem: &Problem<'_>,
        work: usize,
        facts: impl Iterator<Item = &'f Fact>,
    ) -> Option<Counter> {
        if work < FIRST_COUNT.max(2 * self.counted_at) {
            return None;
        }
        self.counted_at = work;

        let analysis = problem.analysis;
        let counters = unlimited(&problem.program, &analysis.dependencies, &analysis.counters);
        if counters.is_empty() {
            return None;
        }
        let earlier = std::mem::replace(&mut self.value_counts, count_values(&counters, facts));

        let count = |counter: &Counter| self.value_counts[&counter.column];
        let has_grown = |counter: &Counter| {
            let before = earlier.get(&counter.column);
            count(counter) >= MANY_VALUES && before.is_some_and(|&before| before < count(counter))
        };
        // Messages mostly repeat what a node stores, so its state is the better place for a guard.
        let is_sent =
            |counter: &Counter| problem.program.rules[counter.rule].kind == RuleKind::Async;
        let growing = counters.into_iter().filter(has_grown);
        growing.min_by_key(|counter| (is_sent(counter), Reverse(count(counter))))
    }
}

/// Returns the number of distinct values in the column of each counter.
fn count_values<'f>(
    counters: &[Counter],
    facts: impl Iterator<Item = &'f Fact>,
) -> BTreeMap<(RelationId, usize), usize> {
    let mut values: BTreeMap<(RelationId, usize), BTreeSet<Value>> =
        counters.iter().map(|counter| (counter.column, BTreeSet::new())).collect();
    for fact in facts {
        for (column, &value) in fact.values.iter().enumerate() {
            if let Some(seen) = values.get_mut(&(fact.relation, column)) {
                seen.insert(value);
            }
        }
    }
    values.into_iter().map(|(column, seen)| (column, seen.len())).collect()
}
