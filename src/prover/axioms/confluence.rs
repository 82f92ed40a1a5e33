//! Proves the goals about fair runs: `finally` and confluence.
//!
//! Confluence compares two runs, so a query has the axioms twice, for the same instance. This is
//! *self-composition* (Barthe, D'Argenio and Rezk, *Secure Information Flow by Self-Composition*,
//! CSFW 2004). The division into small claims is our own. We take the predicates in the order of
//! their dependencies, and prove as many of these claims as we can, for later queries to use:
//!
//! - [`ProofClaim::Ever`]: both runs have the same facts at some time.
//! - [`ProofClaim::Late`]: both runs have the same facts in all *late* steps, that is, from some
//!   step on.
//! - [`ProofClaim::Stays`]: in one run, a fact that ever holds also holds in all late steps.
//!
//! **Outputs.** If two runs have the same facts in all late steps, the same facts become
//! permanently true. If a relation only grows, it is enough that the same facts hold at some time.
//!
//! **Cycles.** `Ever` is proved by induction along the first run, for all predicates of a strongly
//! connected component together.
//!
//! **Example.** Node a sends the bids 1 and 2 to node b:
//!
//! ```text
//! bid(#P, X)@async :- offer(#_, P, X);
//! seen(X) :- bid(X);  keep seen;
//! best(max<X>) :- seen(X);
//! ```
//!
//! A bid that reaches b in one run was offered at a. The other run has the same input and is fair,
//! so the bid arrives there too. This gives `Ever` for `bid`, and then for `seen`. For `best`,
//! `Ever` is false, since `best(1)` holds only if 1 arrives first. But `seen` grows and is finite,
//! which gives `Late` for it, and hence for `best`. These last steps need no query ([`arguments`]).

mod arguments;

pub(crate) use arguments::trusts_polarity;

use crate::claims::{ClaimId, Lemma, ProofClaim, Prover, Spreading};
use crate::commutativity::{Views, basis};
use crate::covers_fair_runs;
use crate::instances::samples::RefutedClaims;
use crate::schedule::share;
use crate::translate::rules::{ClauseLiteral, PredicateId, PredicateKind};
use smt::instantiation::QueryLimits;
use std::collections::BTreeSet;
use std::mem::discriminant;

/// The result of trying to prove that all fair runs agree on the outputs.
pub(crate) enum Agreement {
    /// It follows from these proved claims.
    Proved(Vec<ClaimId>),
    /// This is the first predicate on which runs may differ.
    Open(PredicateId),
}

/// A variant of [`ProofClaim`] that is about one predicate, such as [`ProofClaim::Ever`].
type ClaimKind = fn(PredicateId) -> ProofClaim;

