//! Why a rule does not fire. This follows the *trigger* of a step (a message, timer or input)
//! through *helpers* (intermediate deductive rules) to a *guard*, another literal of a rule, that
//! fails. We call that a *refusal*.
//!
//! For example, `accept(T) :- propose(T), term(U), T > U` refuses `propose(1)` at a node with
//! `term(2)`. The guard is `T > U`, and the stored fact `term(2)` is its *blocker*.

use super::clauses::{Action, Clause, Clauses, Literal};
use super::facts::{first_match, has_match};
use super::support::Scope;
use crate::provenance::FactPattern;
use crate::provenance::rules::forbidden_pattern;
use dedalus::program::{Fact, RelationId};
use semantics::eval::naive::Binding;
use std::cmp::Reverse;
use std::collections::VecDeque;

/// The number of bindings that are followed when a guard fails for several.
pub(super) const MAX_BINDINGS: usize = 3;

/// A guard that keeps a rule from having some effect.
#[derive(Clone)]
pub(crate) struct Refusal<'c> {
    /// The head that is not derived, written, deleted or sent.
    pub effect: FactPattern,
    /// The clause that would have had this effect.
    pub effect_clause: &'c Clause,
    /// The clause with the guard: `effect_clause`, or one of its helpers.
    pub clause: &'c Clause,
    /// The index of the guard in the body of `clause`.
    pub guard_index: usize,
    /// A match of the literals before the guard.
    pub binding: Binding,
    /// The facts that make the guard false.
    pub blockers: Vec<Fact>,
    /// If the guard is a `forall`, the values for which it fails, such as `X = 1`.
    pub counterexample: String,
    /// The aggregated views whose values the guard tests.
    pub aggregates: Vec<RelationId>,
}

impl<'c> Refusal<'c> {
    pub(super) fn guard(&self) -> &'c Literal {
        &self.clause.body[self.guard_index]
    }

    /// Returns the literals before the guard, which hold.
    pub(super) fn passed(&self) -> &'c [Literal] {
        &self.clause.body[..self.guard_index]
    }

    /// If the guard is a positive atom, returns what it looks for in vain.
    pub(crate) fn missing_fact(&self) -> Option<FactPattern> {
        let guard = self.guard();
        if guard.is_positive() { guard.pattern(&self.binding) } else { None }
    }
}

