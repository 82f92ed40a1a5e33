//! Goes on after a random instance has failed, so that the user gets all missing assumptions at
//! once.
//!
//! If an assumption of the usual kinds excludes the instance, the search takes it for granted and
//! looks for another failure. It stops at one that nothing excludes, which is probably a real bug.
//! The verdict is `refuted` either way, because the program does not state these assumptions.

use super::{Failure, RandomSearch, Size};
use crate::other_instances::{OtherInstances, SuggestedAssumption};
use prover::instances::CandidateAssumption;
use semantics::mechanism::Mechanism;
use tracing::info;

/// The work for finding the next failure among tiny instances, in transitions.
const TINY_WORK: usize = 1 << 16;

/// The same for all others.
const RANDOM_WORK: usize = 1 << 21;

/// No further search begins after this much work. The same holds for the tests of inclusions.
const MAX_WORK: usize = 1 << 22;

impl RandomSearch<'_> {
    /// Returns the counterexample to show, which is `first` unless a later one is a better sign of
    /// a bug, and the assumptions that exclude the others.
    pub(super) fn look_further(&mut self, first: Failure) -> OtherInstances {
        let max_work = self.work_after(MAX_WORK);
        let mut found = OtherInstances::default();
        let mut accepted: Vec<(CandidateAssumption, SuggestedAssumption)> = Vec::new();
        let mut next = Some(first);
        while let Some(failure) = next {
            let Some(assumption) = self.blame(&failure) else {
                // After an interruption, there may be an assumption that we have not tried.
                if found.counterexample.is_none() || self.budget.check().is_ok() {
                    found.counterexample = Some(Box::new(failure.counterexample));
                    found.is_excluded = false;
                }
                break;
            };

            let suggestion = self.describe(&assumption, &failure);
            info!(suggestion.declaration, "assuming what excludes the instance, and going on");
            accepted.retain(|(earlier, _)| !assumption.implies(earlier));
            accepted.push((assumption.clone(), suggestion));
            found.counterexample.get_or_insert(Box::new(failure.counterexample));
            found.is_excluded = true;

            self.generator.assume(assumption);
            next = if self.may_continue(max_work) { self.start_over() } else { None };
        }

        // In the order of the candidates, related lines stand together.
        accepted.sort_by_key(|(assumption, _)| {
            self.candidates().iter().position(|it| it == assumption)
        });
        found.suggestions = accepted.into_iter().map(|(_, suggestion)| suggestion).collect();
        found
    }

    /// Searches the same seeds again, which give other instances under a new assumption.
    fn start_over(&mut self) -> Option<Failure> {
        self.seed = 0;
        if self.plan.mechanisms().contains(Mechanism::TinyInstances)
            && let Some(failure) = self.next_failure(Size::Tiny, TINY_WORK)
        {
            return Some(failure);
        }
        self.seed = 0;
        if !self.plan.mechanisms().contains(Mechanism::RandomInstances) {
            return None;
        }
        self.next_failure(Size::Any, RANDOM_WORK)
    }

    /// Returns the first candidate that excludes a failure.
    fn blame(&self, Failure { instance, .. }: &Failure) -> Option<CandidateAssumption> {
        let max_work = self.work_spent.get() + MAX_WORK;
        for candidate in self.candidates().iter().filter(|it| !it.holds_in(instance)) {
            if !candidate.is_inclusion() {
                return Some(candidate.clone());
            }
            if !self.may_continue(max_work) {
                break;
            }
            let completions = self.generator.completions(instance, candidate, self.candidates());
            let fails = |completion| self.try_to_refute(completion, Size::Any);
            let is_cured = !completions.is_empty() && !completions.iter().any(fails);
            // An interrupted search refutes nothing, but does not show a cure.
            if is_cured && self.budget.check().is_ok() {
                return Some(candidate.clone());
            }
        }
        None
    }

    fn describe(&self, assumption: &CandidateAssumption, failure: &Failure) -> SuggestedAssumption {
        let Failure { instance, counterexample } = failure;
        let sizes = instance.program.sizes_in_instance();
        SuggestedAssumption {
            declaration: assumption.declaration(&instance.program),
            summary: self.generator.summary(instance, assumption),
            instance: counterexample.instance.text.clone(),
            constants: sizes.iter().map(|(name, size)| format!("{name}={size}")).collect(),
        }
    }
}
