//! Finds the events that could be persisted without breaking the rules that handle them.
//!
//! The papers remove a race by persisting a message, after which its handlers run in every step.
//! That is harmless for `seen(X) :- post(X);`, but a deposit that is kept would be paid in forever.
//! So we advise persisting a relation only if all its handlers are evidently idempotent. This
//! affects advice, and never a verdict.

use crate::dependency::Dependencies;
use crate::persistence::guarded;
use dedalus::program::{Program, RelationId, Rule, RuleKind};

/// Returns for each relation whether it is safe to advise persisting it. That is never so for
/// timers, inputs from `may` or `must`, tables and generated relations. Indexed by [`RelationId`].
pub fn can_be_kept(program: &Program, dependencies: &Dependencies) -> Vec<bool> {
    let is_kept = guarded(program);
    let updates = program.rules.iter().filter(|rule| updates_state(rule));
    let is_stateful = dependencies.depending_on(updates.map(|rule| rule.head.relation));

    let mut worklist = program.environment.timers.clone();
    for rule in &program.rules {
        let head = rule.head.relation;
        let is_counter = rule.can_err && rule.reads().any(|read| dependencies.on_cycle(read, head));
        let overwrites = updates_state(rule) && !is_kept[head];
        if is_counter || overwrites || !program.is_message(head) {
            worklist.extend(rule.reads());
        } else {
            worklist.extend(read_beside_state(program, rule, &is_stateful));
        }
    }
    // A property can tell in which steps an event holds.
    worklist.extend(program.observers.iter().flat_map(Rule::reads));

    // If an event must not repeat, neither must its causes.
    let mut can_be_kept = vec![true; program.relations.len()];
    while let Some(relation) = worklist.pop() {
        if can_be_kept[relation] && !is_kept[relation] {
            can_be_kept[relation] = false;
            worklist.extend(dependencies.edges_into(relation).map(|(read, _)| read));
        }
    }

    let inputs = program.environment.inputs.iter().map(|rule| &rule.relation);
    let tables = program.columns.keys().filter(|&&relation| program.is_table(relation));
    let restarted = &program.environment.restarted;
    for relation in inputs.chain(tables).chain(restarted).copied().chain(program.helpers()) {
        can_be_kept[relation] = false;
    }
    can_be_kept
}

fn updates_state(rule: &Rule) -> bool {
    rule.kind == RuleKind::Inductive && !rule.is_exact_persistence()
}

/// Returns the relations that a rule reads together with mutable state or with the absence of a
/// derived fact. For these, it matters in which step the rule runs.
fn read_beside_state(program: &Program, rule: &Rule, is_stateful: &[bool]) -> Vec<RelationId> {
    let positive = rule.positive.iter().map(|atom| atom.relation);
    let negated = rule.negative.iter().map(|atom| atom.relation);
    let mut changing: Vec<RelationId> = positive.filter(|&read| is_stateful[read]).collect();
    changing.extend(negated.filter(|&read| !program.is_edb(read)));

    rule.reads().filter(|read| changing.iter().any(|other| other != read)).collect()
}
