//! Why-not provenance: finds the literals at which a rule fails to derive a wanted fact.
//!
//! The wanted fact is unified with the head, and then the body is evaluated in this order: positive
//! atoms, conditions, negated atoms. For example, `ok(X) :- request(X), !banned(X);` fails to
//! derive `ok(1)` because `request(1)` is missing, or else because `banned(1)` is present.

use super::FactPattern;
use super::rules::{firings, forbidden_pattern, head_fact, join_positive_atoms};
use dedalus::program::binding::apply_condition;
use dedalus::program::{Expr, Fact, HeadTerm, Rule, Value};
use dedalus::source::Span;
use semantics::eval::naive::{Binding, group_key, of_relation};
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
    /// The rule derives this fact instead.
    Other(Fact),
}

/// Explains why a rule does not derive a fact that matches `wanted`, with at most `limit` failures.
/// Its atoms must have their location as first argument, as in synchronous rounds.
///
/// If the positive atoms can be matched, each match contributes the first later literal that fails.
/// Otherwise, the failures are the missing facts. The result is empty if the head of the rule can
/// never match.
pub fn failures(
    rule: &Rule,
    wanted: &FactPattern,
    facts: &BTreeSet<Fact>,
    limit: usize,
) -> Vec<RuleFailure> {
    let Some(binding) = unify_head(rule, wanted) else { return Vec::new() };
    let failures: BTreeSet<RuleFailure> = match join_positive_atoms(rule, facts, binding) {
        Ok(matches) => matches
            .into_iter()
            .filter_map(|matched| first_failure(rule, wanted, facts, matched.binding))
            .collect(),
        Err(missing) => missing.into_iter().map(RuleFailure::Missing).collect(),
    };
    failures.into_iter().take(limit).collect()
}

/// Binds the variables that the wanted fact determines. Returns `None` on a conflict.
fn unify_head(rule: &Rule, wanted: &FactPattern) -> Option<Binding> {
    let mut binding = vec![None; rule.variables.len()];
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
        Expr::Variable(variable) if !rule.assigns(*variable) => {
            let bound_value = binding[*variable].get_or_insert(value);
            *bound_value == value
        }
        // A computed value is compared later, once the body has been evaluated.
        _ => true,
    }
}

/// Returns the reason why a binding of the positive atoms does not derive the wanted fact.
fn first_failure(
    rule: &Rule,
    wanted: &FactPattern,
    facts: &BTreeSet<Fact>,
    mut binding: Binding,
) -> Option<RuleFailure> {
    for condition in &rule.conditions {
        // If a pattern has several matches, the explanation only follows the first.
        match apply_condition(condition, vec![binding], &mut |_| {}).into_iter().next() {
            Some(extended) => binding = extended,
            None => return Some(RuleFailure::Condition(condition.span())),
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
        let mut heads = firings(rule, None, facts, facts).into_iter().map(|firing| firing.head);
        let head = heads.find(|head| is_in_group(rule, head, wanted) && !wanted.matches(head))?;
        return Some(RuleFailure::Other(head));
    }

    let (_, values) = group_key(rule, &binding).ok()?;
    let head = head_fact(rule, values);
    if wanted.matches(&head) { None } else { Some(RuleFailure::Other(head)) }
}

/// Returns whether a fact agrees with `wanted` in the columns by which an aggregating rule groups.
fn is_in_group(rule: &Rule, head: &Fact, wanted: &FactPattern) -> bool {
    itertools::izip!(&rule.head.terms, &head.values, &wanted.values).all(|(term, value, wanted)| {
        matches!(term, HeadTerm::Aggregate(_)) || wanted.is_none_or(|wanted| wanted == *value)
    })
}
