//! The end of an attempt that leaves goals open, which makes sure that the user gets a
//! counterexample to write a lemma against.

use super::{Allowance, ProofLimits, Scheduled as _, share};
use crate::claims::{ClaimId, Prover};
use crate::confluence::Agreement;
use crate::counterexample::CandidateCounterexample;

impl Prover<'_> {
    /// Prepares the counterexamples that the user will see. Returns the final result for
    /// confluence, given the one so far.
    pub(super) fn explain_failures(
        &mut self,
        goals: &[ClaimId],
        agreement: Option<Agreement>,
    ) -> Option<Agreement> {
        let mut open_claim = None;
        if let Some(Agreement::Open(claim)) = agreement
            && self.agreement_on_route().is_none()
        {
            open_claim = Some(self.explain_confluence(claim));
        }
        if self.limits.is_last || self.has_run_out {
            let at_rest = open_claim.filter(|&claim| Some(claim) == self.same_at_rest_claim());
            self.explain_open_goals(goals.iter().copied().chain(at_rest));
        }

        match agreement {
            Some(Agreement::Open(_)) => {
                self.agreement_on_route().or(open_claim.map(Agreement::Open))
            }
            proved => proved,
        }
    }

    /// Finds the first obligation that fails for each open goal, by trying it once more without
    /// guesses. What is proved by now still counts, so this may even complete a proof.
    fn explain_open_goals(&mut self, goals: impl Iterator<Item = ClaimId>) {
        let unexplained = Vec::from_iter(goals.filter(|&goal| self.needs_explanation(goal)));
        let limits = self.limits;
        self.limits = ProofLimits { guesses: false, is_last: true, ..limits };
        self.within(Allowance { must_explain: true, ..self.allow_explanation() }, |prover| {
            for goal in unexplained {
                prover.explain_goal(goal);
                // Without a state, the answer shows a run.
                if !prover.is_proved(goal) && prover.entries[goal].counterexample.is_none() {
                    prover.simplify_last_model(goal);
                }
            }
        });
        self.limits = limits;
    }

    /// Makes the counterexample to a claim towards confluence fit for the user. Returns that claim,
    /// or if its failure is spurious, the claim that all runs agree at rest.
    fn explain_confluence(&mut self, claim: ClaimId) -> ClaimId {
        if !self.limits.shows_failures() {
            return claim;
        }
        let allowance = self.allow_explanation();
        self.within(allowance, |prover| prover.simplify_catch_up_failure(claim));
        if self.entries[claim].counterexample.is_some() { claim } else { self.same_at_rest() }
    }

    fn needs_explanation(&self, goal: ClaimId) -> bool {
        let counterexample = self.entries[goal].counterexample.as_ref();
        let has_state = counterexample.is_some_and(CandidateCounterexample::has_state);
        let waits_for_lemma = self.route.failed_lemma.is_some()
            && (self.is_lemma(goal) || !self.task.program.outcomes.is_empty());
        if self.is_proved(goal) || self.route.failures.contains_key(&goal) || waits_for_lemma {
            false
        } else if self.is_about_fair_runs(goal) {
            // These rules explain their failures, unless they are cut short.
            self.has_run_out && !has_state
        } else {
            // The search may have ended on a state that violates the goal already, so its
            // counterexample is only worth keeping for the sake of a suggested lemma.
            !has_state || counterexample.is_some_and(|found| found.suggested_lemma.is_none())
        }
    }

    fn explain_goal(&mut self, goal: ClaimId) {
        self.entries[goal].quiescence_work = 0;
        if !self.is_about_fair_runs(goal) {
            self.explain_invariant(goal);
        } else if self.property_of(goal).is_some() {
            self.try_both_rules(goal);
        } else {
            self.try_quiescence(goal, share::ALL);
        }
    }
}
