//! Evaluates single rules like the reference evaluator, [`semantics::eval::naive`], but records
//! which facts each derivation uses.
//!
//! A `location` is where the body is evaluated. It is `None` if atoms have their location as first
//! argument.
//!
//! An atom's *pattern* describes the facts that it matches under a binding, such as `vote(_, 1)`.

use super::FactPattern;
pub use super::failures::failures;
use dedalus::program::binding::{VariableUses, value_of};
use dedalus::program::{Atom, Expr, Fact, NegatedAtom, NegatedTerm, Rule, Term, Value};
pub use semantics::eval::naive::Addressee;
use semantics::eval::naive::{
    Binding, GroupMembers, add_member, group_key, is_forbidden, match_atom, matches_term,
    of_relation, row_of_group, satisfying,
};
use semantics::eval::scalar;
use semantics::facts::SortedFacts;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// A derivation of a fact by one rule.
#[derive(Debug, Clone)]
pub struct Firing {
    /// The derived fact.
    pub head: Fact,
    /// The node at which the fact holds, or to which it is sent.
    pub addressee: Addressee,
    /// The facts that match the positive atoms. For an aggregate, these are the facts of all
    /// members of the group.
    pub holding: BTreeSet<Fact>,
    /// The facts that must not hold, according to the negated atoms.
    pub absent: BTreeSet<FactPattern>,
}

/// Returns everything that a rule derives at a location. Positive atoms match the facts
/// `for_positive`, and negated atoms are checked against the facts `for_negated`. Of derivations
/// that differ only in values which the rest of the rule ignores, this returns the first.
///
/// Bindings that fail with a runtime error derive nothing, because a run with such an error has no
/// outcome.
pub fn firings(
    rule: &Rule,
    location: Option<Value>,
    for_positive: &impl SortedFacts,
    for_negated: &impl SortedFacts,
) -> Vec<Firing> {
    let matches = match_body(rule, location, for_positive, for_negated);
    if rule.head.is_aggregated() {
        return aggregate_firings(rule, matches);
    }

    let mut firings = Vec::new();
    for BodyMatch { binding, positive } in matches {
        let Ok((addressee, values)) = group_key(rule, &binding) else { continue };
        firings.push(Firing {
            head: head_fact(rule, values),
            addressee,
            holding: positive,
            absent: rule
                .negative
                .iter()
                .filter_map(|atom| forbidden_pattern(atom, &binding))
                .collect(),
        });
    }
    firings
}

/// The matches that an aggregate combines into one fact, with all their premises.
#[derive(Default)]
struct Group {
    members: GroupMembers,
    holding: BTreeSet<Fact>,
    absent: BTreeSet<FactPattern>,
}

/// Returns one firing for each group of an aggregating rule.
fn aggregate_firings(rule: &Rule, matches: Vec<BodyMatch>) -> Vec<Firing> {
    let mut groups: BTreeMap<(Addressee, Vec<Value>), Group> = BTreeMap::new();
    for BodyMatch { binding, positive } in matches {
        let Ok(key) = group_key(rule, &binding) else { continue };
        let group = groups.entry(key).or_default();
        add_member(rule, &binding, &mut group.members);
        group.holding.extend(positive);
        group
            .absent
            .extend(rule.negative.iter().filter_map(|atom| forbidden_pattern(atom, &binding)));
    }

    let mut firings = Vec::new();
    for ((addressee, key_columns), Group { members, holding, absent }) in groups {
        if let Ok(values) = row_of_group(rule, &key_columns, &members) {
            firings.push(Firing { head: head_fact(rule, values), addressee, holding, absent });
        }
    }
    firings
}

pub(super) fn head_fact(rule: &Rule, values: Vec<Value>) -> Fact {
    Fact { relation: rule.head.relation, values: values.into() }
}

/// A binding of variables, with the facts that have matched the positive atoms so far.
pub(super) struct BodyMatch {
    pub binding: Binding,
    positive: BTreeSet<Fact>,
}

/// Returns the matches with which the whole body holds. The parameters are those of [`firings`].
fn match_body(
    rule: &Rule,
    location: Option<Value>,
    for_positive: &impl SortedFacts,
    for_negated: &impl SortedFacts,
) -> Vec<BodyMatch> {
    let Some(binding) = initial_binding(rule, location) else { return Vec::new() };
    let Ok(joined) = join_positive_atoms(rule, for_positive, binding) else { return Vec::new() };

    let mut matches = Vec::new();
    for BodyMatch { binding, positive } in joined {
        // The conditions can bind further variables, and in more than one way.
        for binding in satisfying(rule, vec![binding], &mut |_| {}) {
            if is_forbidden(rule, for_negated, &binding) == Ok(false) {
                matches.push(BodyMatch { binding, positive: positive.clone() });
            }
        }
    }
    matches
}

