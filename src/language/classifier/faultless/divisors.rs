//! Finds the rules whose divisors evidently are not 0 in any instance that the assumptions allow.

use dedalus::aggregate::AggregateBehavior;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{
    Atom, Condition, Expr, HeadTerm, Premise, Program, RelationId, Rule, Term, Value, scalar,
};
use itertools::Itertools;

/// Returns whether a rule never divides by zero.
pub(super) fn are_nonzero(program: &Program, rule: &Rule) -> bool {
    // The value of `n - 1` says nothing about other sizes.
    let is_fixed = !program.reads_size(rule.span);
    let mut divisors = rule.exprs().flat_map(|expr| unguarded_in(expr, &rule.conditions));
    divisors.all(|divisor| match divisor {
        _ if is_fixed && constant(divisor).is_some_and(|value| value != Value::Int(0)) => true,
        _ => is_nonzero_column(program, rule, divisor),
    })
}

/// Returns whether a divisor is a variable that comes from a column without zeros.
fn is_nonzero_column(program: &Program, rule: &Rule, divisor: &Expr) -> bool {
    let Expr::Variable(variable) = *divisor else { return false };
    rule.positive.iter().any(|atom| {
        let column =
            columns(program, atom).iter().position(|&term| term == Term::Variable(variable));
        column.is_some_and(|column| excludes_zero(program, atom.relation, column))
    })
}

/// Iterates over the divisors in an expression that are neither a number other than 0, nor
/// compared with one in time. `conditions` are those of its body, in the order of evaluation.
fn unguarded_in<'e>(expr: &'e Expr, conditions: &'e [Condition]) -> impl Iterator<Item = &'e Expr> {
    let is_earlier = |condition: &&Condition| match condition {
        Condition::Compare { left, right, .. } => {
            !std::ptr::eq(left, expr) && !std::ptr::eq(right, expr)
        }
        Condition::Bind { value, .. } | Condition::Member { value, .. } => {
            !std::ptr::eq(value, expr)
        }
    };
    let guards = &conditions[..conditions.iter().take_while(is_earlier).count()];

    let divisors = expr.subexpressions().filter_map(|part| match part {
        Expr::Binary(BinaryOperator::Divide | BinaryOperator::Remainder, _, divisor) => {
            Some(&**divisor)
        }
        _ => None,
    });
    divisors.filter(move |divisor| match **divisor {
        Expr::Constant(value) => value == Value::Int(0),
        _ => guards.iter().all(|guard| holds_for_zero(guard, divisor) != Some(false)),
    })
}

fn constant(expr: &Expr) -> Option<Value> {
    if expr.variables().next().is_some() {
        return None;
    }
    scalar::evaluate(expr, &|_| unreachable!("the expression has no variable")).ok()
}

/// If a condition compares `operand` with a number, returns whether it holds for the value 0.
fn holds_for_zero(condition: &Condition, operand: &Expr) -> Option<bool> {
    let Condition::Compare { comparator, left, right, .. } = condition else { return None };
    // A size is at least 1, so it compares with 0 alike in all instances. `n - 1` does not.
    let value = |side: &Expr| match *side {
        _ if side == operand => Some(Value::Int(0)),
        Expr::Constant(value) => Some(value),
        _ => None,
    };
    scalar::compare(*comparator, value(left)?, value(right)?, false).ok()
}

/// Returns the terms of an atom without its location, which only observer rules have.
fn columns<'a>(program: &Program, atom: &'a Atom) -> &'a [Term] {
    &atom.terms[atom.terms.len() - program.relation(atom.relation).arity..]
}

/// Returns whether a column has only counts and constants other than 0, or an assumption rules out
/// a 0 in it.
fn excludes_zero(program: &Program, relation: RelationId, column: usize) -> bool {
    if program.is_free_input(relation) || program.is_built_in(relation) {
        return program.premises.assumptions.iter().any(|(premise, _)| {
            matches!(premise, Premise::Never(rule) if forbids_zero(rule, relation, column))
        });
    }

    let from_end = program.relation(relation).arity - column;
    let writes_nonzero = |rule: &Rule| match &rule.head.terms[rule.head.terms.len() - from_end] {
        // An empty group has no row.
        HeadTerm::Aggregate(aggregate) => aggregate.function.behavior() == AggregateBehavior::Count,
        HeadTerm::Expr(_) if program.reads_size(rule.span) => false,
        HeadTerm::Expr(expr) => constant(expr).is_some_and(|value| value != Value::Int(0)),
    };
    let mut rules = program.rules_with_initial().filter(|rule| rule.head.relation == relation);
    let mut facts = program.premises.facts.iter().filter(|given| given.fact.relation == relation);
    rules.all(writes_nonzero) && facts.all(|given| writes_nonzero(&given.as_rule()))
}

/// Returns whether the body of an `assume never` matches every fact with a 0 in this column.
fn forbids_zero(rule: &Rule, relation: RelationId, column: usize) -> bool {
    let ([atom], []) = (&rule.positive[..], &rule.negative[..]) else { return false };
    if atom.relation != relation {
        return false;
    }

    let mut others = atom.terms.clone();
    let term = others.remove(1 + column);
    let named = atom.terms.iter().filter(|term| **term != Term::Anonymous);
    let matches_any_row = named.array_combinations().all(|[first, second]| first != second)
        && !others.iter().any(|term| matches!(term, Term::Constant(_)));
    let matches_zero = match term {
        Term::Variable(variable) => {
            let operand = Expr::Variable(variable);
            rule.conditions.iter().all(|test| holds_for_zero(test, &operand) == Some(true))
        }
        _ => term == Term::Constant(Value::Int(0)) && rule.conditions.is_empty(),
    };
    matches_any_row && matches_zero
}
