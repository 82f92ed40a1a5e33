//! Checks that writing out nested bodies has not changed what a comparison means.
//!
//! `>=` tests inclusion on a set from a lattice column, and the order of all values on any other
//! set (lattices §2). So its meaning depends on which literal binds a variable first, and that can
//! be another one after the expansion:
//!
//! ```text
//! before:  ok() :- exact seen(S), T == S, T >= {2}, size({K for u(T, K)}) == 1;
//! after:   ok() :- exact seen(S), T == S, T >= {2}, ok_set(T, _Set), size(_Set) == 1;
//! ```
//!
//! Here `T` now comes from a plain column. We therefore collect the type that each variable could
//! get from *any* literal of the written rule. If a generated rule orders or joins the variable in
//! another type, the written rule is refused.

use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::resolve::all_rules;
use crate::program::resolve::lattices::{possible_types, variable_types};
use crate::program::{Comparator, Condition, Expr, Program, Rule, VariableId};
use crate::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// A rule with a nested body, before it is written out.
pub struct WrittenRule {
    pub span: Span,
    /// The variables of its body. The resolver adds others, whose names it reuses in each rule.
    pub variables: BTreeSet<String>,
}

/// The possible types of the variables of a written rule, by name.
type NamedTypes<'p> = BTreeMap<&'p str, Lattice>;

/// Returns an error if the expansion of a rule orders or joins a variable in another type than some
/// literal of the rule gives it.
pub fn changed_order(written: &WrittenRule, expansion: &Program) -> Option<Diagnostic> {
    let rules: Vec<&Rule> = all_rules(expansion).filter(|rule| rule.span == written.span).collect();
    let types = named_types(written, &rules, expansion);
    let name = rules.iter().find_map(|rule| mistyped_operand(rule, &types, expansion))?;

    let subject =
        if written.variables.contains(name) { format!("`{name}`") } else { "a value".to_string() };
    let message = format!(
        "{subject} is compared or joined, but its lattice type is not the same inside and outside \
         a `forall` or a comprehension"
    );
    let help = "move the comparison or the join to a rule of its own; or if you mean two \
                variables, use two names";
    Some(Diagnostic::at(codes::OTHER_TYPE, written.span, message, "mismatched type").help(help))
}

fn named_types<'p>(
    written: &WrittenRule,
    rules: &[&'p Rule],
    expansion: &Program,
) -> NamedTypes<'p> {
    // The value of a comprehension is plain, although its helper reads it from a lattice column.
    let is_value =
        |rule: &Rule| expansion.comprehensions.iter().any(|one| one.value == rule.head.relation);

    let mut types = NamedTypes::new();
    loop {
        let known = types.len();
        for rule in rules.iter().filter(|rule| !is_value(rule)) {
            for (name, lattice) in
                rule.variables.iter().zip(expected_types(rule, &types, expansion))
            {
                if let Some(lattice) = lattice
                    && written.variables.contains(name)
                {
                    types.entry(name).or_insert(lattice);
                }
            }
        }
        if types.len() == known {
            return types;
        }
    }
}

fn expected_types(rule: &Rule, types: &NamedTypes<'_>, program: &Program) -> Vec<Option<Lattice>> {
    let known = rule.variables.iter().map(|name| types.get(name.as_str()).cloned());
    possible_types(rule, &program.relations, known.collect())
}

/// Returns a variable that a rule orders or joins in another type than its possible one.
fn mistyped_operand<'p>(
    rule: &'p Rule,
    types: &NamedTypes<'_>,
    expansion: &Program,
) -> Option<&'p str> {
    let expected = expected_types(rule, types, expansion);
    let actual = variable_types(rule, &expansion.relations);

    // A total order is the same as that of plain values.
    let mut ordered = Vec::new();
    for condition in &rule.conditions {
        if let Condition::Compare { comparator, left, right, .. } = condition
            && !matches!(comparator, Comparator::Eq | Comparator::Ne)
        {
            ordered.extend([left, right].into_iter().flat_map(sources_of_type));
        }
    }
    ordered.retain(|&variable| expected[variable].as_ref().is_some_and(|it| !it.is_total()));

    // These operations are in the type of their first operand that has one.
    for expr in rule.exprs().flat_map(Expr::subexpressions) {
        if let Expr::Apply(Function::Above(_) | Function::Join(_), operands) = expr {
            ordered.extend(operands.iter().flat_map(sources_of_type));
        }
    }

    let variable = ordered.into_iter().find(|&variable| expected[variable] != actual[variable])?;
    Some(&rule.variables[variable])
}

/// Returns the variables from which an expression may inherit a partial order. A number has none.
fn sources_of_type(expr: &Expr) -> Vec<VariableId> {
    match expr {
        Expr::Variable(variable) => vec![*variable],
        Expr::Constant(_) | Expr::Negate(_) | Expr::Binary(..) => Vec::new(),
        Expr::Apply(Function::Size, _) => Vec::new(),
        Expr::Apply(_, arguments) => arguments.iter().flat_map(sources_of_type).collect(),
    }
}
