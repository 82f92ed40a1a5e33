//! Evaluates expressions, comparisons and aggregates (semantics §1). Integers have 64 bits, and one
//! total order contains integers and symbols.
//!
//! All evaluators use these functions, so they always agree on values and errors.

use super::rule::{AggregateBehavior, AggregateFunction, BinaryOperator, Comparator};
use super::{Aggregate, Expr, Pattern, Value, VariableId};
use crate::aggregate::AggregateTotals;
pub use crate::function::RuntimeError;
use crate::function::members;

/// Evaluates an expression. `binding` gives the value of each variable. Operands are evaluated from
/// left to right, and the first error ends the evaluation.
///
/// # Errors
/// Fails on arithmetic with a symbol, division or remainder by zero, and results beyond 64 bits.
pub fn evaluate(
    expr: &Expr,
    binding: &impl Fn(VariableId) -> Value,
) -> Result<Value, RuntimeError> {
    match expr {
        Expr::Constant(value) => Ok(*value),
        Expr::Variable(variable) => Ok(binding(*variable)),
        Expr::Negate(operand) => {
            let operand = integer(evaluate(operand, binding)?)?;
            operand.checked_neg().map(Value::Int).ok_or(RuntimeError::IntegerBeyond64Bits)
        }
        Expr::Binary(operator, left, right) => {
            let left = evaluate(left, binding)?;
            let right = evaluate(right, binding)?;
            apply_operator(*operator, integer(left)?, integer(right)?).map(Value::Int)
        }
        Expr::Apply(function, parts) => {
            let parts: Result<Vec<Value>, RuntimeError> =
                parts.iter().map(|part| evaluate(part, binding)).collect();
            function.apply(&parts?)
        }
    }
}

/// Returns the values that [`super::Condition::Member`] compares with its pattern: the elements or
/// keys of `value` if `each` is set, and otherwise `value` itself.
///
/// # Errors
/// Fails if `each` is set and the value is neither a set nor a map.
pub fn candidates(value: Value, each: bool) -> Result<Vec<Value>, RuntimeError> {
    if each { Ok(members(value)?.collect()) } else { Ok(vec![value]) }
}

/// Returns whether a value matches a pattern. Adds the variables that the pattern binds to `bound`,
/// with their values.
///
/// # Errors
/// Fails if an expression in the pattern fails.
pub fn matches(
    pattern: &Pattern,
    value: Value,
    binding: &impl Fn(VariableId) -> Value,
    bound: &mut Vec<(VariableId, Value)>,
) -> Result<bool, RuntimeError> {
    match pattern {
        Pattern::Any => Ok(true),
        Pattern::Bind(variable) => {
            bound.push((*variable, value));
            Ok(true)
        }
        Pattern::Equal(expr) => {
            // An earlier field of the same pattern may have bound the variable, as in `(X, X)`.
            let lookup = |variable| match bound.iter().find(|(earlier, _)| *earlier == variable) {
                Some(&(_, value)) => value,
                None => binding(variable),
            };
            Ok(evaluate(expr, &lookup)? == value)
        }
        Pattern::Tuple(parts) => {
            let Some(fields) = value.fields().filter(|fields| fields.len() == parts.len()) else {
                return Ok(false);
            };
            for (part, &field) in parts.iter().zip(fields) {
                if !matches(part, field, binding, bound)? {
                    return Ok(false);
                }
            }
            Ok(true)
        }
    }
}

/// Applies an operator to two integers.
///
/// # Errors
/// Fails if it divides by zero, or if the result does not fit in 64 bits.
pub fn apply_operator(
    operator: BinaryOperator,
    left: i64,
    right: i64,
) -> Result<i64, RuntimeError> {
    let exact = match operator {
        BinaryOperator::Add => left.checked_add(right),
        BinaryOperator::Subtract => left.checked_sub(right),
        BinaryOperator::Multiply => left.checked_mul(right),
        BinaryOperator::Divide | BinaryOperator::Remainder if right == 0 => {
            return Err(RuntimeError::DivisionByZero);
        }
        BinaryOperator::Divide => left.checked_div(right),
        // The remainder of the smallest integer by -1 is 0, although the quotient does not fit in
        // 64 bits.
        BinaryOperator::Remainder => Some(left.wrapping_rem(right)),
    };
    exact.ok_or(RuntimeError::IntegerBeyond64Bits)
}

fn integer(value: Value) -> Result<i64, RuntimeError> {
    value.integer().ok_or(RuntimeError::ArithmeticOnSymbol)
}

