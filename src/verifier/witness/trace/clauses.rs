//! The rules as the user wrote them, which we call *clauses*.
//!
//! In the checked program, a rule for a table and a `once` rule both derive a generated relation,
//! which the user has never seen. As clauses, they write their row and send their message. All
//! atoms get their location as first term, so that steps and snapshots are read alike.
//!
//! A *trigger* is a message, timer or input that a step handles. A *helper* is a deductive rule
//! between what a step reads and its effect, and an *offer* is a `may` or `must` rule. The *target*
//! of a clause is the relation of its head.

mod clause;
mod literal;

use super::facts::{Facts, Relations};
use crate::provenance::FactPattern;

use dedalus::graph::reachable;
use dedalus::program::{
    Fact, Program, RelationId, RelationKind, RelationOrigin, Rule, RuleKind, Value,
};
use dedalus::source::SourceMap;
use semantics::eval::naive::{Binding, of_relation};
use std::cell::Cell;

pub(super) use clause::{Action, Clause};
pub(super) use literal::Literal;

/// The number of facts that all joins of one trace may look at. After that, it has fewer reasons.
const MAX_WORK: usize = 500_000;

/// Where the body of a clause stops matching.
pub(crate) struct BodyFailure {
    /// The index of the first literal that no binding passes.
    pub guard_index: usize,
    /// The bindings that pass all earlier literals. Never empty.
    pub bindings: Vec<Binding>,
}

/// The clauses of a program, and a classification of its relations.
pub(crate) struct Clauses<'a> {
    pub program: &'a Program,
    pub sources: &'a SourceMap,
    /// All clauses except offers, cancellations and unconditional persistence, sorted by their
    /// targets.
    pub ordinary: Vec<Clause>,
    /// The `may` and `must` rules, whose targets are the inputs.
    pub offers: Vec<Clause>,
    /// The `delete` rules of timers.
    pub cancellations: Vec<Clause>,
    /// Tables, kept relations, history, and the heads of `@next` rules.
    pub stored: Relations,
    /// Messages, timers and inputs.
    pub arriving: Relations,
    /// The arriving relations and the helpers that a step derives from them, unless they are
    /// stored.
    pub events: Relations,
    /// The relations that can change and are not events.
    pub varying: Relations,
    generated: Relations,
    /// How much of [`MAX_WORK`] is used up.
    work: Cell<usize>,
}

impl<'a> Clauses<'a> {
    pub(super) fn new(program: &'a Program, sources: &'a SourceMap) -> Self {
        let generated = generated_relations(program);
        let heads_of_kind = |kind| -> Relations {
            let rules = program.rules_and_observers();
            let heads = rules.filter(|rule| rule.kind == kind).map(|rule| rule.head.relation);
            heads.filter(|head| !generated.contains(head)).collect()
        };
        let stored = heads_of_kind(RuleKind::Inductive);
        let mut arriving = heads_of_kind(RuleKind::Async);
        arriving.extend(program.environment.inputs.iter().map(|rule| rule.relation));
        arriving.extend(program.environment.restarted);
        arriving.extend(program.connections().and_then(|it| it.disconnected));
        arriving.extend(
            program.relation_ids().filter(|&id| program.relation(id).kind == RelationKind::Event),
        );

        let mut clauses = Clauses {
            program,
            sources,
            ordinary: Vec::new(),
            offers: Vec::new(),
            cancellations: Vec::new(),
            stored,
            arriving,
            events: Relations::new(),
            varying: Relations::new(),
            generated,
            work: Cell::new(0),
        };
        clauses.convert_rules();
        clauses.classify_derived_relations();
        clauses.sort();
        clauses
    }

