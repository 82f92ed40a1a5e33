//! Computes the rows that a rule with aggregates may derive for one group.

use crate::circuit::{AggregateCondition, GateId};
use dedalus::aggregate::{AggregateBehavior, AggregateFunction, AggregateTotals};
use dedalus::program::Value;
use semantics::budget::Bound;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of rows for one group.
const MAX_ROWS: usize = 100_000;

/// The distinct tuples that a group may contain for one aggregate, with their gates. The first
/// value of each tuple is aggregated.
pub(super) type GatedMembers = BTreeMap<Vec<Value>, GateId>;

/// A possible row of a group.
pub(super) struct PossibleRow {
    /// The value of each aggregate, or `None` if one fails with a runtime error.
    pub values: Option<Vec<Value>>,
    /// The group has this row if all of these hold.
    pub conditions: Vec<AggregateCondition>,
}

/// What an aggregate may yield for the nonempty subsets of a group.
struct PossibleResults {
    values: BTreeSet<Value>,
    may_fail: bool,
}

/// Returns all rows that a group may have.
///
/// # Errors
/// Returns [`Bound::Facts`] if there are more than [`MAX_ROWS`].
pub(super) fn possible_rows(
    aggregates: &[(AggregateFunction, GatedMembers)],
) -> Result<Vec<PossibleRow>, Bound> {
    // The Cartesian product of the results of the aggregates so far.
    let mut rows: Vec<Vec<AggregateCondition>> = vec![Vec::new()];
    let mut failing = Vec::new();
    for (function, members) in aggregates {
        let results = possible_results(*function, members)?;
        let members: Vec<(Value, GateId)> =
            members.iter().map(|(tuple, &gate)| (tuple[0], gate)).collect();
        let yields =
            |value| AggregateCondition { function: *function, value, members: members.clone() };
        if results.may_fail {
            failing.push(vec![yields(None)]);
        }

        let mut extended = Vec::new();
        for row in &rows {
            for &value in &results.values {
                extended.push([&row[..], &[yields(Some(value))]].concat());
                if extended.len() > MAX_ROWS {
                    return Err(Bound::Facts);
                }
            }
        }
        rows = extended;
    }

    let rows = rows.into_iter().chain(failing).map(|conditions| PossibleRow {
        values: conditions.iter().map(|condition| condition.value).collect(),
        conditions,
    });
    Ok(rows.collect())
}

fn possible_results(
    function: AggregateFunction,
    members: &GatedMembers,
) -> Result<PossibleResults, Bound> {
    let operands = members.keys().map(|tuple| tuple[0]);
    let values = match function.behavior() {
        AggregateBehavior::Count => (1..=members.len() as i64).map(Value::Int).collect(),
        AggregateBehavior::Best(_) => operands.collect(),
        AggregateBehavior::Arithmetic => return arithmetic_results(function, operands),
    };
    Ok(PossibleResults { values, may_fail: false })
}

/// Computes the results of all nonempty subsets by dynamic programming, as for subset sums.
fn arithmetic_results(
    function: AggregateFunction,
    operands: impl Iterator<Item = Value>,
) -> Result<PossibleResults, Bound> {
    let mut subset_totals: BTreeSet<AggregateTotals> = BTreeSet::new();
    let mut may_fail = false;
    for operand in operands {
        let Some(operand) = operand.integer() else {
            may_fail = true;
            continue;
        };
        let with_operand: Vec<AggregateTotals> =
            subset_totals.iter().map(|&totals| function.add(totals, operand)).collect();
        subset_totals.extend(with_operand);
        subset_totals.insert(function.add(AggregateTotals::default(), operand));
        if subset_totals.len() > MAX_ROWS {
            return Err(Bound::Facts);
        }
    }

    // As in the evaluators, only a final result beyond 64 bits is an error.
    let mut values = BTreeSet::new();
    for totals in subset_totals {
        if let Some(result) = function.result(totals) {
            values.insert(Value::Int(result));
        } else {
            may_fail = true;
        }
    }
    Ok(PossibleResults { values, may_fail })
}