/// Compares two values.
///
/// # Errors
/// Fails if `checked` is set and `<`, `<=`, `>` or `>=` compares an integer with a symbol.
pub fn compare(
    comparator: Comparator,
    left: Value,
    right: Value,
    checked: bool,
) -> Result<bool, RuntimeError> {
    let is_mixed = left.integer().is_some() != right.integer().is_some();
    match comparator {
        Comparator::Eq => Ok(left == right),
        Comparator::Ne => Ok(left != right),
        _ if checked && is_mixed => Err(RuntimeError::OrdersIntegerAndSymbol),
        Comparator::Lt => Ok(left < right),
        Comparator::Le => Ok(left <= right),
        Comparator::Gt => Ok(left > right),
        Comparator::Ge => Ok(left >= right),
    }
}

/// Computes an aggregate of one group. For `sum<X; K>`, `distinct` has the X of each distinct pair
/// (X, K). Returns `None` for an empty group.
///
/// Only the final result of a sum must fit in 64 bits, so the order of the values does not matter.
///
/// # Errors
/// Fails if an arithmetic function reads a symbol, or if the result exceeds 64 bits.
pub fn aggregate(
    function: AggregateFunction,
    distinct: impl ExactSizeIterator<Item = Value>,
) -> Result<Option<Value>, RuntimeError> {
    if distinct.len() == 0 {
        return Ok(None);
    }
    match function.behavior() {
        AggregateBehavior::Count => {
            let count =
                i64::try_from(distinct.len()).map_err(|_| RuntimeError::IntegerBeyond64Bits)?;
            Ok(Some(Value::Int(count)))
        }
        AggregateBehavior::Best(better) => {
            Ok(distinct.reduce(|best, value| if value.cmp(&best) == better { value } else { best }))
        }
        AggregateBehavior::Arithmetic => {
            let mut totals = AggregateTotals::default();
            for value in distinct {
                totals = function.add(totals, integer(value)?);
            }
            let result = function.result(totals).ok_or(RuntimeError::IntegerBeyond64Bits)?;
            Ok(Some(Value::Int(result)))
        }
    }
}

