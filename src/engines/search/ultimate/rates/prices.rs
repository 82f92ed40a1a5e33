//! Helps to decide whether a run can repeat all transitions of a component forever without running
//! out of messages.
//!
//! The *gain* of a walk counts, for each message, the copies sent minus those delivered. Suppose
//! that we can give each message a *price* at which no cycle gains value, but a closed walk through
//! all transitions loses some. Then nothing can make up for the loss, so the answer is no ([parent
//! module](super)). This module proposes such prices for the cycles known so far, by the revised
//! simplex method with column generation, in integers.
//!
//! Let w be the gain of a circulation that uses all transitions. Let c_1, c_2, … be the gains of
//! the cycles known so far. Gains are vectors with one number per message. The goal is to find
//! prices 0 ≤ λ ≤ 1 with λ·c_k ≤ 0 that maximize −λ·w. The dual problem minimizes the number of
//! missing copies when cycles are added to balance w:
//!
//! > minimize Σ_m u_m where u_m − s_m + Σ_k y_k·c_k,m = −w_m for each message m, and u, s, y ≥ 0.
//!
//! Here u_m is the shortage of message m, s_m is its surplus, and y_k says how often cycle k is
//! added. The problem has one row per message, and each new cycle adds a column. The current prices
//! are the multipliers of the rows. A cycle can enter the basis if its gain at these prices is
//! positive. If nothing is missing, w and the cycles together are balanced.
//!
//! All numbers are integers over a common denominator, the determinant of the basis (Edmonds,
//! Bareiss). The divisions below are exact. Overflow is checked. Ties are broken lexicographically,
//! so no basis occurs twice (Dantzig, Orden and Wolfe). There are finitely many cycles, so the
//! method terminates.

/// The basis of the simplex method.
pub(super) struct Simplex {
    rows: Vec<Row>,
    /// The determinant of the basis. It is positive.
    denominator: i128,
}

/// The kinds of variables: u, s and y. Only shortages count in the objective.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Variable {
    Shortage,
    Surplus,
    Cycle,
}

struct Row {
    /// The kind of the basic variable of this row.
    variable: Variable,
    /// The value of the variable, and then the row of the inverse of the basis. All are multiplied
    /// by the denominator. This vector is lexicographically positive.
    entries: Vec<i128>,
}

impl Row {
    fn value(&self) -> i128 {
        self.entries[0]
    }

    fn inverse(&self) -> &[i128] {
        &self.entries[1..]
    }

    /// Returns the coefficient that `column` has in this row of the tableau, or `None` on overflow.
    fn coefficient(&self, column: &[i128]) -> Option<i128> {
        let mut sum = 0i128;
        for (&entry, &factor) in self.inverse().iter().zip(column) {
            if factor != 0 {
                sum = sum.checked_add(entry.checked_mul(factor)?)?;
            }
        }
        Some(sum)
    }
}

impl Simplex {
    /// Creates the initial basis, with no cycles. `total_gain` is the vector w.
    pub(super) fn new(total_gain: &[i128]) -> Self {
        let mut rows = Vec::with_capacity(total_gain.len());
        for (message, &gain) in total_gain.iter().enumerate() {
            let (variable, sign) =
                if gain > 0 { (Variable::Surplus, -1) } else { (Variable::Shortage, 1) };
            let mut entries = vec![0; 1 + total_gain.len()];
            entries[0] = gain.abs();
            entries[1 + message] = sign;
            rows.push(Row { variable, entries });
        }
        Simplex { rows, denominator: 1 }
    }

    fn shortages(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter().filter(|row| row.variable == Variable::Shortage)
    }

    /// Whether no copies are missing, so that w and the cycles together are balanced.
    pub(super) fn is_balanced(&self) -> bool {
        self.shortages().all(|row| row.value() == 0)
    }

