//! Tells from the rules of a model when a relation has its facts, relative to the replies of a
//! node.

use super::script::is_input;
use dedalus::program::{Program, RelationId, Rule, RuleKind, When};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// Returns whether a rule cannot fire in an idle step.
pub fn needs_event(program: &Program, rule: &Rule) -> bool {
    rule.positive.iter().any(|atom| program.is_event(atom.relation))
}

pub fn rules_of(program: &Program, relation: RelationId) -> impl Iterator<Item = &Rule> {
    program.rules.iter().filter(move |rule| rule.head.relation == relation)
}

/// Returns whether a relation depends on state that can change in a step without events.
pub fn changes_within_handlers(program: &Program, relation: RelationId) -> bool {
    let is_steady = |rule: &&Rule| {
        let is_event = |relation| program.is_event(relation);

        let only_persists = rule.repeated_atom().is_some()
            && rule.positive.len() == 1
            && rule.negative.iter().all(|atom| is_event(atom.relation));
        needs_event(program, rule) || only_persists
    };
    cone(program, relation, |_| false).into_iter().any(|stored| {
        let rules = Vec::from_iter(
            rules_of(program, stored).filter(|rule| rule.kind == RuleKind::Inductive),
        );
        let vanishes = !rules.is_empty() && rules.iter().all(|rule| rule.repeated_atom().is_none());
        vanishes || !rules.iter().all(is_steady)
    })
}

/// Returns whether facts of a relation arrive for one step only, while others are static or
/// deduced.
pub fn is_partly_event(program: &Program, relation: RelationId) -> bool {
    let has_rule = |kind| rules_of(program, relation).any(|rule| rule.kind == kind);
    let mut facts = program.facts.iter().filter(|given| given.fact.relation == relation);
    let has_input = facts.any(
        |given| matches!(given.when, When::Step(step) if is_input(program, &given.fact, step)),
    );
    let arrives = has_input || has_rule(RuleKind::Async);
    arrives && !has_rule(RuleKind::Inductive) && !program.is_event(relation)
}

/// Returns whether a relation that is no event gets facts from events, and does not store them.
pub fn follows_events(program: &Program, relation: RelationId) -> bool {
    let mut seen = BTreeSet::new();
    let mut stack = vec![relation];
    while let Some(read) = stack.pop() {
        if program.is_event(read) || is_partly_event(program, read) {
            return !program.is_event(relation);
        }
        let may_last = rules_of(program, read).any(|rule| rule.kind == RuleKind::Inductive);
        if !may_last && seen.insert(read) {
            stack.extend(
                rules_of(program, read).flat_map(|rule| &rule.positive).map(|atom| atom.relation),
            );
        }
    }
    false
}

/// Returns whether a relation has rules, and all of them are deductive.
pub fn is_view(program: &Program, relation: RelationId) -> bool {
    rules_of(program, relation).map(|rule| rule.kind).all_equal_value() == Ok(RuleKind::Deductive)
}

/// Returns a relation and all that its deductive and history rules read, up to the leaves.
pub fn cone(
    program: &Program,
    root: RelationId,
    is_leaf: impl Fn(RelationId) -> bool,
) -> BTreeSet<RelationId> {
    let mut cone = BTreeSet::new();
    let mut stack = vec![root];
    while let Some(relation) = stack.pop() {
        if cone.insert(relation) && !is_leaf(relation) {
            let local = rules_of(program, relation).filter(|rule| rule.kind == RuleKind::Deductive);
            let global = program.observers.iter().filter(|rule| rule.head.relation == relation);
            stack.extend(local.chain(global).flat_map(Rule::reads));
        }
    }
    cone
}

/// The report that has the facts of a relation during a step.
#[derive(PartialEq, Eq)]
pub enum Moment {
    Before,
    After,
}

/// Returns `None` if a step can change the relation both at once and with `@next`.
pub fn moment(program: &Program, relation: RelationId) -> Option<Moment> {
    if program.is_event(relation) {
        return Some(Moment::After);
    }
    let sources = cone(program, relation, |_| false);
    let rules = Vec::from_iter(sources.iter().flat_map(|&read| rules_of(program, read)));
    let is_given_later = program.facts.iter().any(|given| {
        matches!(given.when, When::Step(2..)) && sources.contains(&given.fact.relation)
    });
    let changes_at_once = is_given_later
        || sources.iter().any(|&read| program.is_event(read))
        || rules.iter().any(|rule| rule.kind == RuleKind::Async);
    if !changes_at_once {
        return Some(Moment::Before);
    }

    let is_kept = rules_of(program, relation).any(Rule::is_exact_persistence);
    let changes_later = rules.iter().any(|rule| {
        !rule.negative.is_empty()
            || (rule.kind == RuleKind::Inductive && !rule.is_exact_persistence())
    });
    (is_kept && !changes_later).then_some(Moment::After)
}
