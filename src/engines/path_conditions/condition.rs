//! Path conditions, as conjunctions of bounds on linear sums.
//!
//! A search logs thousands of comparisons, but few of them are about different sums. For example, a
//! loop that tests `0 < ?n`, `1 < ?n` and so on leaves only its tightest bounds on `?n`.

use super::domain::{Domain, FIRST_SYMBOL_PLACE, encode_integer};
use super::term::{Factor, LinearSum, Term};
use dedalus::program::rule::{BinaryOperator, Comparator};
use num_integer::Integer;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// How a sum relates to its bound.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum BoundKind {
    AtLeast,
    AtMost,
    Except,
}

use BoundKind::{AtLeast, AtMost, Except};

/// One conjunct of a path condition. An equation consists of two.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Constraint {
    /// Its first coefficient is positive, and its coefficients have no common divisor.
    pub sum: LinearSum,
    pub kind: BoundKind,
    pub bound: i128,
}

impl Constraint {
    /// Returns the constraints that say `left comparator right`, which must be satisfiable.
    pub(crate) fn comparing(left: &Term, comparator: Comparator, right: &Term) -> Vec<Constraint> {
        let Term { sum, offset } = Term::apply(BinaryOperator::Subtract, left, right);
        let bounds: &[_] = match comparator {
            Comparator::Eq => &[(AtLeast, -offset), (AtMost, -offset)],
            Comparator::Ne => &[(Except, -offset)],
            Comparator::Lt => &[(AtMost, -offset - 1)],
            Comparator::Le => &[(AtMost, -offset)],
            Comparator::Gt => &[(AtLeast, -offset + 1)],
            Comparator::Ge => &[(AtLeast, -offset)],
        };
        bounds.iter().filter_map(|&(kind, bound)| Self::normalized(&sum, kind, bound)).collect()
    }

    /// Returns the constraint in its normal form, or `None` if it is always true.
    fn normalized(sum: &LinearSum, kind: BoundKind, bound: i128) -> Option<Constraint> {
        let sign = sum.0.values().next()?.signum();
        let divisor = sign * sum.0.values().fold(0, |divisor, next| next.gcd(&divisor));
        let kind = match kind {
            AtLeast if sign < 0 => AtMost,
            AtMost if sign < 0 => AtLeast,
            _ => kind,
        };
        let bound = match kind {
            AtLeast => Integer::div_ceil(&bound, &divisor),
            AtMost => Integer::div_floor(&bound, &divisor),
            Except if bound % divisor == 0 => bound / divisor,
            Except => return None,
        };

        let mut sum = sum.clone();
        for coefficient in sum.0.values_mut() {
            *coefficient /= divisor;
        }
        Some(Constraint { sum, kind, bound })
    }

    /// Says that the unknown with this number is an integer.
    pub(crate) fn integer(unknown: usize) -> Constraint {
        Constraint { sum: Term::unknown(unknown).sum, kind: AtMost, bound: FIRST_SYMBOL_PLACE - 1 }
    }

    /// Returns the constraints that together say the opposite.
    pub(crate) fn negated(&self) -> Vec<Constraint> {
        let with = |kind, bound| Constraint { sum: self.sum.clone(), kind, bound };
        match self.kind {
            AtLeast => vec![with(AtMost, self.bound - 1)],
            AtMost => vec![with(AtLeast, self.bound + 1)],
            Except => vec![with(AtLeast, self.bound), with(AtMost, self.bound)],
        }
    }

    pub(crate) fn holds_at(&self, point: &[i128]) -> bool {
        self.sum.evaluate(point).is_some_and(|value| match self.kind {
            AtLeast => value >= self.bound,
            AtMost => value <= self.bound,
            Except => value != self.bound,
        })
    }

    /// Returns whether this compares an unknown with a constant or with another unknown, which
    /// makes sense for symbols too.
    fn is_free_of_arithmetic(&self) -> bool {
        match Vec::from_iter(&self.sum.0)[..] {
            [(Factor::Unknown(_), 1)] => true,
            [(Factor::Unknown(_), 1), (Factor::Unknown(_), -1)] => {
                matches!((self.kind, self.bound), (_, 0) | (AtLeast, 1) | (AtMost, -1))
            }
            _ => false,
        }
    }

