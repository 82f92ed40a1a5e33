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

use crate::claims::{ClaimEvidence, ClaimId, Ledger};
use crate::confluence::arguments::PolarityUse;
use crate::meter::{Allowance, Meter, Metered as _};
use crate::rations::{QUICK, REPLACEMENT_WORK};
use crate::rule::Prover;
use crate::rules::catch_up::ByCatchUp;
use crate::support::{Justification, ProvedGoal, Support};
use crate::translate::ProofAssumption;
use classifier::proof_rule::ProofRule;
use dedalus::graph::reachable;
use itertools::Itertools as _;
use smt::terms::AxiomSource;
use std::collections::{BTreeMap, BTreeSet};

/// Replaces what it can in the proof of confluence that follows from `outputs`. This work is not
/// counted, so that it takes none from the goals of a later attempt.
pub(crate) fn replace_polarity(prover: &mut Prover<'_>, outputs: &[ClaimId]) {
    let support = Support::collect(prover, ProvedGoal::Confluence(outputs));
    let allowed = support.assumptions();
    let wanted = claims_by_polarity(&support);
    if wanted.is_empty() {
        return;
    }

    let mut old_proofs = reopen_dependents_of_polarity(&mut prover.ledger);
    let Meter { work_spent, allowance, .. } = prover.meter;
    let mut catch_up = ByCatchUp::new(QUICK);
    catch_up.polarity = PolarityUse::Avoided;
    let assumptions = prover.context.rules.assumptions.iter();
    let others = assumptions.positions(|(assumption, _)| !allowed.contains(assumption));
    catch_up.withheld = others.map(AxiomSource::Assumption).collect();

    let total = work_spent + REPLACEMENT_WORK;
    prover.within(Allowance { total, ..allowance }, |prover| {
        for id in wanted {
            let claim = prover.ledger.confluence_claim(id).cloned();
            catch_up.prove_all(prover, claim.as_slice());
            // The claims further downstream may need it.
            if !prover.ledger.is_proved(id) {
                prover.ledger[id].evidence = old_proofs.remove(&id);
            }
        }
    });

    // A new proof can also get assumptions from a lemma, or from a shared predicate. If so, all
    // that use it have them too, and are discarded with it.
    old_proofs.retain(|&claim, _| !is_proved_under(prover, claim, &allowed));
    for (claim, evidence) in old_proofs {
        prover.ledger[claim].evidence = Some(evidence);
    }

    prover.meter.work_spent = work_spent;
    prover.meter.allowance = allowance;
}

/// Returns the claims of a support that rest directly on polarity, upstream ones first.
fn claims_by_polarity(Support { ledger, claims, .. }: &Support<'_>) -> Vec<ClaimId> {
    let mut wanted = Vec::from_iter(claims.keys().copied());
    wanted.retain(|claim| claims[claim].rule.is(ProofRule::TemporalPolarity));
    let subject = |claim: ClaimId| ledger[claim].claim.predicates()[0];
    wanted.sort_by_key(|&claim| ledger.context.structure.component[subject(claim)]);
    wanted
}

/// Makes all claims open that rest on polarity, directly or not, and returns their proofs.
fn reopen_dependents_of_polarity(ledger: &mut Ledger<'_>) -> BTreeMap<ClaimId, ClaimEvidence> {
    let mut by_polarity = Vec::new();
    let mut users: BTreeMap<ClaimId, Vec<ClaimId>> = BTreeMap::new();
    for claim in ledger.proved_claims() {
        let justification = Justification::of(&ledger[claim]);
        if justification.rule.is(ProofRule::TemporalPolarity) {
            by_polarity.push(claim);
        }
        for used in justification.claims {
            users.entry(used).or_default().push(claim);
        }
    }

    let dependents = reachable(by_polarity, |used| users.remove(&used).unwrap_or_default());
    let reopen = |claim: ClaimId| Some((claim, ledger[claim].evidence.take()?));
    dependents.into_iter().filter_map(reopen).collect()
}

fn is_proved_under(
    prover: &mut Prover<'_>,
    claim: ClaimId,
    allowed: &BTreeSet<ProofAssumption>,
) -> bool {
    prover.ledger.is_proved(claim)
        && Support::collect(prover, ProvedGoal::Confluence(&[claim]))
            .assumptions()
            .is_subset(allowed)
}
