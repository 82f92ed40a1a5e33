//! Finds the relations by which users know the predicates of a translation.

use super::rules::{ClausalProgram, PredicateId, predicate_of};
use dedalus::program::{HelperKind, Program, RelationId};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// Returns the relation by which users know a predicate. For the helper through which a `may` or
/// `must` rule offers an input, that is the input's relation. For the values that are merged into a
/// lattice relation, it is that relation.
pub(crate) fn user_relation(
    program: &Program,
    rules: &ClausalProgram,
    predicate: PredicateId,
) -> Option<RelationId> {
    let mut inputs = program.environment.inputs.iter();
    if let Some(input) = inputs.find(|input| predicate_of(input.offer) == predicate) {
        return Some(input.relation);
    }
    match rules.predicates.iter().find(|aggregate| aggregate.members() == Some(predicate)) {
        Some(aggregate) => aggregate.relation,
        None => rules[predicate].relation,
    }
}

/// If a predicate is the view through which lemmas read what `once` remembers, returns its message.
pub(crate) fn remembered_message(program: &Program, predicate: PredicateId) -> Option<RelationId> {
    let view = RelationId(predicate.0);
    let is_memory = predicate.index() < program.relations.len()
        && program.helper_kind(view) == Some(HelperKind::OnceMemory);
    is_memory.then(|| program.source_relation(view))
}

/// If a predicate stores what the only `once` rule of a message has sent, returns that message.
pub(crate) fn stored_message(
    program: &Program,
    rules: &ClausalProgram,
    predicate: PredicateId,
) -> Option<RelationId> {
    let memories = program.relation_ids().filter(|&id| {
        program.helper_kind(id) == Some(HelperKind::Once) && rules.has_state(predicate_of(id))
    });
    let memory = memories.clone().find(|&id| predicate_of(id) == predicate)?;
    let message = program.source_relation(memory);
    let alike = memories.filter(|&id| program.source_relation(id) == message);
    (alike.count() == 1).then_some(message)
}

/// Lists the relations behind some predicates for the user, without generated ones.
pub(crate) fn relation_names(
    program: &Program,
    rules: &ClausalProgram,
    predicates: impl IntoIterator<Item = PredicateId>,
) -> String {
    let relations: BTreeSet<_> = predicates
        .into_iter()
        .filter_map(|predicate| {
            user_relation(program, rules, predicate)
                .or_else(|| aggregating_relation(rules, predicate))
        })
        .collect();
    if relations.is_empty() {
        return "the state".to_string();
    }
    relations.into_iter().map(|id| program.quote_relation(id)).join(", ")
}

/// If a helper has the members of an aggregate, returns the relation of the rule with that
/// aggregate.
fn aggregating_relation(rules: &ClausalProgram, members: PredicateId) -> Option<RelationId> {
    let reads_result = |read: PredicateId| rules[read].members() == Some(members);
    let clause = rules.clauses.iter().find(|clause| clause.body_predicates().any(reads_result))?;
    rules[clause.head.predicate].relation
}
