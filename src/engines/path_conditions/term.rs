//! Symbolic values, such as `?x + 1`.
//!
//! A term is a linear sum in a normal form, so `?b - ?x - ?y` and `?b - ?y - ?x` are the same term,
//! and a counter that starts at `?x` is `?x + 900` instead of a deep tree. All numbers are
//! [places](super::domain), so a constant can also be a symbol.

use super::domain::{encode_arithmetic, encode_integer, unknown_constant};
use dedalus::program::rule::BinaryOperator::{self, Add, Divide, Multiply, Remainder, Subtract};
use itertools::Itertools;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Operations that would need a greater coefficient stay as they are. With this limit, a sum of
/// 64-bit factors fits in 128 bits.
const MAX_COEFFICIENT: i128 = 1 << 40;

/// What a coefficient multiplies.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Factor {
    /// The unknown constant with this number.
    Unknown(usize),
    /// An operation that is not linear, such as `?x * ?y` or `?x / 2`.
    Operation(
        BinaryOperator,
        #[serde(with = "shared")] Arc<Term>,
        #[serde(with = "shared")] Arc<Term>,
    ),
}

/// A sum of factors, each with a coefficient other than 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct LinearSum(pub BTreeMap<Factor, i128>);

/// The value `sum + offset`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Term {
    pub sum: LinearSum,
    pub offset: i128,
}

/// Serializes the contents of an [`Arc`].
pub(super) mod shared {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use std::sync::Arc;

    pub(crate) fn serialize<T, S>(value: &Arc<T>, serializer: S) -> Result<S::Ok, S::Error>
    where
        T: Serialize + ?Sized,
        S: Serializer,
    {
        T::serialize(value, serializer)
    }

    pub(crate) fn deserialize<'de, T, D>(deserializer: D) -> Result<Arc<T>, D::Error>
    where
        T: ?Sized,
        Box<T>: Deserialize<'de>,
        D: Deserializer<'de>,
    {
        Box::<T>::deserialize(deserializer).map(Arc::from)
    }
}

/// Applies an operator, or returns `None` beyond 128 bits. Like the solver's, this division by zero
/// gives 0, and conditions exclude that divisor separately.
pub(super) fn compute(operator: BinaryOperator, left: i128, right: i128) -> Option<i128> {
    match operator {
        Add => left.checked_add(right),
        Subtract => left.checked_sub(right),
        Multiply => left.checked_mul(right),
        Divide | Remainder if right == 0 => Some(0),
        Divide => left.checked_div(right),
        Remainder => left.checked_rem(right),
    }
}

impl Term {
    pub(crate) fn constant(place: i128) -> Term {
        Term { sum: LinearSum::default(), offset: place }
    }

    pub(crate) fn unknown(number: usize) -> Term {
        Term::factor(Factor::Unknown(number))
    }

    fn factor(factor: Factor) -> Term {
        Term { sum: LinearSum([(factor, 1)].into()), offset: 0 }
    }

    pub(crate) fn as_constant(&self) -> Option<i128> {
        if self.sum.0.is_empty() { Some(self.offset) } else { None }
    }

    pub(crate) fn as_unknown(&self) -> Option<usize> {
        if self.offset == 0 { self.sum.as_unknown() } else { None }
    }

    /// Returns whether this is more than a constant or an unknown, and so certainly an integer.
    pub(crate) fn is_computed(&self) -> bool {
        self.as_constant().is_none() && self.as_unknown().is_none()
    }

    pub(crate) fn apply(operator: BinaryOperator, left: &Term, right: &Term) -> Term {
        let zero = Term::constant(0);
        let linear = match (operator, left.as_constant(), right.as_constant()) {
            (_, Some(left), Some(right)) => compute(operator, left, right).map(Term::constant),
            (Add, ..) => left.plus_multiple(1, right),
            (Subtract, ..) => left.plus_multiple(-1, right),
            (Multiply, Some(scale), _) => zero.plus_multiple(scale, right),
            (Multiply, _, Some(scale)) => zero.plus_multiple(scale, left),
            (Multiply | Divide | Remainder, ..) => None,
        };
        linear.unwrap_or_else(|| {
            Term::factor(Factor::Operation(operator, left.clone().into(), right.clone().into()))
        })
    }

