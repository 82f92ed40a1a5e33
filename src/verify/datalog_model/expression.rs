//! Evaluates expressions in postfix order, so that deeply nested ones do not overflow the call stack.

use dedalus::function::Function;
use dedalus::program::rule::{BinaryOperator, Comparator};
use dedalus::program::{Expr, Value};
use semantics::eval::RuntimeError;

#[derive(Debug, Clone)]
enum Op {
    Constant(Value),
    Variable(usize),
    Negate,
    Binary(BinaryOperator),
    /// A function, with the number of its arguments.
    Apply(Function, usize),
}

/// A compiled expression.
#[derive(Debug, Clone)]
pub struct Postfix(Vec<Op>);

impl Postfix {
    /// Compiles an expression.
    pub fn new(expr: &Expr) -> Self {
        // The reverse of root, right, left is left, right, root.
        let mut ops = Vec::new();
        let mut stack = vec![expr];
        while let Some(expr) = stack.pop() {
            match expr {
                Expr::Constant(value) => ops.push(Op::Constant(*value)),
                Expr::Variable(variable) => ops.push(Op::Variable(variable.0 as usize)),
                Expr::Apply(function, arguments) => {
                    ops.push(Op::Apply(function.clone(), arguments.len()));
                    stack.extend(arguments);
                }
                Expr::Negate(inner) => {
                    ops.push(Op::Negate);
                    stack.push(inner);
                }
                Expr::Binary(operator, left, right) => {
                    ops.push(Op::Binary(*operator));
                    stack.push(left);
                    stack.push(right);
                }
            }
        }
        ops.reverse();
        Postfix(ops)
    }

    /// Returns the value of the expression for these values of the variables.
    ///
    /// # Errors
    /// Returns the first runtime error from left to right.
    pub fn value(&self, variables: &[Value]) -> Result<Value, RuntimeError> {
        if let [only] = self.0.as_slice() {
            match only {
                Op::Constant(value) => return Ok(*value),
                Op::Variable(variable) => return Ok(variables[*variable]),
                Op::Negate | Op::Binary(_) | Op::Apply(..) => {}
            }
        }
        let mut stack: Vec<Value> = Vec::new();
        for op in &self.0 {
            let value = match op {
                Op::Constant(value) => *value,
                Op::Variable(variable) => variables[*variable],
                Op::Negate => Value::Int(fit(-integer(stack.pop())?)?),
                Op::Binary(operator) => {
                    let (right, left) = (stack.pop(), stack.pop());
                    Value::Int(fit(apply(*operator, integer(left)?, integer(right)?)?)?)
                }
                Op::Apply(function, arguments) => function.apply(&stack.split_off(stack.len() - arguments))?,
            };
            stack.push(value);
        }
        Ok(stack.pop().expect("internal error: a compiled expression leaves one value"))
    }
}

fn integer(value: Option<Value>) -> Result<i128, RuntimeError> {
    let value = value.expect("internal error: a compiled expression has its operands");
    value.integer().map(i128::from).ok_or(RuntimeError::ArithmeticOnSymbol)
}

/// Converts an integer to 64 bits.
pub fn fit(value: i128) -> Result<i64, RuntimeError> {
    i64::try_from(value).map_err(|_| RuntimeError::IntegerBeyond64Bits)
}

fn apply(operator: BinaryOperator, left: i128, right: i128) -> Result<i128, RuntimeError> {
    // Both sides have 64 bits, so nothing overflows in 128 bits.
    match operator {
        BinaryOperator::Add => Ok(left + right),
        BinaryOperator::Subtract => Ok(left - right),
        BinaryOperator::Multiply => Ok(left * right),
        BinaryOperator::Divide if right == 0 => Err(RuntimeError::DivisionByZero),
        BinaryOperator::Remainder if right == 0 => Err(RuntimeError::DivisionByZero),
        BinaryOperator::Divide => Ok(left / right),
        BinaryOperator::Remainder => Ok(left % right),
    }
}

/// Returns whether a comparison holds.
///
/// # Errors
/// Returns an error if the comparison is `checked` and orders an integer and a symbol.
pub fn compare(comparator: Comparator, left: Value, right: Value, checked: bool) -> Result<bool, RuntimeError> {
    let mixed = left.integer().is_some() != right.integer().is_some();
    let orders = !matches!(comparator, Comparator::Eq | Comparator::Ne);
    if checked && mixed && orders {
        return Err(RuntimeError::OrdersIntegerAndSymbol);
    }
    Ok(match comparator {
        Comparator::Eq => left == right,
        Comparator::Ne => left != right,
        Comparator::Lt => left < right,
        Comparator::Le => left <= right,
        Comparator::Gt => left > right,
        Comparator::Ge => left >= right,
    })
}
