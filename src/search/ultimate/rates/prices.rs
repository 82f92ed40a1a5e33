//! Finds prices at which all transitions together lose as much as possible, while no known cycle
//! has a positive gain. This is the simplex method, in integers.
//!
//! Let w be the gain of a circulation that uses all transitions. Let c_1, c_2, … be the gains of
//! the cycles known so far. Gains are vectors with one number per message. The goal is to find
//! prices 0 ≤ λ ≤ 1 with λ·c_k ≤ 0 that maximize −λ·w. The dual problem minimizes the number of
//! missing copies when cycles are added to balance w:
//!
//! > minimize Σ_m u_m where u_m − s_m + Σ_k y_k·c_k,m = −w_m for each message m, and u, s, y ≥ 0.
//!
//! It has one row per message, and each new cycle adds a column. The current prices are the
//! multipliers of the rows. A cycle can enter the basis if its gain at these prices is positive. If
//! nothing is missing, w and the cycles together are balanced.
//!
//! All numbers are integers over a common denominator, the determinant of the basis (Edmonds,
//! Bareiss). The divisions below are exact. Overflow is checked. Ties are broken lexicographically,
//! so no basis occurs twice (Dantzig, Orden and Wolfe). There are finitely many cycles, so the
//! method terminates.

/// The basis of the simplex method.
pub struct Prices {
    rows: Vec<Row>,
    /// The determinant of the basis. It is positive.
    denominator: i128,
}

struct Row {
    /// 1 if the variable of this row is one of the missing copies u, otherwise 0.
    cost: i128,
    /// The value of the variable, and then the row of the inverse of the basis. All are multiplied
    /// by the denominator. This vector is lexicographically positive.
    entries: Vec<i128>,
}

impl Prices {
    /// Creates the initial basis, with no cycles. `total` is the gain of all transitions together.
    pub fn against(total: &[i128]) -> Prices {
        let row = |(at, &gain): (usize, &i128)| {
            let mut entries = vec![0; total.len() + 1];
            entries[0] = gain.abs();
            entries[at + 1] = if gain > 0 { -1 } else { 1 };
            Row { cost: i128::from(gain <= 0), entries }
        };
        Prices { rows: total.iter().enumerate().map(row).collect(), denominator: 1 }
    }

    /// Whether no copies are missing, so that everything is balanced.
    pub fn all_is_paid(&self) -> bool {
        self.rows.iter().all(|row| row.cost == 0 || row.entries[0] == 0)
    }

    /// Returns the current prices as integers without a common factor. Returns `None` if numbers
    /// become too large.
    pub fn current(&mut self) -> Option<Vec<i64>> {
        loop {
            let multipliers = self.multipliers()?;
            let outside =
                multipliers.iter().position(|&price| price < 0 || price > self.denominator);
            let Some(message) = outside else {
                let factor =
                    multipliers.iter().fold(0, |a, &b| greatest_common_divisor(a, b)).max(1);
                return multipliers
                    .iter()
                    .map(|price| i64::try_from(price / factor).ok())
                    .collect();
            };
            let mut column = vec![0; self.rows.len()];
            let is_short = multipliers[message] > 0;
            column[message] = if is_short { 1 } else { -1 };
            self.pivot(&column, i128::from(is_short))?;
        }
    }

    /// Adds a cycle with a positive gain at the current prices. Returns `None` if numbers become
    /// too large.
    pub fn enter(&mut self, cycle: &[i128]) -> Option<()> {
        self.pivot(cycle, 0)
    }

    /// Returns the multipliers of the rows, multiplied by the denominator.
    fn multipliers(&self) -> Option<Vec<i128>> {
        let mut sums = vec![0i128; self.rows.len()];
        for row in self.rows.iter().filter(|row| row.cost != 0) {
            for (sum, &entry) in sums.iter_mut().zip(&row.entries[1..]) {
                *sum = sum.checked_add(entry)?;
            }
        }
        Some(sums)
    }

    fn pivot(&mut self, column: &[i128], cost: i128) -> Option<()> {
        let weight = |row: &Row| {
            let terms = row.entries[1..].iter().zip(column);
            terms
                .filter(|&(_, &c)| c != 0)
                .try_fold(0i128, |sum, (&e, &c)| sum.checked_add(e.checked_mul(c)?))
        };
        let weights: Vec<i128> = self.rows.iter().map(weight).collect::<Option<_>>()?;
        // Find the smallest ratio of row to weight. The objective has a lower bound, so some weight
        // is positive.
        let mut leaving: Option<usize> = None;
        for at in (0..self.rows.len()).filter(|&at| weights[at] > 0) {
            let is_less = match leaving {
                None => true,
                Some(best) => self.is_less(at, weights[at], best, weights[best])?,
            };
            if is_less {
                leaving = Some(at);
            }
        }
        let leaving = leaving?;
        let by = weights[leaving];
        let (before, rest) = self.rows.split_at_mut(leaving);
        let (row, after) = rest.split_first_mut()?;
        row.cost = cost;
        let others =
            before.iter_mut().zip(&weights).chain(after.iter_mut().zip(&weights[leaving + 1..]));
        for (other, &weight) in others {
            for (entry, &pivot) in other.entries.iter_mut().zip(&row.entries) {
                *entry = entry.checked_mul(by)?.checked_sub(pivot.checked_mul(weight)?)?
                    / self.denominator;
            }
        }
        self.denominator = by;
        Some(())
    }

    /// Whether row a divided by its weight is less than row b divided by its weight.
    fn is_less(&self, a: usize, weight_a: i128, b: usize, weight_b: i128) -> Option<bool> {
        for (&a, &b) in self.rows[a].entries.iter().zip(&self.rows[b].entries) {
            let a = a.checked_mul(weight_b)?;
            let b = b.checked_mul(weight_a)?;
            if a != b {
                return Some(a < b);
            }
        }
        Some(false)
    }
}

fn greatest_common_divisor(mut a: i128, mut b: i128) -> i128 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}
