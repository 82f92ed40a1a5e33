//! Tells the rules that state properties from those of the protocol.
//!
//! A rewrite that edits the former answers another question. With a seal,
//! `lost() :- acked(), notin stored()` never fires, although the bug remains. Without its `@next`,
//! `old(X)@next :- value(X)` turns "the value never changes" into a tautology.
//!
//! The language does not mark such rules. So in a program with properties, the protocol is only
//! what messages, timers, outputs and choices depend on.

use super::plan::Sealing;
use super::seal::transient_inputs;
use analysis::persistence;
use dedalus::program::{Program, Property, PropertyKind, Rule, RuleKind};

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

        let sends = program.rules.iter().filter(|rule| rule.kind == RuleKind::Async);
        let mut effects = Vec::from_iter(sends.map(|rule| rule.head.relation));
        effects.extend(&program.choices);
        if program.asks_for_confluence() {
            effects.extend(&program.outputs);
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
    /// Seals make events and messages permanent, so `bad() :- seen(), notin go()` stops firing
    /// whatever the protocol does. Removing an `@next` can have the same effect.
    pub fn can_hide_violation(&self, program: &Program, property: &Property) -> bool {
        let is_read = program.cone_of_influence(std::iter::once(property.relation));
        let retimed = self.made_deductive(program);
        if retimed.iter().any(|&rule| is_read[program.rules[rule].head.relation]) {
            return true;
        }

        match changes_by_permanence(program)[property.relation] {
            Change::None => false,
            Change::MoreFacts => property.kind != PropertyKind::Never,
            Change::Any => true,
        }
    }
}

/// Returns the change of each relation, indexed by relation. What the protocol sends or stores
/// does not count, because to change that is the purpose of a plan.
fn changes_by_permanence(program: &Program) -> Vec<Change> {
    let specification = Specification::of(program);
    let is_persisted = persistence::guarded(program);
    let passes_change_on = |rule: &&Rule| {
        let only_records =
            rule.positive.len() == 1 && rule.negative.is_empty() && !rule.head.is_aggregated();
        let stores =
            is_persisted[rule.head.relation] && (only_records || !specification.contains(rule));
        rule.kind != RuleKind::Async && !stores
    };

    let mut changes = vec![Change::None; program.relations.len()];
    for relation in transient_inputs(program) {
        changes[relation] = Change::MoreFacts;
    }
    loop {
        let before = changes.clone();
        for rule in program.rules_and_observers().filter(passes_change_on) {
            let head = rule.head.relation;
            changes[head] = changes[head].max(change_of_head(rule, &before));
        }
        if changes == before {
            return changes;
        }
    }
}

fn change_of_head(rule: &Rule, changes: &[Change]) -> Change {
    let of_body = rule.reads().map(|relation| changes[relation]).max().unwrap_or(Change::None);
    let is_monotone = !rule.head.is_aggregated()
        && rule.positive.iter().all(|atom| !atom.exact)
        && rule.negative.iter().all(|atom| changes[atom.relation] == Change::None);
    if is_monotone || of_body == Change::None { of_body } else { Change::Any }
}
