//! The aggregate functions (semantics §1, *Aggregates*).
//!
//! To add one, define it here: its name, its [`AggregateBehavior`] and, if it is arithmetic, its
//! fold. The parser, all evaluators, the analyses and the searches follow from that. The exception
//! is the crate `prover`, which does not compile until it handles the new function.

use serde::{Deserialize, Serialize};
use std::cmp::Ordering;

/// An aggregate function.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AggregateFunction {
    /// The number of distinct values.
    Count,
    /// The sum of the distinct values.
    Sum,
    /// The smallest value.
    Min,
    /// The largest value.
    Max,
}

/// How the result of an aggregate function depends on the tuples of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AggregateBehavior {
    /// The number of tuples. It grows with the group.
    Count,
    /// The minimum for `Less`, and the maximum for `Greater`.
    Best(Ordering),
    /// An integer that is computed from integers. The evaluation fails for symbols and beyond 64
    /// bits.
    Arithmetic,
}

/// The accumulator of an arithmetic function, which alone determines the result.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct AggregateTotals {
    /// The sum, which is exact because a group has fewer than 2⁶⁴ tuples.
    sum: i128,
}

impl AggregateFunction {
    /// All functions.
    pub const ALL: [AggregateFunction; 4] = [
        AggregateFunction::Count,
        AggregateFunction::Sum,
        AggregateFunction::Min,
        AggregateFunction::Max,
    ];

    /// The name in programs.
    pub fn name(self) -> &'static str {
        match self {
            AggregateFunction::Count => "count",
            AggregateFunction::Sum => "sum",
            AggregateFunction::Min => "min",
            AggregateFunction::Max => "max",
        }
    }

    /// How the result depends on the group.
    pub fn behavior(self) -> AggregateBehavior {
        match self {
            AggregateFunction::Count => AggregateBehavior::Count,
            AggregateFunction::Sum => AggregateBehavior::Arithmetic,
            AggregateFunction::Min => AggregateBehavior::Best(Ordering::Less),
            AggregateFunction::Max => AggregateBehavior::Best(Ordering::Greater),
        }
    }

    /// Adds a value to the totals of an arithmetic function.
    pub fn add(self, totals: AggregateTotals, value: i64) -> AggregateTotals {
        AggregateTotals { sum: totals.sum + i128::from(value) }
    }

    /// Takes a value out of the totals of an arithmetic function. It must have been added.
    pub fn remove(self, totals: AggregateTotals, value: i64) -> AggregateTotals {
        AggregateTotals { sum: totals.sum - i128::from(value) }
    }

    /// Returns the result of an arithmetic function for a group with at least one tuple, or `None`
    /// if it exceeds 64 bits.
    pub fn result(self, totals: AggregateTotals) -> Option<i64> {
        i64::try_from(totals.sum).ok()
    }
}
