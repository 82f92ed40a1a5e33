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

use super::is_allowed_to_be_dead;
use super::rules::{protocol_rules, rules_not_forbidden_by};
use crate::check::CheckCase;
use dedalus::program::TableUpdate;
use dedalus::program::{
    Feature, HelperKind, Program, PropertyKind, RelationId, Rule, RuleKind, When,
};
use dedalus::source::Span;
use explorer::reduction::Reductions;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;
use verify::Goal;
use verify::probe::{BodyTruth, Prober};

/// A program before and after a change that has made its goals hold.
#[derive(Debug)]
pub struct ProgramChange<'a> {
    /// The answer for the changed program.
    pub case: &'a CheckCase<'a>,
    /// The original program. With unknown inputs, there is one for each case of their values.
    pub before: &'a [Program],
    /// The changed program, in the same way.
    pub after: &'a [Program],
    /// The reductions that searches may use.
    pub reductions: Reductions,
    /// The limits of the user.
    pub budget: &'a Budget,
}

impl ProgramChange<'_> {
    /// Returns the rules that the change keeps from firing, which must not have moved them. Like
    /// W0707, this reports only what it can establish with a limited amount of work.
    pub fn disabled_rules(&self) -> Vec<Span> {
        let mut rules = protocol_rules(self.case.program);
        rules.retain(|rule| !is_allowed_to_be_dead(self.case, rule));

        let mut dead = self.dead_among(self.after, rules.iter().map(|rule| rule.span).collect());

        let mut dead_anyway = self.dead_among(self.before, dead.clone());
        if self.case.program.has(Feature::Restarts) {
            // A recovery rule is dead if nothing is durable, but a good plan brings it to life.
            let on_disk = |program: &Program| Program {
                durable: program.relation_ids().collect(),
                ..program.clone()
            };
            let variants = Vec::from_iter(self.before.iter().map(on_disk));
            dead_anyway = self.dead_among(&variants, dead_anyway);
        }
        dead.retain(|rule| !dead_anyway.contains(rule));
        dead
    }

    fn dead_among(&self, programs: &[Program], mut suspects: Vec<Span>) -> Vec<Span> {
        for program in programs {
            let mut rules = Vec::from_iter(protocol_rules(program).into_iter().cloned());
            rules.retain(|rule| suspects.contains(&rule.span));

            let probed = rules.iter().zip(self.prober(program).probe(&rules));
            let dead = probed.filter(|&(_, truth)| truth == BodyTruth::Never);
            suspects = dead.map(|(rule, _)| rule.span).collect();
        }
        suspects
    }

    /// Returns the name of a relation that one of these goals is about, and that rules derive only
    /// before the change.
    ///
    /// # Errors
    /// A verdict depends on this, so it searches until it knows, or reaches a limit of the user.
    pub fn silenced_subject(
        &self,
        goals: impl Iterator<Item = Goal>,
    ) -> Result<Option<String>, Bound> {
        let program = &self.before[0];

        for relations in BTreeSet::from_iter(goals.flat_map(|goal| self.subjects(goal))) {
            if relations.iter().any(|&relation| writers(program, relation).next().is_none()) {
                continue;
            }

            // A rewrite has no shorthands, but keeps the names of the relations behind them.
            let rules = relations.iter().flat_map(|&relation| writers(program, relation));
            let heads = BTreeSet::from_iter(rules.map(|rule| head_name(program, rule)));

            let changed = rules_for(self.case.program, &heads);
            if changed.is_empty()
                || changed.iter().any(|rule| is_allowed_to_be_dead(self.case, rule))
            {
                continue;
            }
            if !self.some_rule_fires(self.after, &heads)?
                && self.some_rule_fires(self.before, &heads)?
            {
                return Ok(Some(program.relation(relations[0]).name.clone()));
            }
        }
        Ok(None)
    }

    /// Returns groups of relations of the original program. A goal says little if a whole group is
    /// silent.
    fn subjects(&self, goal: Goal) -> Vec<Vec<RelationId>> {
        let program = &self.before[0];
        let Goal::Property(index) = goal else {
            return vec![program.outputs_with_facts().collect()];
        };

        let property = &self.case.program.properties[index];
        let is_prohibition =
            matches!(property.kind, PropertyKind::Never | PropertyKind::FinallyNever);
        match program.relation_named(&self.case.program.relation(property.relation).name) {
            Some(relation) if is_prohibition && property.promise.is_none() => {
                combined_relations(program, relation).into_iter().map(|id| vec![id]).collect()
            }
            _ => Vec::new(),
        }
    }

    fn some_rule_fires(&self, programs: &[Program], heads: &BTreeSet<&str>) -> Result<bool, Bound> {
        for program in programs {
            if self.prober(program).is_any_ever_true(&rules_for(program, heads))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn prober<'p>(&'p self, program: &'p Program) -> Prober<'p> {
        let transitions = self.case.answer.known.statistics.transitions;
        Prober {
            program,
            reductions: self.reductions,
            transitions,
            is_confluent: false,
            budget: self.budget,
        }
    }
}

fn head_name<'p>(program: &'p Program, rule: &Rule) -> &'p str {
    &program.relation(rule.head.relation).name
}

