//! The properties that can be evaluated on a real system, and the rules that this takes.

use super::execution::Checks;
use super::knowledge::{Knowledge, Obstacle, Reports};
use super::timing::{Moment, moment};
use dedalus::program::{Program, Property, RelationId, Rule, RuleKind};
use std::collections::BTreeSet;

/// A property that can be evaluated.
#[derive(Debug, Clone, Copy)]
pub struct Watched {
    pub property: Property,
    /// See [`Knowledge::reads_events`].
    pub reads_events: bool,
    /// See [`Knowledge::sees_start`].
    pub sees_start: bool,
}

/// What follows from the reports of an adapter.
#[derive(Debug)]
pub struct Scope {
    pub reports: Reports,
    pub watched: Vec<Watched>,
    pub skipped: Vec<(Property, Obstacle)>,
    /// Those of [`Checks::compared`] that can be compared.
    pub comparable: BTreeSet<RelationId>,
    /// The reported state that a step sees as it is afterward. It sees the rest as it was before.
    pub immediate: BTreeSet<RelationId>,
    /// The relations that read events, including the events themselves.
    pub eventful: BTreeSet<RelationId>,
    /// The model, with only those rules that lead from known relations to wanted ones.
    pub views: Program,
    /// The same, with only the rules that are evaluated on the facts during a step.
    pub views_in_step: Program,
}

impl Scope {
    pub fn new(program: &Program, checks: &Checks, reports: Reports) -> Scope {
        let knowledge = Knowledge { program, reports: &reports };
        let mut watched = Vec::new();
        let mut skipped = Vec::new();
        for &property in &checks.properties {
            match knowledge.can_judge(property) {
                Ok(()) => watched.push(Watched {
                    property,
                    reads_events: knowledge.reads_events(property.relation),
                    sees_start: knowledge.sees_start(property.relation),
                }),
                Err(obstacle) => skipped.push((property, obstacle)),
            }
        }

        let mut comparable = BTreeSet::from_iter(checks.compared());
        comparable.retain(|&relation| knowledge.can_compare(relation).is_ok());
        let mut wanted = comparable.clone();
        wanted.extend(watched.iter().map(|watched| watched.property.relation));
        let needed = BTreeSet::from_iter(wanted.iter().flat_map(|&read| knowledge.sources(read)));
        let views = deriving(program, &(&needed - &reports.relations));

        let mut in_step =
            BTreeSet::from_iter(wanted.iter().flat_map(|&read| knowledge.step_sources(read)));
        let mut history_rules = Vec::from_iter(views.history_rules().cloned());
        history_rules.retain(|rule| knowledge.is_known_in_step(rule));
        in_step.extend(history_rules.iter().flat_map(|rule| knowledge.body_sources(rule)));
        let mut views_in_step = deriving(&views, &in_step);
        views_in_step.observers = history_rules;

        let mut immediate = knowledge.state_among(&needed);
        immediate.retain(|&state| moment(program, state) == Some(Moment::After));
        let eventful = needed.into_iter().filter(|&read| knowledge.reads_events(read)).collect();
        Scope { reports, watched, skipped, comparable, immediate, eventful, views, views_in_step }
    }

    pub fn knowledge<'k>(&'k self, program: &'k Program) -> Knowledge<'k> {
        Knowledge { program, reports: &self.reports }
    }

    /// Gives up on a property that was being evaluated.
    pub fn skip(&mut self, property: Property, obstacle: Obstacle) {
        self.watched.retain(|watched| watched.property != property);
        self.skipped.push((property, obstacle));
    }

    /// Iterates over the properties that are evaluated.
    pub fn properties(&self) -> impl Iterator<Item = Property> {
        self.watched.iter().map(|watched| watched.property)
    }
}

/// Returns a program that derives only these relations, and neither stores nor sends.
fn deriving(program: &Program, relations: &BTreeSet<RelationId>) -> Program {
    let is_needed = |rule: &Rule| relations.contains(&rule.head.relation);
    let mut views = program.clone();
    views.rules.retain(|rule| is_needed(rule) && rule.kind == RuleKind::Deductive);
    views.observers.retain(is_needed);
    views.facts.retain(|given| relations.contains(&given.fact.relation));
    views
}