    /// Returns what must be true for the text of the constraint to have a value: it computes only
    /// with integers, and does not divide by zero.
    pub(crate) fn guards(&self, domain: &Domain) -> Vec<Constraint> {
        let mut guards = Vec::new();
        if self.is_free_of_arithmetic() {
            return guards;
        }
        for factor in self.sum.all_factors() {
            match factor {
                Factor::Unknown(number) if !domain.is_integer[*number] => {
                    guards.push(Constraint::integer(*number));
                }
                Factor::Operation(BinaryOperator::Divide | BinaryOperator::Remainder, _, by) => {
                    guards.extend(Constraint::comparing(by, Comparator::Ne, &Term::constant(0)));
                }
                Factor::Unknown(_) | Factor::Operation(..) => {}
            }
        }
        guards
    }

    pub(crate) fn encode(&self) -> String {
        let operator = match self.kind {
            AtLeast => ">=",
            AtMost => "<=",
            Except => "distinct",
        };
        format!("({operator} {} {})", self.sum.encode(), encode_integer(self.bound))
    }
}

/// The values that the constraints on one sum allow.
#[derive(Default)]
struct Range {
    least: Option<i128>,
    greatest: Option<i128>,
    holes: BTreeSet<i128>,
}

impl Range {
    /// Returns the fewest bounds that describe the range.
    fn into_bounds(mut self) -> Vec<(BoundKind, i128)> {
        let mut bounds = Vec::new();
        if let Some(mut least) = self.least {
            while self.holes.contains(&least) {
                least += 1;
            }
            self.holes.retain(|&hole| hole > least);
            bounds.push((AtLeast, least));
        }
        if let Some(mut greatest) = self.greatest {
            while self.holes.contains(&greatest) {
                greatest -= 1;
            }
            self.holes.retain(|&hole| hole < greatest);
            bounds.push((AtMost, greatest));
        }
        bounds.extend(self.holes.into_iter().map(|hole| (Except, hole)));
        bounds
    }
}

/// Collects constraints, and keeps only the tightest ones for each sum.
#[derive(Default)]
pub(super) struct ConditionBuilder(BTreeMap<LinearSum, Range>);

impl ConditionBuilder {
    pub(crate) fn extend(&mut self, constraints: impl IntoIterator<Item = Constraint>) {
        for Constraint { sum, kind, bound } in constraints {
            let range = self.0.entry(sum).or_default();
            match kind {
                AtLeast => range.least = Some(range.least.unwrap_or(bound).max(bound)),
                AtMost => range.greatest = Some(range.greatest.unwrap_or(bound).min(bound)),
                Except => {
                    range.holes.insert(bound);
                }
            }
        }
    }

    pub(crate) fn build(self) -> PathCondition {
        let mut constraints = Vec::new();
        for (sum, range) in self.0 {
            for (kind, bound) in range.into_bounds() {
                constraints.push(Constraint { sum: sum.clone(), kind, bound });
            }
        }
        PathCondition(constraints.into())
    }
}

/// A condition on the unknown constants. The default is true of all values, and clones are cheap.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PathCondition(#[serde(with = "super::term::shared")] pub(super) Arc<[Constraint]>);

impl PathCondition {
    pub(super) fn new(constraints: impl IntoIterator<Item = Constraint>) -> Self {
        let mut builder = ConditionBuilder::default();
        builder.extend(constraints);
        builder.build()
    }

    /// Adds that the [place](super::domain) of an unknown is from `least` to `greatest`.
    #[must_use]
    pub fn with_range(&self, unknown: usize, least: i128, greatest: i128) -> Self {
        let limit = |kind, bound| Constraint { sum: Term::unknown(unknown).sum, kind, bound };
        Self::new(self.0.iter().cloned().chain([limit(AtLeast, least), limit(AtMost, greatest)]))
    }

    /// Guesses the case of a point that lies in none of `cases`, before it is searched: the values
    /// that are outside each of them for the same reason.
    pub fn guess(point: &[i128], cases: &[PathCondition]) -> Self {
        let mut reasons = BTreeSet::new();
        for case in cases {
            reasons.extend(case.0.iter().find(|constraint| !constraint.holds_at(point)));
        }
        Self::new(reasons.into_iter().flat_map(Constraint::negated))
    }

    /// Returns the union with a condition that differs only in the range of one sum, if that range
    /// begins right after ours, as `?n >= 4` does after `?n == 3`.
    pub fn union_with_next(&self, next: &Self) -> Option<Self> {
        let mut ends = self.0.iter().filter(|constraint| constraint.kind == AtMost);
        let end = ends.find(|end| next.0.contains(&end.negated()[0]))?;
        let is_other = |constraint: &&Constraint| constraint.sum != end.sum;
        if !self.0.iter().filter(is_other).eq(next.0.iter().filter(is_other)) {
            return None;
        }

        let border = [end.clone(), end.negated().remove(0)];
        let all = self.0.iter().chain(next.0.iter());
        Some(Self::new(all.filter(|constraint| !border.contains(constraint)).cloned()))
    }

