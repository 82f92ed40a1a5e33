//! Decides whether snapshots are the same if a fact is staged instead of arriving in a step.
//!
//! A snapshot compares the facts *during* a step with those that the step would have had if it had
//! been idle (*before*). Where they differ, it shows *during*, and otherwise the facts of the next
//! idle step (*after*; semantics §3). Staging changes *before*, and neither of the others. That
//! matters only for a [`Visibility::Mixed`] relation, and even then not if the snapshot shows
//! *after* in any case. There are two reasons why it may:
//!
//! - The relation *rises*: before ⊆ during ⊆ after. An example is a positive view of a kept set.
//! - It is *settled*: during = after, in every step without an input. An example is the sum of a
//!   gossiped counter that only inputs increment. A step with an input receives no message, so no
//!   run needs to stage anything before it.

use super::polarity::StepPolarities;
use crate::liveness::ids::RelationSubset;
use dedalus::program::{Feature, Program, RelationId, Rule, RuleKind, Visibility, When};

/// Returns whether staging changes no snapshot that observer rules read.
pub(crate) fn is_staging_invisible(program: &Program, polarities: &StepPolarities) -> bool {
    let visibility = program.visibility();
    let is_retractable = retractable_relations(program);
    let settled = settled_relations(program, &polarities.kept);

    // The polarities assume that there is no restart, after which `restarted` comes and goes.
    let growing =
        if program.has(Feature::Restarts) { &polarities.kept } else { &polarities.growing };
    let rises = |relation| growing.contains(relation) && !is_retractable[relation];

    let observed = program.observers.iter().flat_map(Rule::reads);
    observed
        .filter(|&relation| visibility[relation] == Visibility::Mixed)
        .all(|relation| rises(relation) || settled.contains(relation))
}

/// Returns for each relation whether an arrival may make one of its facts false in the same step,
/// as `ack` does for `waits() :- asked(), notin ack();`.
pub fn retractable_relations(program: &Program) -> Vec<bool> {
    let visibility = program.visibility();
    let can_change = |relation: RelationId| visibility[relation] != Visibility::After;

    let mut is_retractable = vec![false; program.relations.len()];
    loop {
        let retracts = |rule: &&Rule| {
            rule.reads().any(|relation| is_retractable[relation])
                || rule.nonmonotonic_reads().any(can_change)
        };
        let mut unmarked = program
            .rules_of_kind(RuleKind::Deductive)
            .filter(|rule| !is_retractable[rule.head.relation]);
        let Some(rule) = unmarked.find(retracts) else { return is_retractable };
        is_retractable[rule.head.relation] = true;
    }
}

/// Returns the settled relations, as a greatest fixed point. By induction on strata, the next idle
/// step derives the same facts of them again, unless it has kept them.
fn settled_relations(program: &Program, kept: &RelationSubset) -> RelationSubset {
    let inputs = relations_that_need(program, |sent| program.input_rule(sent).is_some());
    let arrivals = relations_that_need(program, |_| true);

    let mut settled = RelationSubset::full(program);
    for given in &program.facts {
        let is_initial_state = given.when == When::Step(1) && kept.contains(given.fact.relation);
        if given.when != When::Always && !is_initial_state {
            settled.remove(given.fact.relation);
        }
    }
    if let Some(restarted) = program.environment.restarted {
        settled.remove(restarted);
    }

    loop {
        let size_before = settled.len();
        for rule in &program.rules {
            let is_kept = kept.contains(rule.head.relation);
            let stays_settled = match rule.kind {
                RuleKind::Async => is_kept,
                RuleKind::Inductive => {
                    is_kept && (rule.is_exact_persistence() || needs(rule, &inputs))
                }
                RuleKind::Deductive => {
                    rule.reads().all(|relation| settled.contains(relation))
                        || (is_kept && needs(rule, &arrivals))
                }
            };
            if !stays_settled {
                settled.remove(rule.head.relation);
            }
        }
        if settled.len() == size_before {
            return settled;
        }
    }
}

/// Returns the relations that have facts only in a step in which a message, a timer or an input
/// arrives whose relation passes a test.
fn relations_that_need(program: &Program, is_cause: impl Fn(RelationId) -> bool) -> RelationSubset {
    let mut needing = RelationSubset::empty(program);
    for rule in &program.rules {
        needing.insert(rule.head.relation);
    }
    for given in &program.facts {
        needing.remove(given.fact.relation);
    }

    loop {
        let size_before = needing.len();
        for rule in &program.rules {
            let has_cause = match rule.kind {
                RuleKind::Async => is_cause(rule.head.relation),
                RuleKind::Inductive => false,
                RuleKind::Deductive => needs(rule, &needing),
            };
            if !has_cause {
                needing.remove(rule.head.relation);
            }
        }
        if needing.len() == size_before {
            return needing;
        }
    }
}

fn needs(rule: &Rule, relations: &RelationSubset) -> bool {
    rule.positive.iter().any(|atom| relations.contains(atom.relation))
}
