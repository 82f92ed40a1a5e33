//! Warns about sums that ignore equal amounts.
//!
//! `sum<X>` adds the distinct values of X in a group. So two deposits of 5 have the sum 5 if the
//! head drops the variables that distinguish them (semantics §1, *Aggregates*).

use crate::aggregate::Behavior;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Condition, Destination, Expr, HeadTerm, Rule, Term, VariableId};
use crate::syntax::ast::Comparator;

/// Warns about each `sum<X>` whose body atoms contain `_` or an undetermined variable. A variable
/// is determined if it belongs to the group, if it is X, or if an equation over such variables
/// gives its value.
pub fn warn(rule: &Rule, diagnostics: &mut Vec<Diagnostic>) {
    for term in &rule.head.terms {
        let HeadTerm::Aggregate(aggregate) = term else { continue };
        if aggregate.function.behavior() != Behavior::Arithmetic || !aggregate.keys.is_empty() {
            continue;
        }
        let known = known(rule, aggregate.variable);
        let lost = rule
            .positive
            .iter()
            .flat_map(|atom| atom.terms.iter().map(move |term| (term, atom.span)))
            .find(|(term, _)| match term {
                Term::Anonymous => true,
                Term::Variable(variable) => !known[variable.0 as usize],
                Term::Constant(_) => false,
            });
        let Some((lost, span)) = lost else { continue };
        let function = aggregate.function.name();
        let summed = &rule.variables[aggregate.variable.0 as usize];
        let (key, told) = match lost {
            Term::Variable(variable) => {
                let name = rule.variables[variable.0 as usize].as_str();
                (name, format!("rows that differ only in `{name}` count once"))
            }
            _ => ("Key", "rows that differ only in `_` count once".to_string()),
        };
        diagnostics.push(
            Diagnostic::at(
                codes::SUM_OF_DISTINCT_VALUES,
                rule.head.span,
                format!("`{function}<{summed}>` counts equal values of `{summed}` once"),
                "reads distinct values",
            )
            .with(span, told)
            .help(format!("`{function}<{summed}; {key}>` reads one value for each pair")),
        );
    }
}

/// Returns for each variable whether the group and the summed variable determine it.
fn known(rule: &Rule, summed: VariableId) -> Vec<bool> {
    let mut known = vec![false; rule.variables.len()];
    known[summed.0 as usize] = true;
    if let Some(Term::Variable(location)) = rule.location {
        known[location.0 as usize] = true;
    }
    let mut group = |expr: &Expr| {
        if let Expr::Variable(variable) = expr {
            known[variable.0 as usize] = true;
        }
    };
    for term in &rule.head.terms {
        if let HeadTerm::Expr(expr) = term {
            group(expr);
        }
    }
    if let Destination::At(expr) = &rule.head.destination {
        group(expr);
    }
    for condition in &rule.conditions {
        let Condition::Compare { comparator: Comparator::Eq, left, right, .. } = condition else {
            continue;
        };
        for (side, other) in [(left, right), (right, left)] {
            if let Expr::Variable(variable) = side
                && determined(other, &known)
            {
                known[variable.0 as usize] = true;
            }
        }
    }
    known
}

fn determined(expr: &Expr, known: &[bool]) -> bool {
    match expr {
        Expr::Constant(_) => true,
        Expr::Variable(variable) => known[variable.0 as usize],
        Expr::Negate(operand) => determined(operand, known),
        Expr::Binary(_, left, right) => determined(left, known) && determined(right, known),
        Expr::Apply(_, parts) => parts.iter().all(|part| determined(part, known)),
    }
}
