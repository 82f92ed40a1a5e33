//! Why-not provenance: finds the literals at which a rule fails to derive a wanted fact.
//!
//! The wanted fact is unified with the head, and then the body is evaluated in this order: positive
//! atoms, conditions, negated atoms. For example, `ok(X) :- request(X), !banned(X);` fails to
//! derive `ok(1)` because `request(1)` is missing, or else because `banned(1)` is present.

use super::FactPattern;
use super::rules::{
    evaluate, firings, forbidden_pattern, head_fact, initial_binding, join_positive_atoms, value_of,
};
use dedalus::program::{Condition, Destination, Expr, Fact, HeadTerm, Rule, Value, VariableId};
use dedalus::source::Span;
use semantics::eval::naive::{Addressee, Binding, group_key, of_relation};
use semantics::eval::scalar;
use std::collections::BTreeSet;

/// The reason why a rule does not derive a fact.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RuleFailure {
    /// A positive atom needs a fact that matches this pattern, but there is none.
    Missing(FactPattern),
    /// A negated atom forbids this fact, but it holds.
    Present(Fact),
    /// The condition at this position does not hold.
    Condition(Span),
    /// The rule derives this fact instead, or derives the fact for another node.
    Other(Fact),
}

/// The locations of a body and its head. Both are `None` if atoms have their location as first
/// argument.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RuleLocations {
    /// The location of the body.
    pub body: Option<Value>,
    /// The location at which the head should hold. It need not be a node.
    pub head: Option<Value>,
}

/// Explains why a rule does not derive a fact that matches `wanted`, with at most `limit` failures.
///
/// If the positive atoms can be matched, each match contributes the first later literal that fails.
/// Otherwise, the failures are the missing facts. The result is empty if the head of the rule can
/// never match.
pub fn failures(
    rule: &Rule,
    locations: RuleLocations,
    wanted: &FactPattern,
    facts: &BTreeSet<Fact>,
    limit: usize,
) -> Vec<RuleFailure> {
    let Some(binding) = unify_head(rule, locations, wanted) else { return Vec::new() };
    let failures: BTreeSet<RuleFailure> = match join_positive_atoms(rule, facts, binding) {
        Ok(matches) => matches
            .into_iter()
            .filter_map(|matched| first_failure(rule, locations, wanted, facts, matched.binding))
            .collect(),
        Err(missing) => missing.into_iter().map(RuleFailure::Missing).collect(),
    };
    failures.into_iter().take(limit).collect()
}

/// Binds the variables that the locations and the wanted fact determine. Returns `None` on a
/// conflict.
fn unify_head(rule: &Rule, locations: RuleLocations, wanted: &FactPattern) -> Option<Binding> {
    let mut binding = initial_binding(rule, locations.body)?;
    if let Some(destination) = locations.head {
        let can_reach = match &rule.head.destination {
            Destination::Here => locations.body == Some(destination),
            Destination::At(expr) => unify(rule, expr, destination, &mut binding),
            Destination::Everywhere => true,
        };
        if !can_reach {
            return None;
        }
    }

    for (term, &value) in rule.head.terms.iter().zip(&wanted.values) {
        let (HeadTerm::Expr(expr), Some(value)) = (term, value) else { continue };
        if !unify(rule, expr, value, &mut binding) {
            return None;
        }
    }
    Some(binding)
}

/// Returns whether an expression of the head can have a value, and binds it if it is a variable.
fn unify(rule: &Rule, expr: &Expr, value: Value, binding: &mut Binding) -> bool {
    match expr {
        Expr::Constant(constant) => *constant == value,
        Expr::Variable(variable) if !is_assigned(rule, *variable) => {
            let bound_value = binding[*variable].get_or_insert(value);
            *bound_value == value
        }
        // A computed value is compared later, once the body has been evaluated.
        _ => true,
    }
}

/// Returns whether a condition such as `Y = X + 1` gives the variable its value.
fn is_assigned(rule: &Rule, target: VariableId) -> bool {
    rule.conditions.iter().any(|condition| match condition {
        Condition::Bind { variable, .. } => *variable == target,
        _ => false,
    })
}

/// Returns the reason why a binding of the positive atoms does not derive the wanted fact.
fn first_failure(
    rule: &Rule,
    locations: RuleLocations,
    wanted: &FactPattern,
    facts: &BTreeSet<Fact>,
    mut binding: Binding,
) -> Option<RuleFailure> {
    for condition in &rule.conditions {
        if let Err(span) = apply_condition(condition, &mut binding) {
            return Some(RuleFailure::Condition(span));
        }
    }
    for atom in &rule.negative {
        let forbidden = forbidden_pattern(atom, &binding)?;
        if let Some(fact) = of_relation(facts, atom.relation).find(|fact| forbidden.matches(fact)) {
            return Some(RuleFailure::Present(fact.clone()));
        }
    }

    // The body holds, so only the head can be wrong.
    if rule.head.is_aggregated() {
        let mut heads =
            firings(rule, locations.body, facts, facts).into_iter().map(|firing| firing.head);
        let head = heads.find(|head| is_in_group(rule, head, wanted) && !wanted.matches(head))?;
        return Some(RuleFailure::Other(head));
    }

    let (addressee, values) = group_key(rule, &binding).ok()?;
    let head = head_fact(rule, values);
    let goes_elsewhere = match (addressee, locations.head) {
        (Addressee::At(actual), Some(expected)) => actual != expected,
        _ => false,
    };
    if goes_elsewhere || !wanted.matches(&head) { Some(RuleFailure::Other(head)) } else { None }
}

/// Evaluates a condition and binds its variables. If it is false or has a runtime error, returns
/// its position.
fn apply_condition(condition: &Condition, binding: &mut Binding) -> Result<(), Span> {
    match condition {
        Condition::Compare { comparator, left, right, checked, span } => {
            let left = evaluate(left, binding);
            let right = evaluate(right, binding);
            let (left, right) = left.zip(right).ok_or(*span)?;
            let holds = scalar::compare(*comparator, left, right, *checked) == Ok(true);
            if holds { Ok(()) } else { Err(*span) }
        }
        Condition::Bind { variable, value, span } => {
            let value = evaluate(value, binding).ok_or(*span)?;
            binding[*variable] = Some(value);
            Ok(())
        }
        Condition::Member { pattern, value, each, span } => {
            let value = evaluate(value, binding).ok_or(*span)?;
            let candidates = scalar::candidates(value, *each).map_err(|_| *span)?;

            // If several candidates match, the explanation only follows the first.
            for candidate in candidates {
                let mut assignments = Vec::new();
                let lookup = |variable| value_of(variable, binding);
                if scalar::matches(pattern, candidate, &lookup, &mut assignments) == Ok(true) {
                    for (variable, value) in assignments {
                        binding[variable] = Some(value);
                    }
                    return Ok(());
                }
            }
            Err(*span)
        }
    }
}

/// Returns whether a fact agrees with `wanted` in the columns by which an aggregating rule groups.
fn is_in_group(rule: &Rule, head: &Fact, wanted: &FactPattern) -> bool {
    itertools::izip!(&rule.head.terms, &head.values, &wanted.values).all(|(term, value, wanted)| {
        matches!(term, HeadTerm::Aggregate(_)) || wanted.is_none_or(|wanted| wanted == *value)
    })
}
