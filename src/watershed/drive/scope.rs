//! Decides which properties can be evaluated on a real system.
//!
//! We know the relations that the adapter reports, the static facts, and the inputs and timers that
//! we pass in ourselves. Views and history follow from these by the model's rules. Anything else
//! that the model stores or receives is unknown, and we never fill it in from the model, because a
//! verdict would then be about neither the model nor the code.

use super::script::is_input;
use super::timing::{
    Moment, changes_within_handlers, cone, follows_events, is_partly_event, moment, needs_event,
    rules_of,
};
use dedalus::program::{Program, Property, PropertyKind, RelationId, Rule, RuleKind, When};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// A property that can be evaluated.
#[derive(Debug, Clone, Copy)]
pub struct Watched {
    pub property: Property,
    /// Whether it reads events other than through history, so that the state does not decide it.
    pub reads_events: bool,
    /// Whether it is also evaluated on the facts during a step.
    pub looks_into_steps: bool,
}

/// What follows from the relations that an adapter reports.
#[derive(Debug)]
pub struct Scope {
    pub reported: BTreeSet<RelationId>,
    /// Those of them that a step sees as they are after it. It sees the others as they were before.
    pub immediate: BTreeSet<RelationId>,
    pub watched: Vec<Watched>,
    /// The other properties, each with the reason.
    pub skipped: Vec<(Property, String)>,
    /// The model, with only those rules that lead from known relations to wanted ones.
    pub views: Program,
    /// The same, with only the rules that are evaluated on the facts during a step.
    pub views_in_step: Program,
}

impl Scope {
    /// `compared` are further relations that should be derived if they can be.
    pub fn new(
        program: &Program,
        properties: &[Property],
        compared: &[RelationId],
        reported: BTreeSet<RelationId>,
    ) -> Scope {
        let knowledge = Knowledge { program, reported: &reported };
        let mut watched = Vec::new();
        let mut skipped = Vec::new();
        let mut wanted = Vec::from_iter(
            compared.iter().copied().filter(|&relation| knowledge.obstacle(relation).is_none()),
        );
        for &property in properties {
            if property.kind == PropertyKind::Reachable {
                skipped.push((property, "no single run can violate it".to_string()));
            } else if let Some(reason) = knowledge.obstacle(property.relation) {
                skipped.push((property, reason));
            } else {
                watched.push(Watched {
                    property,
                    reads_events: knowledge.reads_events(property.relation),
                    looks_into_steps: knowledge.looks_into_steps(property.relation),
                });
                wanted.push(property.relation);
            }
        }

        let needed = BTreeSet::from_iter(
            wanted.into_iter().flat_map(|relation| knowledge.sources(relation)),
        );
        let is_derived = |rule: &Rule| {
            needed.contains(&rule.head.relation) && !reported.contains(&rule.head.relation)
        };
        let mut views = program.clone();
        views.rules.retain(|rule| is_derived(rule) && rule.kind == RuleKind::Deductive);
        views.observers.retain(is_derived);
        views.facts.retain(|given| {
            needed.contains(&given.fact.relation) && !reported.contains(&given.fact.relation)
        });

        let mut views_in_step = views.clone();
        views_in_step.rules.retain(|rule| knowledge.unclear_in_step(rule.head.relation).is_empty());
        views_in_step.observers.retain(|rule| !knowledge.records_late(rule));

        let immediate = reported
            .iter()
            .copied()
            .filter(|&relation| moment(program, relation) == Some(Moment::After))
            .collect();
        Scope { reported, immediate, watched, skipped, views, views_in_step }
    }

    /// Gives up on a property that was being evaluated.
    pub fn skip(&mut self, property: Property, reason: &str) {
        self.watched.retain(|watched| watched.property != property);
        self.skipped.push((property, reason.to_string()));
    }

    /// Returns why the real facts of a relation are unknown, or `None` if they are known.
    pub fn obstacle(&self, program: &Program, relation: RelationId) -> Option<String> {
        if follows_events(program, relation) {
            return Some(mixed_reason(program, relation));
        }
        Knowledge { program, reported: &self.reported }.obstacle(relation)
    }

