//! Proves `never` properties and lemmas from the [axioms](crate::axioms) about a run.
//!
//! The proof rule is *simultaneous strong induction* on the position in the run. To find a set of
//! lemmas for which it works, we drop those that fail until the rest succeeds, as Houdini does
//! (Flanagan and Leino, FME 2001, <https://doi.org/10.1007/3-540-45251-6_29>).
//!
//! **Soundness.** The *subject* of a lemma is its first positive atom that can change. Suppose that
//! some lemmas of a set are false in a run, and take a violation whose subject comes first in the
//! run. Then no lemma of the set has a violation with an earlier subject, even if its other atoms
//! lie in the future. So it is enough to refute a violation of each lemma under this hypothesis. A
//! proof counts if all hypotheses that it uses have such proofs too.
//!
//! **Example.** Nodes a and b pass a counter back and forth:
//!
//! ```text
//! ball(#P, N, 0)@async :- start(#N, P);
//! ball(#P, N, X + 1)@async :- ball(#N, P, X);
//! lemma never ball(#_, _, X), X < 0;
//! ```
//!
//! A negative X at a was caused by X − 1 at b, and that by X − 2 at a, so merely following causes
//! never ends. But if X is the first negative counter in the run, then X − 1 at b already
//! contradicts the hypothesis.
//!
//! [`mod@query`] turns a claim into axioms that the solver must refute, and [`mod@portfolio`] picks
//! subsets of them that may be easier.

mod portfolio;
mod query;

pub(crate) use query::query;

use crate::claims::{ClaimEvidence, ClaimId, LastQuery, Ledger, Outline, RuleName, used_claims};
use crate::context::covers_fair_runs;
use crate::rule::{Prover, Query, QueryExtent, Rule};
use classifier::proof_rule::ProofRule;
use portfolio::portfolio;
use smt::instantiation::{QueryLimits, QueryResult, Refutation, SmallModel, Stride};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A refutation that counts only if the claims whose hypotheses it uses are proved too.
struct ConditionalProof {
    refutation: Refutation,
    needs: BTreeSet<ClaimId>,
}

/// The rule, with the limits for each of its queries.
pub(crate) struct ByRunAxioms {
    pub effort: QueryLimits,
}

impl Rule for ByRunAxioms {
    fn name(&self) -> RuleName {
        RuleName::Standard(ProofRule::RunAxioms)
    }

    fn applies(&self, ledger: &Ledger<'_>, claim: ClaimId) -> bool {
        !ledger.is_about_fair_runs(claim) || covers_fair_runs(ledger.context.program)
    }

    fn obligations(
        &mut self,
        prover: &mut Prover<'_>,
        claim: ClaimId,
        _: &mut Outline,
    ) -> Option<Vec<Query>> {
        // The assertions of a certificate show which claims it uses, and whether as hypotheses.
        let hypotheses = Vec::from_iter(prover.ledger.proved_claims());
        let axioms = query(&prover.ledger, claim, &hypotheses, QueryExtent::All);
        Some(vec![Query { title: String::new(), axioms }])
    }

    /// Proves as many claims as possible, each under the induction hypotheses for all of them.
    fn attempt(&mut self, prover: &mut Prover<'_>, claims: &[ClaimId]) {
        let mut candidates = claims.to_vec();
        let mut conditional: BTreeMap<ClaimId, ConditionalProof> = BTreeMap::new();
        while let Some(&claim) = candidates.iter().find(|claim| !conditional.contains_key(claim)) {
            let Some(mut refutation) = refute_violation(prover, claim, &candidates, self.effort)
            else {
                // The proofs that used its hypothesis must be tried again without it.
                candidates.retain(|&candidate| candidate != claim);
                conditional.retain(|_, proof| !proof.needs.contains(&claim));
                continue;
            };

            // An unsatisfiable core may need fewer hypotheses.
            if !open_hypotheses(&prover.ledger, claim, &refutation).is_empty() {
                prover.meter.trim(&mut refutation, self.effort.work);
            }
            let needs = open_hypotheses(&prover.ledger, claim, &refutation);
            if needs.is_empty() {
                candidates.retain(|&candidate| candidate != claim);
                prover.ledger[claim].evidence = Some(evidence(refutation));
            } else {
                conditional.insert(claim, ConditionalProof { refutation, needs });
            }
        }

        // Every remaining candidate has a proof now, so they hold together.
        for (claim, proof) in conditional {
            prover.ledger[claim].evidence = Some(evidence(proof.refutation));
        }
    }
}

fn evidence(refutation: Refutation) -> ClaimEvidence {
    ClaimEvidence::new(ProofRule::RunAxioms, vec![(String::new(), Arc::new(refutation))])
}

/// Returns the unproved claims that the refutation for `claim` uses, apart from itself.
fn open_hypotheses(
    ledger: &Ledger<'_>,
    claim: ClaimId,
    refutation: &Refutation,
) -> BTreeSet<ClaimId> {
    used_claims(refutation).filter(|&used| used != claim && !ledger.is_proved(used)).collect()
}

/// Tries to show that a claim has no violation, given that `hypotheses` have no earlier one.
/// The caller decides whether that amounts to a proof.
fn refute_violation(
    prover: &mut Prover<'_>,
    claim: ClaimId,
    hypotheses: &[ClaimId],
    effort: QueryLimits,
) -> Option<Refutation> {
    if prover.meter.is_out_of_budget() {
        return None;
    }
    let portfolio = portfolio(
        &prover.ledger,
        claim,
        &query(&prover.ledger, claim, hypotheses, QueryExtent::Cone),
    );
    let result = prover.meter.refute(portfolio, effort);

    let proved_count = prover.ledger.proved_claims().count();
    let entry = &mut prover.ledger[claim];
    entry.last_query.work_limit = effort.work;
    entry.last_query.proved_count = proved_count;

    let model = match result {
        QueryResult::Unsatisfiable(refutation) => return Some(refutation),
        QueryResult::Saturated(model) => Some(model),
        QueryResult::Exhausted(model) => model,
    };
    if entry.guess.is_none() {
        entry.last_query.model = model;
        entry.last_query.hypotheses = hypotheses.to_vec();
        entry.last_query.max_cost = effort.max_cost;
    }
    None
}

/// Replaces the model of a claim's [`LastQuery`] by a small one, if that is quick to find.
pub(crate) fn simplify_last_model(prover: &mut Prover<'_>, claim: ClaimId) {
    let LastQuery { model: Some(_), hypotheses, max_cost, .. } = &prover.ledger[claim].last_query
    else {
        return;
    };
    let axioms = query(&prover.ledger, claim, hypotheses, QueryExtent::Cone);
    let shown = BTreeSet::new();
    if let SmallModel::Found(model) =
        prover.meter.small_model(&axioms, &shown, *max_cost, Stride::SHORT)
    {
        prover.ledger[claim].last_query.model = Some(model);
    }
}
