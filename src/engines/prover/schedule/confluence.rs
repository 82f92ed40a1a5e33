//! The order of work on confluence.
//!
//! Most obligations of catch-up are either easy or false, so it gets a quick pass first. Commuting
//! updates follow for folds of messages, then a thorough pass, commuting updates for the rest, and
//! at last quiescence. Open keys get a try with what catch-up has found out about tables.

use super::{Agreement, Schedule};
use crate::claims::ConfluenceClaim::{self, Ever, Late, Sequence};
use crate::claims::{ClaimId, Ledger, ProofClaim};
use crate::confluence::Dataflow;
use crate::confluence::arguments::output_claims;
use crate::context::Context;
use crate::rations::{self, QUICK, THOROUGH};
use crate::rules::catch_up::{ByCatchUp, can_compare_runs};
use dedalus::program::Promise;
use std::collections::BTreeSet;

impl Schedule<'_> {
    pub(super) fn prove_confluence(&mut self) -> Agreement {
        if let Some(proved @ Agreement::Proved(_)) = self.agreement_on_route() {
            return proved;
        }
        if can_compare_runs(self.context)
            && let Some(claims) = self.compare_runs()
        {
            return Agreement::Proved(claims);
        }

        // Comparing two runs needs the lemmas that the route has just failed to guess, and more.
        let has_guessed = self.prover.meter.may_guess() && self.agreement_on_route().is_some();
        let prover = &mut self.prover;
        let at_rest = prover.ledger.find_or_add(prover.ledger.same_at_rest());
        if !has_guessed {
            self.quiescence.take_turn(prover, at_rest, rations::ALL);
        }
        if prover.ledger.is_proved(at_rest) {
            return Agreement::Proved(vec![at_rest]);
        }
        Agreement::Open(first_open_claim(&prover.ledger).unwrap_or(at_rest))
    }

    /// Returns the claims about the outputs, if catch-up and commuting updates prove them.
    pub(super) fn compare_runs(&mut self) -> Option<Vec<ClaimId>> {
        let limits = self.context.limits;
        let ledger = &self.prover.ledger;
        let goals = ledger.confluence_claims();
        let (keys, others): (Vec<ClaimId>, Vec<ClaimId>) =
            ledger.property_claims().partition(|&claim| {
                matches!(ledger.property_of(claim).and_then(|it| it.promise), Some(Promise::Key(_)))
            });

        // There is one thorough pass before lemmas are guessed, and one after. The first attempt
        // takes the former, unless an open invariant means that the searches must run anyway.
        let has_open_invariant = others
            .into_iter()
            .any(|claim| !ledger.is_proved(claim) && !ledger.is_about_fair_runs(claim));
        let is_due = if limits.guesses {
            self.has_guessed || has_open_invariant
        } else {
            limits.is_last || !has_open_invariant
        };
        // With little work, a thorough pass would only repeat the quick one.
        let has_little_work = THOROUGH.work_within(limits) == QUICK.work_within(limits);
        let is_thorough = !has_little_work && is_due;
        // The searches wait for a first attempt, so it gets at most one of the two costly stages.
        let tries_all_folds = has_little_work || limits.guesses || limits.is_last;

        let is_proved = ByCatchUp::new(QUICK).prove_all(&mut self.prover, &goals)
            || self.try_folds(&goals, is_about_fold)
            || (is_thorough && ByCatchUp::new(THOROUGH).prove_all(&mut self.prover, &goals))
            || (tries_all_folds && self.try_folds(&goals, |_, _| true));
        ByCatchUp::new(QUICK).prove_keys(&mut self.prover, keys);
        if is_proved { self.prover.ledger.proofs_of(&goals) } else { None }
    }

    /// Tries commuting updates for the outputs, and before them for the kept relations that a fold
    /// of messages fills. Returns whether the goals follow.
    fn try_folds(
        &mut self,
        goals: &[ConfluenceClaim],
        is_due: fn(&Ledger<'_>, ClaimId) -> bool,
    ) -> bool {
        let flow = Dataflow::of(self.context);
        let ledger = &mut self.prover.ledger;
        let mut folds = flow.varying_predicates();
        folds.retain(|&fold| {
            self.context.rules[fold].is_kept
                && flow.reads_messages(fold)
                && ledger.proofs_of(&[Ever(fold)]).is_none()
        });
        let mut claims =
            Vec::from_iter(folds.into_iter().map(|fold| ledger.find_or_add(Late(fold).into())));
        claims.retain(|&claim| ledger.depends_on_mutable_state(claim));
        claims.extend(output_claims(ledger));

        let prover = &mut self.prover;
        for claim in claims {
            if prover.ledger.is_proved(claim) || !is_due(&prover.ledger, claim) {
                continue;
            }
            self.commuting.take_turn(prover, claim);
            if prover.ledger.is_proved(claim) && ByCatchUp::new(QUICK).prove_all(prover, goals) {
                return true;
            }
        }
        false
    }
}

/// Whether a claim depends on mutable state that changes only as messages arrive.
fn is_about_fold(ledger: &Ledger<'_>, claim: ClaimId) -> bool {
    let Context { rules, structure, .. } = ledger.context;
    let flow = Dataflow::of(ledger.context);
    let mut state = rules.local_cone(ledger[claim].claim.predicates(), &BTreeSet::new());
    state.retain(|&predicate| structure.is_carried[predicate] && rules.has_state(predicate));
    !state.is_empty() && state.into_iter().all(|predicate| flow.reads_messages(predicate))
}

/// Returns the failed claim that best explains why confluence is open: the one that is furthest
/// upstream, since the others may have failed for lack of it.
fn first_open_claim(ledger: &Ledger<'_>) -> Option<ClaimId> {
    let Context { rules, structure, .. } = ledger.context;
    let flow = Dataflow::of(ledger.context);
    let failures = ClaimId::enumerate(&ledger.entries).filter_map(|(id, entry)| {
        let ProofClaim::Confluence(claim) = &entry.claim else { return None };
        let subject = claim.predicates()[0];
        let is_fold = structure.is_carried[subject] && flow.reads_messages(subject);
        let preference = match claim {
            Late(_) if is_fold => 0,
            Sequence(_) if !is_fold => 1,
            Ever(_) if structure.grows[subject] || rules[subject].arrival.is_some() => 2,
            Late(_) => 3,
            _ => return None,
        };
        let has_failed = entry.evidence.is_none() && entry.counterexample.is_some();
        has_failed.then_some((structure.component[subject], preference, id))
    });
    failures.min().map(|(.., id)| id)
}
