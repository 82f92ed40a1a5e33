//! Finds the relations that change in only one direction from one step of a node to the next, as
//! long as the node does not restart.
//!
//! A relation or a body *grows* if it stays true once it is true, and *shrinks* if it stays false
//! once it is false. What does both is constant. For example, if `member` is static and `vote` is
//! kept, then `vote` grows, and `missing(N) :- member(N), notin vote(N);` shrinks.

use crate::liveness::ids::RelationSubset;
use dedalus::program::{Program, Rule, RuleKind, When};

/// The relations of a program that are kept, that grow, and that shrink.
pub(super) struct StepPolarities {
    pub kept: RelationSubset,
    pub growing: RelationSubset,
    shrinking: RelationSubset,
}

/// Returns the relations with the rule `r(X)@next :- r(X);`.
pub(super) fn kept_relations(program: &Program) -> RelationSubset {
    let mut kept = RelationSubset::empty(program);
    for rule in program.rules.iter().filter(|rule| rule.is_exact_persistence()) {
        kept.insert(rule.head.relation);
    }
    kept
}

impl StepPolarities {
    /// Computes a greatest fixed point: every relation counts as constant until a given event or a
    /// rule shows otherwise.
    pub(super) fn new(program: &Program) -> Self {
        let kept = kept_relations(program);
        let mut growing = RelationSubset::full(program);
        let mut shrinking = RelationSubset::full(program);

        // A given event appears in one step, and disappears in the next unless it is kept.
        for event in program.facts.iter().filter(|given| given.when != When::Always) {
            let relation = event.fact.relation;
            shrinking.remove(relation);
            if !kept.contains(relation) {
                growing.remove(relation);
            }
        }

        let mut polarities = StepPolarities { kept, growing, shrinking };
        loop {
            let size_before = polarities.growing.len() + polarities.shrinking.len();
            for rule in program.rules_and_observers() {
                polarities.restrict_head(rule);
            }
            if polarities.growing.len() + polarities.shrinking.len() == size_before {
                return polarities;
            }
        }
    }

    /// Removes the polarities from the head of a rule that the rule can break.
    fn restrict_head(&mut self, rule: &Rule) {
        let head = rule.head.relation;

        // A message holds only in the step in which it arrives.
        let may_disappear = rule.kind == RuleKind::Async || !self.body_grows(rule);
        if may_disappear && !self.kept.contains(head) {
            self.growing.remove(head);
        }

        // What `@next` and `@async` rules derive is absent at first, and appears later.
        let may_appear = rule.kind != RuleKind::Deductive || !self.body_shrinks(rule);
        if may_appear {
            self.shrinking.remove(head);
        }
    }

    pub(super) fn body_grows(&self, rule: &Rule) -> bool {
        is_monotonic(rule, &self.growing, &self.shrinking)
    }

    fn body_shrinks(&self, rule: &Rule) -> bool {
        is_monotonic(rule, &self.shrinking, &self.growing)
    }
}

/// Returns whether a body changes in only one direction, given the relations that change in the
/// `same` direction and those that change in the `opposite` one.
fn is_monotonic(rule: &Rule, same: &RelationSubset, opposite: &RelationSubset) -> bool {
    // Any change can replace an aggregate, or the `exact` value of a lattice, by another value.
    let is_constant = |relation| same.contains(relation) && opposite.contains(relation);
    if rule.head.is_aggregated() {
        return rule.reads().all(is_constant);
    }
    let are_positive_atoms_monotonic = rule.positive.iter().all(|atom| {
        if atom.exact { is_constant(atom.relation) } else { same.contains(atom.relation) }
    });

    // A negated atom cannot test the value of a lattice (E1702), so it needs no such exception.
    are_positive_atoms_monotonic
        && rule.negative.iter().all(|atom| opposite.contains(atom.relation))
}
