//! Stated outcomes, such as `output joined = expected;` (semantics §3, *Stated outcomes*).
//!
//! Each is among the properties, as `finally never` of a generated relation that collects the
//! differences between the two sides.

use super::{Program, Promise, Property, RelationId, Value};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

/// Marks a difference as a fact that only the output has.
pub const EXTRA: i64 = 0;

/// Marks a difference as a fact that the output lacks.
pub const MISSING: i64 = 1;

/// The claim that in every fair run, an output ends up with exactly the facts of a static relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatedOutcome {
    /// The relation before `=`.
    pub output: RelationId,
    /// The relation after it, or `None` for `{}`.
    pub expected: Option<RelationId>,
    /// The relation of the property. It has `(#N, EXTRA, X̄)` if the output has the row X̄ at node
    /// N although it should not, and `(#N, MISSING, X̄)` in the opposite case.
    pub differences: RelationId,
    /// The generated copy of the output, which a snapshot shows as the steps of a node have it.
    pub current: RelationId,
    /// The generated relation that holds at every running node.
    pub running: RelationId,
}

impl Program {
    /// Iterates over the relations on which confluence compares runs. A race may decide a `choice`,
    /// but a fault may not, so with faults these include the choices (semantics §5).
    pub fn compared_relations(&self) -> impl Iterator<Item = RelationId> {
        let choices = if self.faults.allow_any() { &self.choices[..] } else { &[] };
        self.outputs.iter().chain(choices).copied().unique()
    }

    /// Iterates over the outputs, except for those that are stated to end up empty.
    pub fn outputs_with_facts(&self) -> impl Iterator<Item = RelationId> {
        let is_emptied = |output| {
            self.outcomes
                .iter()
                .any(|outcome| outcome.output == output && outcome.expected.is_none())
        };
        self.outputs.iter().copied().filter(move |&output| !is_emptied(output))
    }

    /// Returns the *ghost* relations whose rules may fail with a runtime error. Lemmas, ranks or
    /// stated outcomes depend on a ghost relation, but no other goal, message or input does.
    pub fn fallible_ghosts(&self) -> Vec<RelationId> {
        let (helping, declared): (Vec<&Property>, Vec<&Property>) =
            self.properties.iter().partition(|property| {
                property.promise.is_some() || self.stated_outcome(property.relation).is_some()
            });
        let goals = declared.iter().map(|property| property.relation);
        let roots = self.compared_relations().chain(goals).chain(self.async_heads());
        let is_needed = self.cone_of_influence(roots);

        let steps =
            helping.iter().filter(|property| !matches!(property.promise, Some(Promise::Key(_))));
        let in_proofs = steps.map(|property| property.relation).chain(self.premises.reads());
        let helps = self.cone_of_influence(in_proofs);

        let fallible = self.rules_and_observers().filter(|rule| rule.can_err);
        let ghosts =
            fallible.map(|rule| rule.head.relation).filter(|&id| helps[id] && !is_needed[id]);
        let named = ghosts.map(|id| self.source_relation(self.table_written_by(id).unwrap_or(id)));
        named.filter(|id| !self.is_helper(*id)).unique().collect()
    }

    /// Returns the stated outcome for which the relation of a property was generated.
    pub fn stated_outcome(&self, differences: RelationId) -> Option<&StatedOutcome> {
        self.outcomes.iter().find(|outcome| outcome.differences == differences)
    }

    /// Returns the index of the property that states the outcome of a relation.
    pub fn outcome_property(&self, output: RelationId) -> Option<usize> {
        self.properties.iter().position(|property| {
            self.stated_outcome(property.relation).is_some_and(|outcome| outcome.output == output)
        })
    }

    /// Returns whether the rules of a property read the facts of crashed nodes. Of the liveness
    /// properties, only a stated outcome does, because what it expects depends on their inputs.
    pub fn sees_crashed_nodes(&self, property: &Property) -> bool {
        !property.kind.is_eventual() || self.stated_outcome(property.relation).is_some()
    }

    /// Returns whether no snapshot shows facts of a relation at a crashed node. That is how a
    /// stated outcome avoids judging such a node.
    pub fn ends_with_crash(&self, relation: RelationId) -> bool {
        self.outcomes.iter().any(|outcome| [outcome.current, outcome.running].contains(&relation))
    }

    /// Formats a stated outcome like its declaration: `output joined = expected`.
    pub(super) fn show_outcome(&self, outcome: &StatedOutcome) -> String {
        let expected = outcome.expected.map_or("{}", |id| &self.relation(id).name);
        format!("output {} = {expected}", self.relation(outcome.output).name)
    }

    /// Formats a fact of [`StatedOutcome::differences`], such as `missing total(#bank, 10)`.
    pub(super) fn show_difference(&self, outcome: &StatedOutcome, values: &[Value]) -> String {
        let [node, kind, row @ ..] = values else {
            unreachable!("internal error: a difference without its kind")
        };
        let kind = if *kind == Value::Int(EXTRA) { "extra" } else { "missing" };
        format!("{kind} {}", self.show_at(outcome.output, *node, row))
    }
}
