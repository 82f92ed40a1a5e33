//! Finds out whether a change makes the goals of a program hold by disabling its protocol.
//!
//! For example, if a node decides only when two votes arrive in one step, `serial;` makes
//! `never two_decisions` hold because nobody decides. A rule that stops firing is not always a bad
//! sign, though: under `fifo`, so does the rule that buffers early messages. We therefore object
//! only if the change silences what a goal is *about*, and warn about the other rules.
//!
//! - Confluence is about the outputs, and says nothing if all of them are silent.
//! - `never` and `finally never` are about each relation that they combine with another, like `ack`
//!   in `lost() :- ack(X), notin stored(X);`. They are not about `gap` in
//!   `bad() :- gap(N), N > 1;`, which is a mere symptom.

use super::rules::protocol_rules;
use super::{DeadRule, all_cases, dead_rules, is_allowed_to_be_dead};
use crate::check::CheckCase;
use dedalus::program::{Program, PropertyKind, RelationId, RelationKind, Rule};
use dedalus::source::Span;
use explorer::reduction::Reductions;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use verify::Goal;
use verify::probe::{BodyTruth, Prober, SamplingGoal};

/// The rules of a changed program that never fire.
#[derive(Debug)]
pub struct DisabledRules<'a> {
    changed: &'a CheckCase<'a>,
    dead: Vec<DeadRule<'a>>,
    /// Probes the program before the change.
    original: Prober<'a>,
}

impl<'a> DisabledRules<'a> {
    /// Examines a program whose goals hold after a change. Like W0707, this reports only what it
    /// can establish with a limited amount of work, and respects `// allow: W0707`.
    pub fn find(
        changed: &'a CheckCase<'a>,
        original: &'a Program,
        reductions: Reductions,
        budget: &'a Budget,
    ) -> Self {
        let transitions = changed.answer.known.statistics.transitions;
        let prober = Prober { program: changed.program, reductions, transitions, budget };
        let dead = if let (Some(open), Some(searched)) = (changed.open, changed.valuations) {
            all_cases::dead_rules(changed, open, &searched.cases, &prober)
        } else {
            let mut rules = protocol_rules(changed.program);
            rules.retain(|rule| !is_allowed_to_be_dead(changed, rule));
            let (_, dead) = dead_rules::find(&prober, &rules, SamplingGoal::FirstHits);
            dead
        };
        DisabledRules { changed, dead, original: Prober { program: original, ..prober } }
    }

    /// Returns the positions of the rules that never fire.
    pub fn spans(&self) -> Vec<Span> {
        self.dead.iter().map(|dead| dead.rule.span).collect()
    }

    /// Returns the name of a relation that a goal is about, and that rules derive only before the
    /// change.
    pub fn silenced_subject(&self) -> Option<String> {
        let program = self.original.program;
        for goal in self.changed.answer.goals.iter() {
            let subjects = match goal {
                Goal::Property(index) => {
                    let property = &self.changed.program.properties[index];
                    let is_prohibition =
                        matches!(property.kind, PropertyKind::Never | PropertyKind::FinallyNever);
                    let name = &self.changed.program.relation(property.relation).name;
                    match program.relation_named(name) {
                        Some(relation) if is_prohibition && property.promise.is_none() => {
                            combined_relations(program, relation)
                        }
                        _ => continue,
                    }
                }
                Goal::Outcome if program.outputs.iter().all(|&id| self.is_silent(id)) => {
                    program.outputs.clone()
                }
                Goal::Outcome => continue,
            };

            let mut silent = subjects.into_iter().filter(|&id| self.is_silent(id));
            if let Some(relation) = silent.find(|&id| self.was_derived(id)) {
                return Some(program.relation(relation).name.clone());
            }
        }
        None
    }

    /// Returns whether no rule for a relation of the original program fires after the change.
    fn is_silent(&self, relation: RelationId) -> bool {
        let head =
            |program: &Program, rule: &Rule| program.relation(rule.head.relation).name.clone();
        let original = self.original.program;
        let heads =
            BTreeSet::from_iter(writers(original, relation).map(|rule| head(original, rule)));

        let mut rules = protocol_rules(self.changed.program);
        rules.retain(|rule| heads.contains(&head(self.changed.program, rule)));
        let dead = self.spans();
        !rules.is_empty() && rules.iter().all(|rule| dead.contains(&rule.span))
    }

    fn was_derived(&self, relation: RelationId) -> bool {
        let rules = Vec::from_iter(writers(self.original.program, relation).cloned());
        self.original.probe(&rules).iter().any(|&truth| truth != BodyTruth::Never)
    }
}

/// Iterates over the written rules that derive a relation, offer it, or update it as a table.
fn writers(program: &Program, relation: RelationId) -> impl Iterator<Item = &Rule> {
    protocol_rules(program).into_iter().filter(move |rule| {
        let head = rule.head.relation;
        let table = program.table_writes.get(&head).map(|(table, _)| *table);
        let input =
            program.input_rule(head).map(|index| program.environment.inputs[index].relation);
        table.or(input).unwrap_or(head) == relation
    })
}

/// Returns the relations of the protocol that a forbidden relation needs together with some other
/// condition that changes over time.
fn combined_relations(program: &Program, forbidden: RelationId) -> Vec<RelationId> {
    let changes = |id: &RelationId| program.relation(*id).kind != RelationKind::Static;
    let is_for_observers = |id| program.relation(id).observer || program.is_hidden(id);

    let mut combined = Vec::new();
    let mut visited = BTreeSet::new();
    let mut stack = vec![(forbidden, false)];
    while let Some((relation, is_combined)) = stack.pop() {
        if !visited.insert((relation, is_combined)) {
            continue;
        }
        if is_combined && !is_for_observers(relation) {
            combined.push(relation);
            continue;
        }

        for rule in program.rules_and_observers().filter(|rule| rule.head.relation == relation) {
            let is_combined = is_combined || rule.reads().filter(changes).count() > 1;
            let needed = rule.positive.iter().map(|atom| program.original(atom.relation));
            stack.extend(needed.filter(|&id| id != relation).map(|id| (id, is_combined)));
        }
    }
    combined
}
