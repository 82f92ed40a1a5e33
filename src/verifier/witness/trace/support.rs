//! Finds out why a rule fires, by following its derivation down to its *support*: the stored facts,
//! the absent facts and the *triggers* (the messages, timers and inputs of the step) on which it
//! rests. The way there leads through *helpers*, the deductive rules between what a step reads and
//! its effect. A *clause* is a rule as the user wrote it.
//!
//! For example, take `ack(#C)@async :- valid(C);` with the helper
//! `valid(C) :- ask(C), notin banned(C);`. The support of an `ack` to `a` is the trigger `ask(a)`
//! and the absence of `banned(a)`.

use super::clauses::{Action, BodyFailure, Clause, Clauses, Literal};
use super::facts::{Facts, first_match, has_match};
use super::steps::{Run, Step};
use crate::provenance::FactPattern;
use dedalus::program::{Fact, Value};
use semantics::eval::naive::Binding;
use std::collections::BTreeSet;

/// Helpers are followed this deep.
const MAX_DEPTH: usize = 12;

/// What rules read: the facts and the triggers of a step of a node, or a snapshot.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'s> {
    pub facts: &'s Facts,
    pub triggers: &'s [Fact],
    /// `None` for a snapshot.
    pub node: Option<Value>,
    /// The stored facts that were there before. The step itself derives the others.
    pub stored_before: &'s Facts,
}

/// A clause with the matches from which it derives one fact.
#[derive(Clone)]
pub(crate) struct Derivation<'c> {
    pub clause: &'c Clause,
    /// There are several only for an aggregate or a lattice merge.
    pub bindings: Vec<Binding>,
}

impl Derivation<'_> {
    pub(super) fn heads(&self) -> impl Iterator<Item = FactPattern> {
        self.bindings.iter().map(|binding| self.clause.head(binding))
    }
}

/// What a derivation rests on.
#[derive(Default)]
pub(crate) struct Support<'c> {
    /// The stored facts that it reads.
    pub facts: Vec<Fact>,
    /// Its negated atoms.
    pub absent: Vec<FactPattern>,
    pub triggers: Vec<Fact>,
    /// The clauses on the way from the effect back to the trigger. Without a trigger, they lead to
    /// the first stored or absent fact. The traversal fills this in three places: the first stored
    /// or absent fact sets a provisional chain, the first trigger replaces it, and an input appends
    /// its `may` or `must` rule if that reads state.
    pub chain: Vec<&'c Clause>,
    /// Each fact that a helper or an offer derives on the way, with its clause, the outer ones
    /// first.
    pub helpers: Vec<(Fact, &'c Clause)>,
    visited: BTreeSet<Fact>,
}

impl<'c> Support<'c> {
    pub(crate) fn of_triggers(triggers: &[Fact], chain: Vec<&'c Clause>) -> Self {
        Support { triggers: triggers.to_vec(), chain, ..Support::default() }
    }

    pub(crate) fn reads_state(&self) -> bool {
        !self.facts.is_empty() || !self.absent.is_empty()
    }
}

