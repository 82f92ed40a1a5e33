//! Decides whether the replies of an adapter determine a relation.
//!
//! We know the relations that the adapter reports, the static facts, and the inputs and timers that
//! we pass in ourselves. Views and history follow from these by the model's rules. Anything else
//! that the model stores or receives is unknown, and we never fill it in from the model, because a
//! verdict would then be about neither the model nor the code. The same goes for a
//! [decision](is_decision), such as `accepts(Job) :- finish(Job, Token), lease(Job, Token)`: its
//! rule is the very logic that we test, so only the adapter can say what the code has decided.
//!
//! We read a real handler as one step, followed by an idle step that changes nothing. A violation
//! in that run must be one that the real system has had, which takes a condition for two of the
//! three things that a property can read:
//!
//! - **State** needs none, because a reply has the state of a node at rest.
//! - **Events** are joined with the state *during* their step, which no reply has. But a relation
//!   that only `@next` changes is then as in the previous reply, and one that only grows at once is
//!   as in the next. All state that is joined with events must have the same such [`Moment`], so
//!   that it is a state which the node has reported. The step must also be a single request.
//! - **History** is *complete* if its rules need an event, or read only [steady](is_steady) state
//!   of one moment. Any other history gets only the facts of the replies, and so a property must
//!   not be violated by a lack of them.

use super::script::is_input;
use super::timing::{
    Moment, cone, follows_events, is_computed, is_decision, is_partly_event, is_steady, moment,
    needs_event, rules_of,
};
use dedalus::program::{Program, Property, PropertyKind, RelationId, Rule, RuleKind, When};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// What the runs so far have shown about the replies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reports {
    pub relations: BTreeSet<RelationId>,
    /// The events in a reply to `start` or `restart`, before which we do not know the state.
    pub boot_events: BTreeSet<RelationId>,
    /// The events of steps that took several requests, apart from `start`.
    pub batched_events: BTreeSet<RelationId>,
}

/// Why a property or a relation cannot be evaluated. Each string names some relations.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Obstacle {
    #[error("no single run can violate it")]
    Reachability,
    #[error("the adapter does not report {0}")]
    Unreported(String),
    #[error("it reads nothing that the adapter reports")]
    NothingReported,
    #[error("it needs a hidden memory of {0}, which no adapter has")]
    HiddenMemory(String),
    #[error("{0} is no event, but has facts that last for one step")]
    PartlyEvent(String),
    #[error("it reads {0} in the middle of a step, which no reply shows")]
    StateInStep(String),
    #[error("no reply shows the state just before {0}")]
    BootEvent(String),
    #[error("{0} happens in a step that takes several requests")]
    BatchedEvent(String),
    #[error("it needs all of the history {0}, which can grow within a handler")]
    IncompleteHistory(String),
    #[error("the replies do not tell in which order its history is recorded")]
    OrderOfHistory,
    #[error("it depends on a state within a handler, which no reply shows")]
    StateInHandler,
}

impl Obstacle {
    pub fn help(&self) -> &'static str {
        match self {
            Obstacle::Reachability => "select a `never`, `finally` or `converge` property instead",
            Obstacle::Unreported(_) | Obstacle::NothingReported => {
                "report relations under `state`, with `[]` for an empty one"
            }
            Obstacle::BatchedEvent(_) => {
                "write inputs with `may`, and send one real message for each of the model"
            }
            _ => "read a relation that keeps the evidence instead, and report that",
        }
    }
}

#[derive(Clone, Copy)]
pub struct Knowledge<'k> {
    pub program: &'k Program,
    pub reports: &'k Reports,
}

impl<'k> Knowledge<'k> {
    /// Fails unless each violation that the replies show is a real one.
    pub(crate) fn can_judge(self, property: Property) -> Result<(), Obstacle> {
        if property.kind == PropertyKind::Reachable {
            return Err(Obstacle::Reachability);
        }
        self.can_derive(property.relation)?;
        self.can_record_history(property)
    }

    /// Fails unless a relation of a node can be compared with the model's after a handler.
    pub(crate) fn can_compare(self, relation: RelationId) -> Result<(), Obstacle> {
        if follows_events(self.program, relation) {
            return Err(Obstacle::PartlyEvent(self.names([relation])));
        }
        self.can_derive(relation)
    }

