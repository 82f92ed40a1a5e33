//! The groups of aggregates, to which tuples come and from which they go.

use super::count;
use dedalus::aggregate::{AggregateFunction, Behavior, Totals};
use dedalus::program::{HeadTerm, Rule, Value, scalar};
use semantics::eval::RuntimeError;
use semantics::eval::naive::Members;
use std::collections::BTreeMap;

/// For each aggregate of a head, its tuples.
#[derive(Debug, Default)]
pub(super) struct Group(Vec<Tuples>);

#[derive(Debug, Default)]
struct Tuples {
    /// The number of bindings that give each tuple.
    counts: BTreeMap<Vec<Value>, u32>,
    /// The totals of the first values, as far as these are integers.
    totals: Totals,
}

fn functions(rule: &Rule) -> impl Iterator<Item = AggregateFunction> {
    rule.head.terms.iter().filter_map(|term| match term {
        HeadTerm::Aggregate(aggregate) => Some(aggregate.function),
        HeadTerm::Expr(_) => None,
    })
}

impl Group {
    /// Counts the tuples of one binding once more, or once less.
    pub fn count(&mut self, rule: &Rule, members: Members, is_added: bool) {
        self.0.resize_with(members.len(), Tuples::default);
        for ((function, tuples), tuple) in
            functions(rule).zip(&mut self.0).zip(members.into_iter().flatten())
        {
            let value = tuple[0];
            let before = tuples.counts.len();
            count(&mut tuples.counts, tuple, is_added);
            if let (Value::Int(value), true) = (value, tuples.counts.len() != before) {
                let change =
                    if is_added { AggregateFunction::add } else { AggregateFunction::remove };
                tuples.totals = change(function, tuples.totals, value);
            }
        }
    }

    /// Returns the columns of the head, or `None` if the group is empty. `plain` has the columns
    /// without an aggregate.
    pub fn row(&self, rule: &Rule, plain: &[Value]) -> Option<Result<Vec<Value>, RuntimeError>> {
        self.0.first()?.counts.first_key_value()?;
        let results: Vec<_> = functions(rule)
            .zip(&self.0)
            .map(|(function, tuples)| tuples.result(function))
            .collect();
        if let Some(error) = results.iter().filter_map(|result| result.err()).min() {
            return Some(Err(error));
        }
        let mut plain = plain.iter().copied();
        let mut results = results.into_iter().flatten().flatten();
        let value = |term: &HeadTerm| {
            if let HeadTerm::Expr(_) = term { plain.next() } else { results.next() }
        };
        Some(Ok(rule.head.terms.iter().filter_map(value).collect()))
    }
}

impl Tuples {
    fn result(&self, function: AggregateFunction) -> Result<Option<Value>, RuntimeError> {
        // Integers come before all other values, so the last tuple shows whether there are others.
        let ends = self.counts.keys().take(1).chain(self.counts.keys().next_back());
        let ends: Vec<Value> = ends.map(|tuple| tuple[0]).collect();
        match function.behavior() {
            Behavior::Count => Ok(Some(Value::Int(self.counts.len() as i64))),
            Behavior::Arithmetic if matches!(ends[..], [_, Value::Int(_)]) => function
                .result(self.totals)
                .map(|sum| Some(Value::Int(sum)))
                .ok_or(RuntimeError::IntegerBeyond64Bits),
            Behavior::Best(_) | Behavior::Arithmetic => {
                scalar::aggregate(function, ends.into_iter())
            }
        }
    }
}
