//! Evaluates the definitions of constants, such as `quorum = n / 2 + 1`, and finds out how each
//! depends on the *base* constants, which are those that are given as a plain value.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::scalar::apply_operator;
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{BinaryOperator, Expr, ExprKind, TermKind};
use syntax::visit::read::{Part, Visitor};

/// Iterates over the symbols in an expression.
pub(super) fn symbols(expr: &Expr) -> impl Iterator<Item = &str> {
    let mut symbols = Vec::new();
    Visitor(|part| {
        if let Part::Term(term, _) = part {
            symbols.extend(term.symbol());
        }
    })
    .expr(expr);
    symbols.into_iter()
}

/// Returns the names in an order in which each follows those that its definition reads. Those that
/// depend on a cycle are missing.
pub(super) fn evaluation_order<'a>(definitions: &BTreeMap<&'a str, &'a Expr>) -> Vec<&'a str> {
    let mut readers: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut unknown_operands = BTreeMap::new();
    let mut order = Vec::new();
    for (&name, expr) in definitions {
        let read = BTreeSet::from_iter(symbols(expr).filter(|it| definitions.contains_key(it)));
        for &operand in &read {
            readers.entry(operand).or_default().push(name);
        }
        unknown_operands.insert(name, read.len());
        order.extend(read.is_empty().then_some(name));
    }

    let mut next = 0;
    while let Some(&known) = order.get(next) {
        next += 1;
        for reader in readers.remove(known).unwrap_or_default() {
            let count = unknown_operands.entry(reader).and_modify(|count| *count -= 1).or_default();
            order.extend((*count == 0).then_some(reader));
        }
    }
    order
}

/// Evaluates an expression, in which the names in `values` stand for these.
pub(super) fn evaluate(
    expr: &Expr,
    values: &BTreeMap<String, TermKind>,
) -> Result<TermKind, Box<Diagnostic>> {
    let integer = |operand: &Expr| {
        let value = evaluate(operand, values)?;
        value.constant().and_then(|it| it.integer()).ok_or_else(|| {
            let message = format!("expected an integer, found `{value}`");
            let help = "compute only with integers, and with the names of such constants";
            no_value(operand.span, message, help)
        })
    };
    let (operator, left, right) = match &expr.kind {
        ExprKind::Term(term) => {
            return Ok(term.symbol().and_then(|name| values.get(name)).unwrap_or(term).clone());
        }
        ExprKind::Negate(operand) => (BinaryOperator::Subtract, 0, integer(operand)?),
        ExprKind::Binary(operator, left, right) => (*operator, integer(left)?, integer(right)?),
        ExprKind::Apply(..) | ExprKind::Comprehension(_) => {
            unreachable!("internal error: the parser has accepted more than arithmetic")
        }
    };
    apply_operator(operator, left, right).map(TermKind::from).map_err(|_| {
        let message = format!("`{left} {operator} {right}` has no value");
        no_value(expr.span, message, "do not divide by zero, and stay within 64 bits")
    })
}

fn no_value(span: Span, message: String, help: &str) -> Box<Diagnostic> {
    Box::new(Diagnostic::at(codes::NO_VALUE, span, message, "cannot be computed").help(help))
}

/// How a value depends on the base constants.
#[derive(Debug, Clone, Default)]
pub(super) struct Dependence<'a> {
    pub bases: BTreeSet<&'a str>,
    /// With at most one base, the factor and the offset, if the value is such a function of it.
    pub linear: Option<(i64, i64)>,
}

impl<'a> Dependence<'a> {
    pub(super) fn of_base(name: &'a str) -> Self {
        Dependence { bases: BTreeSet::from([name]), linear: Some((1, 0)) }
    }

    /// Returns the dependence of an expression, given those of the constants in it.
    pub(super) fn of(expr: &Expr, known: &BTreeMap<&str, Dependence<'a>>) -> Self {
        let number = |value| Dependence { bases: BTreeSet::new(), linear: Some((0, value)) };
        match &expr.kind {
            ExprKind::Term(term) => match term.constant().and_then(|it| it.integer()) {
                Some(value) => number(value),
                None => term.symbol().and_then(|name| known.get(name)).cloned().unwrap_or_default(),
            },
            ExprKind::Negate(operand) => {
                number(0).apply(BinaryOperator::Subtract, Self::of(operand, known))
            }
            ExprKind::Binary(operator, left, right) => {
                Self::of(left, known).apply(*operator, Self::of(right, known))
            }
            ExprKind::Apply(..) | ExprKind::Comprehension(_) => Dependence::default(),
        }
    }

    fn apply(self, operator: BinaryOperator, right: Self) -> Self {
        let bases = &self.bases | &right.bases;
        if bases.len() > 1 {
            return Dependence { bases, linear: None };
        }
        let apply = |left, right| apply_operator(operator, left, right).ok();
        let operands = self.linear.zip(right.linear);
        let linear = operands.and_then(|operands| match (operator, operands) {
            (_, ((0, left), (0, right))) => Some((0, apply(left, right)?)),
            (BinaryOperator::Add | BinaryOperator::Subtract, (left, right)) => {
                Some((apply(left.0, right.0)?, apply(left.1, right.1)?))
            }
            (BinaryOperator::Multiply, ((0, number), other) | (other, (0, number))) => {
                Some((apply(number, other.0)?, apply(number, other.1)?))
            }
            _ => None,
        });
        Dependence { bases, linear }
    }
}
