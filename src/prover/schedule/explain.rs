//! The end of an attempt that leaves goals open, which makes sure that the user gets a
//! counterexample to write a lemma against.

use super::SIDE_TASK;
use super::Scheduled as _;
use crate::claims::{ClaimId, Prover};
use crate::counterexample::CandidateCounterexample;

impl Prover<'_> {
    /// Finds the first obligation that fails for each open goal.
    pub(super) fn explain_open_goals(&mut self, goals: &[ClaimId]) {
        self.within(self.allow(SIDE_TASK), |prover| {
            for goal in prover.unproved_among(goals) {
                let has_guessed = prover.limits.guesses && prover.is_explained(goal);
                if !prover.is_about_fair_runs(goal) && !has_guessed {
                    prover.explain_invariant(goal);
                }
            }
        });
    }

    fn is_explained(&self, claim: ClaimId) -> bool {
        self.entries[claim].counterexample.as_ref().is_some_and(CandidateCounterexample::has_state)
    }
}
