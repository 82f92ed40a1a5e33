//! The order of work on the goals about fair runs: `finally`, `converge` and confluence.

use super::share::{self, Share};
use super::{Allowance, Scheduled as _};
use crate::claims::{ClaimId, Prover};
use crate::confluence::Agreement;
use crate::covers_fair_runs;
use crate::rules::quiescence::Order;
use crate::translate::rules::{PredicateId, TimeDomain};
use crate::translate::views::brief_predicates;
use dedalus::program::RuleKind;

impl Prover<'_> {
    /// Tries to prove the goals about fair runs. Returns the result for confluence, if the task
    /// asks for it.
    pub(super) fn prove_fair(&mut self, goals: &[ClaimId]) -> Option<Agreement> {
        for &goal in goals {
            if self.is_about_fair_runs(goal) {
                // Each goal gets the full limits.
                let commuting = self.commuting_work;
                self.without_charge(|prover| prover.prove_liveness(goal));
                self.commuting_work = commuting;
            }
        }
        self.task.outcome.then(|| self.prove_confluence())
    }

    /// Tries each proof rule on a `finally` or `converge` goal.
    fn prove_liveness(&mut self, goal: ClaimId) {
        // Guessing for the wrong rule is slow, so these two rules get a short turn first.
        if self.limits.guesses && self.works_in_background() {
            let allowance = self.allow(share::GROWTH_FIRST.of(self.commuting_work));
            self.within(allowance, |prover| prover.try_growth(goal));
            self.try_quiescence(goal, share::QUIESCENCE_FIRST);
        }
        self.try_both_rules(goal);

        let is_unlikely = self.is_convergence_of_mutable_state(goal);
        let effort = self.effort(if is_unlikely { share::MUTABLE_CONVERGENCE } else { share::ALL });
        if covers_fair_runs(self.task.program) && self.is_worth_trying(goal, effort) {
            self.prove_together(&[goal], effort);
        }
    }

    /// Tries commuting updates and then quiescence. Lemmas could complete either proof of an
    /// operation-based type, so its counterexample explains both failures.
    pub(super) fn try_both_rules(&mut self, goal: ClaimId) {
        let earlier = self.entries[goal].counterexample.take();
        self.try_commuting(goal);
        let of_commuting = self.entries[goal].counterexample.take();
        self.try_quiescence(goal, share::ALL);
        let of_quiescence = self.entries[goal].counterexample.take();

        let is_operation_based =
            self.is_convergence_of_mutable_state(goal) && !self.works_in_background();
        self.entries[goal].counterexample = match (of_commuting, of_quiescence) {
            (Some(first), Some(second)) if is_operation_based => Some(first.followed_by(second)),
            (first, second) => second.or(earlier).or(first),
        };
    }

    /// Whether nodes may still send or compute after the last operation has arrived, as with gossip
    /// or a buffer.
    fn works_in_background(&self) -> bool {
        let rules = &self.rules;
        let brief = brief_predicates(rules);
        let lasts = |read: &PredicateId| {
            rules.predicates[*read].time == TimeDomain::Local && !brief.contains(read)
        };
        let mut live = rules.clauses.iter().filter(|clause| !clause.needs_any(&brief));
        live.any(|clause| match clause.kind {
            RuleKind::Async => rules.predicates[clause.head.predicate].is_message_or_timer(),
            RuleKind::Inductive => clause.body_predicates().filter(lasts).count() > 1,
            RuleKind::Deductive => false,
        })
    }

    /// Tries a proof from updates that commute, and charges it to [`Prover::commuting_work`].
    pub(super) fn try_commuting(&mut self, claim: ClaimId) {
        // For outputs that depend on counting, catch-up is more promising.
        let is_for_output = self.entries[claim].property.is_none();
        let counts = is_for_output && self.depends_on_counting(claim);
        let share = if counts { share::COUNTING_OUTPUT } else { share::ALL };

        let available = self.commuting_work;
        let allowance = Allowance { query: available, ..self.allow(share.of(available)) };
        let work_for_guesses = self.for_guesses(share::COMMUTING_GUESSES, available);
        let work_before = self.work_spent;
        self.within(allowance, |prover| prover.prove_commuting(claim, work_for_guesses));
        self.commuting_work = available.saturating_sub(self.work_spent - work_before);
    }

    /// Tries quiescence with a share of its limit, unless the claim has had as much before.
    pub(super) fn try_quiescence(&mut self, claim: ClaimId, share: Share) {
        let work = share.of(self.limits.quiescence);
        let earlier_work = self.entries[claim].quiescence_work;
        if work <= earlier_work || self.is_proved(claim) {
            return;
        }
        self.entries[claim].quiescence_work = work;

        if earlier_work == 0
            && self.limits.guesses
            && let Some(events) = self.operation_events()
        {
            let work = share::QUIESCENCE_WITH_HISTORY.of(self.limits.quiescence);
            let allowance = Allowance { must_explain: false, ..self.allow(work) };
            self.within(allowance, |prover| {
                prover.prove_by_quiescence(&[claim], Order::SettlingFirst, Some(events))
            });
        }

        let is_explained = self.has_route() && self.limits.route > 0;
        let is_shown = self.limits.is_last || self.limits.shows_failures();
        let must_explain = is_shown && work == self.limits.quiescence && !is_explained;
        let allowance = Allowance { must_explain, ..self.allow(work) };
        self.within(allowance, |prover| {
            prover.prove_by_quiescence(&[claim], Order::SettlingFirst, None)
        });
    }

    /// Whether a claim is a `converge` declaration about state that is updated in place, which the
    /// axioms about runs hardly ever prove.
    pub(crate) fn is_convergence_of_mutable_state(&self, claim: ClaimId) -> bool {
        let Some(property) = self.property_of(claim) else { return false };
        self.task.program.convergence(property.relation).is_some()
            && self.depends_on_mutable_state(claim)
    }
}
