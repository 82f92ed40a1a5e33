//! Turns the drafts of rules and relations into their checked forms.

use super::body::{RuleContext, resolve_rule};
use super::drafts::Drafts;
use super::duplicates::remove_duplicates;
use super::integers::IntegerColumns;
use super::location::BodyLocation;
use super::observers::{Roles, RuleRole};
use super::{lattices, lints};
use crate::diagnostic::Diagnostic;
use crate::lattice::Lattice;
use crate::program::{ComprehensionHelpers, Relation, RelationId, RelationKind, Rule, RuleKind};

/// The rules without errors, grouped by [`RuleRole`].
#[derive(Default)]
pub(super) struct RulesByRole {
    pub operational: Vec<Rule>,
    /// Includes the history rules, which are inductive.
    pub observers: Vec<Rule>,
    pub synchronous: Vec<Rule>,
}

impl RulesByRole {
    /// Resolves the variables of all drafts, and marks those with errors as invalid.
    pub(super) fn resolve<'a>(
        drafts: &mut Drafts<'a>,
        locations: &[BodyLocation<'a>],
        roles: &Roles,
        context: &RuleContext<'_, 'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let mut rules = RulesByRole::default();
        for (index, draft) in drafts.rules.iter_mut().enumerate() {
            let role = roles.rules[index];
            // Even an invalid draft is resolved, to report the mistakes in its variables too.
            let Some(rule) = resolve_rule(context, draft, &locations[index], role, diagnostics)
            else {
                draft.is_valid = false;
                continue;
            };
            if !draft.is_valid {
                continue;
            }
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
        }
    }

    /// Checks how the rules compute with their values, and marks those that can raise a runtime
    /// error. `lemma_helpers` is [`crate::program::Premises::seen`].
    pub(super) fn check_values(
        &mut self,
        relations: &[Relation],
        lemma_helpers: &[(RelationId, RelationId)],
        comprehensions: &[ComprehensionHelpers],
        integers: &IntegerColumns,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        for (rules, role) in [
            (&mut self.operational, RuleRole::Operational),
            (&mut self.observers, RuleRole::Observer),
            (&mut self.synchronous, RuleRole::Synchronous),
        ] {
            for rule in rules {
                lattices::check_rule(rule, relations, lemma_helpers, diagnostics);
                integers.mark_fallible(rule, role);
                // Merging fails if a value does not have the type of its column. `max` and `min`
                // can compare any values.
                if let Some(lattice) = &relations[rule.head.relation].lattice
                    && !matches!(lattice, Lattice::Max | Lattice::Min)
                {
                    rule.can_err = true;
                }
                lints::projection::check(rule, comprehensions, diagnostics);
            }
        }
    }
}

/// Builds [`crate::program::Program::relations`]. `is_normalized` comes from
/// [`super::persistence::normalize`], and `restarted` is the built-in relation of that name.
pub(super) fn checked_relations(
    drafts: &Drafts<'_>,
    roles: &Roles,
    is_normalized: &[bool],
    restarted: Option<RelationId>,
) -> Vec<Relation> {
    let mut relations = Vec::with_capacity(drafts.relations.len());
    for id in drafts.ids() {
        let entry = drafts.entry(id);
        let kind = if entry.builtin || is_normalized[id] {
            RelationKind::Static
        } else if entry.first_head.is_some() {
            RelationKind::Idb
        } else if entry.has_timed_fact() || entry.declared_event.is_some() || restarted == Some(id)
        {
            RelationKind::Event
        } else {
            RelationKind::Static
        };

        relations.push(Relation {
            // A generated name can have a suffix after `#`, which only makes it unique.
            name: entry.name.split('#').next().unwrap_or_default().to_string(),
            arity: entry.arity,
            kind,
            lattice: entry.lattice.as_ref().map(|(lattice, _)| lattice.clone()),
            observer: roles.is_observer[id],
            builtin: entry.builtin,
            normalised: is_normalized[id],
            span: entry.span,
        });
    }
    relations
}