    /// Pivots until all prices are between 0 and 1, and returns them scaled to integers without a
    /// common factor. Returns `None` on overflow.
    pub(super) fn next_prices(&mut self) -> Option<Vec<i64>> {
        loop {
            let multipliers = self.multipliers()?;
            let out_of_range =
                multipliers.iter().position(|&price| price < 0 || price > self.denominator);
            let Some(message) = out_of_range else { return in_lowest_terms(&multipliers) };

            // A price above 1 lets u_m enter the basis, and a price below 0 lets s_m enter.
            let mut column = vec![0; self.rows.len()];
            if multipliers[message] > 0 {
                column[message] = 1;
                self.pivot(&column, Variable::Shortage)?;
            } else {
                column[message] = -1;
                self.pivot(&column, Variable::Surplus)?;
            }
        }
    }

    /// Adds a cycle with a positive gain at the current prices. Returns `None` on overflow.
    pub(super) fn add_cycle(&mut self, gain: &[i128]) -> Option<()> {
        self.pivot(gain, Variable::Cycle)
    }

    /// Returns the multipliers of the rows times the denominator, or `None` on overflow.
    fn multipliers(&self) -> Option<Vec<i128>> {
        let mut sums = vec![0i128; self.rows.len()];
        for row in self.shortages() {
            for (sum, &entry) in sums.iter_mut().zip(row.inverse()) {
                *sum = sum.checked_add(entry)?;
            }
        }
        Some(sums)
    }

    /// Brings the variable with this column into the basis. Returns `None` on overflow, after which
    /// the basis must not be used.
    fn pivot(&mut self, column: &[i128], entering: Variable) -> Option<()> {
        let coefficients: Vec<i128> =
            self.rows.iter().map(|row| row.coefficient(column)).collect::<Option<_>>()?;
        let leaving = self.leaving_row(&coefficients)?;
        let pivot = coefficients[leaving];

        // Eliminate the column from all other rows, without fractions.
        let pivot_entries = std::mem::take(&mut self.rows[leaving].entries);
        for (index, row) in self.rows.iter_mut().enumerate() {
            if index == leaving {
                continue;
            }
            for (entry, &pivot_entry) in row.entries.iter_mut().zip(&pivot_entries) {
                let scaled = entry.checked_mul(pivot)?;
                let eliminated = pivot_entry.checked_mul(coefficients[index])?;
                *entry = scaled.checked_sub(eliminated)? / self.denominator;
            }
        }

        self.rows[leaving] = Row { variable: entering, entries: pivot_entries };
        self.denominator = pivot;
        Some(())
    }

    /// The ratio test: among the rows with a positive coefficient, returns the one that is smallest
    /// when divided by it. There is such a row because the objective has a lower bound, so `None`
    /// means overflow.
    fn leaving_row(&self, coefficients: &[i128]) -> Option<usize> {
        let mut candidates = (0..self.rows.len()).filter(|&row| coefficients[row] > 0);
        let mut best = candidates.next()?;
        for row in candidates {
            if self.has_smaller_ratio(row, best, coefficients)? {
                best = row;
            }
        }
        Some(best)
    }

    /// Whether row `left` is lexicographically less than row `right`, if each is divided by its
    /// coefficient. Returns `None` on overflow.
    fn has_smaller_ratio(&self, left: usize, right: usize, coefficients: &[i128]) -> Option<bool> {
        let pairs = self.rows[left].entries.iter().zip(&self.rows[right].entries);
        for (left_entry, right_entry) in pairs {
            let left_scaled = left_entry.checked_mul(coefficients[right])?;
            let right_scaled = right_entry.checked_mul(coefficients[left])?;
            if left_scaled != right_scaled {
                return Some(left_scaled < right_scaled);
            }
        }
        Some(false)
    }
}

/// Divides prices by their greatest common divisor. Returns `None` if a result exceeds 64 bits.
fn in_lowest_terms(prices: &[i128]) -> Option<Vec<i64>> {
    let divisor = prices.iter().copied().fold(0, greatest_common_divisor).max(1);
    prices.iter().map(|price| i64::try_from(price / divisor).ok()).collect()
}

fn greatest_common_divisor(mut a: i128, mut b: i128) -> i128 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}
