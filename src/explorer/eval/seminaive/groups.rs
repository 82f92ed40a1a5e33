//! Evaluates heads with aggregates. The tuples of each aggregate are sorted by group, and then
//! combined group by group.
//!
//! Sorting removes duplicates, forms the groups, and finds the smallest and the greatest member.
//! The result does not depend on the order in which tuples arrive.

use dedalus::program::{Head, HeadTerm, Value};
use semantics::eval::{RuntimeError, scalar};

/// The bindings of one rule with aggregates. They are collected until the rule is complete.
#[derive(Debug, Clone, Default)]
pub struct Groups {
    /// For each aggregate, its tuples one after another: the key of the group, the aggregated
    /// variable, and the other variables of the aggregate.
    tuples: Vec<Vec<Value>>,
    /// When there are this many values, duplicates are removed early, so that repetitions need no
    /// memory.
    compact_at: usize,
    order: Vec<usize>,
}

impl Groups {
    /// Removes all bindings, and prepares for those of `head`.
    pub fn begin(&mut self, head: &Head) {
        let aggregates = aggregates(head).count();
        for tuples in &mut self.tuples {
            tuples.clear();
        }
        self.tuples.resize_with(aggregates, Vec::new);
        self.compact_at = 1 << 16;
    }

    /// Adds a binding: the key of its group, and the registers.
    pub fn add(&mut self, head: &Head, key: &[Value], registers: &[Value]) {
        for (tuples, aggregate) in self.tuples.iter_mut().zip(aggregates(head)) {
            tuples.extend_from_slice(key);
            let variables = std::iter::once(&aggregate.variable).chain(&aggregate.keys);
            tuples.extend(variables.map(|variable| registers[variable.0 as usize]));
        }
        if self.tuples[0].len() >= self.compact_at {
            self.sort(head, key.len());
            self.compact_at = self.compact_at.max(2 * self.tuples[0].len());
        }
    }

    /// Calls `row` for each group, with its key and the values of the aggregates in the order of
    /// the head. If aggregates fail, passes the smallest error instead of the values.
    pub fn finish<E>(
        &mut self,
        head: &Head,
        key: usize,
        mut row: impl FnMut(&[Value], Result<&[Value], RuntimeError>) -> Result<(), E>,
    ) -> Result<(), E> {
        self.sort(head, key);
        // All aggregates have the same groups, in the same order.
        let mut starts = vec![0; self.tuples.len()];
        let mut values = Vec::with_capacity(self.tuples.len());
        while starts[0] < self.tuples[0].len() {
            let mut least: Option<RuntimeError> = None;
            values.clear();
            for ((tuples, aggregate), start) in
                self.tuples.iter().zip(aggregates(head)).zip(&mut starts)
            {
                let stride = key + 1 + aggregate.keys.len();
                let group = &tuples[*start..*start + key];
                let size = tuples[*start..]
                    .chunks_exact(stride)
                    .take_while(|tuple| tuple[..key] == *group)
                    .count();
                let members = tuples[*start..*start + size * stride]
                    .chunks_exact(stride)
                    .map(|tuple| tuple[key]);
                match scalar::aggregate(aggregate.function, members) {
                    Ok(value) => values.extend(value),
                    Err(error) => least = Some(least.map_or(error, |other| other.min(error))),
                }
                *start += size * stride;
            }
            let stride =
                key + 1 + aggregates(head).next().map_or(0, |aggregate| aggregate.keys.len());
            let last = starts[0] - stride;
            row(&self.tuples[0][last..last + key], least.map_or(Ok(&values), Err))?;
        }
        Ok(())
    }

    /// Sorts the tuples of each aggregate, and removes duplicates.
    fn sort(&mut self, head: &Head, key: usize) {
        for (tuples, aggregate) in self.tuples.iter_mut().zip(aggregates(head)) {
            let stride = key + 1 + aggregate.keys.len();
            let tuple = |at: usize| &tuples[at * stride..(at + 1) * stride];
            self.order.clear();
            self.order.extend(0..tuples.len() / stride);
            self.order.sort_unstable_by(|&a, &b| tuple(a).cmp(tuple(b)));
            self.order.dedup_by(|a, b| tuple(*a) == tuple(*b));
            let sorted: Vec<Value> = self.order.iter().flat_map(|&at| tuple(at)).copied().collect();
            *tuples = sorted;
        }
    }
}

fn aggregates(head: &Head) -> impl Iterator<Item = &dedalus::program::Aggregate> {
    head.terms.iter().filter_map(|term| match term {
        HeadTerm::Aggregate(aggregate) => Some(aggregate),
        HeadTerm::Expr(_) => None,
    })
}
