//! Maintains aggregates incrementally.
//!
//! A *group* consists of the bindings that agree on the head's other columns, as with SQL's
//! `GROUP BY`. In `votes(T, count<V>) <- vote(T, V)`, there is one for each `T`. Each aggregate
//! gets one tuple from each binding, and ignores duplicates. The first value of a tuple is the one
//! to aggregate, here `V`, and any others only keep tuples distinct.

use super::Change;
use dedalus::aggregate::{AggregateBehavior, AggregateFunction, AggregateTotals};
use dedalus::program::{Rule, Value, scalar};
use itertools::izip;
use semantics::eval::RuntimeError;
use semantics::eval::naive::GroupMembers;
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(super) struct AggregateGroup {
    /// The tuples of each aggregate in the head. Empty until a binding is counted.
    aggregates: Vec<Tuples>,
}

#[derive(Debug, Default)]
struct Tuples {
    /// The number of bindings that give each tuple.
    counts: BTreeMap<Vec<Value>, u32>,
    /// The totals of the first values, as far as these are integers.
    totals: AggregateTotals,
}

fn aggregate_functions(rule: &Rule) -> impl Iterator<Item = AggregateFunction> {
    rule.head.aggregates().map(|aggregate| aggregate.function)
}

impl AggregateGroup {
    /// Adds or removes one binding, for which `members` has one tuple per aggregate.
    pub(super) fn count(&mut self, rule: &Rule, members: GroupMembers, change: Change) {
        self.aggregates.resize_with(members.len(), Tuples::default);
        let changed = members.into_iter().flatten();
        for (function, tuples, tuple) in
            izip!(aggregate_functions(rule), &mut self.aggregates, changed)
        {
            tuples.count(function, tuple, change);
        }
    }

    /// Returns the columns of the head, or `None` if the group is empty. `key` has the columns
    /// without an aggregate.
    pub(super) fn head_row(
        &self,
        rule: &Rule,
        key: &[Value],
    ) -> Option<Result<Vec<Value>, RuntimeError>> {
        if self.aggregates.first().is_none_or(|tuples| tuples.counts.is_empty()) {
            return None;
        }

        let results: Vec<_> = aggregate_functions(rule)
            .zip(&self.aggregates)
            .map(|(function, tuples)| tuples.aggregate(function))
            .collect();
        if let Some(error) = results.iter().filter_map(|result| result.err()).min() {
            return Some(Err(error));
        }

        let aggregates = results.into_iter().filter_map(Result::ok).flatten();
        Some(Ok(rule.head.interleave(key.iter().copied(), aggregates).collect()))
    }
}

impl Tuples {
    fn count(&mut self, function: AggregateFunction, tuple: Vec<Value>, change: Change) {
        let value = tuple[0];
        // The totals cover distinct tuples, so only a tuple's first and last binding change them.
        let distinct_before = self.counts.len();
        change.apply(&mut self.counts, tuple);
        let has_appeared_or_vanished = self.counts.len() != distinct_before;
        if has_appeared_or_vanished && let Value::Int(value) = value {
            self.totals = match change {
                Change::Add => function.add(self.totals, value),
                Change::Remove => function.remove(self.totals, value),
            };
        }
    }

    /// Computes the aggregate without iterating over the tuples.
    fn aggregate(&self, function: AggregateFunction) -> Result<Option<Value>, RuntimeError> {
        let least = self.counts.keys().next().map(|tuple| tuple[0]);
        let greatest = self.counts.keys().next_back().map(|tuple| tuple[0]);
        // Integers sort before all other values.
        let has_only_integers = matches!(greatest, Some(Value::Int(_)));

        match function.behavior() {
            AggregateBehavior::Count => Ok(Some(Value::Int(self.counts.len() as i64))),
            AggregateBehavior::Arithmetic if has_only_integers => {
                let total =
                    function.result(self.totals).ok_or(RuntimeError::IntegerBeyond64Bits)?;
                Ok(Some(Value::Int(total)))
            }
            // The extremes suffice for `min` and `max`, and for the error that arithmetic on other
            // values raises.
            AggregateBehavior::Best(_) | AggregateBehavior::Arithmetic => {
                let extremes: Vec<Value> = least.into_iter().chain(greatest).collect();
                scalar::aggregate(function, extremes.into_iter())
            }
        }
    }
}