    /// Returns whether the condition has no conjuncts.
    pub fn is_trivial(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether the condition is true of these [places](super::domain) of the unknowns. The
    /// answer is `false` if a sum exceeds 128 bits.
    pub fn holds_at(&self, point: &[i128]) -> bool {
        self.0.iter().all(|constraint| constraint.holds_at(point))
    }

    /// Returns the conjuncts for users, such as `?x + ?y > ?b`.
    pub fn show(&self, domain: &Domain) -> Vec<String> {
        let mut texts = Vec::new();
        for group in self.0.chunk_by(|a, b| a.sum == b.sum && a.bound == b.bound) {
            let comparator = match group[0].kind {
                _ if group.len() > 1 => Comparator::Eq,
                AtLeast => Comparator::Ge,
                AtMost => Comparator::Le,
                Except => Comparator::Ne,
            };
            let Constraint { sum, bound, .. } = &group[0];
            let about_symbols = show_with_symbols(sum, comparator, *bound, domain);
            texts.push(about_symbols.unwrap_or_else(|| show_sum(sum, comparator, *bound, domain)));
        }
        texts
    }
}

/// Describes a bound that is about symbols, or returns `None` if it is about integers.
fn show_with_symbols(
    sum: &LinearSum,
    comparator: Comparator,
    bound: i128,
    domain: &Domain,
) -> Option<String> {
    let name = &domain.names[sum.as_unknown()?];
    if let Some(symbol) = domain.symbols.show(bound) {
        return Some(format!("?{name} {comparator} {symbol}"));
    }

    let at_least = || match bound {
        FIRST_SYMBOL_PLACE => Some(format!("?{name} is a symbol")),
        _ => Some(format!("?{name} > {}", domain.symbols.show(bound - 1)?)),
    };
    let at_most = || match bound + 1 {
        FIRST_SYMBOL_PLACE => Some(format!("?{name} is an integer")),
        next => Some(format!("?{name} < {}", domain.symbols.show(next)?)),
    };
    match comparator {
        Comparator::Ge => at_least(),
        Comparator::Le => at_most(),
        // The gap between two symbols has a single place.
        Comparator::Eq => Some(format!("{}, {}", at_least()?, at_most()?)),
        _ => None,
    }
}

/// Describes a bound without subtractions, and with the longer side on the left.
fn show_sum(sum: &LinearSum, comparator: Comparator, bound: i128, domain: &Domain) -> String {
    let (comparator, bound) = match (comparator, bound) {
        (Comparator::Ge, 1) => (Comparator::Gt, 0),
        (Comparator::Le, -1) => (Comparator::Lt, 0),
        other => other,
    };

    let (mut left, mut right) = sum.show_summands(&domain.names);
    let is_right_longer = right.len() > left.len();
    if bound > 0 || right.is_empty() {
        right.push(bound.to_string());
    } else if bound < 0 {
        left.push(bound.abs().to_string());
    }

    let [left, right] = [left, right].map(|side| side.join(" + "));
    if is_right_longer {
        format!("{right} {} {left}", comparator.mirrored())
    } else {
        format!("{left} {comparator} {right}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Comparator::*;
    use dedalus::program::{Value, scalar};
    use itertools::iproduct;

    #[test]
    fn only_ranges_that_touch_are_united() {
        let range = |least, greatest| PathCondition::default().with_range(0, least, greatest);
        assert_eq!(range(1, 3).union_with_next(&range(4, 4)), Some(range(1, 4)));
        assert_eq!(range(1, 3).union_with_next(&range(5, 6)), None);
        assert_eq!(range(1, 3).union_with_next(&range(4, 4).with_range(1, 0, 9)), None);
    }

    #[test]
    fn normal_forms_keep_the_meaning_of_a_comparison() {
        for (scale, bound) in iproduct!([-3, -1, 1, 2], -7..=7) {
            let scaled = Term::constant(i128::from(scale));
            let left = Term::apply(BinaryOperator::Multiply, &scaled, &Term::unknown(0));
            let right = Term::constant(i128::from(bound));

            for (comparator, value) in iproduct!([Eq, Ne, Lt, Le, Gt, Ge], -9..=9_i64) {
                let condition =
                    PathCondition::new(Constraint::comparing(&left, comparator, &right));
                let expected = scalar::compare(
                    comparator,
                    Value::Int(scale * value),
                    Value::Int(bound),
                    false,
                );
                assert_eq!(Ok(condition.holds_at(&[value.into()])), expected, "{condition:?}");
            }
        }
    }
}
