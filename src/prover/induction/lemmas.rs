//! Checks the *hints* of a program, which are the lemmas that only proofs read.
//!
//! As in Ivy, a lemma is to blame only if a step breaks it although all lemmas held before. A lemma
//! that merely needs such a lemma is reported as waiting for it.

use super::failure::Failure;
use super::{Induction, ProofPart};
use crate::ProofAssumption;
use crate::claims::{ClaimId, Prover};
use crate::counterexample::CandidateCounterexample;
use crate::instances::samples::{SimulatedViolation, find_violation};
use crate::schedule::{SIDE_TASK, STEP_QUERY, Scheduled as _};
use dedalus::program::cube::Cube;
use std::collections::BTreeSet;

/// What is known about a lemma that only proofs read.
#[derive(Debug, Clone)]
pub enum HintStatus {
    /// It holds in all reachable states, under these assumptions.
    Proved(BTreeSet<ProofAssumption>),
    /// A run violates it.
    False(Box<SimulatedViolation>),
    /// The first state or some step may violate it, even if all lemmas hold before that step.
    NotInductive(CandidateCounterexample),
    /// It follows from the other lemmas, of which some are not proved.
    Conditional,
    /// The prover could not decide it.
    Unknown,
}

impl Prover<'_> {
    /// Tries to prove each hint about states.
    pub(crate) fn prove_hints(&mut self) {
        let hints = self.rules.hints.clone();
        if let Some(mut induction) = self.start_induction(None) {
            induction.explains = false;
            for number in Vec::from_iter(hints.iter().filter_map(|hint| induction.number_of(hint)))
            {
                induction.establish(ProofPart::Reached(number));
            }
            induction.save_progress();
        }
        for claim in ClaimId::range(self.entries.len()) {
            if self.entries[claim].implied_by.is_some() {
                self.find_invariant(claim, 0);
            }
        }
    }

    /// Returns the result for each hint. Those that no proof has needed may get a few guesses.
    pub(crate) fn judge_hints(&mut self) -> Vec<HintStatus> {
        self.within(self.allow_explanation(), |prover| {
            (0..prover.rules.hints.len()).map(|hint| prover.judge_hint(hint)).collect()
        })
    }

    fn judge_hint(&mut self, hint: usize) -> HintStatus {
        let cube = self.rules.hints[hint].clone();
        if !cube.is_about_states() {
            let Some(claim) =
                self.proved_claims().find(|&claim| self.entries[claim].hint == Some(hint))
            else {
                return HintStatus::Unknown;
            };
            return HintStatus::Proved(self.assumptions_of_hint(&[claim], BTreeSet::new()));
        }

        // The goals may have used up the limit, so each hint gets a new one.
        let status = self.within(self.allow(SIDE_TASK), |prover| {
            prover.start_induction(None).map(|mut induction| induction.judge(&cube))
        });
        status.unwrap_or(HintStatus::Unknown)
    }
}

impl Induction<'_, '_> {
    fn status_of_proved(&mut self, hint: ProofPart) -> HintStatus {
        let parts = self.with_dependencies(vec![hint]);
        let queries = parts.iter().flat_map(|part| &self.proofs[part].queries);
        let sources = queries.flat_map(|(_, refutation)| refutation.sources()).collect();
        let restated =
            parts.iter().filter_map(|part| self.outline.restated.get(&part.cube_number()?));
        HintStatus::Proved(
            self.prover.assumptions_of_hint(&Vec::from_iter(restated.copied()), sources),
        )
    }

    fn judge(&mut self, hint: &Cube) -> HintStatus {
        let Some(part) = self.number_of(hint).map(ProofPart::Reached) else {
            return HintStatus::Unknown;
        };
        if self.first_unproved(part).is_none() {
            return self.status_of_proved(part);
        }

        if self.is_sampled(hint)
            && let Some(violation) = find_violation(
                self.prover.task.program,
                &self.prover.rules,
                hint,
                self.prover.budget,
            )
        {
            return HintStatus::False(Box::new(violation));
        }

        if self.prover.limits.guesses {
            self.work_for_guesses = STEP_QUERY / 2;
        }
        self.explains = false;
        if self.establish(part) {
            self.save_progress();
            return self.status_of_proved(part);
        }

        self.add_routine_invariants();
        for cube in self.prover.stated_cubes() {
            self.outline.parts.extend(self.number_of(&cube).map(ProofPart::Reached));
        }
        let Err(open) = self.prove_part(part) else { return HintStatus::Conditional };
        let Some(model) = open.model else { return HintStatus::Unknown };
        let assumed = self.outline.parts.clone();
        self.report(Failure { obligation: open.obligation, model, assumed, guess: None });
        self.counterexample.take().map_or(HintStatus::Unknown, HintStatus::NotInductive)
    }
}
