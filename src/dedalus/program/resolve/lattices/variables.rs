//! Finds the lattice types of the variables of a rule that has been checked.

use super::{Checker, ValueType};
use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::{Comparator, Condition, Expr, Pattern, Relation, Rule, VariableId};

/// Returns the type that each variable gets from the literal that binds it.
pub fn variable_types(rule: &Rule, relations: &[Relation]) -> Vec<Option<Lattice>> {
    types_without(rule, relations, &[])
}

/// Like [`variable_types`], if the `plain` variables get no type and so pass none on.
pub fn types_without(
    rule: &Rule,
    relations: &[Relation],
    plain: &[VariableId],
) -> Vec<Option<Lattice>> {
    let forget = |checker: &mut Checker<'_>| {
        for &variable in plain {
            checker.types[variable] = ValueType::default();
        }
    };

    let mut ignored = Vec::new();
    let mut checker = Checker::new(rule, &mut ignored);
    checker.check_positive_atoms(rule, relations);
    forget(&mut checker);
    for condition in &rule.conditions {
        checker.check_conditions(&mut [condition.clone()]);
        forget(&mut checker);
    }
    checker.types.into_iter().map(|variable| variable.lattice).collect()
}

/// Completes the `known` types of the variables with those that they would get if an equation or a
/// pattern that now tests them bound them instead.
pub fn possible_types(
    rule: &Rule,
    relations: &[Relation],
    mut known: Vec<Option<Lattice>>,
) -> Vec<Option<Lattice>> {
    complete(&mut known, variable_types(rule, relations));

    let mut ignored = Vec::new();
    for binding in rule.conditions.iter().flat_map(as_bindings) {
        let mut checker = Checker { types: final_types(&known), diagnostics: &mut ignored };
        checker.check_conditions(&mut [binding]);
        complete(&mut known, checker.types.into_iter().map(|variable| variable.lattice));
    }
    known
}

/// Returns the type of an expression whose variables have these types.
pub fn expression_type(expr: &Expr, variables: &[Option<Lattice>]) -> Option<Lattice> {
    let checker = Checker { types: final_types(variables), diagnostics: &mut Vec::new() };
    checker.infer(expr).ok()?.lattice
}

fn final_types(lattices: &[Option<Lattice>]) -> Vec<ValueType> {
    lattices.iter().cloned().map(|lattice| ValueType { lattice, grows: false }).collect()
}

fn complete(known: &mut [Option<Lattice>], more: impl IntoIterator<Item = Option<Lattice>>) {
    for (known, lattice) in known.iter_mut().zip(more) {
        if known.is_none() {
            *known = lattice;
        }
    }
}

/// Returns the ways in which a condition could bind variables.
fn as_bindings(condition: &Condition) -> Vec<Condition> {
    match *condition {
        Condition::Compare { comparator: Comparator::Eq, ref left, ref right, span, .. } => {
            let binding = |target: &Expr, value: &Expr| match to_pattern(target) {
                Pattern::Bind(variable) => Condition::Bind { variable, value: value.clone(), span },
                pattern => Condition::Member { pattern, value: value.clone(), each: false, span },
            };
            vec![binding(left, right), binding(right, left)]
        }
        Condition::Compare { .. } => Vec::new(),
        Condition::Bind { variable, ref value, span } => {
            let (left, right) = (Expr::Variable(variable), value.clone());
            let comparator = Comparator::Eq;
            as_bindings(&Condition::Compare { comparator, left, right, checked: false, span })
        }
        Condition::Member { ref pattern, ref value, each, span } => {
            vec![Condition::Member { pattern: unbind(pattern), value: value.clone(), each, span }]
        }
    }
}

/// Returns the pattern that an expression would be if none of its variables had a value.
fn to_pattern(expr: &Expr) -> Pattern {
    match expr {
        Expr::Variable(variable) => Pattern::Bind(*variable),
        Expr::Apply(Function::Tuple, fields) => {
            Pattern::Tuple(fields.iter().map(to_pattern).collect())
        }
        _ => Pattern::Any,
    }
}

/// Returns what a pattern would be if none of its variables had a value.
fn unbind(pattern: &Pattern) -> Pattern {
    match pattern {
        Pattern::Any | Pattern::Bind(_) => pattern.clone(),
        Pattern::Equal(expr) => to_pattern(expr),
        Pattern::Tuple(fields) => Pattern::Tuple(fields.iter().map(unbind).collect()),
    }
}
