//! The order of work on the goals about fair runs: `finally`, `converge` and confluence.

use super::share::{self, Share};
use super::{Allowance, Scheduled as _};
use crate::axioms::confluence::Agreement;
use crate::claims::{ClaimId, ProofClaim, Prover};
use crate::commutativity::brief_predicates;
use crate::covers_fair_runs;
use crate::translate::rules::{PredicateId, TimeDomain};
use dedalus::program::RuleKind;
use smt::instantiation::QueryLimits;

/// The maximum cost of an axiom instance in [`Pass::Quick`].
const MAX_QUICK_COST: u32 = 36;

/// A proof of confluence goes over the predicates twice, so that a hard claim which it does not
/// need cannot use up the work.
#[derive(Clone, Copy, PartialEq)]
enum Pass {
    Quick,
    Thorough,
}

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
        if !self.task.outcome {
            return None;
        }

        let by_axioms = covers_fair_runs(self.task.program).then(|| self.prove_confluence());
        if let Some(Agreement::Proved(_)) = by_axioms {
            return by_axioms;
        }
        let outputs = self.output_predicates();
        let claim = self
            .same_at_rest_claim()
            .unwrap_or_else(|| self.add_claim(ProofClaim::SameAtRest(outputs.clone())));
        self.try_quiescence(claim, share::ALL);
        if self.is_proved(claim) {
            return Some(Agreement::Proved(vec![claim]));
        }
        by_axioms.or(outputs.first().copied().map(Agreement::Open))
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
    fn try_commuting(&mut self, claim: ClaimId) {
        // For outputs that depend on counting, the axioms about runs are more promising.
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
            let allowance = Allowance { is_last: false, ..self.allow(work) };
            self.within(allowance, |prover| prover.prove_by_quiescence(claim, Some(events)));
        }

        let is_last = self.limits.is_last && work == self.limits.quiescence;
        let allowance = Allowance { is_last, ..self.allow(work) };
        self.within(allowance, |prover| prover.prove_by_quiescence(claim, None));
    }

    /// Whether a claim is a `converge` declaration about state that is updated in place, which the
    /// axioms about runs hardly ever prove.
    pub(crate) fn is_convergence_of_mutable_state(&self, claim: ClaimId) -> bool {
        let Some(property) = self.property_of(claim) else { return false };
        self.task.program.convergence(property.relation).is_some()
            && self.depends_on_mutable_state(claim)
    }

    /// Tries the claims about two runs, for components in the order of their dependencies.
    pub(crate) fn try_components(&mut self, components: &[Vec<PredicateId>]) {
        for pass in [Pass::Quick, Pass::Thorough] {
            self.try_commuting_outputs(components, pass);
            for component in components {
                self.prove_component(component, self.pass_effort(pass));
            }
        }
    }

    fn pass_effort(&self, pass: Pass) -> QueryLimits {
        // If lemmas may be guessed later, these passes leave most of the work for proving them.
        let saves_work = self.limits.guesses;
        match pass {
            Pass::Quick if saves_work => QueryLimits {
                max_cost: Some(MAX_QUICK_COST),
                ..self.effort(share::QUICK_PASS_WITH_GUESSES)
            },
            Pass::Quick => {
                QueryLimits { max_cost: Some(MAX_QUICK_COST), ..self.effort(share::QUICK_PASS) }
            }
            Pass::Thorough if saves_work && !self.has_guessed => {
                self.effort(share::THOROUGH_PASS_BEFORE_GUESSES)
            }
            Pass::Thorough => self.effort(share::ALL),
        }
    }

    /// Tries to prove the open outputs from updates that commute. Before and after each try, it
    /// adds the claims that follow without a query.
    fn try_commuting_outputs(&mut self, components: &[Vec<PredicateId>], pass: Pass) {
        for component in components {
            self.draw_conclusions(component);
        }
        for claim in self.output_claims() {
            // For state that only grows, the axioms come first, because they need fewer
            // assumptions.
            if pass == Pass::Thorough || self.depends_on_mutable_state(claim) {
                self.try_commuting(claim);
            }
            for component in components {
                self.draw_conclusions(component);
            }
        }
    }
}
