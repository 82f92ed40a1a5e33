//! Proves a `never` property or a lemma as part of an inductive invariant. [`crate::induction`]
//! finds the rest of that invariant, and has the soundness argument.

use crate::claims::{ClaimEvidence, ClaimId, Ledger, Outline, RuleName};
use crate::cubes::{self, Aspect};
use crate::induction::{Induction, outlined_queries};
use crate::rule::{Prover, Query, Rule};
use classifier::proof_rule::ProofRule;

/// The rule, with the purpose of one try.
#[derive(Default)]
pub(crate) struct ByInduction {
    /// It stops guessing after this much work.
    pub work_for_guesses: u64,
    /// Whether it is after a state that satisfies the claim and all lemmas, and a step that breaks
    /// the claim. If there is none, that may prove the claim after all.
    pub is_for_explanation: bool,
}

impl ByInduction {
    pub(crate) fn guessing(work_for_guesses: u64) -> Self {
        ByInduction { work_for_guesses, is_for_explanation: false }
    }
}

impl Rule for ByInduction {
    fn name(&self) -> RuleName {
        RuleName::Standard(ProofRule::Induction)
    }

    fn applies(&self, ledger: &Ledger<'_>, claim: ClaimId) -> bool {
        ledger.forbidden_cube(claim).is_some()
    }

    fn obligations(
        &mut self,
        prover: &mut Prover<'_>,
        claim: ClaimId,
        outline: &mut Outline,
    ) -> Option<Vec<Query>> {
        let cube = prover.ledger.forbidden_cube(claim)?;
        outlined_queries(prover, claim, outline, |induction| {
            induction.part_for(&cube).is_some_and(|goal| induction.outline.parts.contains(&goal))
        })
    }

    fn prove(&mut self, prover: &mut Prover<'_>, claim: ClaimId) -> Option<ClaimEvidence> {
        if prover.meter.is_out_of_budget() {
            return None;
        }
        let cube = prover.ledger.forbidden_cube(claim)?;
        let is_about_runs = prover.ledger.restated_cube(claim).is_some();
        let mut induction = Induction::start(prover, Some(claim))?;
        let goal = induction.part_for(&cube)?;
        induction.work_for_guesses = self.work_for_guesses;
        induction.explains = self.work_for_guesses > 0 || !induction.prover.meter.may_guess();

        if self.is_for_explanation {
            induction.resume_suspended();
            // `never bad` is about a node's latest step. Without this cube, the counterexample
            // would be a state that is bad already, and an idle step that notices it.
            if let [((Aspect::Latest, predicate), _)] = cube.present[..] {
                let is_bad = cubes::any_fact(&induction.context.rules, (Aspect::Kept, predicate));
                induction.assume(is_bad);
            }
        } else if is_about_runs {
            let events = induction.ghost_events();
            induction.guess_about_history(&[Aspect::Kept, Aspect::Sent, Aspect::Ever], events);
        }

        let is_proved = induction.establish(goal);
        tracing::debug!(
            %claim,
            is_proved,
            cubes = induction.outline.cubes.len(),
            work = induction.prover.meter.work_spent,
            "searched for an inductive invariant"
        );
        if is_proved {
            let evidence = induction.into_evidence(self.name(), vec![goal], None);
            prover.ledger[claim].is_conditional |= evidence.is_none();
            return evidence;
        }
        let found = induction.give_up().filter(|it| !self.is_for_explanation || it.has_state())?;
        prover.ledger[claim].counterexample = Some(found);
        None
    }
}
