//! Warns about `<`, `<=`, `>` and `>=` on plain sets and maps, where they do not test inclusion.
//!
//! On lattice values, these operators do test inclusion, but those comparisons have been rewritten
//! as function calls by now.

use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::resolve::all_rules;
use crate::program::{
    Comparator, Condition, Expr, HeadTerm, Program, RelationId, Rule, Term, Value,
};
use crate::source::Span;
use crate::value::CompoundShape;
use rustc_hash::FxHashSet;

/// The columns that may have sets or maps. They are counted from the end, because observer rules
/// start with the location.
type SetColumns = FxHashSet<(RelationId, usize)>;

pub fn check(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.first_compound().is_none() {
        return;
    }
    let columns = set_columns(program);
    for rule in all_rules(program) {
        for condition in &rule.conditions {
            if let Condition::Compare { comparator, left, right, span, .. } = condition
                && !matches!(comparator, Comparator::Eq | Comparator::Ne)
                && (may_be_set(rule, left, &columns) || may_be_set(rule, right, &columns))
            {
                diagnostics.push(warning(*span));
            }
        }
    }
}

/// Follows sets from the facts through the rules, up to a fixpoint.
fn set_columns(program: &Program) -> SetColumns {
    let mut columns = SetColumns::default();
    for given in &program.facts {
        for (column, &value) in given.fact.values.iter().rev().enumerate() {
            if is_set(value) {
                columns.insert((given.fact.relation, column));
            }
        }
    }

    loop {
        let old_size = columns.len();
        for rule in all_rules(program) {
            for (column, term) in rule.head.terms.iter().rev().enumerate() {
                if let HeadTerm::Expr(expr) = term
                    && may_be_set(rule, expr, &columns)
                {
                    columns.insert((rule.head.relation, column));
                }
            }
        }
        if columns.len() == old_size {
            return columns;
        }
    }
}

fn is_set(value: Value) -> bool {
    value.compound().is_some_and(|value| value.shape() != CompoundShape::Tuple)
}

/// Returns whether an expression of a rule may have a set or a map as its value.
fn may_be_set(rule: &Rule, expr: &Expr, columns: &SetColumns) -> bool {
    match expr {
        Expr::Constant(value) => is_set(*value),
        Expr::Variable(variable) => rule.positive.iter().any(|atom| {
            let column =
                atom.terms.iter().rev().position(|term| *term == Term::Variable(*variable));
            column.is_some_and(|column| columns.contains(&(atom.relation, column)))
        }),
        Expr::Apply(Function::Join(lattice), _) => {
            matches!(lattice, Lattice::Set | Lattice::Map(_))
        }
        _ => matches!(
            expr,
            Expr::Apply(Function::Set | Function::Map | Function::ToMap | Function::Values, _)
        ),
    }
}

fn warning(span: Span) -> Diagnostic {
    let message = "this comparison orders sets lexicographically instead of testing inclusion";
    Diagnostic::at(codes::ORDERS_SETS, span, message, "here, `{c}` is greater than `{a, b}`")
        .help("test each element with `X in S`, or read a lattice column: `lattice r(S: set);`")
}