impl Clauses<'_> {
    /// Iterates over the clauses with one of these actions that produce a fact, or contribute to
    /// its lattice value.
    pub(super) fn derivations<'c>(
        &'c self,
        scope: Scope<'_>,
        fact: &Fact,
        actions: &[Action],
    ) -> impl Iterator<Item = Derivation<'c>> {
        let merges = self.program.merges(fact.relation);
        let wanted = if merges { self.slot(fact) } else { FactPattern::from_fact(fact) };
        let candidates =
            self.with_head(fact.relation).filter(|clause| actions.contains(&clause.action));
        candidates.filter_map(move |clause| {
            let mut bindings = self.solutions(scope, clause, &wanted);
            bindings.retain(|binding| clause.head(binding).overlaps(&wanted));
            if !clause.combines_matches {
                bindings.truncate(1);
            }
            let produces_fact =
                !bindings.is_empty() && (merges || clause.aggregates_to(&bindings, fact));
            if produces_fact { Some(Derivation { clause, bindings }) } else { None }
        })
    }

    /// Returns the first derivation of a fact by a deductive rule.
    pub(crate) fn deduction(&self, scope: Scope<'_>, fact: &Fact) -> Option<Derivation<'_>> {
        self.derivations(scope, fact, &[Action::Derive]).next()
    }

    /// Returns the matches of a clause's body once its head is unified with `wanted`.
    pub(super) fn solutions(
        &self,
        scope: Scope<'_>,
        clause: &Clause,
        wanted: &FactPattern,
    ) -> Vec<Binding> {
        let Some(start) = clause.unify_head(wanted, scope.node) else { return Vec::new() };
        self.solve(clause, start, scope.facts).unwrap_or_default()
    }

    /// Returns where a clause's body fails once its head is unified with `wanted`.
    pub(super) fn failure(
        &self,
        scope: Scope<'_>,
        clause: &Clause,
        wanted: &FactPattern,
    ) -> Option<BodyFailure> {
        let start = clause.unify_head(wanted, scope.node)?;
        self.solve(clause, start, scope.facts).err()
    }

    /// Returns the heads with which a clause fires.
    pub(super) fn heads(&self, scope: Scope<'_>, clause: &Clause) -> Vec<FactPattern> {
        let bindings = self.solutions(scope, clause, &self.wildcard(clause.target, None));
        bindings.iter().map(|binding| clause.head(binding)).collect()
    }

    /// Returns a `delete` rule that fires for a timer.
    pub(crate) fn cancelling_clause(&self, scope: Scope<'_>, timer: &Fact) -> Option<&Clause> {
        self.cancellations
            .iter()
            .find(|clause| self.heads(scope, clause).iter().any(|head| head.matches(timer)))
    }

    /// Returns what a derivation rests on. The chain of the result is never empty.
    pub(super) fn support<'c>(
        &'c self,
        scope: Scope<'_>,
        derivation: &Derivation<'c>,
    ) -> Support<'c> {
        let clause = derivation.clause;
        let mut support = Support::default();
        for binding in &derivation.bindings {
            self.visit_literals(scope, &clause.body, binding, &mut vec![clause], &mut support);
        }
        if support.chain.is_empty() {
            support.chain.push(clause);
        }
        support
    }

    /// Returns the support of some literals that hold under a binding.
    pub(crate) fn support_of_literals<'c>(
        &'c self,
        scope: Scope<'_>,
        literals: impl IntoIterator<Item = &'c Literal>,
        binding: &Binding,
    ) -> Support<'c> {
        let mut support = Support::default();
        self.visit_literals(scope, literals, binding, &mut Vec::new(), &mut support);
        support
    }

    /// Returns the support of an effect. Of several derivations, it prefers one that brings
    /// something new, then one that brings the whole value of a lattice, and then a triggered one.
    pub(crate) fn support_of_effect(
        &self,
        run: &Run<'_>,
        step: &Step<'_>,
        fact: &Fact,
        actions: &[Action],
    ) -> Option<Support<'_>> {
        let scope = run.scope(step.index);
        let ranked = self.derivations(scope, fact, actions).map(|derivation| {
            let is_redundant = derivation.heads().all(|head| has_match(&step.before, &head));
            let is_partial = !derivation.heads().any(|head| head.matches(fact));
            let support = self.support(scope, &derivation);
            let rank = (is_redundant, is_partial, support.triggers.is_empty());
            (rank, support)
        });
        ranked.min_by_key(|(rank, _)| *rank).map(|(_, support)| support)
    }

    /// Returns the support of a fact that holds.
    pub(crate) fn support_of_fact(&self, scope: Scope<'_>, fact: &Fact) -> Support<'_> {
        let mut support = Support::default();
        self.visit_fact(scope, fact, &mut Vec::new(), &mut support);
        support
    }

    /// Adds the support of some literals. `path` has the clauses that lead to them.
    fn visit_literals<'c>(
        &'c self,
        scope: Scope<'_>,
        literals: impl IntoIterator<Item = &'c Literal>,
        binding: &Binding,
        path: &mut Vec<&'c Clause>,
        support: &mut Support<'c>,
    ) {
        for literal in literals {
            let Some(pattern) = literal.pattern(binding) else { continue };
            if !literal.is_positive() {
                support.absent.push(pattern);
            } else if let Some(fact) = first_match(scope.facts, &pattern) {
                self.visit_fact(scope, fact, path, support);
            }
            // This chain is provisional: `visit_fact` replaces it on reaching the first trigger.
            if support.reads_state() && support.chain.is_empty() {
                support.chain.clone_from(path);
            }
        }
    }

    /// Adds the support of a fact that holds. `path` has the clauses that lead to it.
    fn visit_fact<'c>(
        &'c self,
        scope: Scope<'_>,
        fact: &Fact,
        path: &mut Vec<&'c Clause>,
        support: &mut Support<'c>,
    ) {
        if path.len() > MAX_DEPTH || support.visited.contains(fact) {
            return;
        }
        support.visited.insert(fact.clone());

        if scope.triggers.contains(fact) {
            // The path to the first trigger replaces any provisional chain.
            if support.triggers.is_empty() {
                support.chain.clone_from(path);
            }
            support.triggers.push(fact.clone());
            // An input also rests on the state that enables it, so the chain goes on through its
            // `may` or `must` rule.
            if let Some(offer) = self.support_of_input(scope, fact)
                && offer.reads_state()
            {
                support.facts.extend(offer.facts);
                support.absent.extend(offer.absent);
                support.helpers.push((fact.clone(), offer.chain[0]));
                support.helpers.extend(offer.helpers);
                support.chain.extend(offer.chain);
            }
            return;
        }

        if self.is_stored(fact.relation) {
            support.facts.push(fact.clone());
            // Only a fact that is new in this step needs its derivation followed.
            if scope.stored_before.contains(fact) {
                return;
            }
        }

        if let Some(Derivation { clause, bindings }) = self.deduction(scope, fact) {
            support.helpers.push((fact.clone(), clause));
            path.push(clause);
            for binding in &bindings {
                self.visit_literals(scope, &clause.body, binding, path, support);
            }
            path.pop();
        }
    }

    /// Returns what enables an input from a `may` or `must` rule.
    pub(crate) fn support_of_input(&self, scope: Scope<'_>, input: &Fact) -> Option<Support<'_>> {
        Some(self.support(Scope { triggers: &[], ..scope }, &self.offer_of(scope, input)?))
    }

    /// Returns how a `may` or `must` rule offers an input.
    pub(super) fn offer_of(&self, scope: Scope<'_>, input: &Fact) -> Option<Derivation<'_>> {
        for clause in self.offers.iter().filter(|clause| clause.target == input.relation) {
            for binding in self.solutions(scope, clause, &FactPattern::from_fact(input)) {
                if clause.head(&binding).matches(input) {
                    return Some(Derivation { clause, bindings: vec![binding] });
                }
            }
        }
        None
    }
}
