//! Finds the lattice types that variables have, or could have, in a rule that has been checked.

use super::{Checker, ValueType};
use crate::lower::safety::to_pattern;
use dedalus::lattice::Lattice;
use dedalus::program::{Comparator, Condition, Expr, Pattern, Relation, Rule, VariableId};
use dedalus::source::Span;

/// Returns the type that each variable gets from the literal that binds it.
pub(crate) fn variable_types(rule: &Rule, relations: &[Relation]) -> Vec<Option<Lattice>> {
    let mut ignored = Vec::new();
    let mut checker = Checker::new(rule, &mut ignored);
    checker.check_positive_atoms(rule, relations);
    checker.check_conditions(&mut rule.conditions.clone());
    checker.types.into_iter().map(|variable| variable.lattice).collect()
}

/// Returns the type of an expression whose variables have these types.
pub(crate) fn expression_type(expr: &Expr, variables: &[Option<Lattice>]) -> Option<Lattice> {
    let checker =
        Checker { types: final_types(variables), sizes: Vec::new(), diagnostics: &mut Vec::new() };
    checker.infer(expr).ok()?.lattice
}

fn final_types(lattices: &[Option<Lattice>]) -> Vec<ValueType> {
    lattices.iter().cloned().map(|lattice| ValueType { lattice, grows: false }).collect()
}

/// A way in which a condition could give values to variables: by matching a pattern with a value,
/// or with `each` of its elements.
pub(crate) struct Binding<'r> {
    pattern: Pattern,
    pub value: &'r Expr,
    each: bool,
    span: Span,
}

impl Binding<'_> {
    /// Returns the types of the variables that it binds, given those of the variables in its value.
    /// All other `variables` must be plain.
    pub(crate) fn types(
        &self,
        variables: &[Option<Lattice>],
    ) -> Vec<(VariableId, Option<Lattice>)> {
        let Binding { ref pattern, value, each, span } = *self;
        if let (Pattern::Bind(variable), false) = (pattern, each) {
            return vec![(*variable, expression_type(value, variables))];
        }

        let mut checker = Checker {
            types: final_types(variables),
            sizes: Vec::new(),
            diagnostics: &mut Vec::new(),
        };
        let member =
            Condition::Member { pattern: pattern.clone(), value: value.clone(), each, span };
        checker.check_conditions(&mut [member]);
        pattern.binds().into_iter().map(|one| (one, checker.types[one].lattice.clone())).collect()
    }
}

/// Returns the ways in which a condition binds variables, or could if they had no value yet.
pub(crate) fn bindings(condition: &Condition) -> Vec<Binding<'_>> {
    match *condition {
        Condition::Compare { comparator: Comparator::Eq, ref left, ref right, span, .. } => {
            let sides = [(left, right), (right, left)];
            let binding =
                |(target, value)| Binding { pattern: to_pattern(target), value, each: false, span };
            sides.map(binding).into()
        }
        Condition::Compare { .. } => Vec::new(),
        Condition::Bind { variable, ref value, span } => {
            vec![Binding { pattern: Pattern::Bind(variable), value, each: false, span }]
        }
        Condition::Member { ref pattern, ref value, each, span } => {
            vec![Binding { pattern: unbind(pattern), value, each, span }]
        }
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
