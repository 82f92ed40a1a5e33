//! Finds a set of claims that hold together.
//!
//! A query may assume all candidates that have not failed. Those that its refutation uses are
//! tried next, and if one of them fails, the proofs that rest on it are tried again without it.

use super::reasons::reason;
use super::two_runs::from_two_runs;
use super::{ByCatchUp, queries};
use crate::claims::ConfluenceClaim::{self, Best, Ever, Sequence, Unique};
use crate::claims::{
    ClaimEvidence, ClaimId, LastQuery, Ledger, ProofClaim, Refutations, used_claims,
};
use crate::rule::{Prover, Query, QueryExtent};
use crate::rules::invariance::ByInduction;
use classifier::proof_rule::ProofRule;
use dedalus::graph::reachable;
use itertools::{Itertools as _, chain};
use smt::instantiation::{PartialModel, PortfolioEntry, QueryResult, Stride};
use std::sync::Arc;

/// The cheap laws lead to few instances, so a round can afford to try many at once.
pub(super) const STRIDE: Stride = Stride { window: 16, lookahead: 4, ..Stride::SHORT };

fn needs(proof: &Refutations) -> impl Iterator<Item = ClaimId> {
    proof.iter().flat_map(|(_, refutation)| used_claims(refutation))
}

fn evidence(ledger: &Ledger<'_>, id: ClaimId, proof: Refutations) -> ClaimEvidence {
    let reason = ledger.confluence_claim(id).and_then(|it| reason(ledger.context, it, &proof));
    ClaimEvidence { reason, ..ClaimEvidence::new(ProofRule::CatchUp, proof) }
}

impl ByCatchUp {
    /// Tries to prove a claim along with all that it needs.
    pub(super) fn search(&mut self, prover: &mut Prover<'_>, root: ClaimId) {
        while !prover.ledger.is_proved(root) && !self.failed.contains(&root) {
            let uses = |claim| self.conditional.get(&claim).into_iter().flat_map(needs);
            let open = prover.ledger.unproved_among(&Vec::from_iter(reachable([root], uses)));
            let Some(&claim) = open.iter().find(|claim| !self.conditional.contains_key(claim))
            else {
                for claim in open {
                    let proof = self.conditional.remove(&claim);
                    prover.ledger[claim].evidence =
                        proof.map(|proof| evidence(&prover.ledger, claim, proof));
                }
                break;
            };

            if matches!(prover.ledger[claim].claim, ProofClaim::Invariant(_)) {
                prover.apply(&mut ByInduction::default(), &[claim]);
            } else if let Some(proof) = self.refute_obligations(prover, claim) {
                self.conditional.insert(claim, proof);
                continue;
            }
            // A later allowance may go on from here.
            if prover.meter.is_out_of_budget() {
                break;
            }
            if !prover.ledger.is_proved(claim) {
                self.failed.insert(claim);
                self.conditional.retain(|_, proof| needs(proof).all(|used| used != claim));
            }
        }
    }

    fn refute_obligations(&self, prover: &mut Prover<'_>, claim: ClaimId) -> Option<Refutations> {
        // The failures of a property belong to the other rules.
        let is_own = prover.ledger.confluence_claim(claim).is_some();
        let has_failed_before = is_own && !prover.ledger.is_worth_trying(claim, self.effort);
        if prover.meter.is_out_of_budget() || has_failed_before {
            return None;
        }

        let assumed = self.claims_to_assume(&prover.ledger, claim);
        let guesses = &[];
        let mut proof = Vec::new();
        for Query { title, mut axioms } in
            queries(&prover.ledger, claim, &assumed, guesses, QueryExtent::Cone)?
        {
            axioms.retain(|axiom| !self.withheld.contains(&axiom.source));
            let work_before = prover.meter.work_spent;
            let entry = PortfolioEntry { stride: STRIDE, ..PortfolioEntry::only(axioms) };
            let result = prover.meter.refute(vec![entry], self.effort);
            let holds = matches!(result, QueryResult::Unsatisfiable(_));
            tracing::debug!(
                holds,
                work = prover.meter.work_spent - work_before,
                "{}",
                prover.ledger.describe(claim)
            );

            let model = match result {
                QueryResult::Unsatisfiable(mut refutation) => {
                    prover.meter.trim(&mut refutation, self.effort.work);
                    proof.push((title, Arc::new(refutation)));
                    continue;
                }
                QueryResult::Saturated(model) => model,
                QueryResult::Exhausted(model) => model.unwrap_or_default(),
            };
            if is_own {
                self.record_failure(prover, claim, title, assumed, &model);
            }
            return None;
        }
        Some(proof)
    }

