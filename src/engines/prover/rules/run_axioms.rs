//! Proves `never` properties and lemmas, and guesses further lemmas if that fails.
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
//! [`Prover::prove_together`] applies this rule, and `open_hypotheses` decides whether its result
//! still depends on other claims.

mod portfolio;
pub(crate) mod query;

use crate::claims::{ClaimEvidence, ClaimId, Prover, used_claims};
use semantics::mechanism::Mechanism;
use smt::instantiation::{QueryLimits, Refutation};
use std::collections::{BTreeMap, BTreeSet};

/// A refutation that counts only if the claims whose hypotheses it uses are proved too.
struct ConditionalProof {
    refutation: Refutation,
    needs: BTreeSet<ClaimId>,
}

impl Prover<'_> {
    /// Proves as many claims as possible, each under the induction hypotheses for all of them.
    pub(crate) fn prove_together(&mut self, claims: &[ClaimId], effort: QueryLimits) {
        if !self.uses(Mechanism::RunAxioms) {
            return;
        }
        let mut candidates = self.unproved_among(claims);
        let mut conditional: BTreeMap<ClaimId, ConditionalProof> = BTreeMap::new();
        while let Some(&claim) = candidates.iter().find(|claim| !conditional.contains_key(claim)) {
            let Some(mut refutation) = self.refute_violation(claim, &candidates, effort) else {
                // The proofs that used its hypothesis must be tried again without it.
                candidates.retain(|&candidate| candidate != claim);
                conditional.retain(|_, proof| !proof.needs.contains(&claim));
                continue;
            };

            // An unsatisfiable core may need fewer hypotheses.
            if !self.open_hypotheses(claim, &refutation).is_empty() {
                let work = refutation.trim(effort.work, self.budget);
                self.spend(work);
            }
            let needs = self.open_hypotheses(claim, &refutation);
            if needs.is_empty() {
                candidates.retain(|&candidate| candidate != claim);
                self.entries[claim].evidence = Some(ClaimEvidence::Query(Box::new(refutation)));
            } else {
                conditional.insert(claim, ConditionalProof { refutation, needs });
            }
        }

        // Every remaining candidate has a proof now, so they hold together.
        for (claim, proof) in conditional {
            self.entries[claim].evidence = Some(ClaimEvidence::Query(Box::new(proof.refutation)));
        }
    }

    /// Returns the unproved claims that the refutation for `claim` uses, apart from itself.
    fn open_hypotheses(&self, claim: ClaimId, refutation: &Refutation) -> BTreeSet<ClaimId> {
        used_claims(refutation).filter(|&used| used != claim && !self.is_proved(used)).collect()
    }

    pub(crate) fn unproved_among(&self, claims: &[ClaimId]) -> Vec<ClaimId> {
        claims.iter().copied().filter(|&claim| !self.is_proved(claim)).collect()
    }
}