    fn can_derive(self, relation: RelationId) -> Result<(), Obstacle> {
        let program = self.program;
        let sources = self.sources(relation);
        if sources.iter().any(|&read| self.is_missing(read)) {
            let (helpers, written): (Vec<_>, Vec<_>) = self
                .relations_to_report(relation)
                .into_iter()
                .partition(|&read| program.is_helper(read));
            return Err(if helpers.is_empty() {
                Obstacle::Unreported(self.names(written))
            } else {
                Obstacle::HiddenMemory(self.names(helpers))
            });
        }
        if sources.is_disjoint(&self.reports.relations) {
            return Err(Obstacle::NothingReported);
        }

        // Which events a step has had is still known, but not what came before or after each.
        let batched = &sources & &self.reports.batched_events;
        if !batched.is_empty() && !self.is_reported(relation) {
            return Err(Obstacle::BatchedEvent(self.names(batched)));
        }

        let is_mixed = |&read: &RelationId| {
            is_partly_event(program, read)
                || (self.is_reported(read) && follows_events(program, read))
        };
        if let Some(mixed) = sources.into_iter().find(is_mixed) {
            return Err(Obstacle::PartlyEvent(self.names([mixed])));
        }
        self.can_read_in_step(&self.step_sources(relation))
    }

    /// Fails unless one reply has the state that these relations have during a step.
    fn can_read_in_step(self, relations: &BTreeSet<RelationId>) -> Result<(), Obstacle> {
        let state = self.state_among(relations);
        let boot_events = relations & &self.reports.boot_events;
        let moments = Vec::from_iter(state.iter().map(|&read| moment(self.program, read)));
        if moments.contains(&None) || !moments.iter().all_equal() {
            return Err(Obstacle::StateInStep(self.names(state)));
        }
        if !state.is_empty() && !boot_events.is_empty() {
            return Err(Obstacle::BootEvent(self.names(boot_events)));
        }
        Ok(())
    }

    fn can_record_history(self, property: Property) -> Result<(), Obstacle> {
        let program = self.program;
        let must_be_complete = self.nonmonotonic_sources(property);
        for rule in self.rules_behind(property.relation) {
            let history = rule.head.relation;
            if !program.is_history(history) {
                continue;
            }

            if rule.reads().any(|read| self.reads_events(read)) {
                self.can_read_in_step(&self.body_sources(rule))?;
            }
            if must_be_complete.contains(&history) && !self.records_everything(rule) {
                return Err(Obstacle::IncompleteHistory(self.names([history])));
            }
            // We record the idle step at once, while snapshots still show the events before it.
            if self.reads_events(property.relation) && !needs_event(program, rule) {
                return Err(Obstacle::OrderOfHistory);
            }
        }
        Ok(())
    }

    /// Whether no further idle step, within a handler or after it, could add to what a history rule
    /// has recorded.
    fn records_everything(self, rule: &Rule) -> bool {
        let program = self.program;
        let sources = self.body_sources(rule);
        let changes_elsewhere = |&read: &RelationId| {
            program.is_history(read) || program.environment.crashed == Some(read)
        };
        needs_event(program, rule)
            || (self.is_known_in_step(rule)
                && !sources.iter().any(changes_elsewhere)
                && self.state_among(&sources).into_iter().all(|read| is_steady(program, read)))
    }

    /// Returns whether the body of a rule can be evaluated during a step.
    pub(crate) fn is_known_in_step(self, rule: &Rule) -> bool {
        self.can_read_in_step(&self.body_sources(rule)).is_ok()
    }

    /// Returns whether a relation could have facts within a handler that no reply shows.
    pub(crate) fn has_unseen_states(self, relation: RelationId) -> bool {
        let program = self.program;
        let is_seen = |read| is_steady(program, read) && moment(program, read).is_some();
        let mixes_moments = |rule: &Rule| {
            let head = rule.head.relation;
            let reads_steps = program.is_history(head) || !program.relation(head).observer;
            reads_steps && !self.is_known_in_step(rule)
        };
        !self.state_among(&self.sources(relation)).into_iter().all(is_seen)
            || self.rules_behind(relation).any(mixes_moments)
    }

    /// Returns whether the model evaluates a relation on the state before the inputs of step 1.
    pub(crate) fn sees_start(self, relation: RelationId) -> bool {
        !self.reads_events(relation)
            && !self.reads_history(relation)
            && self.reads_only(Moment::Before, &self.sources(relation))
    }

    /// Returns whether a relation joins events with the state before their step.
    pub(crate) fn reads_earlier_state(self, relation: RelationId) -> bool {
        !self.reads_only(Moment::After, &self.step_sources(relation))
    }