fn rules_for(program: &Program, heads: &BTreeSet<&str>) -> Vec<Rule> {
    let rules = permitted_rules(program).into_iter();
    rules.filter(|rule| heads.contains(head_name(program, rule))).cloned().collect()
}

/// Returns the written rules that can fire without violating a property. Those of a
/// `finally never` are among them, since it allows anything for a while.
fn permitted_rules(program: &Program) -> Vec<&Rule> {
    let invariants = program.properties.iter().filter(|property| !property.kind.is_eventual());
    rules_not_forbidden_by(program, invariants)
}

/// Iterates over the written rules that give a relation facts, and that may fire.
fn writers(program: &Program, relation: RelationId) -> impl Iterator<Item = &Rule> {
    permitted_rules(program).into_iter().filter(move |rule| adds_to(program, rule, relation))
}

/// Returns whether a rule gives a relation facts, directly or through a shorthand.
fn adds_to(program: &Program, rule: &Rule, relation: RelationId) -> bool {
    let head = rule.head.relation;
    let is_nested_body = matches!(
        program.helper_kind(head),
        Some(HelperKind::Forall | HelperKind::Comprehension(_))
    );
    let deletes = program.cancellation(head).is_some()
        || matches!(program.table_update(head), Some((_, TableUpdate::Deletion)));
    !is_nested_body && !deletes && program.source_relation(head) == relation
}

/// Returns the relations of the protocol that a forbidden relation needs together with some other
/// atom that can change.
fn combined_relations(program: &Program, forbidden: RelationId) -> Vec<RelationId> {
    let mut combined = Vec::new();
    let mut visited = BTreeSet::new();
    let mut stack = vec![(forbidden, false)];
    while let Some((relation, is_combined)) = stack.pop() {
        if !visited.insert((relation, is_combined)) {
            continue;
        }
        if is_combined && !program.is_observer(relation) {
            combined.push(relation);
            continue;
        }

        let counts =
            |&id: &RelationId| id != relation && !program.is_helper(id) && can_change(program, id);
        let rules = program.rules_and_observers();
        for rule in
            rules.filter(|rule| rule.head.relation == relation || adds_to(program, rule, relation))
        {
            let changing = rule.reads().map(|id| program.original(id)).filter(counts).count();
            let needed = rule.positive.iter().map(|atom| program.original(atom.relation));
            stack.extend(needed.filter(counts).map(|id| (id, is_combined || changing > 1)));
        }
    }
    combined
}

/// Returns whether a relation depends on an event, or on a rule that keeps or sends.
fn can_change(program: &Program, relation: RelationId) -> bool {
    let is_needed = program.cone_of_influence(std::iter::once(relation));
    let temporal = program.rules_and_observers().filter(|rule| rule.kind != RuleKind::Deductive);
    let timed = program.facts.iter().filter(|given| given.when != When::Always);

    let mut changing = program.environment.events.clone();
    changing.extend(program.environment.crashed);
    changing.extend(timed.map(|given| given.fact.relation));
    changing.extend(temporal.map(|rule| rule.head.relation));
    changing.into_iter().any(|id| is_needed[id])
}
