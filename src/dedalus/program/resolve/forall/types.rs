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
//! Here `T` now comes from a plain column. Such rules are rare, so we refuse them.

use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::lattice::Lattice;
use crate::program::resolve::all_rules;
use crate::program::resolve::lattices::variable_types;
use crate::program::{Comparator, Condition, Expr, Program, Rule, VariableId};
use crate::source::Span;
use std::collections::BTreeMap;

/// For each variable whose type has changed, the name of the written variable that is the cause.
type Retyped<'r> = BTreeMap<VariableId, &'r str>;

/// Returns whether a value can have a lattice type, from a column or as the result of a function.
pub fn has_lattice_types(program: &Program) -> bool {
    let mut exprs = all_rules(program).flat_map(Rule::exprs).flat_map(Expr::subexpressions);
    program.relations.iter().any(|relation| relation.lattice.is_some())
        || exprs.any(|expr| matches!(expr, Expr::Apply(Function::UserDefined(_), _)))
}

/// Returns an error for each rule at one of these `spans` whose expansion orders or joins a
/// variable in another type than its outline gives it.
pub fn changed_orders(outline: &Program, expansion: &Program, spans: &[Span]) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    for &span in spans {
        let written = written_types(outline, span);
        let mut generated = all_rules(expansion).filter(|rule| rule.span == span);
        let culprit = generated.find_map(|rule| {
            let retyped = retyped_variables(rule, expansion, &written);
            ordered_variable(rule, &retyped)
        });
        errors.extend(culprit.map(|name| changed_order(name, span)));
    }
    errors
}

/// Returns the lattice types of the variables of a written rule, which a shorthand may have turned
/// into several rules.
fn written_types(outline: &Program, span: Span) -> BTreeMap<&str, Option<Lattice>> {
    let mut types: BTreeMap<&str, Option<Lattice>> = BTreeMap::new();
    for rule in all_rules(outline).filter(|rule| rule.span == span) {
        for (name, lattice) in rule.variables.iter().zip(variable_types(rule, &outline.relations)) {
            let known = types.entry(name).or_default();
            if known.is_none() {
                *known = lattice;
            }
        }
    }
    types
}

fn retyped_variables<'r>(
    rule: &'r Rule,
    expansion: &Program,
    written: &BTreeMap<&str, Option<Lattice>>,
) -> Retyped<'r> {
    let types = variable_types(rule, &expansion.relations);
    let mut retyped = Retyped::new();
    for (variable, name) in VariableId::enumerate(&rule.variables) {
        let Some(before) = written.get(name.as_str()) else { continue };
        let differs = match (before, &types[variable]) {
            (Some(before), Some(after)) => before != after,
            // A total order is the same as that of plain values.
            (Some(only), None) | (None, Some(only)) => !only.is_total(),
            (None, None) => false,
        };
        // The resolver numbers its own variables anew in each rule.
        if differs && !is_numbered(name) {
            retyped.insert(variable, name);
        }
    }

    // Equations and patterns pass a type on.
    for condition in &rule.conditions {
        let (targets, value) = match condition {
            Condition::Bind { variable, value, .. } => (vec![*variable], value),
            // The elements of a set have no type.
            Condition::Member { value: Expr::Variable(_), each: true, .. } => continue,
            Condition::Member { pattern, value, .. } => (pattern.binds(), value),
            Condition::Compare { .. } => continue,
        };
        if let Some(cause) = source_of_type(value, &retyped) {
            retyped.extend(targets.into_iter().map(|target| (target, cause)));
        }
    }
    retyped
}

fn is_numbered(name: &str) -> bool {
    name.strip_prefix('_').is_some_and(|rest| rest.parse::<usize>().is_ok())
}

/// Returns the cause of a changed type on which some comparison or join of a rule depends.
fn ordered_variable<'r>(rule: &Rule, retyped: &Retyped<'r>) -> Option<&'r str> {
    let mut operands = Vec::new();
    for condition in &rule.conditions {
        if let Condition::Compare { comparator, left, right, .. } = condition
            && !matches!(comparator, Comparator::Eq | Comparator::Ne)
        {
            operands.extend([left, right]);
        }
    }
    for expr in rule.exprs().flat_map(Expr::subexpressions) {
        if let Expr::Apply(Function::Above(_) | Function::Join(_), arguments) = expr {
            operands.extend(arguments);
        }
    }
    operands.into_iter().find_map(|operand| source_of_type(operand, retyped))
}

/// Returns the cause of a changed type that an expression may inherit. A number inherits none.
fn source_of_type<'r>(expr: &Expr, retyped: &Retyped<'r>) -> Option<&'r str> {
    match expr {
        Expr::Variable(variable) => retyped.get(variable).copied(),
        Expr::Constant(_) | Expr::Negate(_) | Expr::Binary(..) => None,
        Expr::Apply(Function::Size, _) => None,
        Expr::Apply(_, arguments) => {
            arguments.iter().find_map(|argument| source_of_type(argument, retyped))
        }
    }
}

fn changed_order(name: &str, span: Span) -> Diagnostic {
    let message = format!(
        "`{name}` is compared or joined, but its lattice type is not the same inside and outside \
         a `forall` or a comprehension"
    );
    let help = format!("compare or join `{name}` in a rule of its own, and read that rule here");
    Diagnostic::at(codes::OTHER_TYPE, span, message, "mismatched type").help(help)
}
