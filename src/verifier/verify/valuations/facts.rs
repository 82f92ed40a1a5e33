//! Enumerates which of the `maybe` facts are present.

use crate::read::open::OpenProgram;
use dedalus::program::{Feature, Program, RelationId};

use itertools::Itertools;
use std::collections::BTreeSet;

/// The choices of `maybe` facts. Facts that cannot matter are always absent. The others are counted
/// up like a binary number.
pub(super) struct FactChoices {
    /// The indices of the facts that can matter.
    pub varying: Vec<usize>,
    next: Option<Vec<bool>>,
}

impl FactChoices {
    /// Varies the facts on which the assumptions depend.
    pub(super) fn for_assumptions(open: &OpenProgram) -> Self {
        Self::new(open, Vec::new())
    }

    /// Also varies the facts on which a verdict can depend.
    pub(super) fn for_runs(open: &OpenProgram) -> Self {
        Self::new(open, decisive_relations(&open.program))
    }

    fn new(open: &OpenProgram, wanted: Vec<RelationId>) -> Self {
        let program = &open.program;
        let assumed = program.premises.assumptions.iter().flat_map(|(premise, _)| premise.reads());
        let is_needed = program.cone_of_influence(assumed.chain(wanted));

        let read_by_facts: BTreeSet<&str> = open.read_by_deferred_facts().collect();
        let can_matter = |name: &str| {
            read_by_facts.contains(name)
                || program.relation_named(name).is_none_or(|relation| is_needed[relation])
        };

        let facts = &open.distinct.facts;
        let varying = facts.iter().positions(|fact| can_matter(&fact.name.text)).collect();
        FactChoices { varying, next: Some(vec![false; facts.len()]) }
    }

    pub(super) fn has_several(&self) -> bool {
        !self.varying.is_empty()
    }

    /// Adds one to the binary number. Returns `None` if it overflows.
    fn increment(&self, mut given: Vec<bool>) -> Option<Vec<bool>> {
        for &fact in &self.varying {
            if !given[fact] {
                given[fact] = true;
                return Some(given);
            }
            given[fact] = false;
        }
        None
    }
}

impl Iterator for FactChoices {
    type Item = Vec<bool>;

    fn next(&mut self) -> Option<Vec<bool>> {
        let given = self.next.take()?;
        self.next = self.increment(given.clone());
        Some(given)
    }
}

/// Returns whether, with a feature, only the [`decisive_relations`] can change a verdict.
fn ignores_unread_relations(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // Any rule can keep the system busy.
        Timely => false,
        // Any message takes up a step, and so does any `must` rule.
        Serial | Must | Connections | Disconnects | CrashNotices => false,
        // A message can pass an order on from one message to another, and a timer can hold up a
        // longer one.
        Causal | SortedSends | Durations => false,
        // Whatever is ahead of a message on its channel can arrive in the same step.
        Fifo => true,
        Drift | Omissions | Crashes | Restarts | Duplications | Timers | Inputs => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable => true,
        Lattices | History | SeenCrashes => true,
    }
}

/// Returns the relations that a verdict reads, or that can cause a runtime error.
fn decisive_relations(program: &Program) -> Vec<RelationId> {
    let all = program.relation_ids();
    if !program.is_supported_by(ignores_unread_relations) {
        return all.collect();
    }

    let mut relations = [&program.outputs[..], &program.choices].concat();
    relations.extend(program.property_relations());
    // Even an input that no rule reads decides which runs confluence compares.
    relations.extend(program.may_rules().map(|input| input.offer));
    // A step that receives a message or a timer takes no input. So even an unread one rules out the
    // runs in which a node takes an input in every step.
    if program.may_rules().any(|input| input.limit.is_none()) {
        relations.extend(program.async_heads());
    }

    let fallible = program.rules_and_observers().filter(|rule| rule.can_err);
    relations.extend(fallible.map(|rule| rule.head.relation));
    // A declared join can fail without any rule.
    relations.extend(all.filter(|&id| program.merges(id)));
    relations
}
