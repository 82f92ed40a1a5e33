//! Rejects `<`, `<=`, `>` and `>=` on plain sets and maps, where they do not test inclusion.
//!
//! On lattice values, these operators do test inclusion, but those comparisons have been rewritten
//! as function calls by now.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::program::{Condition, Expr, Program};
use dedalus::source::Span;
use std::collections::BTreeSet;

/// `ordered` has the positions of the comparisons that order sets or maps of either sort.
pub(super) fn check(
    program: &Program,
    ordered: &BTreeSet<Span>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for condition in program.all_rules().flat_map(|rule| &rule.conditions) {
        if let Condition::Compare { left, span, .. } = condition
            && ordered.contains(span)
            && !matches!(left, Expr::Apply(Function::Above(_), _))
        {
            diagnostics.push(error(*span));
        }
    }
}

fn error(span: Span) -> Diagnostic {
    let message = "this comparison orders sets lexicographically instead of testing inclusion";
    Diagnostic::at(codes::ORDERS_SETS, span, message, "here, `{c}` is greater than `{a, b}`")
        .help("write `difference(S, T) == {}`, or read a lattice column: `lattice r(S: set);`")
}