/// Like [`aggregate`], but also fills the log of the aggregate, if it has one. A `count` logs only
/// its result.
///
/// # Errors
/// Fails like [`aggregate`].
pub fn aggregate_group(
    term: &Aggregate,
    distinct: impl ExactSizeIterator<Item = Value> + Clone,
) -> Result<Option<Value>, RuntimeError> {
    if let Some(log) = &term.log {
        match term.function.behavior() {
            AggregateBehavior::Count => log.record(&[Value::Int(distinct.len() as i64)]),
            AggregateBehavior::Best(_) | AggregateBehavior::Arithmetic => {
                log.record(&Vec::from_iter(distinct.clone()));
            }
        }
    }
    aggregate(term.function, distinct)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::SymbolId;

    const A: Value = Value::Symbol(SymbolId(0));
    const B: Value = Value::Symbol(SymbolId(1));

    fn int(i: i64) -> Value {
        Value::Int(i)
    }

    fn compute(operator: BinaryOperator, left: Value, right: Value) -> Result<Value, RuntimeError> {
        let expr = Expr::Binary(
            operator,
            Box::new(Expr::Variable(VariableId(0))),
            Box::new(Expr::Constant(right)),
        );
        evaluate(&expr, &|_| left)
    }

    #[test]
    fn arithmetic_is_exact_or_beyond_64_bits() {
        use BinaryOperator::*;
        let edges = [i64::MIN, i64::MIN + 1, -7, -2, -1, 0, 1, 2, 7, i64::MAX - 1, i64::MAX];
        for left in edges {
            for right in edges {
                for operator in [Add, Subtract, Multiply, Divide, Remainder] {
                    let wide_left = i128::from(left);
                    let wide_right = i128::from(right);
                    let exact = match operator {
                        Add => Some(wide_left + wide_right),
                        Subtract => Some(wide_left - wide_right),
                        Multiply => Some(wide_left * wide_right),
                        Divide => wide_left.checked_div(wide_right),
                        Remainder => wide_left.checked_rem(wide_right),
                    };
                    let expected = match exact {
                        None => Err(RuntimeError::DivisionByZero),
                        Some(exact) => i64::try_from(exact)
                            .map(int)
                            .map_err(|_| RuntimeError::IntegerBeyond64Bits),
                    };
                    assert_eq!(
                        compute(operator, int(left), int(right)),
                        expected,
                        "{left} {operator:?} {right}"
                    );
                }
            }

            let negated = evaluate(&Expr::Negate(Box::new(Expr::Constant(int(left)))), &|_| A);
            let expected = if left == i64::MIN {
                Err(RuntimeError::IntegerBeyond64Bits)
            } else {
                Ok(int(-left))
            };
            assert_eq!(negated, expected);
        }
    }

    #[test]
    fn division_truncates_and_the_remainder_follows_the_dividend() {
        assert_eq!(compute(BinaryOperator::Divide, int(-7), int(2)), Ok(int(-3)));
        assert_eq!(compute(BinaryOperator::Divide, int(7), int(-2)), Ok(int(-3)));
        assert_eq!(compute(BinaryOperator::Remainder, int(-7), int(2)), Ok(int(-1)));
        assert_eq!(compute(BinaryOperator::Remainder, int(7), int(-2)), Ok(int(1)));
        assert_eq!(
            compute(BinaryOperator::Divide, int(i64::MIN), int(-1)),
            Err(RuntimeError::IntegerBeyond64Bits)
        );
        assert_eq!(compute(BinaryOperator::Remainder, int(i64::MIN), int(-1)), Ok(int(0)));
    }

    #[test]
    fn symbols_have_no_arithmetic_and_the_left_operand_errs_first() {
        assert_eq!(compute(BinaryOperator::Add, A, int(1)), Err(RuntimeError::ArithmeticOnSymbol));
        assert_eq!(
            compute(BinaryOperator::Divide, A, int(0)),
            Err(RuntimeError::ArithmeticOnSymbol)
        );
        assert_eq!(
            evaluate(&Expr::Negate(Box::new(Expr::Constant(A))), &|_| A),
            Err(RuntimeError::ArithmeticOnSymbol)
        );

        let by_zero = Expr::Binary(
            BinaryOperator::Divide,
            Box::new(Expr::Constant(int(1))),
            Box::new(Expr::Constant(int(0))),
        );
        let symbol = Expr::Negate(Box::new(Expr::Constant(A)));
        let sum = |left: &Expr, right: &Expr| {
            Expr::Binary(BinaryOperator::Add, Box::new(left.clone()), Box::new(right.clone()))
        };
        assert_eq!(evaluate(&sum(&by_zero, &symbol), &|_| A), Err(RuntimeError::DivisionByZero));
        assert_eq!(
            evaluate(&sum(&symbol, &by_zero), &|_| A),
            Err(RuntimeError::ArithmeticOnSymbol)
        );
    }

    #[test]
    fn the_order_is_total_and_integers_lie_below_symbols() {
        use Comparator::*;
        let ascending = [int(i64::MIN), int(-1), int(0), int(i64::MAX), A, B];
        for (i, &left) in ascending.iter().enumerate() {
            for (j, &right) in ascending.iter().enumerate() {
                for (comparator, expected) in [
                    (Eq, i == j),
                    (Ne, i != j),
                    (Lt, i < j),
                    (Le, i <= j),
                    (Gt, i > j),
                    (Ge, i >= j),
                ] {
                    assert_eq!(compare(comparator, left, right, false), Ok(expected));

                    let is_mixed = matches!(left, Value::Int(_)) != matches!(right, Value::Int(_));
                    let checked = if is_mixed && !matches!(comparator, Eq | Ne) {
                        Err(RuntimeError::OrdersIntegerAndSymbol)
                    } else {
                        Ok(expected)
                    };
                    assert_eq!(compare(comparator, left, right, true), checked);
                }
            }
        }
    }

    #[test]
    fn aggregates_at_their_edges() {
        use AggregateFunction::*;
        let compute = |function, values: &[Value]| aggregate(function, values.iter().copied());
        for function in [Count, Sum, Min, Max] {
            assert_eq!(compute(function, &[]), Ok(None));
        }
        assert_eq!(compute(Sum, &[int(i64::MAX), int(1), int(-1)]), Ok(Some(int(i64::MAX))));
        assert_eq!(compute(Sum, &[int(i64::MAX), int(1)]), Err(RuntimeError::IntegerBeyond64Bits));
        assert_eq!(
            compute(Sum, &[int(i64::MAX), int(1), A]),
            Err(RuntimeError::ArithmeticOnSymbol)
        );
        assert_eq!(compute(Count, &[A, int(1)]), Ok(Some(int(2))));
        assert_eq!(compute(Min, &[A, int(1), B]), Ok(Some(int(1))));
        assert_eq!(compute(Max, &[A, int(1), B]), Ok(Some(B)));
    }
}
