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
use crate::program::resolve::lattices::{expression_type, possible_types, variable_types};
use crate::program::{Comparator, Condition, Expr, Program, Rule};
use crate::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// A rule with a nested body, before it is written out. No two of its variables may share a name.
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
    let span = rules.iter().find_map(|rule| changed_operation(rule, &types, expansion))?;

    let message = "a value here has another lattice type inside a `forall` or a comprehension \
                   than outside";
    let help = "compare or join the value in a rule of its own";
    Some(Diagnostic::at(codes::OTHER_TYPE, span, message, "mismatched type").help(help))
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

/// Returns the position of an operation that would be in another lattice if the variables had their
/// possible types. In a partial order or a join, it is that of the whole rule.
fn changed_operation(rule: &Rule, types: &NamedTypes<'_>, expansion: &Program) -> Option<Span> {
    let expected = expected_types(rule, types, expansion);
    let actual = variable_types(rule, &expansion.relations);
    let new_type = |operand: &Expr| {
        let possible = expression_type(operand, &expected)?;
        let is_new = expression_type(operand, &actual).as_ref() != Some(&possible);
        is_new.then_some(possible)
    };

    for condition in &rule.conditions {
        let (is_changed, span) = match condition {
            Condition::Compare { comparator: Comparator::Eq | Comparator::Ne, .. } => continue,
            // A total order is the same as that of plain values.
            Condition::Compare { left, right, span, .. } => {
                let mut new_types = [left, right].into_iter().filter_map(new_type);
                (new_types.any(|lattice| !lattice.is_total()), span)
            }
            // A variable has only one possible type, so it must not pass from one to another.
            Condition::Bind { value, span, .. } | Condition::Member { value, span, .. } => {
                let has_type = expression_type(value, &actual).is_some();
                (has_type && new_type(value).is_some(), span)
            }
        };
        if is_changed {
            return Some(*span);
        }
    }

    // The resolver has turned each comparison in a partial order into `Above`.
    let changes_lattice = |expr: &Expr| {
        let Expr::Apply(Function::Above(lattice) | Function::Join(lattice), operands) = expr else {
            return false;
        };
        operands.iter().filter_map(new_type).any(|new| new != *lattice)
    };
    rule.exprs().flat_map(Expr::subexpressions).any(changes_lattice).then_some(rule.span)
}
