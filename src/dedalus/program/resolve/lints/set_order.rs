//! Warns about `<`, `<=`, `>` and `>=` on plain sets and maps, where they do not test inclusion.
//!
//! On lattice values, these operators do test inclusion, but those comparisons have been rewritten
//! as function calls by now.

use super::shapes::Shapes;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::resolve::all_rules;
use crate::program::{Comparator, Condition, Expr, Program};
use crate::source::Span;
use crate::value::CompoundShape;

pub(super) fn check(program: &Program, shapes: &Shapes, diagnostics: &mut Vec<Diagnostic>) {
    for rule in all_rules(program) {
        let variables = shapes.in_rule(rule);
        let may_be_set = |expr: &Expr| {
            variables.may_have(expr, CompoundShape::Set)
                || variables.may_have(expr, CompoundShape::Map)
        };
        for condition in &rule.conditions {
            if let Condition::Compare { comparator, left, right, span, .. } = condition
                && !matches!(comparator, Comparator::Eq | Comparator::Ne)
                && (may_be_set(left) || may_be_set(right))
            {
                diagnostics.push(warning(*span));
            }
        }
    }
}

fn warning(span: Span) -> Diagnostic {
    let message = "this comparison orders sets lexicographically instead of testing inclusion";
    Diagnostic::at(codes::ORDERS_SETS, span, message, "here, `{c}` is greater than `{a, b}`")
        .help("test each element with `X in S`, or read a lattice column: `lattice r(S: set);`")
}
