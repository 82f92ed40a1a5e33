//! Tells from the rules of a model when a relation has its facts, relative to the replies of a
//! node.

use super::script::is_input;
use dedalus::graph::reachable;
use dedalus::program::{Program, RelationId, Rule, RuleKind, When};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// We follow this many views to see that a relation is kept, as in `leader()@next :- leads()`.
const MAX_VIEWS_IN_COPY: usize = 2;

/// Returns whether a rule cannot fire in an idle step.
pub(super) fn needs_event(program: &Program, rule: &Rule) -> bool {
    rule.positive.iter().any(|atom| program.is_event(atom.relation))
}

pub(super) fn rules_of(program: &Program, relation: RelationId) -> impl Iterator<Item = &Rule> {
    program.rules.iter().filter(move |rule| rule.head.relation == relation)
}

/// Returns whether the model changes a relation only in the first step of a handler, and not in a
/// recovery. Each of its values is then the one before or after some request.
pub(super) fn is_steady(program: &Program, relation: RelationId) -> bool {
    cone(program, relation, |_| false).into_iter().all(|read| {
        let rules =
            Vec::from_iter(rules_of(program, read).filter(|rule| rule.kind == RuleKind::Inductive));
        if rules.is_empty() {
            let is_given_once = program
                .facts
                .iter()
                .any(|given| given.fact.relation == read && given.when != When::Always);
            return program.is_event(read) || !is_given_once;
        }
        only_copy_when_idle(program, &rules, read, MAX_VIEWS_IN_COPY)
            && !rules.iter().flat_map(|rule| rule.reads()).any(|read| sees_restart(program, read))
    })
}

fn sees_restart(program: &Program, relation: RelationId) -> bool {
    let is_read = |restarted| cone(program, relation, |_| false).contains(&restarted);
    program.environment.restarted.is_some_and(is_read)
}

/// Whether in an idle step, some rules derive exactly the facts of `original`, by way of at most
/// `depth` views.
fn only_copy_when_idle(
    program: &Program,
    rules: &[&Rule],
    original: RelationId,
    depth: usize,
) -> bool {
    let is_copy = |rule: &&Rule| match copied_when_idle(program, rule) {
        Some(read) if read == original => true,
        Some(view) if depth > 0 && is_view(program, view) => {
            let rules = Vec::from_iter(rules_of(program, view));
            program.facts.iter().all(|given| given.fact.relation != view)
                && only_copy_when_idle(program, &rules, original, depth - 1)
        }
        _ => false,
    };
    let mut idle_rules = rules.iter().filter(|rule| !needs_event(program, rule)).peekable();
    idle_rules.peek().is_some() && idle_rules.all(is_copy)
}

/// Returns `q` for a rule like `p(X) :- q(X), notin event(X)`.
fn copied_when_idle(program: &Program, rule: &Rule) -> Option<RelationId> {
    let read = rule.positive.first()?.relation;

    // With `q` as its head and without the negated events, it would be the rule that keeps `q`.
    let mut persistence = Rule { kind: RuleKind::Inductive, ..rule.clone() };
    persistence.head.relation = read;
    persistence.negative.retain(|atom| !program.is_event(atom.relation));
    persistence.is_exact_persistence().then_some(read)
}

/// Returns whether facts of a relation arrive for one step only, while others are static or
/// deduced.
pub(super) fn is_partly_event(program: &Program, relation: RelationId) -> bool {
    let has_rule = |kind| rules_of(program, relation).any(|rule| rule.kind == kind);
    let mut facts = program.facts.iter().filter(|given| given.fact.relation == relation);
    let has_input = facts.any(
        |given| matches!(given.when, When::Step(step) if is_input(program, &given.fact, step)),
    );
    let arrives = has_input || has_rule(RuleKind::Async);
    arrives && !has_rule(RuleKind::Inductive) && !program.is_event(relation)
}

/// Returns whether a relation that is no event gets facts from events, and does not store them.
pub(super) fn follows_events(program: &Program, relation: RelationId) -> bool {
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
pub(super) fn is_view(program: &Program, relation: RelationId) -> bool {
    rules_of(program, relation).map(|rule| rule.kind).all_equal_value() == Ok(RuleKind::Deductive)
}

/// Returns whether the user has written a deductive rule for a relation of nodes. That of an input
/// does not count, because it only copies what we pass in.
pub(super) fn is_computed(program: &Program, relation: RelationId) -> bool {
    let copies_input = |rule: &Rule| rule.reads().any(|read| program.input_rule(read).is_some());
    let computes = |rule: &Rule| rule.kind == RuleKind::Deductive && !copies_input(rule);
    !program.is_helper(relation)
        && !program.is_hidden(relation)
        && rules_of(program, relation).any(computes)
}

/// Returns whether a relation reads an event, or its absence, other than through stored facts.
fn reacts_to_events(program: &Program, relation: RelationId) -> bool {
    let is_stored = |read| rules_of(program, read).any(|rule| rule.kind == RuleKind::Inductive);
    let mut sources = cone(program, relation, is_stored).into_iter();
    sources.any(|read| program.is_event(read) || is_partly_event(program, read))
}

/// Returns whether a relation is a *decision* of a handler: a view that reacts to an event, and on
/// which something depends that the node stores, sends or outputs, or that history records. Any
/// other such view only serves a property, and so is part of the specification.
pub(super) fn is_decision(program: &Program, relation: RelationId) -> bool {
    if !is_computed(program, relation) || !reacts_to_events(program, relation) {
        return false;
    }

    let effects = program.visible_rules().filter(|rule| rule.kind != RuleKind::Deductive);
    let mut causes =
        BTreeSet::from_iter(effects.chain(program.history_rules()).flat_map(Rule::reads));
    if program.outputs_declared {
        causes.extend(&program.outputs);
    }
    causes.into_iter().any(|cause| cone(program, cause, |_| false).contains(&relation))
}

/// Returns a relation and all that its deductive and history rules read, up to the leaves.
pub(super) fn cone(
    program: &Program,
    root: RelationId,
    is_leaf: impl Fn(RelationId) -> bool,
) -> BTreeSet<RelationId> {
    reachable([root], |relation| {
        if is_leaf(relation) {
            return Vec::new();
        }
        let local = rules_of(program, relation).filter(|rule| rule.kind == RuleKind::Deductive);
        let global = program.observers.iter().filter(|rule| rule.head.relation == relation);
        local.chain(global).flat_map(Rule::reads).collect()
    })
}

/// The report that has the facts of a relation during a step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Moment {
    Before,
    After,
}

/// Returns `None` if a step can change some state both at once and with `@next`.
pub(super) fn moment(program: &Program, relation: RelationId) -> Option<Moment> {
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
            || rule.head.is_aggregated()
            || (rule.kind == RuleKind::Inductive && !rule.is_exact_persistence())
    });
    (is_kept && !changes_later).then_some(Moment::After)
}
