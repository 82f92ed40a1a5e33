//! Computes the rows that a rule with aggregates may derive for one group.

use crate::circuit::{Aggregated, GateId};
use dedalus::aggregate::{AggregateFunction, Behavior, Totals};
use dedalus::program::Value;
use semantics::budget::Bound;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of rows for one group.
const MAX_ROWS: usize = 100_000;

/// The distinct tuples that a group may contain for one aggregate, with their gates. The first
/// value of each tuple is aggregated.
pub type Members = BTreeMap<Vec<Value>, GateId>;

/// A possible row of a group: the values of its aggregates, and the conditions for the row. The
/// values are `None` if an aggregate fails with a runtime error.
pub type Row = (Option<Vec<Value>>, Vec<Aggregated>);

/// Returns all rows that a group may have.
///
/// # Errors
/// Returns [`Bound::Facts`] if there are more than [`MAX_ROWS`].
pub fn rows(aggregates: &[(AggregateFunction, Members)]) -> Result<Vec<Row>, Bound> {
    let mut rows: Vec<(Vec<Value>, Vec<Aggregated>)> = vec![(Vec::new(), Vec::new())];
    let mut failing = Vec::new();
    for (function, members) in aggregates {
        let parts: Vec<(Value, GateId)> =
            members.iter().map(|(tuple, &gate)| (tuple[0], gate)).collect();
        let of = |value| Aggregated { function: *function, value, members: parts.clone() };
        let (values, errs) = values(*function, members)?;
        if errs {
            failing.push((None, vec![of(None)]));
        }
        let mut longer = Vec::new();
        for (before, row) in &rows {
            for &value in &values {
                longer.push((
                    [&before[..], &[value]].concat(),
                    [&row[..], &[of(Some(value))]].concat(),
                ));
                if longer.len() > MAX_ROWS {
                    return Err(Bound::Facts);
                }
            }
        }
        rows = longer;
    }
    let rows = rows.into_iter().map(|(values, row)| (Some(values), row));
    Ok(rows.chain(failing).collect())
}

/// Returns the values that an aggregate may have for subsets of these tuples, and whether it may
/// fail.
fn values(
    function: AggregateFunction,
    members: &Members,
) -> Result<(BTreeSet<Value>, bool), Bound> {
    let firsts = members.keys().map(|tuple| tuple[0]);
    match function.behavior() {
        Behavior::Count => Ok(((1..=members.len() as i64).map(Value::Int).collect(), false)),
        Behavior::Best(_) => Ok((firsts.collect(), false)),
        Behavior::Arithmetic => {
            // As in the evaluators, only a final result beyond 64 bits is an error.
            let mut all: BTreeSet<Totals> = BTreeSet::new();
            let mut errs = false;
            for value in firsts {
                let Some(value) = value.integer() else {
                    errs = true;
                    continue;
                };
                let mut more: BTreeSet<Totals> =
                    all.iter().map(|&totals| function.add(totals, value)).collect();
                more.insert(function.add(Totals::default(), value));
                all.extend(more);
                if all.len() > MAX_ROWS {
                    return Err(Bound::Facts);
                }
            }
            let results: Vec<Option<i64>> =
                all.into_iter().map(|totals| function.result(totals)).collect();
            errs |= results.contains(&None);
            Ok((results.into_iter().flatten().map(Value::Int).collect(), errs))
        }
    }
}