    fn reads_only(self, wanted: Moment, relations: &BTreeSet<RelationId>) -> bool {
        let mut state = self.state_among(relations).into_iter();
        state.all(|read| moment(self.program, read) == Some(wanted))
    }

    /// Returns whether a relation reads events other than through history.
    pub(crate) fn reads_events(self, relation: RelationId) -> bool {
        self.direct_sources(relation).into_iter().any(|read| self.program.is_event(read))
    }

    /// Returns whether a property depends on more than the end of a run.
    pub(crate) fn sees_every_step(self, property: Property) -> bool {
        !property.kind.is_eventual() || self.reads_history(property.relation)
    }

    pub fn reads_history(self, relation: RelationId) -> bool {
        self.sources(relation).into_iter().any(|read| self.program.is_history(read))
    }

    /// Returns the views of nodes that we compute for a relation, apart from static ones.
    pub(crate) fn derived_views(self, relation: RelationId) -> BTreeSet<RelationId> {
        let can_change = |view| {
            self.reads_events(view) || !self.sources(view).is_disjoint(&self.reports.relations)
        };
        let mut views = &self.sources(relation) - &self.reports.relations;
        views.retain(|&view| is_computed(self.program, view) && can_change(view));
        views
    }

    /// Returns a relation, and all that we read to derive it.
    pub fn sources(self, relation: RelationId) -> BTreeSet<RelationId> {
        cone(self.program, relation, |read| self.is_reported(read) || self.is_missing(read))
    }

    /// Like [`Self::sources`], without what a relation reads through history.
    fn direct_sources(self, relation: RelationId) -> BTreeSet<RelationId> {
        cone(self.program, relation, |read| self.is_reported(read) || self.program.is_history(read))
    }

    /// Returns the direct sources of the relations in the body of a rule.
    pub(crate) fn body_sources(self, rule: &Rule) -> BTreeSet<RelationId> {
        rule.reads().flat_map(|read| self.direct_sources(read)).collect()
    }

    /// Returns those direct sources that a node joins with events, and so reads during their step.
    pub(crate) fn step_sources(self, relation: RelationId) -> BTreeSet<RelationId> {
        let mut eventful = self.direct_sources(relation);
        eventful.retain(|&read| !self.program.relation(read).observer && self.reads_events(read));
        eventful.into_iter().flat_map(|read| self.direct_sources(read)).collect()
    }

    /// Returns the relations whose lack of a fact could violate a property.
    fn nonmonotonic_sources(self, property: Property) -> BTreeSet<RelationId> {
        let mut reads = self.sources(property.relation);
        if property.kind == PropertyKind::Finally {
            return reads;
        }

        reads.retain(|&read| self.program.relation(read).lattice.is_some());
        for rule in self.rules_behind(property.relation) {
            reads.extend(rule.negative.iter().map(|atom| atom.relation));
            if rule.head.is_aggregated() {
                reads.extend(rule.reads());
            }
        }
        reads.into_iter().flat_map(|read| self.sources(read)).collect()
    }

    /// Iterates over the rules with which we derive a relation.
    fn rules_behind(self, relation: RelationId) -> impl Iterator<Item = &'k Rule> {
        let derived = &self.sources(relation) - &self.reports.relations;
        let local = self.program.rules.iter().filter(|rule| rule.kind == RuleKind::Deductive);
        let rules = local.chain(&self.program.observers);
        rules.filter(move |rule| derived.contains(&rule.head.relation))
    }

    /// Returns those of some relations that are reported, and are not events.
    pub(crate) fn state_among(self, relations: &BTreeSet<RelationId>) -> BTreeSet<RelationId> {
        let mut state = relations & &self.reports.relations;
        state.retain(|&read| !self.program.is_event(read));
        state
    }

    fn is_reported(self, relation: RelationId) -> bool {
        self.reports.relations.contains(&relation)
    }

    /// Whether the adapter does not report a relation that the model stores, receives or decides,
    /// or leaves to the real system.
    fn is_missing(self, relation: RelationId) -> bool {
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
        !self.is_reported(relation)
            && (is_internal
                || is_undefined
                || is_initial
                || is_restart
                || is_decision(program, relation))
    }

    /// Returns the unknown relations of nodes that are closest to a relation.
    fn relations_to_report(self, goal: RelationId) -> Vec<RelationId> {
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

    fn names(self, relations: impl IntoIterator<Item = RelationId>) -> String {
        let quoted = |relation| format!("`{}`", self.program.source_name(relation));
        relations.into_iter().map(quoted).unique().join(", ")
    }
}
