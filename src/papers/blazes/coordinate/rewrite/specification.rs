//! Tells the rules that state properties from those of the protocol.
//!
//! A rewrite that edits the former answers another question. With a seal,
//! `lost() :- acked(), notin stored()` never fires, although the bug remains. Without its `@next`,
//! `old(X)@next :- value(X)` turns "the value never changes" into a tautology.
//!
//! The language does not mark such rules. So in a program with properties, the protocol is only
//! what messages, timers, outputs and choices depend on.

use super::channels::ChannelGraph;
use super::plan::Sealing;
use super::seal::transient_inputs;
use classifier::persistence;
use dedalus::program::{Program, Property, PropertyKind, Rule, RuleKind};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// The part of a program that seals must leave alone.
#[derive(Debug)]
pub(super) struct Specification {
    /// Indexed by relation.
    is_protocol: Vec<bool>,
}

impl Specification {
    /// Finds the specification, which is empty if the program has no properties.
    pub(super) fn of(program: &Program) -> Self {
        if program.properties.is_empty() {
            return Specification { is_protocol: vec![true; program.relations.len()] };
        }

        let mut effects = Vec::from_iter(program.async_heads());
        effects.extend(&program.choices);
        if program.outputs_declared {
            effects.extend(&program.outputs);
        } else if program.asks_for_confluence() {
            // Every relation is an output by default, even the helper of a lemma.
            let is_read = program.cone_of_influence(program.property_relations());
            effects.extend(program.outputs.iter().filter(|&&output| !is_read[output]));
        }
        effects.retain(|&id| program.properties.iter().all(|property| property.relation != id));

        let mut is_protocol = program.cone_of_influence(effects.into_iter());
        for property in &program.properties {
            is_protocol[property.relation] = false;
        }
        Specification { is_protocol }
    }

    /// Returns whether a rule belongs to the specification.
    pub(super) fn contains(&self, rule: &Rule) -> bool {
        !self.is_protocol[rule.head.relation]
    }
}

/// How a relation changes when events and messages become permanent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Change {
    None,
    MoreFacts,
    Any,
}

impl Sealing {
    /// Returns whether the plan may hide a violation of `property` without repairing it.
    ///
    /// That can happen if it removes an `@next`, or delays a view that the property shares with the
    /// protocol.
    pub(crate) fn can_hide_violation(
        &self,
        program: &Program,
        channels: &ChannelGraph,
        property: &Property,
    ) -> bool {
        let is_read = program.cone_of_influence(std::iter::once(property.relation));
        let retimed = self.made_deductive(program);
        let reads_retimed = retimed.iter().any(|&rule| is_read[program.rules[rule].head.relation]);

        reads_retimed || self.delayed_views(program, channels)[property.relation]
    }

    /// Returns for each relation whether it depends on a view that waits. It does not count if the
    /// protocol sends, stores or outputs something later, because that is the purpose of a plan.
    fn delayed_views(&self, program: &Program, channels: &ChannelGraph) -> Vec<bool> {
        let specification = Specification::of(program);
        let is_persisted = persistence::guarded(program);
        let is_effect = |rule: &Rule| {
            let has_effect = rule.kind == RuleKind::Async || is_persisted[rule.head.relation];
            has_effect && !specification.contains(rule)
        };

        let mut is_delayed = vec![false; program.relations.len()];
        for &point in &self.points {
            let rule = &program.rules[channels.points[point].rule];
            let is_output =
                program.outputs_declared && program.outputs.contains(&rule.head.relation);
            is_delayed[rule.head.relation] |= !is_effect(rule) && !is_output;
        }
        while let Some(rule) = program.rules_and_observers().find(|rule| {
            !is_effect(rule)
                && !is_delayed[rule.head.relation]
                && rule.reads().any(|read| is_delayed[read])
        }) {
            is_delayed[rule.head.relation] = true;
        }
        is_delayed
    }
}

/// Returns whether a property may hold only because seals make events and messages permanent. For
/// example, `bad() :- seen(), notin go()` then stops firing whatever the protocol does.
pub(crate) fn is_weakened_by_permanence(program: &Program, property: &Property) -> bool {
    match changes_by_permanence(program)[property.relation] {
        Change::None => false,
        Change::MoreFacts => property.kind != PropertyKind::Never,
        Change::Any => true,
    }
}

/// Returns the change of each relation, indexed by relation.
fn changes_by_permanence(program: &Program) -> Vec<Change> {
    let is_persisted = persistence::guarded(program);
    let mut changes = vec![Change::None; program.relations.len()];
    for relation in transient_inputs(program) {
        changes[relation] = Change::MoreFacts;
    }

    loop {
        let before = changes.clone();
        for rule in program.rules_and_observers() {
            let head = rule.head.relation;
            let change = change_of_head(rule, &before);
            let is_permanent_already =
                is_persisted[head] && only_copies_input(program, rule, &before);
            if change == Change::Any || !is_permanent_already {
                changes[head] = changes[head].max(change);
            }
        }
        if changes == before {
            return changes;
        }
    }
}

/// Whether a rule reads one event or message that no node deduces or merges, and otherwise static
/// facts. Each rule that sends this message must be unchanged or of the same kind, so that it sends
/// nothing new.
fn only_copies_input(program: &Program, rule: &Rule, changes: &[Change]) -> bool {
    let is_static = program.static_relations();
    let mut worklist = vec![rule];
    let mut visited = BTreeSet::new();
    while let Some(rule) = worklist.pop() {
        let Ok(input) = rule.reads().filter(|&read| !is_static[read]).exactly_one() else {
            return false;
        };
        let writers = || program.rules_deriving(input);
        if program.merges(input) || writers().any(|writer| writer.kind != RuleKind::Async) {
            return false;
        }
        if visited.insert(input) {
            worklist
                .extend(writers().filter(|writer| change_of_head(writer, changes) != Change::None));
        }
    }
    true
}

fn change_of_head(rule: &Rule, changes: &[Change]) -> Change {
    let of_body = rule.reads().map(|relation| changes[relation]).max().unwrap_or(Change::None);
    let is_monotone = !rule.head.is_aggregated()
        && rule.positive.iter().all(|atom| !atom.exact)
        && rule.negative.iter().all(|atom| changes[atom.relation] == Change::None);
    if is_monotone || of_body == Change::None { of_body } else { Change::Any }
}
