//! Turns clauses and the entries of relations into their checked forms.

use super::body::{RuleContext, resolve_rule};
use super::duplicates::remove_duplicates;
use super::lattices;
use crate::lints;
use crate::plain::Plain;
use crate::plain::observers::RuleRole;
use dedalus::diagnostic::Diagnostic;
use dedalus::lattice::Lattice;
use dedalus::program::integers::IntegerColumns;
use dedalus::program::{Relation, RelationId, RelationKind, Rule, RuleKind};
use itertools::izip;
use syntax::ast::Argument;

/// The rules without errors, grouped by [`RuleRole`].
#[derive(Default)]
pub(super) struct RulesByRole {
    pub operational: Vec<Rule>,
    /// Includes the history rules, which are inductive.
    pub observers: Vec<Rule>,
    pub synchronous: Vec<Rule>,
    /// The heads of the rules that have errors.
    pub invalid_heads: Vec<RelationId>,
}

impl RulesByRole {
    /// Resolves the variables of all clauses.
    pub(super) fn resolve<'a>(
        plain: &'a Plain,
        context: &RuleContext<'_, 'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let mut rules = RulesByRole::default();
        for (clause, location, &role) in izip!(&plain.clauses, &plain.locations, &plain.roles.rules)
        {
            // A fact with a body has no values for its unknown constants if it yields no facts.
            let lacks_value = |column: &Argument| {
                column.is_unknown() && context.constants.argument_value(column).is_none()
            };
            if clause.head.columns.iter().any(lacks_value) {
                continue;
            }

            // Even an invalid clause is resolved, to report the mistakes in its variables too.
            let rule = match resolve_rule(context, clause, location, role, diagnostics) {
                Some(rule) if clause.is_valid => rule,
                _ => {
                    rules.invalid_heads.push(clause.head.relation);
                    continue;
                }
            };

            match role {
                RuleRole::Operational => rules.operational.push(rule),
                RuleRole::Observer => rules.observers.push(rule),
                RuleRole::History => {
                    rules.observers.push(Rule { kind: RuleKind::Inductive, ..rule })
                }
                RuleRole::Synchronous => rules.synchronous.push(rule),
            }
        }

        RulesByRole {
            operational: remove_duplicates(rules.operational),
            observers: remove_duplicates(rules.observers),
            synchronous: remove_duplicates(rules.synchronous),
            ..rules
        }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Rule> {
        self.operational.iter().chain(&self.observers).chain(&self.synchronous)
    }

    /// Checks how the rules compute with their values, and marks those that can raise a runtime
    /// error. `lemma_helpers` is [`dedalus::program::Premises::seen`].
    pub(super) fn check_values(
        &mut self,
        relations: &[Relation],
        lemma_helpers: &[(RelationId, RelationId)],
        integers: &IntegerColumns,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        for rules in [&mut self.operational, &mut self.observers, &mut self.synchronous] {
            for rule in rules {
                lattices::check_rule(rule, relations, lemma_helpers, diagnostics);
                integers.mark_fallible(rule);
                // Merging fails if a value does not have the type of its column. `max` and `min`
                // can compare any values.
                if let Some(lattice) = &relations[rule.head.relation].lattice
                    && !matches!(lattice, Lattice::Max | Lattice::Min)
                {
                    rule.can_err = true;
                }
                lints::projection::check(rule, relations, diagnostics);
            }
        }
    }
}

/// Builds [`dedalus::program::Program::relations`]. The slices are indexed by relation, and
/// `is_normalized` comes from [`super::persistence::normalize`]. The heads of the `removed` rules
/// are inputs.
pub(super) fn checked_relations(
    plain: &Plain,
    lattices: Vec<Option<Lattice>>,
    is_normalized: &[bool],
    removed: &[Rule],
) -> Vec<Relation> {
    let mut relations = Vec::with_capacity(lattices.len());
    for (id, lattice) in plain.relations.ids().zip(lattices) {
        let entry = &plain.relations[id];
        let kind = if entry.builtin || is_normalized[id] {
            RelationKind::Static
        } else if entry.first_head.is_some() && removed.iter().all(|it| it.head.relation != id) {
            RelationKind::Idb
        } else if entry.given.are_events() || plain.environment.restarted == Some(id) {
            RelationKind::Event
        } else {
            RelationKind::Static
        };

        relations.push(Relation {
            name: entry.name.clone(),
            arity: entry.arity,
            kind,
            lattice,
            observer: plain.roles.is_observer[id],
            builtin: entry.builtin,
            normalised: is_normalized[id],
            origin: entry.origin,
            span: entry.span,
        });
    }
    relations
}
