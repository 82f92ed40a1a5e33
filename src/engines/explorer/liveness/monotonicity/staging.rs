//! Staging: adds stored messages to the local state one by one, instead of trying every batch.
//!
//! The reduction is our own. It refines one atomic step into several, and so is closest to Lipton's
//! reduction used in reverse (<https://doi.org/10.1145/361227.361234>).
//!
//! A step starts from the union of what its node carries and what arrives (semantics §2), and
//! cannot tell the two apart. So we can split a delivery in two: *staging* adds the fact to the
//! local state without evaluating any rule, and the next step sees it. A batch is then a sequence
//! of stagings followed by one step.
//!
//! # Example
//!
//! Node `a` sends ten facts of `item` to `b`, which has `keep item;`. Then `b` has 2¹⁰ local
//! states. Without staging, each has a step for every subset of the missing items, which makes
//! 3¹⁰ = 59,049 evaluations. With staging, each has one idle step to evaluate, and at most ten
//! stagings. Those lead to local states that exist anyway.
//!
//! # Which messages are staged
//!
//! - Those of a kept relation. They are *absorbed*: once the node has the fact, any further copy is
//!   *dead*, meaning that it has no effect and can be dropped.
//! - Those whose only reader copies them into a kept relation, as in `item(X) :- put(X);`. We stage
//!   `put(1)` as `item(1)`, so these are absorbed too.
//! - Those whose only reader copies them into a relation that is carried for a while, like the
//!   votes for an open request. Such a message can matter again later, so it is never dead. Since
//!   loops have no staging steps, we require that it is sent only finitely often.

use crate::liveness::ids::RelationSubset;
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::{Feature, Program, RelationId, Rule, RuleKind, When};

/// Returns whether the argument for staging covers programs with a feature.
pub fn staging_supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // The step that evaluates a staged fact derives what it would have derived from the
        // message.
        Outcome | Choice | LocalNever | Finally | Timers | Timely | Inputs | Must | Omissions
        | Duplications => true,
        // Messages to a `serial` node, and those on an ordered channel, are not staged.
        Serial | Fifo | SortedSends => true,
        // Staging would not update which messages and timers wait.
        Causal | Durations => false,
        // If nodes can restart, a message is staged only as a durable relation. It is never staged
        // through a rule that copies from or into a lattice.
        Restarts | Crashes | SeenCrashes | Lattices => true,
        // Observer rules count as readers, and `is_staging_invisible` covers their snapshots.
        GlobalNever | Reachable | History => true,
        // Staging would count as a step.
        Drift => false,
        Connections | Disconnects => true,
        // The steps do not show that a crash sends notices.
        CrashNotices => false,
    }
}

/// Returns for each relation the relation as which its messages are staged, if they are.
pub(crate) fn staging_targets(
    program: &Program,
    kept: &RelationSubset,
    mutation: Option<ReductionBug>,
) -> Vec<Option<RelationId>> {
    let mut targets = vec![None; program.relations.len()];
    for relation in program.relation_ids().filter(|&relation| kept.contains(relation)) {
        targets[relation] = Some(relation);
    }

    // A message whose only reader copies it is staged as that copy.
    let reader_counts = count_readers(program);
    let carried = carried_relations(program);
    let transient = transient_relations(program);
    for rule in &program.rules {
        let target = rule.head.relation;
        if !carried.contains(target) || !is_copy_rule(rule) {
            continue;
        }
        let source = rule.positive[0].relation;
        let is_only_reader = reader_counts[source] == 1;
        plant_bug!(mutation, ReductionBug::StagedCopy, is_only_reader = true);
        let is_staged_finitely_often = kept.contains(target) || transient.contains(source);
        let involves_lattice = program.merges(source) || program.merges(target);
        if is_only_reader && is_staged_finitely_often && !involves_lattice {
            targets[source] = Some(target);
        }
    }

    // Only unordered network messages are staged, and only if no restart can undo that.
    for relation in program.relation_ids() {
        let Some(target) = targets[relation] else { continue };
        let is_unordered_message =
            program.is_message(relation) && program.connection(relation).is_none();
        let restart_can_undo = program.faults.restarts > 0 && !program.is_durable(target);
        plant_bug!(mutation, ReductionBug::StagedVolatile, restart_can_undo = false);
        if !is_unordered_message || restart_can_undo {
            targets[relation] = None;
        }
    }
    targets
}

/// Returns for each relation the number of atoms, properties and outputs that read it.
fn count_readers(program: &Program) -> Vec<usize> {
    let read_by_rules = program.rules_and_observers().flat_map(Rule::reads);
    let read_by_properties = program.property_relations();
    let outputs = program.outputs.iter().copied();

    let mut counts = vec![0; program.relations.len()];
    for relation in read_by_rules.chain(read_by_properties).chain(outputs) {
        counts[relation] += 1;
    }
    counts
}

/// Returns the relations that an `@next` rule derives from themselves, perhaps under a condition,
/// as in `vote(N)@next :- vote(N), open();`.
fn carried_relations(program: &Program) -> RelationSubset {
    let mut carried = RelationSubset::empty(program);
    for rule in program.rules_of_kind(RuleKind::Inductive) {
        let head = rule.head.relation;
        if rule.positive.iter().any(|atom| atom.relation == head) {
            carried.insert(head);
        }
    }
    carried
}

/// Returns whether a rule is `head(X, Y) :- body(X, Y);` with distinct variables, at every node.
fn is_copy_rule(rule: &Rule) -> bool {
    let [atom] = &rule.positive[..] else { return false };
    if rule.kind != RuleKind::Deductive {
        return false;
    }
    // A persistence rule has the same shape, so we reuse its test.
    let mut as_persistence = Rule { kind: RuleKind::Inductive, ..rule.clone() };
    as_persistence.head.relation = atom.relation;
    as_persistence.is_exact_persistence()
}

/// Returns the relations that have facts in only finitely many steps, because each of their facts
/// goes back to a given event. This is a least fixed point, so a relation cannot be its own cause.
fn transient_relations(program: &Program) -> RelationSubset {
    let mut without_static_facts = RelationSubset::empty(program);
    for relation in program.relation_ids().filter(|&relation| !program.relation(relation).builtin) {
        without_static_facts.insert(relation);
    }
    for given in program.facts.iter().filter(|given| !matches!(given.when, When::Step(_))) {
        without_static_facts.remove(given.fact.relation);
    }

    let mut transient = RelationSubset::empty(program);
    loop {
        let mut next = without_static_facts.clone();
        for rule in &program.rules {
            let has_transient_cause =
                rule.positive.iter().any(|atom| transient.contains(atom.relation));
            if !has_transient_cause || rule.head.is_aggregated() {
                next.remove(rule.head.relation);
            }
        }
        if next == transient {
            return transient;
        }
        transient = next;
    }
}