    fn convert_rules(&mut self) {
        let program = self.program;
        for (index, rule) in program.rules_and_observers().enumerate() {
            let head = rule.head.relation;
            if program.implements_connections(rule) {
                continue;
            }
            if let Some(input) = program.input_rule(head) {
                let mut offer = Clause::local(program, rule);
                offer.target = program.environment.inputs[input].relation;
                self.offers.push(offer);
            } else if let Some(cancellation) = program.cancellation(head) {
                let clause = Clause::local(program, rule);
                let clause =
                    clause.into_cancellation(program, cancellation.timer, &cancellation.columns);
                self.cancellations.push(clause);
            } else if !self.implements_shorthand(rule) && !rule.is_exact_persistence() {
                let is_observer = index >= program.rules.len();
                let mut clause = if is_observer {
                    Clause::from_located(program, rule.clone())
                } else {
                    Clause::local(program, rule)
                };
                if self.is_generated(head) {
                    clause.restore_head(program);
                }
                self.ordinary.push(clause);
            }
        }
    }

    /// Whether a rule is generated bookkeeping, as for a table, `once` or `may`.
    fn implements_shorthand(&self, rule: &Rule) -> bool {
        let head = rule.head.relation;
        let maintains_state =
            rule.kind != RuleKind::Deductive && (self.is_generated(head) || self.is_table(head));
        let reads_offer = rule.reads().any(|read| self.program.input_rule(read).is_some());
        maintains_state || reads_offer || self.program.sends_once(rule)
    }

    fn classify_derived_relations(&mut self) {
        let is_triggered = |clause: &Clause, events: &Relations| {
            !self.is_stored(clause.target) && clause.needs(events)
        };
        self.events = self.closure(&self.arriving - &self.stored, &is_triggered);
        let mut sources = &self.stored | &self.arriving;
        sources.extend(self.program.connections().and_then(|it| it.connected));
        let changing = self.with_views(sources);
        self.varying = &changing - &self.events;
    }

    fn sort(&mut self) {
        self.ordinary.sort_by_key(|clause| clause.target);
        for clause in
            self.ordinary.iter_mut().chain(&mut self.offers).chain(&mut self.cancellations)
        {
            clause.sort_body(self.program, &self.events);
        }
    }

    /// Extends `relations` by all relations that deductive rules derive from them.
    pub(super) fn with_views(&self, relations: Relations) -> Relations {
        self.closure(relations, &|view, relations| {
            view.reads().any(|read| relations.contains(&read))
        })
    }

    /// Extends `relations` by all relations from which deductive rules derive them.
    pub(super) fn with_sources(&self, relations: Relations) -> Relations {
        reachable(relations, |view| self.with_action(view, Action::Derive).flat_map(Clause::reads))
    }

    /// Adds the target of each deductive clause that `depends_on` the set, up to a fixpoint or the
    /// work limit.
    fn closure(
        &self,
        mut relations: Relations,
        depends_on: &dyn Fn(&Clause, &Relations) -> bool,
    ) -> Relations {
        loop {
            let previous_count = relations.len();
            for clause in self.ordinary.iter().filter(|clause| clause.action == Action::Derive) {
                self.spend(1);
                if !self.is_over_work_limit() && depends_on(clause, &relations) {
                    relations.insert(clause.target);
                }
            }
            if relations.len() == previous_count {
                return relations;
            }
        }
    }

    /// Iterates over the clauses in [`Clauses::ordinary`] whose head has this relation.
    pub(crate) fn with_head(&self, relation: RelationId) -> impl Iterator<Item = &Clause> {
        let first = self.ordinary.partition_point(|clause| clause.target < relation);
        self.ordinary[first..].iter().take_while(move |clause| clause.target == relation)
    }

    /// Iterates over the clauses that apply this action to a relation.
    pub(crate) fn with_action(
        &self,
        relation: RelationId,
        action: Action,
    ) -> impl Iterator<Item = &Clause> {
        self.with_head(relation).filter(move |clause| clause.action == action)
    }

    /// Iterates over the clauses that derive, write or send a relation.
    pub(super) fn producers(&self, relation: RelationId) -> impl Iterator<Item = &Clause> {
        self.with_head(relation).filter(|clause| clause.action != Action::Delete)
    }

