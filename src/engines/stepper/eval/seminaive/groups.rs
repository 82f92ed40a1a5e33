//! Sort-based aggregation.
//!
//! Each binding of the body adds one *tuple* for each aggregate in the head: the key of the group,
//! the aggregated value, and the variables after `;`. For `total(Account, sum<Amount; Id>)`, that
//! is (`Account`, `Amount`, `Id`). Sorting the tuples reveals duplicates and makes each group
//! contiguous, and the result does not depend on the order in which bindings were found.

use dedalus::program::{Aggregate, Head, Value};
use semantics::eval::{RuntimeError, scalar};

/// The initial value of [`AggregateGroups::compact_at`].
const FIRST_COMPACTION: usize = 1 << 16;

/// Collects the bindings of one rule, whose head must have at least one aggregate.
#[derive(Debug, Clone, Default)]
pub(super) struct AggregateGroups {
    /// For each aggregate, the values of its tuples, one tuple after another.
    tuples: Vec<Vec<Value>>,
    /// When the first aggregate has this many values, duplicates are removed to save memory.
    compact_at: usize,
    /// Scratch space for sorting: a permutation of the tuples.
    order: Vec<usize>,
}

impl AggregateGroups {
    /// Removes all bindings, and prepares for those of `head`.
    pub(super) fn begin(&mut self, head: &Head) {
        for tuples in &mut self.tuples {
            tuples.clear();
        }
        self.tuples.resize_with(head.aggregates().count(), Vec::new);
        self.compact_at = FIRST_COMPACTION;
    }

    /// Adds the binding in `registers` to the group with this key.
    pub(super) fn add(&mut self, head: &Head, key: &[Value], registers: &[Value]) {
        for (tuples, aggregate) in self.tuples.iter_mut().zip(head.aggregates()) {
            tuples.extend_from_slice(key);
            tuples.push(registers[aggregate.variable]);
            tuples.extend(aggregate.keys.iter().map(|&variable| registers[variable]));
        }

        if self.tuples[0].len() >= self.compact_at {
            self.sort_and_dedup(head, key.len());
            self.compact_at = self.compact_at.max(2 * self.tuples[0].len());
        }
    }

    /// Calls `visit` with the key of each group and the values of its aggregates, in the order of
    /// the head. If some aggregates fail, `visit` gets the smallest error instead of the values.
    pub(super) fn for_each_group<E>(
        &mut self,
        head: &Head,
        key_len: usize,
        mut visit: impl FnMut(&[Value], Result<&[Value], RuntimeError>) -> Result<(), E>,
    ) -> Result<(), E> {
        self.sort_and_dedup(head, key_len);

        // All aggregates have the same groups in the same order, so they advance together.
        let mut unread: Vec<&[Value]> = self.tuples.iter().map(Vec::as_slice).collect();
        let mut values = Vec::with_capacity(unread.len());
        while !unread[0].is_empty() {
            let key = &unread[0][..key_len];
            let mut smallest_error: Option<RuntimeError> = None;
            values.clear();

            for (tuples, aggregate) in unread.iter_mut().zip(head.aggregates()) {
                match consume_group(tuples, key, aggregate) {
                    Ok(value) => values.extend(value),
                    Err(error) => smallest_error = Some(smallest_error.unwrap_or(error).min(error)),
                }
            }

            match smallest_error {
                Some(error) => visit(key, Err(error))?,
                None => visit(key, Ok(&values))?,
            }
        }
        Ok(())
    }

    fn sort_and_dedup(&mut self, head: &Head, key_len: usize) {
        for (tuples, aggregate) in self.tuples.iter_mut().zip(head.aggregates()) {
            let width = tuple_width(key_len, aggregate);
            let tuple = |index: usize| &tuples[index * width..(index + 1) * width];

            self.order.clear();
            self.order.extend(0..tuples.len() / width);
            self.order.sort_unstable_by(|&a, &b| tuple(a).cmp(tuple(b)));
            self.order.dedup_by(|a, b| tuple(*a) == tuple(*b));
            *tuples = self.order.iter().flat_map(|&index| tuple(index)).copied().collect();
        }
    }
}

/// Removes the tuples with this key from the front of `tuples`, and returns their aggregate.
fn consume_group(
    tuples: &mut &[Value],
    key: &[Value],
    aggregate: &Aggregate,
) -> Result<Option<Value>, RuntimeError> {
    let width = tuple_width(key.len(), aggregate);
    let group_size = tuples.chunks_exact(width).take_while(|tuple| tuple.starts_with(key)).count();
    let (group, rest) = tuples.split_at(group_size * width);
    *tuples = rest;

    let aggregated_values = group.chunks_exact(width).map(|tuple| tuple[key.len()]);
    scalar::aggregate_group(aggregate, aggregated_values)
}

fn tuple_width(key_len: usize, aggregate: &Aggregate) -> usize {
    key_len + 1 + aggregate.keys.len()
}
