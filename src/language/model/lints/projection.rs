//! Rejects sums that ignore equal amounts.
//!
//! `sum<X>` adds the distinct values of X in a group. So two deposits of 5 have the sum 5 if the
//! head drops the variables that distinguish them (semantics §1, *Aggregates*).

use dedalus::aggregate::AggregateBehavior;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Aggregate, Atom, Condition, Destination, Expr, HelperKind, Relation, Rule, Term, VariableId,
};
use dedalus::source::Span;
use rustc_hash::FxHashSet;
use syntax::ast::Comparator;
use syntax::ast::{self, Argument, ExprKind, Function, Item, LiteralKind, TermKind};

/// Rejects each `sum<X>` whose body atoms contain `_` or an undetermined variable. A variable
/// is determined if it belongs to the group, if it is X, or if an equation over such variables
/// gives its value. The atoms that stand for comprehensions do not count, because they only
/// repeat other variables of the body, and add a value that these determine.
pub(crate) fn check(rule: &Rule, relations: &[Relation], diagnostics: &mut Vec<Diagnostic>) {
    for aggregate in rule.head.aggregates() {
        if aggregate.function.behavior() == AggregateBehavior::Arithmetic
            && aggregate.keys.is_empty()
            && let Some((dropped, atom)) =
                first_undetermined_term(rule, relations, aggregate.variable)
        {
            diagnostics.push(error(rule, aggregate, dropped, atom));
        }
    }
}

/// Finds a term in which rows with the same summand can differ, and the position of its atom.
fn first_undetermined_term(
    rule: &Rule,
    relations: &[Relation],
    summed: VariableId,
) -> Option<(Term, Span)> {
    let determined = determined_variables(rule, summed);
    let is_written = |atom: &&Atom| {
        !matches!(relations[atom.relation].origin.helper_kind(), Some(HelperKind::Comprehension(_)))
    };
    rule.positive.iter().filter(is_written).find_map(|atom| {
        let term = atom.terms.iter().find(|term| match term {
            Term::Anonymous => true,
            Term::Variable(variable) => !determined.contains(variable),
            Term::Constant(_) => false,
        })?;
        Some((*term, atom.span))
    })
}

fn determined_variables(rule: &Rule, summed: VariableId) -> FxHashSet<VariableId> {
    let mut determined = FxHashSet::from_iter([summed]);

    // The group consists of the location, the destination, and the other columns of the head.
    if let Some(Term::Variable(location)) = rule.location {
        determined.insert(location);
    }
    if let Destination::At(Expr::Variable(address)) = rule.head.destination {
        determined.insert(address);
    }
    determined.extend(rule.head.exprs().filter_map(Expr::variable));

    for condition in &rule.conditions {
        let Condition::Compare { comparator: Comparator::Eq, left, right, .. } = condition else {
            continue;
        };
        for (target, value) in [(left, right), (right, left)] {
            if let Expr::Variable(variable) = target
                && value.variables().all(|used| determined.contains(&used))
            {
                determined.insert(*variable);
            }
        }
    }
    determined
}

fn error(rule: &Rule, aggregate: &Aggregate, dropped: Term, atom: Span) -> Diagnostic {
    let function = aggregate.function.name();
    let summed = &rule.variables[aggregate.variable];
    let dropped_name = dropped.variable().map(|variable| rule.variables[variable].as_str());
    let name = dropped_name.unwrap_or("_");
    let key = dropped_name.unwrap_or("Key");

    let message = format!("`{function}<{summed}>` counts equal values of `{summed}` once");
    Diagnostic::at(codes::SUM_OF_DISTINCT_VALUES, rule.head.span, message, "reads distinct values")
        .with_label(atom, format!("rows that differ only in `{name}` count once"))
        .help(format!("`{function}<{summed}; {key}>` reads one value for each pair"))
}

/// Rejects `sum({N for p(_, N)})`, whose set has equal values once.
pub(super) fn check_summed_sets(written: &[Item], diagnostics: &mut Vec<Diagnostic>) {
    for item in written {
        let arguments = item.atoms().into_iter().flat_map(|atom| atom.all_arguments());
        let mut exprs = Vec::from_iter(arguments.filter_map(Argument::as_expr));
        for literal in item.body() {
            if let LiteralKind::Comparison(left, _, right) = &literal.kind {
                exprs.extend([left, right]);
            }
        }

        while let Some(expr) = exprs.pop() {
            match &expr.kind {
                ExprKind::Apply(Function::Named(name), set)
                    if name.text == "sum" && set.iter().any(merges_rows) =>
                {
                    let message = "this set has equal values only once, and so has its sum";
                    let error = Diagnostic::at(
                        codes::SUM_OF_DISTINCT_VALUES,
                        expr.span,
                        message,
                        "adds distinct values",
                    );
                    diagnostics.push(error.help("add up a map instead: `sum({K: N for p(K, N)})`"));
                }
                ExprKind::Apply(_, operands) => exprs.extend(operands),
                ExprKind::Binary(_, left, right) => exprs.extend([&**left, &**right]),
                ExprKind::Term(_) | ExprKind::Negate(_) | ExprKind::Comprehension(_) => {}
            }
        }
    }
}

/// Whether an expression collects a set from an atom with `_`.
fn merges_rows(expr: &ast::Expr) -> bool {
    let ExprKind::Comprehension(set) = &expr.kind else { return false };
    let is_wildcard = |argument: &Argument| argument.as_term() == Some(&TermKind::Anonymous);
    set.value.is_none()
        && set.body.iter().any(|literal| {
            let LiteralKind::Positive(atom) = &literal.kind else { return false };
            atom.arguments.iter().any(is_wildcard)
        })
}
