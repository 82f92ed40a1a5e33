//! Finds a literal that keeps the rule of a property from firing, whatever the rest of it says.
//!
//! The body of `split() :- decided(#a, commit), decided(#b, abrot)` is meant to be false, but each
//! of its atoms should be true in some run. Here, a typo makes `never split` hold trivially.

use super::FalseLiteral;
use super::rules::{contributing_rules, isolate_atom};
use dedalus::program::{
    Comparator, Condition, Expr, Property, RelationId, Rule, Term, Value, VariableId, scalar,
};
use itertools::iproduct;
use std::collections::{BTreeMap, BTreeSet};
use verify::probe::{BodyTruth, Prober, VariableValues};

/// A comparison with more combinations of values is not examined.
const MAX_COMBINATIONS: usize = 1 << 12;

/// Returns the first atom of a rule that matches no fact of any run. If there is none, returns the
/// first comparison that is false for all values that its columns take in any runs.
///
/// A literal is not reported if it is true in one of the `variants` of the instance, such as one
/// that allows a restart. Neither is an atom that depends on `dead_heads`, the relations with dead
/// rules, which are the better explanation.
pub(super) fn find<'p>(
    property: &'p Property,
    rule: &'p Rule,
    prober: &Prober<'_>,
    variants: &[Prober<'_>],
    dead_heads: &BTreeSet<RelationId>,
) -> Option<FalseLiteral<'p>> {
    let program = prober.program;
    let atom_probes: Vec<Rule> =
        rule.positive.iter().map(|atom| isolate_atom(program, rule, atom)).collect();
    let truths = prober.probe(&atom_probes);

    if let Some(index) = truths.iter().position(|&truth| truth == BodyTruth::Never) {
        let atom = &rule.positive[index];
        let depends_on_dead_rule = contributing_rules(program, program.original(atom.relation))
            .iter()
            .any(|rule| dead_heads.contains(&rule.head.relation));
        let probe = std::slice::from_ref(&atom_probes[index]);
        let is_true_in =
            |variant: &Prober<'_>| matches!(variant.probe(probe)[0], BodyTruth::Sometimes(_));
        if depends_on_dead_rule || variants.iter().any(is_true_in) {
            return None;
        }
        return Some(FalseLiteral { property, rule, literal: atom.span, values: None });
    }

    for condition in &rule.conditions {
        let Condition::Compare { left, right, span, .. } = condition else { continue };
        let variables = left.variables().chain(right.variables()).collect();
        let Some(columns) = binding_atoms(&atom_probes, variables) else { continue };

        let may_satisfy = |values: &VariableValues| may_hold(condition, values);
        let Some(values) = prober.values(&columns, may_satisfy) else { continue };
        let may_hold_in = |variant: &Prober<'_>| {
            variant.values(&columns, may_satisfy).as_ref().is_some_and(may_satisfy)
        };
        if !may_satisfy(&values)
            && !is_reached_bound(condition, &values)
            && !variants.iter().any(may_hold_in)
        {
            return Some(FalseLiteral { property, rule, literal: *span, values: Some(values) });
        }
    }
    None
}

/// Pairs each variable with the probes of all atoms that bind it. Returns `None` if some variable
/// is in no atom, for example because an equation binds it.
fn binding_atoms(
    atom_probes: &[Rule],
    variables: BTreeSet<VariableId>,
) -> Option<Vec<(Rule, VariableId)>> {
    let mut pairs = Vec::new();
    for variable in variables {
        let term = Term::Variable(variable);
        let binding: Vec<&Rule> = atom_probes
            .iter()
            .filter(|probe| probe.location == Some(term) || probe.positive[0].terms.contains(&term))
            .collect();
        if binding.is_empty() {
            return None;
        }
        pairs.extend(binding.into_iter().map(|probe| (probe.clone(), variable)));
    }
    Some(pairs)
}

/// Returns whether a comparison such as `Attempts > Max` is a bound that a changing value reaches.
/// That it is never exceeded is then the point of the property, and no mistake.
fn is_reached_bound(comparison: &Condition, values: &VariableValues) -> bool {
    let mut equality = comparison.clone();
    let Condition::Compare {
        comparator, left: Expr::Variable(_), right: Expr::Variable(_), ..
    } = &mut equality
    else {
        return false;
    };
    let is_strict = matches!(comparator, Comparator::Lt | Comparator::Gt);
    *comparator = Comparator::Eq;

    let has_two_variables = values.len() == 2;
    let changes = values.values().any(|domain| domain.len() > 1);
    is_strict && has_two_variables && changes && may_hold(&equality, values)
}

/// Returns `false` only if a comparison is false for each combination of these values.
fn may_hold(comparison: &Condition, values: &VariableValues) -> bool {
    let Condition::Compare { comparator, left, right, checked, .. } = comparison else {
        return true;
    };

    let mut bindings: Vec<BTreeMap<VariableId, Value>> = vec![BTreeMap::new()];
    for (&variable, domain) in values {
        if bindings.len() * domain.len() > MAX_COMBINATIONS {
            return true;
        }
        let mut extended = Vec::new();
        for (mut binding, &value) in iproduct!(bindings, domain) {
            binding.insert(variable, value);
            extended.push(binding);
        }
        bindings = extended;
    }

    let evaluate = |binding: &BTreeMap<VariableId, Value>| {
        let left = scalar::evaluate(left, &|variable| binding[&variable]);
        let right = scalar::evaluate(right, &|variable| binding[&variable]);
        scalar::compare(*comparator, left?, right?, *checked)
    };
    bindings.iter().any(|binding| evaluate(binding) != Ok(false))
}
