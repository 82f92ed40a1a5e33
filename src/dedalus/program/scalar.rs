//! Evaluates expressions, comparisons and aggregates (semantics §1). Integers have 64 bits, and one
//! total order contains integers and symbols.
//!
//! All evaluators use these functions, so they always agree on values and errors.

use super::rule::{AggregateFunction, Behavior, BinaryOperator, Comparator};
use super::{Expr, Pattern, Value, VariableId};
use crate::aggregate::Totals;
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
            operate(*operator, integer(left)?, integer(right)?).map(Value::Int)
        }
        Expr::Apply(function, parts) => {
            let parts: Result<Vec<Value>, RuntimeError> =
                parts.iter().map(|part| evaluate(part, binding)).collect();
            function.apply(&parts?)
        }
    }
}

/// Returns the values that [`super::Condition::Member`] compares with its pattern.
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
            let of = |variable| {
                let own = bound.iter().find(|(own, _)| *own == variable);
                own.map_or_else(|| binding(variable), |&(_, value)| value)
            };
            Ok(evaluate(expr, &of)? == value)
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

fn operate(operator: BinaryOperator, left: i64, right: i64) -> Result<i64, RuntimeError> {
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
    let mixed = left.integer().is_some() != right.integer().is_some();
    match comparator {
        Comparator::Eq => return Ok(left == right),
        Comparator::Ne => return Ok(left != right),
        Comparator::Lt | Comparator::Le | Comparator::Gt | Comparator::Ge => {}
    }
    if checked && mixed {
        return Err(RuntimeError::OrdersIntegerAndSymbol);
    }
    Ok(match comparator {
        Comparator::Lt => left < right,
        Comparator::Le => left <= right,
        Comparator::Gt => left > right,
        _ => left >= right,
    })
}

/// Computes an aggregate of one group. `distinct` has the first component of each distinct tuple.
/// Returns `None` for an empty group.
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
        Behavior::Count => i64::try_from(distinct.len())
            .map(|n| Some(Value::Int(n)))
            .map_err(|_| RuntimeError::IntegerBeyond64Bits),
        Behavior::Best(best) => Ok(distinct.reduce(|a, b| if b.cmp(&a) == best { b } else { a })),
        Behavior::Arithmetic => {
            let mut totals = Totals::default();
            for value in distinct {
                totals = function.add(totals, integer(value)?);
            }
            function
                .result(totals)
                .map(|n| Some(Value::Int(n)))
                .ok_or(RuntimeError::IntegerBeyond64Bits)
        }
    }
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

    fn of(operator: BinaryOperator, left: Value, right: Value) -> Result<Value, RuntimeError> {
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
                    let (l, r) = (i128::from(left), i128::from(right));
                    let exact = match operator {
                        Add => Some(l + r),
                        Subtract => Some(l - r),
                        Multiply => Some(l * r),
                        Divide => (r != 0).then(|| l / r),
                        Remainder => (r != 0).then(|| l % r),
                    };
                    let expected = match exact {
                        None => Err(RuntimeError::DivisionByZero),
                        Some(exact) => i64::try_from(exact)
                            .map(int)
                            .map_err(|_| RuntimeError::IntegerBeyond64Bits),
                    };
                    assert_eq!(
                        of(operator, int(left), int(right)),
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
        assert_eq!(of(BinaryOperator::Divide, int(-7), int(2)), Ok(int(-3)));
        assert_eq!(of(BinaryOperator::Divide, int(7), int(-2)), Ok(int(-3)));
        assert_eq!(of(BinaryOperator::Remainder, int(-7), int(2)), Ok(int(-1)));
        assert_eq!(of(BinaryOperator::Remainder, int(7), int(-2)), Ok(int(1)));
        assert_eq!(
            of(BinaryOperator::Divide, int(i64::MIN), int(-1)),
            Err(RuntimeError::IntegerBeyond64Bits)
        );
        assert_eq!(of(BinaryOperator::Remainder, int(i64::MIN), int(-1)), Ok(int(0)));
    }

    #[test]
    fn symbols_have_no_arithmetic_and_the_left_operand_errs_first() {
        assert_eq!(of(BinaryOperator::Add, A, int(1)), Err(RuntimeError::ArithmeticOnSymbol));
        assert_eq!(of(BinaryOperator::Divide, A, int(0)), Err(RuntimeError::ArithmeticOnSymbol));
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
        let sum = |l: &Expr, r: &Expr| {
            Expr::Binary(BinaryOperator::Add, Box::new(l.clone()), Box::new(r.clone()))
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
                    let mixed = (i < 4) != (j < 4) && !matches!(comparator, Eq | Ne);
                    let checked = if mixed {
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
        let of = |function, values: &[Value]| aggregate(function, values.iter().copied());
        for function in [Count, Sum, Min, Max] {
            assert_eq!(of(function, &[]), Ok(None));
        }
        assert_eq!(of(Sum, &[int(i64::MAX), int(1), int(-1)]), Ok(Some(int(i64::MAX))));
        assert_eq!(of(Sum, &[int(i64::MAX), int(1)]), Err(RuntimeError::IntegerBeyond64Bits));
        assert_eq!(of(Sum, &[int(i64::MAX), int(1), A]), Err(RuntimeError::ArithmeticOnSymbol));
        assert_eq!(of(Count, &[A, int(1)]), Ok(Some(int(2))));
        assert_eq!(of(Min, &[A, int(1), B]), Ok(Some(int(1))));
        assert_eq!(of(Max, &[A, int(1), B]), Ok(Some(B)));
    }
}
