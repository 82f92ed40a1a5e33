//! The operators of the language, as terms for the solver.

use crate::translate::rules::ClauseLiteral;
use dedalus::program::Comparator;
use dedalus::program::rule::BinaryOperator;
use smt::terms::{SmtOperator, SmtTerm, Sort, TermHead};

/// Returns the term for `{}`, the least value of a lattice.
pub(super) fn bottom(sort: Sort) -> SmtTerm {
    SmtTerm::apply("bottom", Vec::new(), sort)
}

pub(crate) fn if_then_else(condition: SmtTerm, if_true: SmtTerm, if_false: SmtTerm) -> SmtTerm {
    SmtTerm::operation(SmtOperator::IfThenElse, [condition, if_true, if_false])
}

/// Returns the literal `element in set`, which can bind `element`.
pub(crate) fn membership(element: SmtTerm, set: SmtTerm) -> ClauseLiteral {
    let formula = SmtTerm::apply("in", vec![element, set], Sort::Bool);
    ClauseLiteral::Match { formula: formula.clone().asked(0), pattern: formula }
}

/// Returns the arguments of a term if it applies the function with this name.
pub(crate) fn arguments_of<'t>(name: &str, term: &'t SmtTerm) -> Option<&'t [SmtTerm]> {
    match term.head() {
        TermHead::Function(function) if function.name == name => Some(term.parts()),
        _ => None,
    }
}

/// Returns the formula that `left` is lexicographically less than `right`, which is equally long.
pub(crate) fn precedes(left: &[SmtTerm], right: &[SmtTerm]) -> SmtTerm {
    SmtTerm::any((0..left.len()).map(|field| {
        let same_prefix = SmtTerm::equal_rows(&left[..field], &right[..field]);
        SmtTerm::all([same_prefix, less_than(left[field].clone(), right[field].clone())])
    }))
}

/// Returns `left < right`. Tuples that are written out are compared field by field.
fn less_than(left: SmtTerm, right: SmtTerm) -> SmtTerm {
    match (arguments_of("tuple", &left), arguments_of("tuple", &right)) {
        (Some(left), Some(right)) if left.len() == right.len() => precedes(left, right),
        _ => left.less(right),
    }
}

/// Returns the formula for a comparison in a rule.
pub(crate) fn compare(comparator: Comparator, left: SmtTerm, right: SmtTerm) -> SmtTerm {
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
pub(super) fn minus(operand: SmtTerm) -> SmtTerm {
    SmtTerm::operation(SmtOperator::Subtract, [SmtTerm::integer(0), operand])
}

/// Returns the term for an arithmetic operation. Remainders and nonlinear operations become
/// uninterpreted functions.
pub(crate) fn arithmetic(operator: BinaryOperator, left: SmtTerm, right: SmtTerm) -> SmtTerm {
    let is_constant = |term: &SmtTerm| matches!(term.head(), TermHead::Integer(_));
    match operator {
        BinaryOperator::Add => SmtTerm::operation(SmtOperator::Add, [left, right]),
        BinaryOperator::Subtract => SmtTerm::operation(SmtOperator::Subtract, [left, right]),
        BinaryOperator::Multiply if is_constant(&left) || is_constant(&right) => {
            SmtTerm::operation(SmtOperator::Multiply, [left, right])
        }
        BinaryOperator::Multiply => SmtTerm::apply("product", vec![left, right], Sort::Int),
        BinaryOperator::Divide if matches!(right.head(), TermHead::Integer(1..)) => {
            divide_toward_zero(left, right)
        }
        BinaryOperator::Divide => SmtTerm::apply("quotient", vec![left, right], Sort::Int),
        BinaryOperator::Remainder => SmtTerm::apply("remainder", vec![left, right], Sort::Int),
    }
}

/// Divides by a positive constant. Dedalus rounds toward zero, whereas SMT-LIB rounds down.
fn divide_toward_zero(dividend: SmtTerm, divisor: SmtTerm) -> SmtTerm {
    let rounded_down = SmtTerm::operation(SmtOperator::Divide, [dividend.clone(), divisor.clone()]);
    let rounded_up =
        minus(SmtTerm::operation(SmtOperator::Divide, [minus(dividend.clone()), divisor]));
    if_then_else(SmtTerm::integer(0).at_most(dividend), rounded_down, rounded_up)
}