    /// Returns `self + scale * other`, or `None` if its numbers are too large.
    fn plus_multiple(&self, scale: i128, other: &Term) -> Option<Term> {
        let mut sum = self.sum.0.clone();
        for (factor, coefficient) in &other.sum.0 {
            let total = sum.entry(factor.clone()).or_default();
            *total += scale * coefficient;
            if total.abs() > MAX_COEFFICIENT {
                return None;
            }
        }
        sum.retain(|_, coefficient| *coefficient != 0);

        let offset = self.offset.checked_add(scale.checked_mul(other.offset)?)?;
        Some(Term { sum: LinearSum(sum), offset })
    }

    fn evaluate(&self, point: &[i128]) -> Option<i128> {
        self.sum.evaluate(point)?.checked_add(self.offset)
    }

    fn encode(&self) -> String {
        match self.as_constant() {
            Some(constant) => encode_integer(constant),
            None => format!("(+ {} {})", self.sum.encode(), encode_integer(self.offset)),
        }
    }

    /// Returns the term in the syntax of the language. `names` has the names of the unknowns.
    pub(crate) fn show(&self, names: &[String]) -> String {
        let (mut added, mut subtracted) = self.sum.show_summands(names);
        if self.offset > 0 || (self.offset == 0 && self.sum.0.is_empty()) {
            added.push(self.offset.to_string());
        } else if self.offset < 0 {
            subtracted.push(self.offset.abs().to_string());
        }

        match (added.is_empty(), subtracted.is_empty()) {
            (_, true) => added.join(" + "),
            (true, false) => format!("-{}", subtracted.join(" - ")),
            (false, false) => format!("{} - {}", added.join(" + "), subtracted.join(" - ")),
        }
    }

    fn show_as_operand(&self, names: &[String]) -> String {
        if self.is_computed() { format!("({})", self.show(names)) } else { self.show(names) }
    }
}

impl LinearSum {
    pub(crate) fn as_unknown(&self) -> Option<usize> {
        match self.0.iter().exactly_one() {
            Ok((Factor::Unknown(number), 1)) => Some(*number),
            _ => None,
        }
    }

    /// Returns the factors of the sum, and those inside them, with repetitions.
    pub(crate) fn all_factors(&self) -> Vec<&Factor> {
        let mut factors = Vec::new();
        for factor in self.0.keys() {
            factors.push(factor);
            if let Factor::Operation(_, left, right) = factor {
                factors.extend(left.sum.all_factors());
                factors.extend(right.sum.all_factors());
            }
        }
        factors
    }

    /// Returns the value for these places of the unknowns, or `None` if it exceeds 128 bits.
    pub(crate) fn evaluate(&self, point: &[i128]) -> Option<i128> {
        let mut total: i128 = 0;
        for (factor, coefficient) in &self.0 {
            let value = match factor {
                Factor::Unknown(number) => point[*number],
                Factor::Operation(operator, left, right) => {
                    compute(*operator, left.evaluate(point)?, right.evaluate(point)?)?
                }
            };
            total = total.checked_add(coefficient.checked_mul(value)?)?;
        }
        Some(total)
    }

    /// Translates a sum with at least one factor to SMT-LIB.
    pub(crate) fn encode(&self) -> String {
        let mut summands = Vec::new();
        for (factor, &coefficient) in &self.0 {
            let factor = match factor {
                Factor::Unknown(number) => unknown_constant(*number),
                Factor::Operation(operator, left, right) => {
                    encode_arithmetic(*operator, &left.encode(), &right.encode())
                }
            };
            summands.push(format!("(* {} {factor})", encode_integer(coefficient)));
        }
        format!("(+ 0 {})", summands.join(" "))
    }

    /// Returns the texts of the positive summands and of the negative ones, without their signs.
    pub(crate) fn show_summands(&self, names: &[String]) -> (Vec<String>, Vec<String>) {
        let mut positive = Vec::new();
        let mut negative = Vec::new();
        for (factor, &coefficient) in &self.0 {
            let scale = coefficient.abs();
            let mut text = match factor {
                Factor::Unknown(number) => format!("?{}", names[*number]),
                Factor::Operation(operator, left, right) => {
                    let left = left.show_as_operand(names);
                    let right = right.show_as_operand(names);
                    let needs_parentheses = scale > 1 || matches!(operator, Add | Subtract);
                    let text = format!("{left} {operator} {right}");
                    if needs_parentheses { format!("({text})") } else { text }
                }
            };
            if scale > 1 {
                text = format!("{scale} * {text}");
            }
            if coefficient > 0 { positive.push(text) } else { negative.push(text) }
        }
        (positive, negative)
    }
}
