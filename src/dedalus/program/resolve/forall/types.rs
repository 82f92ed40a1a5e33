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
//! Here `T` has lost its type. It can also gain one, if a helper cannot repeat the plain atom that
//! binds it. So we test each generated rule against two extremes: each variable has a type if *any*
//! literal could give it one, or those that the enclosing body leaves plain have none. If an
//! ordering or a join would then be in another lattice, the written rule is refused.

use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::resolve::all_rules;
use crate::program::resolve::lattices::{
    expression_type, possible_types, types_without, variable_types,
};
use crate::program::{Comparator, Condition, Expr, Program, Rule, VariableId};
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
pub fn changed_order(
    written: &WrittenRule,
    outline: &Program,
    expansion: &Program,
) -> Option<Diagnostic> {
    let rules: Vec<&Rule> = all_rules(expansion).filter(|rule| rule.span == written.span).collect();
    let types = named_types(written, &rules, expansion);
    let plain = plain_variables(written, outline);
    let span = rules.iter().find_map(|rule| {
        let needs_type = needs_gained_type(rule, &plain, expansion);
        changed_operation(rule, &types, expansion).or(needs_type.then_some(rule.span))
    })?;

    let message = "a value here has another lattice type inside a `forall` or a comprehension \
                   than outside";
    let help = "compare or join the value in a rule of its own";
    Some(Diagnostic::at(codes::OTHER_TYPE, span, message, "mismatched type").help(help))
}

/// Returns the variables that the outermost body binds without a type. The rules of a shorthand
/// such as `once` reuse their names, so a type in any of those counts.
fn plain_variables<'p>(written: &WrittenRule, outline: &'p Program) -> BTreeSet<&'p str> {
    let mut plain = BTreeSet::new();
    let mut typed = BTreeSet::new();
    for rule in all_rules(outline).filter(|rule| rule.span == written.span) {
        for (name, lattice) in rule.variables.iter().zip(variable_types(rule, &outline.relations)) {
            if lattice.is_some() {
                typed.insert(name.as_str());
            } else if written.variables.contains(name) {
                plain.insert(name.as_str());
            }
        }
    }
    &plain - &typed
}

/// Returns whether a partial order or a join of a rule owes its lattice to `plain` variables.
fn needs_gained_type(rule: &Rule, plain: &BTreeSet<&str>, expansion: &Program) -> bool {
    let mut ids = Vec::new();
    for (variable, name) in VariableId::enumerate(&rule.variables) {
        if plain.contains(name.as_str()) {
            ids.push(variable);
        }
    }
    let actual = variable_types(rule, &expansion.relations);
    let without = types_without(rule, &expansion.relations, &ids);

    typed_operations(rule).any(|(lattice, operands)| {
        let remaining = operands.iter().filter_map(|operand| expression_type(operand, &without));
        let remaining: Vec<Lattice> = remaining.collect();
        let is_unchanged = |operand: &Expr| {
            expression_type(operand, &without) == expression_type(operand, &actual)
        };
        let keeps_lattice = !remaining.is_empty() && remaining.iter().all(|one| one == lattice);
        !keeps_lattice && !operands.iter().all(is_unchanged)
    })
}

/// Returns the lattice and the operands of each join, and of each comparison in a partial order.
fn typed_operations(rule: &Rule) -> impl Iterator<Item = (&Lattice, &[Expr])> {
    rule.exprs().flat_map(Expr::subexpressions).filter_map(|expr| match expr {
        Expr::Apply(Function::Above(lattice) | Function::Join(lattice), operands) => {
            Some((lattice, &operands[..]))
        }
        _ => None,
    })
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

    let mut operations = typed_operations(rule);
    let is_changed = operations
        .any(|(lattice, operands)| operands.iter().filter_map(new_type).any(|new| new != *lattice));
    is_changed.then_some(rule.span)
}
