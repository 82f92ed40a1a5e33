//! Replaces arguments by temporal polarity with queries, so that a certificate checks more.
//!
//! Polarity costs nothing, so a proof of confluence uses it wherever it applies. But no solver sees
//! such a step. If the user wants a certificate, we therefore go back to a finished proof, and try
//! to derive each of these claims by catch-up. If that fails or needs a further assumption, the
//! claim keeps its argument, so the theorem is never lost or weakened.
//!
//! **Soundness.** The new proof of a claim must not use one that rests on the old proof. So we
//! first reopen all claims that depend on polarity, and a new proof can use only other claims, new
//! proofs, and arguments by polarity, which have no premises. An old proof that comes back at the
//! end may use new ones, but no new one that is kept uses it, so there is no cycle.

use super::{Allowance, Scheduled as _};
use crate::claims::{ClaimEvidence, ClaimId, Prover};
use crate::support::{ProvedGoal, Support};
use crate::translate::rules::ProofAssumption;
use classifier::proof_rule::ProofRule;
use dedalus::graph::reachable;
use itertools::Itertools as _;
use smt::terms::AxiomSource;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum work for all replacements in one proof.
const REPLACEMENT_WORK: u64 = 8_000_000;

impl Prover<'_> {
    /// Replaces what it can in the proof of confluence that follows from `outputs`. This work is
    /// not counted, so that it takes none from the goals of a later attempt.
    pub(crate) fn replace_polarity(&mut self, outputs: &[ClaimId]) {
        let goal = ProvedGoal::Confluence(outputs);
        let support = self.collect_support(goal);
        let allowed = self.used_assumptions(goal, &support);
        let wanted = self.claims_by_polarity(&support);
        if wanted.is_empty() {
            return;
        }

        let mut old_proofs = self.reopen_dependents_of_polarity();
        let work_before = self.work_spent;
        let allowance_before = self.allowance;
        self.uses_polarity = false;
        self.withheld = self.sources_beyond(&allowed);

        let total = work_before + REPLACEMENT_WORK;
        self.within(Allowance { total, ..allowance_before }, |prover| {
            for id in wanted {
                let claim = prover.confluence_claim(id).cloned();
                prover.try_quickly(claim.as_slice());
                // The claims further downstream may need it.
                if !prover.is_proved(id) {
                    prover.entries[id].evidence = old_proofs.remove(&id);
                }
            }
        });

        // A new proof can also get assumptions from a lemma, or from a shared predicate. If so, all
        // that use it have them too, and are discarded with it.
        old_proofs.retain(|&claim, _| !self.is_proved_under(claim, &allowed));
        for (claim, evidence) in old_proofs {
            self.entries[claim].evidence = Some(evidence);
        }

        self.uses_polarity = true;
        self.withheld.clear();
        self.work_spent = work_before;
        self.allowance = allowance_before;
    }

    /// Returns the claims of a support that rest directly on polarity, upstream ones first.
    fn claims_by_polarity(&self, support: &Support) -> Vec<ClaimId> {
        let mut claims = Vec::new();
        for (&claim, justification) in &support.claims {
            if justification.rule == Some(ProofRule::TemporalPolarity) {
                claims.push(claim);
            }
        }
        let subject = |claim: ClaimId| self.entries[claim].claim.predicates()[0];
        claims.sort_by_key(|&claim| self.structure.component[subject(claim)]);
        claims
    }

    /// Makes all claims open that rest on polarity, directly or not, and returns their proofs.
    fn reopen_dependents_of_polarity(&mut self) -> BTreeMap<ClaimId, ClaimEvidence> {
        let mut by_polarity = Vec::new();
        let mut users: BTreeMap<ClaimId, Vec<ClaimId>> = BTreeMap::new();
        for claim in self.proved_claims() {
            let justification = self.justification(claim);
            if justification.rule == Some(ProofRule::TemporalPolarity) {
                by_polarity.push(claim);
            }
            for used in justification.claims {
                users.entry(used).or_default().push(claim);
            }
        }

        let dependents = reachable(by_polarity, |used| users.remove(&used).unwrap_or_default());
        let reopen = |claim: ClaimId| Some((claim, self.entries[claim].evidence.take()?));
        dependents.into_iter().filter_map(reopen).collect()
    }

    /// Returns the sources of the axioms that state any other assumption than the `allowed` ones.
    fn sources_beyond(&self, allowed: &BTreeSet<ProofAssumption>) -> BTreeSet<AxiomSource> {
        let assumptions = self.rules.assumptions.iter();
        let others = assumptions.positions(|(assumption, _)| !allowed.contains(assumption));
        others.map(AxiomSource::Assumption).collect()
    }

    fn is_proved_under(&mut self, claim: ClaimId, allowed: &BTreeSet<ProofAssumption>) -> bool {
        if !self.is_proved(claim) {
            return false;
        }
        let goal = ProvedGoal::Confluence(&[claim]);
        let support = self.collect_support(goal);
        self.used_assumptions(goal, &support).is_subset(allowed)
    }
}