    /// Iterates over the [producers](Self::producers) of a relation, and then over its offers.
    pub(crate) fn producers_and_offers(
        &self,
        relation: RelationId,
    ) -> impl Iterator<Item = &Clause> {
        let offers = self.offers.iter().filter(move |offer| offer.target == relation);
        self.producers(relation).chain(offers)
    }

    /// Whether some clause for a relation reads one of these triggers, directly or through helpers.
    pub(crate) fn reacts_to(&self, relation: RelationId, triggers: &[Fact]) -> bool {
        let affected = self.with_views(triggers.iter().map(|trigger| trigger.relation).collect());
        self.with_head(relation).flat_map(Clause::reads).any(|read| affected.contains(&read))
    }

    /// Returns a clause that can copy a fact to the next step.
    pub(crate) fn carrying_clause(&self, fact: &Fact) -> Option<&Clause> {
        self.with_head(fact.relation).find(|clause| {
            clause.is_carrying() && clause.unify_head(&FactPattern::from_fact(fact), None).is_some()
        })
    }

    /// Returns a relation, followed by what its clauses read directly or through helpers, in
    /// breadth-first order.
    pub(super) fn dependencies(&self, relation: RelationId) -> Vec<RelationId> {
        let mut reached = vec![relation];
        let mut expanded = 0;
        while let Some(&next) = reached.get(expanded) {
            expanded += 1;
            for clause in self.with_head(next) {
                let is_helper = clause.action == Action::Derive && !self.is_stored(next);
                if next != relation && !is_helper {
                    continue;
                }
                for read in clause.reads() {
                    if !reached.contains(&read) {
                        reached.push(read);
                    }
                }
            }
        }
        reached
    }

    /// Returns the number of key columns if a relation is a table.
    pub(crate) fn key_count(&self, relation: RelationId) -> Option<usize> {
        self.program.columns.get(&relation)?.keys
    }

    /// Returns the pattern of a fact and of those that would replace it: rows with its key, or
    /// other values of its lattice cell.
    pub(super) fn slot(&self, fact: &Fact) -> FactPattern {
        let arity = self.program.relation(fact.relation).arity;
        let keys = match self.key_count(fact.relation) {
            Some(keys) => keys,
            None if self.program.merges(fact.relation) => arity - 1,
            None => arity,
        };
        let mut pattern = FactPattern::from_fact(fact);
        pattern.values[1 + keys..].fill(None);
        pattern
    }

    /// Whether a fact has columns outside its key, so that a write can replace it.
    pub(crate) fn is_replaceable(&self, fact: &Fact) -> bool {
        self.slot(fact) != FactPattern::from_fact(fact)
    }

    /// Returns the pattern of a fact with any values for its aggregates, if its relation is a view
    /// with a single, aggregating rule.
    pub(super) fn aggregate_group(&self, fact: &Fact) -> Option<FactPattern> {
        let [clause] = Vec::from_iter(self.with_head(fact.relation))[..] else { return None };
        if clause.action != Action::Derive || self.is_stored(fact.relation) {
            return None;
        }
        clause.group_of(fact)
    }

    /// Returns the pattern of all facts of a relation, at one node or at any.
    pub(super) fn wildcard(&self, relation: RelationId, node: Option<Value>) -> FactPattern {
        let values = vec![None; self.program.relation(relation).arity];
        FactPattern { relation, values, equal: Vec::new() }.with_location(node)
    }

    pub(super) fn is_stored(&self, id: RelationId) -> bool {
        self.stored.contains(&id)
    }

    pub(super) fn is_event(&self, id: RelationId) -> bool {
        self.events.contains(&id)
    }

    pub(crate) fn is_arriving(&self, id: RelationId) -> bool {
        self.arriving.contains(&id)
    }

    /// Whether a relation is an event that a step derives from what arrives.
    pub(super) fn is_derived_event(&self, id: RelationId) -> bool {
        self.is_event(id) && !self.is_arriving(id)
    }