impl Prover<'_> {
    pub(crate) fn same_at_rest_claim(&self) -> Option<ClaimId> {
        self.claim_where(|entry| matches!(entry.claim, ProofClaim::SameAtRest(_)))
    }

    /// Tries to prove that all fair runs agree on the outputs, relation by relation.
    pub(crate) fn prove_confluence(&mut self) -> Agreement {
        self.add_initial_arguments();
        let outputs = self.output_predicates();
        // The *cone* of the outputs consists of them and all that they depend on.
        let cone = self.structure.cone(outputs.clone());
        // The predicates of a component depend on each other, so the first speaks for all.
        let mut components = self.structure.components.clone();
        components.retain(|members| {
            cone.contains(&members[0]) && !self.structure.is_deterministic[members[0]]
        });

        self.try_components(&components);

        let mut claims = Vec::new();
        let mut open_outputs = Vec::new();
        for &output in &outputs {
            match self.outcome_agreement(output) {
                Some(support) => claims.extend(support),
                None => open_outputs.push(output),
            }
        }
        if open_outputs.is_empty() {
            return Agreement::Proved(claims);
        }

        let suspects = self.structure.cone(open_outputs);
        let first_open = components.into_iter().flatten().find(|&predicate| {
            suspects.contains(&predicate)
                && self.rules.predicates[predicate].relation.is_some()
                && self.outcome_agreement(predicate).is_none()
        });
        Agreement::Open(first_open.unwrap_or(outputs[0]))
    }

    /// Returns unproved `Late` claims from which the remaining outputs would follow.
    pub(crate) fn output_claims(&mut self) -> Vec<ClaimId> {
        let outputs = self.output_predicates().into_iter();
        let open = outputs.filter(|&output| self.outcome_agreement(output).is_none()).collect();
        // The claims compare a node with itself, so a view need not be the same at all nodes.
        let mut predicates =
            basis(&self.rules, &self.structure, &open, &BTreeSet::new(), Views::All);
        predicates.retain(|&predicate| self.late_agreement(predicate).is_none());
        self.find_or_add_claims(ProofClaim::Late, predicates)
    }

    /// Tries `Stays`, `Ever` and `Late` for the predicates of a strongly connected component.
    pub(crate) fn prove_component(&mut self, component: &[PredicateId], effort: QueryLimits) {
        self.draw_conclusions(component);
        if self.is_confluent()
            || self.rules.predicates[component[0]].kind == PredicateKind::Arbitrary
        {
            return;
        }
        // `Ever` for the members of an aggregate says nothing about its result, unless they grow.
        let mut candidates = component.to_vec();
        candidates
            .retain(|&predicate| self.structure.grows[predicate] || !self.is_aggregated(predicate));

        // Where `Late` is known, `Stays` gives `Ever` with a query about only one run.
        for &predicate in &candidates {
            if self.proved_claim(ProofClaim::Late, predicate).is_some()
                && self.proved_claim(ProofClaim::Ever, predicate).is_none()
                && !self.structure.grows[predicate]
            {
                self.try_stays(predicate, effort);
            }
        }
        self.draw_conclusions(component);

        let mut ever_claims = Vec::new();
        for predicate in candidates {
            if self.is_ever_claim_promising(predicate) {
                ever_claims.push(self.find_or_add_claim(ProofClaim::Ever, predicate));
            }
        }
        if ever_claims.iter().any(|&claim| self.is_worth_trying(claim, effort)) {
            self.prove_together(&ever_claims, effort);
        }

        for &predicate in component {
            self.draw_conclusions(component);
            if !self.structure.grows[predicate] {
                self.try_claim(ProofClaim::Late, predicate, effort);
            }
        }
    }

    /// Whether the facts of a predicate are the members of some aggregate.
    fn is_aggregated(&self, predicate: PredicateId) -> bool {
        self.rules.predicates.iter().any(|aggregate| aggregate.members() == Some(predicate))
    }

    fn is_ever_claim_promising(&mut self, predicate: PredicateId) -> bool {
        if self.output_predicates().contains(&predicate) {
            return true;
        }
        // That a fact holds at some time says nothing about its negation, unless it stays.
        let literals = self.rules.clauses.iter().flat_map(|clause| &clause.body);
        let is_useful = self.structure.grows[predicate]
            || literals
                .filter_map(ClauseLiteral::positive_atom)
                .any(|atom| atom.predicate == predicate);
        is_useful && !self.simulation_refutes(ProofClaim::Ever, predicate)
    }

    /// Tries to prove that the facts of a predicate stay. For an aggregate, it is enough that its
    /// groups never change.
    fn try_stays(&mut self, predicate: PredicateId, effort: QueryLimits) {
        if let Some(members) = self.rules.predicates[predicate].members()
            && !self.simulation_refutes(ProofClaim::Stays, predicate)
        {
            self.try_claim(ProofClaim::Stays, members, effort);
            if self.proved_claim(ProofClaim::Stays, members).is_some() {
                self.try_claim(ProofClaim::Complete, predicate, effort);
                self.conclude_aggregate_stays(predicate);
            }
        }
        self.try_claim(ProofClaim::Stays, predicate, effort);
    }

    fn try_claim(&mut self, kind: ClaimKind, predicate: PredicateId, effort: QueryLimits) {
        let claim = self.find_or_add_claim(kind, predicate);
        if self.is_worth_trying(claim, effort) && !self.simulation_refutes(kind, predicate) {
            self.prove_together(&[claim], effort);
        }
    }

    /// Tries to prove `Ever` for some predicates together.
    pub(crate) fn try_ever(&mut self, predicates: &[PredicateId]) {
        let is_hopeless = predicates.iter().any(|&predicate| {
            self.proved_claim(ProofClaim::Ever, predicate).is_none()
                && self.simulation_refutes(ProofClaim::Ever, predicate)
        });
        if !is_hopeless {
            let claims = self.find_or_add_claims(ProofClaim::Ever, predicates.iter().copied());
            self.prove_together(&claims, self.effort(share::SAME_UPDATES));
        }
    }

    /// Returns the `Ever` claims for some predicates, if all of them are proved.
    pub(crate) fn proved_ever_claims(&self, predicates: &[PredicateId]) -> Option<Vec<ClaimId>> {
        predicates.iter().map(|&predicate| self.proved_claim(ProofClaim::Ever, predicate)).collect()
    }

    /// Tries to prove [`Spreading`] for some predicates together.
    pub(crate) fn try_spreading(
        &mut self,
        predicates: &BTreeSet<PredicateId>,
        role: Option<PredicateId>,
    ) {
        let claims = self.find_or_add_spreading_claims(predicates, role);
        self.prove_together(&claims, self.effort(share::SPREADING));
    }

    /// Returns the [`Spreading`] claims for some predicates, if all of them are proved.
    pub(crate) fn proved_spreading_claims(
        &mut self,
        predicates: &BTreeSet<PredicateId>,
        role: Option<PredicateId>,
    ) -> Option<Vec<ClaimId>> {
        let claims = self.find_or_add_spreading_claims(predicates, role);
        if claims.iter().all(|&claim| self.is_proved(claim)) { Some(claims) } else { None }
    }

    fn find_or_add_spreading_claims(
        &mut self,
        predicates: &BTreeSet<PredicateId>,
        role: Option<PredicateId>,
    ) -> Vec<ClaimId> {
        let mut claims = Vec::new();
        for &predicate in predicates {
            let spreading = Spreading { predicate, among: role };
            let existing = self.claim_where(|entry| entry.claim.spreading() == Some(spreading));
            claims.push(match existing {
                Some(claim) => claim,
                None => {
                    self.add_claim(ProofClaim::Never(Lemma::from_spreading(&self.rules, spreading)))
                }
            });
        }
        claims
    }

    /// Whether simulated runs suggest that a claim is false. The first call simulates them.
    fn simulation_refutes(&mut self, kind: ClaimKind, predicate: PredicateId) -> bool {
        if self.refuted_by_simulation.is_none() && self.limits.simulates {
            let refuted = RefutedClaims::simulate(self.task.program, &self.rules, self.budget);
            self.work_spent += refuted.work;
            self.refuted_by_simulation = Some(refuted);
        }
        let Some(refuted) = &self.refuted_by_simulation else { return false };

        let predicate = self.view_of_aggregate(predicate).unwrap_or(predicate);
        match kind(predicate) {
            ProofClaim::Ever(_) => refuted.ever.contains(&predicate),
            ProofClaim::Late(_) => refuted.late.contains(&predicate),
            _ => refuted.stays.contains(&predicate),
        }
    }

    /// If a predicate is the helper for the result of an aggregate, returns a view that reads it.
    /// Simulations do not compute the helper, so we look at their facts of the view instead.
    fn view_of_aggregate(&self, predicate: PredicateId) -> Option<PredicateId> {
        let is_helper = predicate.index() >= self.task.program.relations.len();
        if !is_helper || self.rules.predicates[predicate].members().is_none() {
            return None;
        }
        PredicateId::range(self.rules.predicates.len()).find(|&reader| {
            self.structure.reads(reader).contains(&predicate)
                && self.rules.has_only_deductive_clauses(reader)
                && !self.rules.predicates[reader].is_kept
        })
    }

    /// Returns the failed claim that best explains how runs may differ on a predicate.
    pub(crate) fn claim_explaining_difference(&self, predicate: PredicateId) -> Option<ClaimId> {
        if !covers_fair_runs(self.task.program) || !self.rules.hints.is_empty() {
            return self.same_at_rest_claim();
        }
        let cone = self.structure.cone([predicate]);
        if cone.iter().any(|&read| self.structure.is_carried[read]) {
            // For mutable state, updates that do not commute say more than a tree of causes.
            let failed_to_commute = self.claim_where(|entry| {
                matches!(entry.claim, ProofClaim::Late(_))
                    && entry.evidence.is_none()
                    && entry.counterexample.is_some()
            });
            if failed_to_commute.is_some() {
                return failed_to_commute;
            }
        }
        let kind =
            if self.structure.grows[predicate] { ProofClaim::Ever } else { ProofClaim::Late };
        self.find_claim(kind, predicate)
    }

    fn find_claim(&self, kind: ClaimKind, predicate: PredicateId) -> Option<ClaimId> {
        let variant = discriminant(&kind(predicate));
        self.claim_where(|entry| {
            discriminant(&entry.claim) == variant && entry.claim.predicates() == [predicate]
        })
    }

    fn proved_claim(&self, kind: ClaimKind, predicate: PredicateId) -> Option<ClaimId> {
        self.find_claim(kind, predicate).filter(|&claim| self.is_proved(claim))
    }

    fn find_or_add_claim(&mut self, kind: ClaimKind, predicate: PredicateId) -> ClaimId {
        self.find_claim(kind, predicate).unwrap_or_else(|| self.add_claim(kind(predicate)))
    }

    fn find_or_add_claims(
        &mut self,
        kind: ClaimKind,
        predicates: impl IntoIterator<Item = PredicateId>,
    ) -> Vec<ClaimId> {
        predicates.into_iter().map(|predicate| self.find_or_add_claim(kind, predicate)).collect()
    }
}
