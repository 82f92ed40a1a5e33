//! The operators of the language, as terms for the solver.

use crate::smt::terms::{Head, Operator, Sort, Term};
use crate::translate::rules::Literal;
use dedalus::program::Comparator;
use dedalus::program::rule::BinaryOperator;

/// Returns the term for `{}`, the least value of a lattice.
pub fn bottom(sort: Sort) -> Term {
    Term::apply("bottom", Vec::new(), sort)
}

pub fn if_then_else(condition: Term, if_true: Term, if_false: Term) -> Term {
    Term::operation(Operator::IfThenElse, [condition, if_true, if_false])
}

/// Returns the literal `element in set`, which can bind `element`.
pub fn membership(element: Term, set: Term) -> Literal {
    let formula = Term::apply("in", vec![element, set], Sort::Bool);
    Literal::Match(formula.clone().asked(0), formula)
}

/// Returns the arguments of a term if it applies the function with this name.
pub fn arguments_of<'t>(name: &str, term: &'t Term) -> Option<&'t [Term]> {
    match term.head() {
        Head::Function(function) if function.name == name => Some(term.parts()),
        _ => None,
    }
}

/// Returns the formula that `left` is lexicographically less than `right`, which is equally long.
pub fn precedes(left: &[Term], right: &[Term]) -> Term {
    Term::any((0..left.len()).map(|field| {
        let same_prefix = Term::equal_rows(&left[..field], &right[..field]);
        Term::all([same_prefix, less_than(left[field].clone(), right[field].clone())])
    }))
}

/// Returns `left < right`. Tuples that are written out are compared field by field.
fn less_than(left: Term, right: Term) -> Term {
    match (arguments_of("tuple", &left), arguments_of("tuple", &right)) {
        (Some(left), Some(right)) if left.len() == right.len() => precedes(left, right),
        _ => left.less(right),
    }
}

/// Returns the formula for a comparison in a rule.
pub fn compare(comparator: Comparator, left: Term, right: Term) -> Term {
    match comparator {
        Comparator::Eq => left.equals(right),
        Comparator::Ne => left.equals(right).negated(),
        Comparator::Lt => less_than(left, right),
        Comparator::Gt => less_than(right, left),
        Comparator::Le => less_than(right, left).negated(),
        Comparator::Ge => less_than(left, right).negated(),
    }
}

/// Returns `-operand`.
pub fn minus(operand: Term) -> Term {
    Term::operation(Operator::Subtract, [Term::integer(0), operand])
}

/// Returns the term for an arithmetic operation. Remainders and nonlinear operations become
/// uninterpreted functions.
pub fn arithmetic(operator: BinaryOperator, left: Term, right: Term) -> Term {
    let is_constant = |term: &Term| matches!(term.head(), Head::Integer(_));
    match operator {
        BinaryOperator::Add => Term::operation(Operator::Add, [left, right]),
        BinaryOperator::Subtract => Term::operation(Operator::Subtract, [left, right]),
        BinaryOperator::Multiply if is_constant(&left) || is_constant(&right) => {
            Term::operation(Operator::Multiply, [left, right])
        }
        BinaryOperator::Multiply => Term::apply("product", vec![left, right], Sort::Int),
        BinaryOperator::Divide if matches!(right.head(), Head::Integer(1..)) => {
            divide_toward_zero(left, right)
        }
        BinaryOperator::Divide => Term::apply("quotient", vec![left, right], Sort::Int),
        BinaryOperator::Remainder => Term::apply("remainder", vec![left, right], Sort::Int),
    }
}

/// Divides by a positive constant. Dedalus rounds toward zero, whereas SMT-LIB rounds down.
fn divide_toward_zero(dividend: Term, divisor: Term) -> Term {
    let rounded_down = Term::operation(Operator::Divide, [dividend.clone(), divisor.clone()]);
    let rounded_up = minus(Term::operation(Operator::Divide, [minus(dividend.clone()), divisor]));
    if_then_else(Term::integer(0).at_most(dividend), rounded_down, rounded_up)
}