    /// Whether a relation is neither stored nor an event.
    pub(super) fn is_view(&self, id: RelationId) -> bool {
        !self.is_stored(id) && !self.is_event(id)
    }

    pub(super) fn is_table(&self, id: RelationId) -> bool {
        self.key_count(id).is_some()
    }

    pub(super) fn is_observer(&self, id: RelationId) -> bool {
        self.program.is_observer(id)
    }

    /// Whether a fact is the event that a node gets in its first step after a restart.
    pub(crate) fn is_recovery(&self, fact: &Fact) -> bool {
        self.program.environment.restarted == Some(fact.relation)
    }

    /// Whether a fact is the built-in event with which a node learns that a connection has ended.
    pub(crate) fn is_disconnection(&self, fact: &Fact) -> bool {
        self.program.connections().is_some_and(|it| it.disconnected == Some(fact.relation))
    }

    pub(super) fn is_constant(&self, relation: RelationId) -> bool {
        !self.varying.contains(&relation) && !self.events.contains(&relation)
    }

    /// Whether a clause is a `may` or `must` rule.
    pub(super) fn is_offer(&self, clause: &Clause) -> bool {
        self.offers.iter().any(|offer| std::ptr::eq(offer, clause))
    }

    /// Whether only `may` rules offer a relation, so that a fair run can do without it.
    pub(crate) fn is_may_input(&self, relation: RelationId) -> bool {
        let inputs = &self.program.environment.inputs;
        let mut rules = inputs.iter().filter(|rule| rule.relation == relation).peekable();
        let is_offered = rules.peek().is_some();
        let has_must_rule = rules.any(|rule| rule.is_fair);
        is_offered && !has_must_rule
    }

    /// Whether a relation stems from a shorthand, so that its name means nothing to the user.
    pub(super) fn is_generated(&self, relation: RelationId) -> bool {
        self.generated.contains(&relation)
    }

    /// Whether a relation is a timer, or a message that only sends itself again.
    pub(crate) fn acts_as_timer(&self, relation: RelationId) -> bool {
        self.program.is_timer(relation) || self.with_head(relation).any(Clause::resends_to_itself)
    }

    /// Returns the extensions of `start` that satisfy the body of a clause, or else where it fails.
    /// Beyond the work limit, the result is `Ok` and empty, so that nothing is claimed either way.
    pub(super) fn solve(
        &self,
        clause: &Clause,
        start: Binding,
        facts: &Facts,
    ) -> Result<Vec<Binding>, BodyFailure> {
        let mut bindings = vec![start];
        for (guard_index, literal) in clause.body.iter().enumerate() {
            // No atom need bind the node before a literal such as `self == a` reads it.
            if !literal.is_positive() {
                let placed = bindings
                    .iter()
                    .flat_map(|binding| clause.at_each_node(self.program, literal, binding));
                bindings = placed.collect();
            }
            let rows =
                literal.relation().map_or(0, |relation| of_relation(facts, relation).count());
            self.spend(bindings.len() * (1 + rows));
            if self.is_over_work_limit() {
                return Ok(Vec::new());
            }

            let extend = |binding| literal.extend_charging(binding, facts, |work| self.spend(work));
            let extended: Vec<Binding> = bindings.iter().flat_map(extend).collect();
            if extended.is_empty() {
                return Err(BodyFailure { guard_index, bindings });
            }
            bindings = extended;
        }
        Ok(bindings)
    }

    fn spend(&self, work: usize) {
        self.work.set(self.work.get() + work);
    }

    pub(crate) fn is_over_work_limit(&self) -> bool {
        self.work.get() > MAX_WORK
    }
}

fn generated_relations(program: &Program) -> Relations {
    // Ready-made properties have helpers too, but those have written rules that can be quoted.
    program
        .helpers()
        .filter(|&id| program.relation(id).origin != RelationOrigin::ReadyMade)
        .collect()
}
