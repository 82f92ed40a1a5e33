//! The goals that no run has put to the test, because a relation was empty in every reply.
//!
//! `never lost(X) :- acked(X), notin stored(X);` says nothing about code that never acknowledges.
//! But `never failed(E) :- error(E);` is meant to find no row, because its body is the bad event
//! itself. The same goes for `finally never busy;`, since a handler may finish its work before it
//! replies.

use crate::contract::Contract;
use dedalus::program::{Property, PropertyKind, RelationId, Rule};
use questions::check::coverage::is_allowed;
use std::collections::BTreeSet;
use verify::Goal;
use verify::read::AnalyzedProgram;

/// A goal that no run could have violated.
#[derive(Debug)]
pub(crate) struct UntestedGoal {
    /// The goal, as it is declared.
    pub name: String,
    /// The reported relations without rows on which it depends.
    pub empty: Vec<RelationId>,
}

/// Returns the first such goal that its author has not allowed, given the relations of which some
/// reply has had a row.
pub(crate) fn untested_goal(
    model: &AnalyzedProgram,
    contract: &Contract,
    filled: &BTreeSet<RelationId>,
) -> Option<UntestedGoal> {
    let AnalyzedProgram { sources, program, .. } = model;
    let is_meant = |property: &Property| {
        let index = program.properties.iter().position(|declared| declared == property);
        index.is_some_and(|index| is_allowed(sources, program, Goal::Property(index)))
    };

    let unfilled = &contract.reported - filled;
    let empty = always_empty(contract, &unfilled);
    let untested = |name, relations: BTreeSet<RelationId>| {
        let empty = Vec::from_iter(&relations & &unfilled);
        (!empty.is_empty()).then_some(UntestedGoal { name, empty })
    };

    let bad_events = bad_events(contract, &unfilled, &empty);
    let is_untested = |property: &&Property| {
        matches!(property.kind, PropertyKind::Never | PropertyKind::FinallyNever)
            && empty.contains(&property.relation)
            && !bad_events.contains(&property.relation)
            && !program.is_implicit_key(property)
            && program.stated_outcome(property.relation).is_none()
            && !is_meant(property)
    };
    let mut properties = contract.properties.iter().filter(is_untested);
    let property =
        properties.find_map(|it| untested(program.show_property(it), contract.cone(it.relation)));
    if property.is_some() || is_allowed(sources, program, Goal::Outcome) {
        return property;
    }

    // A stated outcome says whether an output is meant to be empty.
    let is_untested = |&output: &RelationId| {
        empty.contains(&output) && program.outcome_property(output).is_none()
    };
    let &output = contract.outputs.first().filter(|_| contract.outputs.iter().all(is_untested))?;
    untested(format!("output {}", program.source_name(output)), contract.cone(output))
}

/// Returns the `unfilled` relations, and the defined ones of which no rule can fire without them.
/// We assume that any other relation has facts, and that negations and comparisons hold.
fn always_empty(contract: &Contract, unfilled: &BTreeSet<RelationId>) -> BTreeSet<RelationId> {
    let rules = &contract.goal_rules;
    let mut empty = unfilled.clone();
    empty.extend(rules.rules_and_observers().map(|rule| rule.head.relation));
    for given in &rules.facts {
        empty.remove(&given.fact.relation);
    }

    while let Some(rule) = rules.rules_and_observers().find(|rule| {
        empty.contains(&rule.head.relation)
            && rule.positive.iter().all(|atom| !empty.contains(&atom.relation))
    }) {
        empty.remove(&rule.head.relation);
    }
    empty
}

/// Returns the `empty` relations that just say that something has happened. These are the
/// `unfilled` ones, and those with a rule that only selects from one, or narrows down an event.
fn bad_events(
    contract: &Contract,
    unfilled: &BTreeSet<RelationId>,
    empty: &BTreeSet<RelationId>,
) -> BTreeSet<RelationId> {
    let passes_on = |rule: &Rule, found: &BTreeSet<RelationId>| {
        let missing =
            Vec::from_iter(rule.positive.iter().filter(|it| empty.contains(&it.relation)));
        let [atom] = missing[..] else { return false };
        found.contains(&atom.relation)
            && rule.negative.is_empty()
            && (rule.positive.len() == 1 || contract.program.is_event(atom.relation))
    };

    let mut found = unfilled.clone();
    while let Some(rule) = (contract.goal_rules.rules_and_observers())
        .find(|rule| !found.contains(&rule.head.relation) && passes_on(rule, &found))
    {
        found.insert(rule.head.relation);
    }
    found
}
