//! Additive programs, in which a batch derives the union of what its members derive alone.
//!
//! In such a program, a message that has no effect by itself has none in a batch either, so nodes
//! without `serial` can drop [dead messages](crate::liveness::dead) too. The test is our own. It is
//! closest to linear Datalog, whose rules have at most one derived atom.
//!
//! # Example
//!
//! Node `a` sends `left` and `right` to `b`. If `b` only relays and collects, with rules such as
//! `seen(X)@next :- left(X), wanted(X);`, the program is additive. With
//! `both()@next :- left(_), right(_);` it is not: each message alone does nothing, but they have an
//! effect when they arrive together, so neither may be dropped.
//!
//! # Why it is sound
//!
//! We require that each rule has at most one atom that depends on what arrives in the step, and
//! that it neither negates nor aggregates that atom. By induction over the strata, each derivation
//! then uses at most one message, and no other message can prevent it.

use super::polarity::kept_relations;
use crate::liveness::ids::RelationSubset;
use dedalus::program::{Feature, Program, Rule, RuleKind, Visibility};

/// Returns whether the argument of [`is_additive`] covers programs with a feature.
pub fn additivity_supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // These decide which batches arrive, and not what a batch derives.
        Serial | Fifo | Drift | Timely | Omissions | Duplications | Restarts | Crashes
        | SeenCrashes | SortedSends | Causal | Durations => true,
        // Timers and inputs come from asynchronous rules, so they count as arrivals.
        Timers | Inputs | Must => true,
        // `is_additive` has separate conditions for snapshots and lattices.
        Outcome | Choice | LocalNever | GlobalNever | Reachable | Finally | Lattices => true,
        // History rules can combine arrivals too.
        History => false,
        Connections | Disconnects | CrashNotices => true,
    }
}

/// Returns whether the rules show that a batch always derives the union of what its members derive
/// alone.
pub fn is_additive(program: &Program) -> bool {
    let dependent = arrival_dependent_relations(program);
    program.is_supported_by(additivity_supports)
        && !program.has_lattice_columns()
        && program.rules.iter().all(|rule| is_linear(rule, &dependent))
        && are_snapshots_additive(program, &dependent)
}

/// Returns the relations whose facts in a step can depend on what arrives in that step.
fn arrival_dependent_relations(program: &Program) -> RelationSubset {
    let mut dependent = RelationSubset::empty(program);
    loop {
        let size_before = dependent.len();
        for rule in &program.rules {
            let is_dependent = match rule.kind {
                RuleKind::Async => true,
                RuleKind::Deductive => rule.reads().any(|relation| dependent.contains(relation)),
                RuleKind::Inductive => false,
            };
            if is_dependent {
                dependent.insert(rule.head.relation);
            }
        }
        if dependent.len() == size_before {
            return dependent;
        }
    }
}

/// Returns whether a rule has at most one `dependent` atom, and neither negates nor aggregates it.
fn is_linear(rule: &Rule, dependent: &RelationSubset) -> bool {
    let dependent_atoms = rule.reads().filter(|&relation| dependent.contains(relation)).count();
    let is_negated = rule.negative.iter().any(|atom| dependent.contains(atom.relation));
    match dependent_atoms {
        0 => true,
        1 => !is_negated && !rule.head.is_aggregated(),
        _ => false,
    }
}

/// Returns whether a message that changes no snapshot by itself changes none in a batch.
///
/// A snapshot can hide that a message has derived a fact of a [`Visibility::Mixed`] relation, if
/// the next step has that fact anyway. The next step must then have it after any batch too, which
/// is the case if the relation is kept.
fn are_snapshots_additive(program: &Program, dependent: &RelationSubset) -> bool {
    let visibility = program.visibility();
    let kept = kept_relations(program);
    let read_by_observers = program.observers.iter().flat_map(Rule::reads);
    read_by_observers
        .chain(program.property_relations())
        .filter(|&relation| dependent.contains(relation))
        .filter(|&relation| visibility[relation] == Visibility::Mixed)
        .all(|relation| kept.contains(relation))
}
