//! The sizes that `check --const n=2..5` tries, and how far it has come.
//!
//! A *size* gives one value to each constant that has a range. Sizes are tried in lexicographic
//! order, so each comes after all that are smaller in some constants and equal in the others. They
//! are never listed, since a range may be huge.

use itertools::Itertools;
use std::fmt;

/// The values of a constant from `first` to `last`, which are both included.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConstantRange {
    /// The name of the constant.
    pub name: String,
    /// The smallest value.
    pub first: i64,
    /// The largest value, which is at least `first`.
    pub last: i64,
}

impl ConstantRange {
    fn narrowed(&self, first: i64, last: i64) -> Self {
        ConstantRange { name: self.name.clone(), first, last }
    }
}

impl fmt::Display for ConstantRange {
    /// Writes the range as `--const` takes it: `n=2..5`, or `n=2` if it has one value.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ConstantRange { name, first, last } = self;
        if first == last {
            write!(f, "{name}={first}")
        } else {
            write!(f, "{name}={first}..{last}")
        }
    }
}

/// The size that is being checked. All sizes before it are verified.
#[derive(Debug, Clone)]
pub struct SizeSweep {
    ranges: Vec<ConstantRange>,
    /// The current value in each range.
    values: Vec<i64>,
}

impl SizeSweep {
    /// Starts at the smallest size.
    pub fn new(ranges: Vec<ConstantRange>) -> Self {
        let values = ranges.iter().map(|range| range.first).collect();
        SizeSweep { ranges, values }
    }

    /// Moves to the next size. Returns `false`, and stays at the current one, if that is the last.
    pub fn advance(&mut self) -> bool {
        // As in an odometer, the last value that can grow does so, and those after it start over.
        let Some(growing) =
            self.ranges.iter().zip(&self.values).rposition(|(range, &value)| value < range.last)
        else {
            return false;
        };
        self.values[growing] += 1;
        for (range, value) in self.ranges.iter().zip(&mut self.values).skip(growing + 1) {
            *value = range.first;
        }
        true
    }

    /// Returns the ranges that were asked for.
    pub fn ranges(&self) -> &[ConstantRange] {
        &self.ranges
    }

    /// Returns the current size, as a range with one value for each constant.
    pub fn current(&self) -> Vec<ConstantRange> {
        self.ranges
            .iter()
            .zip(&self.values)
            .map(|(range, &value)| range.narrowed(value, value))
            .collect()
    }

    /// Returns the sizes before the current one, as disjoint products of ranges. For example, if
    /// `k` is in `1..4`, the sizes before `n=3, k=2` are `n=1..2, k=1..4` and `n=3, k=1`.
    pub fn verified(&self) -> Vec<Vec<ConstantRange>> {
        let current = self.current();
        let mut products = Vec::new();
        for (index, (range, &value)) in self.ranges.iter().zip(&self.values).enumerate() {
            if value > range.first {
                let smaller = [range.narrowed(range.first, value - 1)];
                products.push([&current[..index], &smaller, &self.ranges[index + 1..]].concat());
            }
        }
        products
    }

    /// Adds the sizes to a clause that says why the check stopped:
    /// `with n=4, CLAUSE (verified for n=2..3)`.
    pub fn qualify(&self, clause: &str) -> String {
        let mut text = format!("with {}, {clause}", describe(&self.current()));
        let verified: Vec<String> =
            self.verified().iter().map(|product| describe(product)).collect();
        if !verified.is_empty() {
            text += &format!(" (verified for {})", verified.join(", and for "));
        }
        text
    }
}

/// Returns a product of ranges in words, such as `n=2..5 and k=1`.
pub fn describe(ranges: &[ConstantRange]) -> String {
    ranges.iter().join(" and ")
}