    /// Returns the relations whose lack of a fact could violate a property.
    pub fn nonmonotonic_sources(
        &self,
        program: &Program,
        property: Property,
    ) -> BTreeSet<RelationId> {
        let knowledge = Knowledge { program, reported: &self.reported };
        let sources = knowledge.sources(property.relation);
        if property.kind == PropertyKind::Finally {
            return sources;
        }

        let mut reads = Vec::from_iter(
            sources.iter().copied().filter(|&read| program.relation(read).lattice.is_some()),
        );
        let rules = self.views.rules.iter().chain(&self.views.observers);
        for rule in rules.filter(|rule| sources.contains(&rule.head.relation)) {
            reads.extend(rule.negative.iter().map(|atom| atom.relation));
            if rule.head.is_aggregated() {
                reads.extend(rule.reads());
            }
        }
        reads.into_iter().flat_map(|read| knowledge.sources(read)).collect()
    }

    pub fn reads_history(&self, program: &Program, property: Property) -> bool {
        self.sources(program, property.relation).into_iter().any(|read| program.is_history(read))
    }

    /// Returns whether a property depends on more than the end of a run.
    pub fn sees_every_step(&self, program: &Program, property: Property) -> bool {
        !property.kind.is_eventual() || self.reads_history(program, property)
    }

    /// Returns whether a relation reads reported state that can come and go within a handler.
    pub fn has_unseen_states(&self, program: &Program, relation: RelationId) -> bool {
        let mut reported = self.reported_sources(program, relation).into_iter();
        reported.any(|read| !program.is_event(read) && changes_within_handlers(program, read))
    }

    /// Returns whether a property joins events with a reported relation that changes only after
    /// their step.
    pub fn reads_earlier_state(&self, program: &Program, property: Property) -> bool {
        Knowledge { program, reported: &self.reported }.reads_events(property.relation)
            && !self.reported_sources(program, property.relation).is_subset(&self.immediate)
    }

    /// Returns a relation, and all that we read to derive it.
    pub fn sources(&self, program: &Program, relation: RelationId) -> BTreeSet<RelationId> {
        Knowledge { program, reported: &self.reported }.sources(relation)
    }

    /// Returns the reported relations from which a relation follows.
    pub fn reported_sources(
        &self,
        program: &Program,
        relation: RelationId,
    ) -> BTreeSet<RelationId> {
        &self.sources(program, relation) & &self.reported
    }
}

struct Knowledge<'k> {
    program: &'k Program,
    reported: &'k BTreeSet<RelationId>,
}

