//! The operators of the language, as terms.

use crate::smt::terms::{Head, Operator, Sort, Term};
use crate::translate::rules::Literal;
use dedalus::program::Comparator;
use dedalus::program::rule::BinaryOperator;

/// Returns the term for `{}` in a column that merges.
pub fn bottom(sort: Sort) -> Term {
    Term::apply("bottom", Vec::new(), sort)
}

pub fn choice(condition: Term, if_true: Term, if_false: Term) -> Term {
    Term::operation(Operator::IfThenElse, [condition, if_true, if_false])
}

pub fn membership(element: Term, set: Term) -> Literal {
    let formula = Term::apply("in", vec![element, set], Sort::Bool);
    Literal::Match(formula.clone().asked(0), formula)
}

/// Returns the formula that one row comes before another of the same length, field by field.
pub fn precedes(one: &[Term], other: &[Term]) -> Term {
    let differs_at = |at: usize| {
        Term::all([
            Term::equal_rows(&one[..at], &other[..at]),
            compare(Comparator::Lt, one[at].clone(), other[at].clone()),
        ])
    };
    Term::any((0..one.len()).map(differs_at))
}

pub fn compare(comparator: Comparator, left: Term, right: Term) -> Term {
    let is_tuple =
        |term: &Term| matches!(term.head(), Head::Function(function) if function.name == "tuple");
    match comparator {
        Comparator::Eq => left.equals(right),
        Comparator::Ne => left.equals(right).negated(),
        Comparator::Lt
            if is_tuple(&left) && is_tuple(&right) && left.parts().len() == right.parts().len() =>
        {
            precedes(left.parts(), right.parts())
        }
        Comparator::Lt => left.less(right),
        Comparator::Gt => compare(Comparator::Lt, right, left),
        Comparator::Le => compare(Comparator::Lt, right, left).negated(),
        Comparator::Ge => compare(Comparator::Lt, left, right).negated(),
    }
}

/// Returns an operation of the language. If it is not linear, only equal operands are known to give
/// equal results.
pub fn arithmetic(operator: BinaryOperator, left: Term, right: Term) -> Term {
    let number =
        |term: &Term| if let Head::Integer(value) = term.head() { Some(*value) } else { None };
    let minus = |one: Term, other: Term| Term::operation(Operator::Subtract, [one, other]);
    match (operator, number(&left), number(&right)) {
        (BinaryOperator::Add, ..) => Term::operation(Operator::Add, [left, right]),
        (BinaryOperator::Subtract, ..) => minus(left, right),
        (BinaryOperator::Multiply, Some(_), _) | (BinaryOperator::Multiply, _, Some(_)) => {
            Term::operation(Operator::Multiply, [left, right])
        }
        // The language rounds toward zero.
        (BinaryOperator::Divide, _, Some(1..)) => {
            let down =
                |dividend: Term| Term::operation(Operator::Divide, [dividend, right.clone()]);
            let up = minus(Term::integer(0), down(minus(Term::integer(0), left.clone())));
            choice(Term::integer(0).at_most(left.clone()), down(left), up)
        }
        (BinaryOperator::Multiply, ..) => Term::apply("product", vec![left, right], Sort::Int),
        (BinaryOperator::Divide, ..) => Term::apply("quotient", vec![left, right], Sort::Int),
        (BinaryOperator::Remainder, ..) => Term::apply("remainder", vec![left, right], Sort::Int),
    }
}
