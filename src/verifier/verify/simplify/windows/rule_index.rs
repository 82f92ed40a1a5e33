//! What the search for windows asks about each relation.

use super::evident_keys::is_evident_key;
use classifier::faultless::are_faultless;
use dedalus::plant_bug;
use dedalus::program::{Program, RelationId, Rule, When};
use explorer::reduction::ReductionBug;
use itertools::Itertools;
use std::collections::BTreeSet;
use stepper::system::local::windows::KeyColumns;

/// The rules, facts and goals of a program. The vectors are indexed by relation.
pub(super) struct RuleIndex<'p> {
    pub program: &'p Program,
    pub mutation: Option<ReductionBug>,
    pub readers: Vec<Vec<&'p Rule>>,
    writers: Vec<Vec<&'p Rule>>,
    /// When the given facts hold.
    given: Vec<BTreeSet<When>>,
    is_observed: Vec<bool>,
}

impl<'p> RuleIndex<'p> {
    pub(super) fn new(program: &'p Program, mutation: Option<ReductionBug>) -> Self {
        let count = program.relations.len();
        let mut index = RuleIndex {
            program,
            mutation,
            readers: vec![Vec::new(); count],
            writers: vec![Vec::new(); count],
            given: vec![BTreeSet::new(); count],
            is_observed: vec![false; count],
        };

        // A rule that a `const` switches off derives nothing, but may still fail.
        let is_void = |rule: &Rule| program.is_switched_off(rule) && are_faultless(program, [rule]);
        for rule in program.rules.iter().filter(|rule| !is_void(rule)) {
            index.writers[rule.head.relation].push(rule);
            for relation in rule.reads().unique() {
                index.readers[relation].push(rule);
            }
        }
        for given in &program.facts {
            index.given[given.fact.relation].insert(given.when);
        }

        let properties = program.properties.iter().filter(|it| !is_evident_key(&index, it));
        let mut observed = Vec::from_iter(properties.map(|property| property.relation));
        observed.extend(program.observers.iter().flat_map(Rule::reads));
        plant_bug!(mutation, ReductionBug::WindowObserved, observed.clear());
        let compared = program.outputs.iter().chain(&program.choices).copied().collect_vec();
        plant_bug!(mutation, ReductionBug::WindowOutputs, compared = Vec::new());
        for relation in observed.into_iter().chain(compared) {
            index.is_observed[relation] = true;
        }
        index
    }

    pub(super) fn writers(
        &self,
        relation: RelationId,
    ) -> impl Iterator<Item = &'p Rule> + use<'_, 'p> {
        self.writers[relation].iter().copied()
    }

    /// Returns whether a goal, an observer rule or a history rule reads a relation.
    pub(super) fn is_observed(&self, relation: RelationId) -> bool {
        self.is_observed[relation]
    }

    /// Returns whether a relation can have facts that no rule derives.
    pub(super) fn has_facts(&self, relation: RelationId) -> bool {
        !self.given[relation].is_empty() || self.program.is_built_in(relation)
    }

    pub(super) fn has_static_facts(&self, relation: RelationId) -> bool {
        self.given[relation].contains(&When::Always)
    }

    /// Returns whether one of the columns merges its values.
    pub(super) fn has_merging_key(&self, columns: &KeyColumns) -> bool {
        let is_last = |&column: &usize| column + 1 == self.program.relation(columns.relation).arity;
        self.program.merges(columns.relation)
            && (is_last(&columns.position) || columns.group.iter().any(is_last))
    }
}