impl Knowledge<'_> {
    fn sources(&self, relation: RelationId) -> BTreeSet<RelationId> {
        cone(self.program, relation, |read| self.reported.contains(&read) || self.is_missing(read))
    }

    /// Whether the adapter does not report a relation that the model stores or receives, or leaves
    /// to the real system.
    fn is_missing(&self, relation: RelationId) -> bool {
        let program = self.program;
        let is_internal = rules_of(program, relation).any(|rule| match rule.kind {
            RuleKind::Deductive => false,
            RuleKind::Inductive => true,
            RuleKind::Async => program.is_message(relation),
        });
        let mut facts = program.facts.iter().filter(|given| given.fact.relation == relation);
        let declaration = program.relation(relation);
        let is_undefined = facts.clone().next().is_none()
            && rules_of(program, relation).next().is_none()
            && !declaration.builtin
            && !declaration.observer
            && program.environment.crashed != Some(relation);
        let is_initial =
            facts.any(|given| given.when == When::Step(1) && !is_input(program, &given.fact, 1));
        // We cannot see what a node has between its restart and its recovery.
        let is_restart = program.environment.restarted == Some(relation);
        !self.reported.contains(&relation)
            && (is_internal || is_undefined || is_initial || is_restart)
    }

    fn obstacle(&self, relation: RelationId) -> Option<String> {
        let program = self.program;
        let names = |relations: &[RelationId]| {
            relations.iter().map(|&id| format!("`{}`", program.source_name(id))).unique().join(", ")
        };
        let sources = self.sources(relation);
        if sources.iter().any(|&read| self.is_missing(read)) {
            let (helpers, written): (Vec<_>, Vec<_>) = self
                .relations_to_report(relation)
                .into_iter()
                .partition(|&read| program.is_helper(read));
            return Some(if helpers.is_empty() {
                format!("the adapter does not report {}", names(&written))
            } else {
                format!("it needs a hidden memory of {}, which no adapter has", names(&helpers))
            });
        }
        if sources.is_disjoint(self.reported) {
            return Some("it reads nothing that the adapter reports".to_string());
        }

        let is_mixed = |&&read: &&RelationId| {
            is_partly_event(program, read)
                || (self.reported.contains(&read) && follows_events(program, read))
        };
        if let Some(&mixed) = sources.iter().find(is_mixed) {
            return Some(mixed_reason(program, mixed));
        }

        if self.depends_on_order_of_history(relation) {
            return Some(
                "the replies do not tell in which order its history is recorded".to_string(),
            );
        }

        let needs_steps =
            sources.iter().any(|&read| program.is_event(read) || program.is_history(read));
        let unclear = self.unclear_in_step(relation);
        if needs_steps && !unclear.is_empty() {
            return Some(format!(
                "it reads {} in the middle of a step, which no reply shows",
                names(&unclear)
            ));
        }
        None
    }

    /// Whether it matters to a relation that we record some history earlier or later than the
    /// model.
    fn depends_on_order_of_history(&self, relation: RelationId) -> bool {
        let program = self.program;
        let sources = self.sources(relation);
        let rules = Vec::from_iter(
            program.history_rules().filter(|rule| sources.contains(&rule.head.relation)),
        );

        // We record the state of a reply at once, while snapshots still show its events.
        let is_early =
            self.reads_events(relation) && rules.iter().any(|rule| !needs_event(program, rule));

        let negated = rules.iter().flat_map(|rule| &rule.negative);
        let negates_history = negated
            .flat_map(|atom| self.sources(atom.relation))
            .any(|read| program.is_history(read));
        is_early || (negates_history && rules.iter().any(|rule| self.records_late(rule)))
    }

    /// Like [`Self::sources`], without what a relation reads through history.
    fn direct_sources(&self, relation: RelationId) -> BTreeSet<RelationId> {
        cone(self.program, relation, |read| {
            self.reported.contains(&read) || self.program.is_history(read)
        })
    }

    fn reads_events(&self, relation: RelationId) -> bool {
        self.direct_sources(relation).into_iter().any(|read| self.program.is_event(read))
    }

    /// Whether a property should see the facts during a step. Those mix two replies, and the real
    /// node may never have had that mixture. So it must need them for an event, or else read only
    /// the earlier reply, which lets it see the initial state.
    fn looks_into_steps(&self, property: RelationId) -> bool {
        self.reads_events(property)
            || self.moments(property).all(|moment| moment == Some(Moment::Before))
    }

    /// Whether a history rule would read such a mixture, so that it has to wait for the idle step.
    fn records_late(&self, rule: &Rule) -> bool {
        self.program.is_history(rule.head.relation)
            && !rule.reads().any(|read| self.reads_events(read))
            && !rule.reads().flat_map(|read| self.moments(read)).all_equal()
    }

    /// Iterates over the moments of the reported relations that a relation reads directly.
    fn moments(&self, relation: RelationId) -> impl Iterator<Item = Option<Moment>> {
        let reported = &self.direct_sources(relation) & self.reported;
        reported.into_iter().map(|source| moment(self.program, source))
    }

    /// Returns the reported sources of a relation whose facts during a step no reply shows.
    fn unclear_in_step(&self, relation: RelationId) -> Vec<RelationId> {
        let reported = &self.sources(relation) & self.reported;
        reported.into_iter().filter(|&read| moment(self.program, read).is_none()).collect()
    }

    /// Returns the unknown relations of nodes that are closest to a relation.
    fn relations_to_report(&self, goal: RelationId) -> Vec<RelationId> {
        let program = self.program;
        let is_property =
            |relation| program.properties.iter().any(|property| property.relation == relation);
        let is_reportable = |relation| {
            let is_view = !program.relation(relation).observer
                && !program.is_helper(relation)
                && !is_property(relation);
            is_view || self.is_missing(relation)
        };
        let is_unknown =
            |relation| self.sources(relation).into_iter().any(|read| self.is_missing(read));
        let nearest = cone(program, goal, is_reportable).into_iter();
        nearest.filter(|&relation| is_reportable(relation) && is_unknown(relation)).collect()
    }
}

fn mixed_reason(program: &Program, relation: RelationId) -> String {
    format!("`{}` is no event, but has facts that last for one step", program.source_name(relation))
}