    fn record_failure(
        &self,
        prover: &mut Prover<'_>,
        claim: ClaimId,
        title: String,
        hypotheses: Vec<ClaimId>,
        model: &PartialModel,
    ) {
        let was_cut_short = prover.meter.is_out_of_budget();
        let proved_count = prover.ledger.proved_claims().count();
        let entry = &mut prover.ledger[claim];
        if was_cut_short && entry.counterexample.is_some() {
            return;
        }

        entry.counterexample = Some(from_two_runs(prover.context, &title, model));
        entry.last_query = LastQuery {
            work_limit: if was_cut_short { 0 } else { self.effort.work },
            proved_count,
            model: None,
            hypotheses,
            max_cost: self.effort.max_cost,
            title: Some(title),
        };
    }

    /// Returns the candidates and the proved lemmas that are about something on which a claim or a
    /// choice depends.
    fn claims_to_assume(&self, ledger: &Ledger<'_>, claim: ClaimId) -> Vec<ClaimId> {
        let context = ledger.context;
        let goal = ledger.confluence_claim(claim);
        let cone = context
            .rules
            .global_cone(ledger[claim].claim.predicates().into_iter().chain(context.choices()));
        let is_lemma = |&lemma: &ClaimId| match &ledger[lemma].claim {
            ProofClaim::Confluence(claim) => claim.is_about_one_run(),
            other => matches!(other, ProofClaim::Never(_)),
        };
        let candidates =
            self.candidates.iter().copied().filter(|other| !self.failed.contains(other));
        let mut assumed = Vec::from_iter(
            chain!(goal.map(|_| claim), candidates, ledger.proved_claims().filter(is_lemma))
                .unique(),
        );

        let available =
            Vec::from_iter(assumed.iter().filter_map(|&other| ledger.confluence_claim(other)));
        assumed.retain(|&other| {
            let mut reads = ledger[other].claim.predicates().into_iter();
            match ledger.confluence_claim(other) {
                Some(candidate) => {
                    reads.any(|read| cone.contains(&read))
                        && !is_distracting(candidate, goal, &available)
                }
                None => reads.all(|read| context.is_deduced_from(&cone, read)),
            }
        });
        assumed
    }
}

/// Whether one of the `available` claims says more than a candidate, or suits the goal better.
fn is_distracting(
    candidate: &ConfluenceClaim,
    goal: Option<&ConfluenceClaim>,
    available: &[&ConfluenceClaim],
) -> bool {
    let mut earlier = available.iter().take_while(|&&other| other != candidate);
    match (candidate, goal) {
        (Ever(read) | Best(read, _), Some(Sequence(machine)))
            if machine.predicates.contains(read) =>
        {
            true
        }
        (Sequence(_), Some(Best(..))) => true,
        (Ever(read), Some(Best(_, direction))) => available.contains(&&Best(*read, *direction)),
        (Best(..), Some(Best(..))) => false,
        (Best(read, _), _) => available.contains(&&Ever(*read)),
        (Sequence(machine), _) => earlier.any(
            |other| matches!(other, Sequence(first) if first.predicates == machine.predicates),
        ),
        (Unique(read, width), _) => earlier
            .any(|other| matches!(other, Unique(same, fewer) if same == read && fewer < width)),
        _ => false,
    }
}
