//! The end of an attempt that leaves goals open, which makes sure that the user gets a
//! counterexample to write a lemma against.

use super::{Agreement, Schedule};
use crate::claims::ClaimId;
use crate::counterexample::CandidateCounterexample;
use crate::meter::{Allowance, Metered as _};
use crate::rations;
use crate::rules::catch_up::simplify_failure;
use crate::rules::invariance::ByInduction;
use crate::rules::run_axioms::simplify_last_model;

impl Schedule<'_> {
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
        if self.context.limits.is_last || self.has_run_out {
            let ledger = &self.prover.ledger;
            let at_rest = open_claim.filter(|&claim| ledger[claim].claim == ledger.same_at_rest());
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
        let allowance =
            Allowance { must_explain: true, guesses: false, ..self.meter().allow_explanation() };
        self.within(allowance, |schedule| {
            for goal in unexplained {
                schedule.explain_goal(goal);
            }
        });
    }

    /// Makes the counterexample to a claim towards confluence fit for the user. Returns that claim,
    /// or if its failure is spurious, the claim that all runs agree at rest.
    fn explain_confluence(&mut self, claim: ClaimId) -> ClaimId {
        if !self.context.limits.shows_failures() {
            return claim;
        }
        let prover = &mut self.prover;
        prover.within(prover.meter.allow_explanation(), |prover| simplify_failure(prover, claim));
        let ledger = &mut prover.ledger;
        if ledger[claim].counterexample.is_some() {
            claim
        } else {
            ledger.find_or_add(ledger.same_at_rest())
        }
    }

    fn needs_explanation(&self, goal: ClaimId) -> bool {
        let ledger = &self.prover.ledger;
        let counterexample = ledger[goal].counterexample.as_ref();
        let has_state = counterexample.is_some_and(CandidateCounterexample::has_state);
        let waits_for_lemma = !self.lemmas.failed.is_empty()
            && (ledger.is_lemma(goal) || !self.context.program.outcomes.is_empty());
        if ledger.is_proved(goal) || self.route_failures.contains_key(&goal) || waits_for_lemma {
            false
        } else if ledger.is_about_fair_runs(goal) {
            // These rules explain their failures, unless they are cut short.
            self.has_run_out && !has_state
        } else {
            // The search may have ended on a state that violates the goal already, so its
            // counterexample is only worth keeping for the sake of a suggested lemma.
            !has_state || counterexample.is_some_and(|found| found.suggested_lemma.is_none())
        }
    }

    fn explain_goal(&mut self, goal: ClaimId) {
        self.quiescence.allowed.remove(&goal);
        let prover = &mut self.prover;
        if !prover.ledger.is_about_fair_runs(goal) {
            prover
                .apply(&mut ByInduction { work_for_guesses: 0, is_for_explanation: true }, &[goal]);
        } else if prover.ledger[goal].property.is_some() {
            self.try_both_rules(goal);
        } else {
            self.quiescence.take_turn(prover, goal, rations::ALL);
        }

        // Without a state, the answer shows a run.
        let entry = &self.prover.ledger[goal];
        if entry.evidence.is_none() && entry.counterexample.is_none() {
            simplify_last_model(&mut self.prover, goal);
        }
    }
}