impl Clauses<'_> {
    /// Returns the refusal that comes closest to one of these effects, in that the fewest literals
    /// are left. On a tie, a test or negation wins over a missing fact, and then the later guard.
    pub(crate) fn closest_refusal<'c>(
        &'c self,
        scope: Scope<'_>,
        effects: impl Iterator<Item = (&'c Clause, FactPattern)>,
    ) -> Option<Refusal<'c>> {
        let refusals =
            effects.flat_map(|(clause, effect)| self.refusals_of(scope, clause, &effect));
        refusals.min_by_key(|refusal| {
            let literals_left = refusal.clause.body.len() - refusal.guard_index;
            (literals_left, refusal.guard().is_positive(), Reverse(refusal.guard_index))
        })
    }

    /// Whether a clause fires at all, whatever its head then is.
    pub(super) fn fires(&self, scope: Scope<'_>, clause: &Clause) -> bool {
        let start = clause.unify_head(&self.wildcard(clause.target, None), scope.node);
        start.is_some_and(|start| self.solve(clause, start, scope.facts).is_ok())
    }

    /// Searches a clause and the helpers for its missing events, breadth first.
    fn refusals_of<'c>(
        &'c self,
        scope: Scope<'_>,
        effect_clause: &'c Clause,
        effect: &FactPattern,
    ) -> Vec<Refusal<'c>> {
        let mut refusals = Vec::new();
        let mut queue = VecDeque::from([(effect_clause, effect.clone())]);
        let mut seen_events = Vec::new();
        while let Some((clause, wanted)) = queue.pop_front() {
            let Some(start) = clause.unify_head(&wanted, scope.node) else { continue };
            if !self.is_applicable(scope, clause, &start) {
                continue;
            }
            let Err(failure) = self.solve(clause, start.clone(), scope.facts) else { continue };

            let guard = &clause.body[failure.guard_index];
            for binding in failure.bindings.into_iter().take(MAX_BINDINGS) {
                if !clause.head(&binding).overlaps(&wanted) {
                    continue;
                }
                if !guard.needs(&self.events) {
                    let refusal = Refusal {
                        effect: effect.clone(),
                        effect_clause,
                        clause,
                        guard_index: failure.guard_index,
                        counterexample: self.show_counterexample(scope, clause, guard, &binding),
                        binding,
                        blockers: Vec::new(),
                        aggregates: Vec::new(),
                    };
                    refusals.extend(self.with_blockers(scope, refusal, &start));
                } else if let Some(event) = guard.pattern(&binding)
                    && !seen_events.contains(&event)
                {
                    let helpers = Vec::from_iter(self.with_action(event.relation, Action::Derive));
                    queue.extend(helpers.into_iter().rev().map(|helper| (helper, event.clone())));
                    seen_events.push(event);
                }
            }
        }
        refusals
    }

    /// Whether the constant atoms of a clause, such as roles, let this node use it for this head at
    /// all.
    fn is_applicable(&self, scope: Scope<'_>, clause: &Clause, start: &Binding) -> bool {
        clause
            .positive_atoms()
            .filter(|atom| !atom.needs(&self.varying) && !atom.needs(&self.events))
            .filter_map(|atom| atom.pattern(start))
            .all(|pattern| has_match(scope.facts, &pattern))
    }

    /// Fills in the blockers and aggregates. Returns `None` if the trigger has not reached the
    /// clause, or if the guard reads no state and so only selects a handler.
    fn with_blockers<'c>(
        &'c self,
        scope: Scope<'_>,
        mut refusal: Refusal<'c>,
        start: &Binding,
    ) -> Option<Refusal<'c>> {
        let guard = refusal.guard();
        let passed = self.support_of_literals(scope, refusal.passed(), &refusal.binding);
        if passed.triggers.is_empty() || guard.is_binding_test() {
            return None;
        }

        if let Literal::Negative(atom) = guard {
            let forbidden = forbidden_pattern(atom, &refusal.binding)?;
            let support = self.support_of_fact(scope, first_match(scope.facts, &forbidden)?);
            refusal.blockers = support.facts;
            // A second message in the same step can be the obstacle too.
            if scope.triggers.len() > 1 {
                refusal.blockers.extend(support.triggers);
            }
        } else {
            let suppliers = self.suppliers(&refusal, start);
            let is_aggregate = |&read: &RelationId| {
                self.is_view(read) && self.with_head(read).any(|clause| clause.combines_matches)
            };
            refusal.aggregates =
                suppliers.iter().filter_map(|atom| atom.relation()).filter(is_aggregate).collect();
            refusal.blockers = self.support_of_literals(scope, suppliers, &refusal.binding).facts;
        }

        let reads_state = guard.relation().is_some_and(|read| self.varying.contains(&read));
        // A rule that merges another replica's state may delete a stored row, depending on what a
        // helper has unpacked from the message. Such a guard counts although it reads no state
        // itself.
        let is_unpacked = guard.relation().is_some_and(|read| self.is_derived_event(read));
        let tests_row = is_unpacked && refusal.clause.action == Action::Delete;
        if reads_state || tests_row || !refusal.blockers.is_empty() { Some(refusal) } else { None }
    }

    /// Returns the atoms that supply the values which a guard tests, apart from values that the
    /// head or the trigger fixes.
    fn suppliers<'c>(&self, refusal: &Refusal<'c>, start: &Binding) -> Vec<&'c Literal> {
        let passed = refusal.passed();
        let triggers = passed.iter().filter(|literal| literal.needs(&self.arriving));
        let from_trigger: Vec<_> = triggers.flat_map(Literal::variables).collect();
        let mut tested = refusal.guard().variables();
        tested.retain(|variable| start[*variable].is_none() && !from_trigger.contains(variable));
        passed
            .iter()
            .filter(|literal| literal.is_positive() && literal.mentions_any(&tested))
            .collect()
    }
}