/// Binds the location of the body. Returns `None` if the rule is written for another location.
fn initial_binding(rule: &Rule, location: Option<Value>) -> Option<Binding> {
    let mut binding = vec![None; rule.variables.len()];
    let (Some(term), Some(location)) = (rule.location, location) else { return Some(binding) };
    if matches_term(term, location, &mut binding) { Some(binding) } else { None }
}

/// Extends a binding by matching the positive atoms with facts, from left to right. Each variable
/// is forgotten after its last use, and matches that are then equal become one ([`VariableUses`]).
///
/// # Errors
/// If the join becomes empty at some atom, returns the facts that were missing: that atom's pattern
/// for each match of the atoms before it.
pub(super) fn join_positive_atoms(
    rule: &Rule,
    facts: &impl SortedFacts,
    binding: Binding,
) -> Result<Vec<BodyMatch>, BTreeSet<FactPattern>> {
    let uses = VariableUses::of(rule);
    // An aggregate rests on the facts of all matches, whereas any other head needs just one match.
    let needs_all_facts = rule.head.is_aggregated();
    let mut matches = vec![BodyMatch { binding, positive: BTreeSet::new() }];
    for (position, atom) in rule.positive.iter().enumerate() {
        let mut extended: Vec<BodyMatch> = Vec::new();
        let mut index_of = BTreeMap::new();
        for partial in &matches {
            for fact in of_relation(facts, atom.relation) {
                let Some(mut binding) = match_atom(atom, fact, &partial.binding) else { continue };
                uses.forget_unneeded(position, &mut binding);
                let positive = partial.positive.iter().chain([fact]).cloned();
                match index_of.entry(binding.clone()) {
                    Entry::Vacant(entry) => {
                        entry.insert(extended.len());
                        extended.push(BodyMatch { binding, positive: positive.collect() });
                    }
                    Entry::Occupied(entry) if needs_all_facts => {
                        extended[*entry.get()].positive.extend(positive);
                    }
                    Entry::Occupied(_) => {}
                }
            }
        }

        if extended.is_empty() {
            let missing = matches.iter().map(|partial| required_pattern(atom, &partial.binding));
            return Err(missing.collect());
        }
        matches = extended;
    }
    Ok(matches)
}

/// Returns the pattern of facts that a positive atom accepts under a partial binding.
pub(crate) fn required_pattern(atom: &Atom, binding: &Binding) -> FactPattern {
    let values: Vec<Option<Value>> = atom.terms.iter().map(|term| term.value(binding)).collect();

    let free_variable = |column: usize| match atom.terms[column] {
        Term::Variable(variable) if values[column].is_none() => Some(variable.0),
        _ => None,
    };
    FactPattern {
        relation: atom.relation,
        equal: equal_columns(values.len(), &free_variable),
        values,
    }
}

/// Returns the pattern of facts that a negated atom forbids, or `None` after a runtime error.
/// Existential variables match any value.
pub(crate) fn forbidden_pattern(atom: &NegatedAtom, binding: &Binding) -> Option<FactPattern> {
    let pattern = negated_pattern(atom, binding);
    let mut columns = atom.terms.iter().zip(&pattern.values);
    let has_failed = columns.any(|column| matches!(column, (NegatedTerm::Expr(_), None)));
    if has_failed { None } else { Some(pattern) }
}

/// Returns a negated atom under a partial binding. An expression without a value matches any.
pub(crate) fn negated_pattern(atom: &NegatedAtom, binding: &Binding) -> FactPattern {
    let values = Vec::from_iter(atom.terms.iter().map(|term| evaluate(term.expr()?, binding)));

    let free_variable = |column: usize| match atom.terms[column] {
        NegatedTerm::Existential(variable) => Some(variable),
        NegatedTerm::Expr(_) => None,
    };
    FactPattern {
        relation: atom.relation,
        equal: equal_columns(values.len(), &free_variable),
        values,
    }
}

/// Pairs the first column of each free variable with each of its later columns. For
/// `p(X, Y, X, X)`, the result is `[(0, 2), (0, 3)]`.
fn equal_columns(
    arity: usize,
    free_variable: &dyn Fn(usize) -> Option<u32>,
) -> Vec<(usize, usize)> {
    let mut pairs = Vec::new();
    for column in 1..arity {
        let Some(variable) = free_variable(column) else { continue };
        if let Some(first) = (0..column).find(|&earlier| free_variable(earlier) == Some(variable)) {
            pairs.push((first, column));
        }
    }
    pairs
}

/// Returns the value of an expression, or `None` if a variable is unbound or the evaluation fails.
pub(crate) fn evaluate(expr: &Expr, binding: &Binding) -> Option<Value> {
    if expr.variables().any(|variable| binding[variable].is_none()) {
        return None;
    }
    scalar::evaluate(expr, &|variable| value_of(binding, variable)).ok()
}
