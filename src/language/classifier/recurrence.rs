//! Finds the relations and rules that may hold at infinitely many steps of a run (□◇ in temporal
//! logic).
//!
//! A relation *ends* if it holds at only finitely many steps in every fair run of every instance.
//! This applies to event relations, and to relations that need an ending relation for each
//! derivation. All other relations are *recurrent*.
//!
//! Components of the dependency graph are processed in order. If a component has no cycle through
//! `@next` or `@async`, derivations are well-founded within one step, so its recurrent relations
//! are the least fixpoint. Otherwise the component can sustain itself, so they are the greatest
//! fixpoint.
//!
//! An async rule that fires finitely often sends finitely many messages, and all of them are
//! delivered. So messages end if the rules that send them end. The time is linear, because each
//! positive atom is considered twice.

use crate::dependency::Dependencies;
use dedalus::program::{Program, RelationId, RelationKind, Rule, RuleId, When};

/// For each relation and rule, whether it may hold at infinitely many steps.
#[derive(Debug, Clone)]
pub struct Recurrence {
    relations: Vec<bool>,
    rules: Vec<bool>,
}

impl Recurrence {
    /// Returns whether the relation may hold at infinitely many steps of a node.
    pub fn is_recurrent(&self, relation: RelationId) -> bool {
        self.relations[relation]
    }

    /// Returns whether the rule may fire at infinitely many steps of a node.
    pub(crate) fn is_recurrent_rule(&self, rule: RuleId) -> bool {
        self.rules[rule]
    }

    /// Computes the recurrent relations and rules of a program.
    pub fn of(program: &Program, dependencies: &Dependencies) -> Self {
        Self::with_ending_rules(program, dependencies, |_| false)
    }

    /// Like [`Self::of`], for runs in which the rules that `ends` selects take effect only finitely
    /// often.
    pub fn with_ending_rules(
        program: &Program,
        dependencies: &Dependencies,
        ends: impl Fn(&Rule) -> bool,
    ) -> Self {
        let mut search = RecurrenceSearch::new(program, dependencies, &ends);
        let is_temporal = temporal_components(dependencies);
        for (members, is_temporal) in dependencies.components().iter().zip(is_temporal) {
            if is_temporal {
                search.greatest_fixpoint(members);
            } else {
                search.least_fixpoint(members);
            }
        }

        let relations = search.is_recurrent;
        let recurs =
            |rule: &Rule| !ends(rule) && rule.positive.iter().all(|atom| relations[atom.relation]);
        let rules = program.rules.iter().map(recurs).collect();
        Recurrence { relations, rules }
    }
}

/// Returns for each component whether it contains an inductive or async edge. Indexed like
/// [`Dependencies::components`].
pub(crate) fn temporal_components(dependencies: &Dependencies) -> Vec<bool> {
    let mut temporal = vec![false; dependencies.components().len()];
    for (read, head, dependency) in dependencies.edges() {
        if dependency.is_temporal() && dependencies.on_cycle(read, head) {
            temporal[dependencies.component(head)] = true;
        }
    }
    temporal
}

/// Decides one component after another, each after those that it reads.
struct RecurrenceSearch<'a> {
    program: &'a Program,
    /// For each relation, the rules that derive it, apart from those that are assumed to end.
    rules_of: Vec<Vec<RuleId>>,
    /// For each relation, the rules in `rules_of` that read it and whose head is in the same
    /// component. A rule is listed once per positive atom.
    readers: Vec<Vec<RuleId>>,
    /// For each relation, whether it has facts that hold at every step.
    is_given: Vec<bool>,
    /// The current answer for each relation.
    is_recurrent: Vec<bool>,
    /// For each rule, how many of its positive atoms are not recurrent by the current answer.
    missing_atoms: Vec<usize>,
    /// For each relation in a greatest fixpoint, how many of its rules may still be recurrent.
    rules_left: Vec<usize>,
}

impl<'a> RecurrenceSearch<'a> {
    fn new(
        program: &'a Program,
        dependencies: &Dependencies,
        ends: impl Fn(&Rule) -> bool,
    ) -> Self {
        let mut is_given: Vec<bool> = program
            .relations
            .iter()
            .map(|relation| relation.kind == RelationKind::Static)
            .collect();
        for (relation, when) in program.given_in_any_instance() {
            if when == When::Always {
                is_given[relation] = true;
            }
        }

        let mut rules_of = vec![Vec::new(); program.relations.len()];
        let mut readers = vec![Vec::new(); program.relations.len()];
        for (id, rule) in RuleId::enumerate(&program.rules) {
            if ends(rule) {
                continue;
            }
            rules_of[rule.head.relation].push(id);
            for atom in &rule.positive {
                if dependencies.on_cycle(atom.relation, rule.head.relation) {
                    readers[atom.relation].push(id);
                }
            }
        }

        RecurrenceSearch {
            program,
            is_recurrent: is_given.clone(),
            missing_atoms: vec![0; program.rules.len()],
            rules_left: rules_of.iter().map(Vec::len).collect(),
            rules_of,
            readers,
            is_given,
        }
    }

    /// Makes a relation recurrent as soon as all positive atoms of one of its rules are.
    fn least_fixpoint(&mut self, members: &[RelationId]) {
        let mut recurrent_rules = self.rules_deriving(members);
        self.count_missing_atoms(&recurrent_rules);
        recurrent_rules.retain(|&rule| self.missing_atoms[rule] == 0);

        while let Some(rule) = recurrent_rules.pop() {
            let head = self.program.rules[rule].head.relation;
            if self.is_recurrent[head] {
                continue;
            }
            self.is_recurrent[head] = true;
            for &reader in &self.readers[head] {
                self.missing_atoms[reader] -= 1;
                if self.missing_atoms[reader] == 0 {
                    recurrent_rules.push(reader);
                }
            }
        }
    }

    /// Assumes that a relation is recurrent until each of its rules has a positive atom that ends.
    fn greatest_fixpoint(&mut self, members: &[RelationId]) {
        for &member in members {
            self.is_recurrent[member] = self.is_given[member] || self.rules_left[member] > 0;
        }
        let mut ending_rules = self.rules_deriving(members);
        self.count_missing_atoms(&ending_rules);
        ending_rules.retain(|&rule| self.missing_atoms[rule] > 0);

        while let Some(rule) = ending_rules.pop() {
            let head = self.program.rules[rule].head.relation;
            self.rules_left[head] -= 1;
            if self.rules_left[head] > 0 || self.is_given[head] {
                continue;
            }
            self.is_recurrent[head] = false;
            for &reader in &self.readers[head] {
                self.missing_atoms[reader] += 1;
                // Only the first missing atom ends a rule, so that no rule is subtracted twice.
                if self.missing_atoms[reader] == 1 {
                    ending_rules.push(reader);
                }
            }
        }
    }

    fn rules_deriving(&self, relations: &[RelationId]) -> Vec<RuleId> {
        relations.iter().flat_map(|&relation| &self.rules_of[relation]).copied().collect()
    }

    fn count_missing_atoms(&mut self, rules: &[RuleId]) {
        for &rule in rules {
            let atoms = self.program.rules[rule].positive.iter();
            self.missing_atoms[rule] =
                atoms.filter(|atom| !self.is_recurrent[atom.relation]).count();
        }
    }
}
