//! The *route*: the one order of work that does not depend on the shape of a program.
//!
//! It applies if the program states an outcome, or has lemmas about states. It checks
//!
//! 1. the lemmas, in the order of the source,
//! 2. each goal about fair runs in a state at rest, and
//! 3. that the state settles, with the written ranks first.
//!
//! It guesses nothing, and stops at the first failure. The other rules may still prove a goal, but
//! if they do not, that failure is what the user sees.

use super::{Allowance, ProofLimits, Scheduled as _, share};
use crate::claims::{ClaimId, ProofClaim, Prover};
use crate::confluence::Agreement;
use crate::counterexample::CandidateCounterexample;
use crate::induction::HintStatus;
use crate::rules::quiescence::Order;
use dedalus::program::{HintKind, Premises, Program};
use itertools::Itertools as _;
use semantics::mechanism::Mechanism;
use std::collections::BTreeMap;

/// How far the route has come.
#[derive(Default)]
pub(crate) struct Route {
    /// Its work, which counts toward [`ProofLimits::route_total`] instead of the other total.
    pub work: u64,
    /// The number of leading [lemmas](Prover::lemmas) that follow from all lemmas together.
    pub passed_lemmas: usize,
    /// The position of the first lemma that fails, and why it does.
    pub failed_lemma: Option<(usize, HintStatus)>,
    /// The results for the lemmas with `finally`, by their indices among the hints.
    pub final_lemmas: BTreeMap<usize, HintStatus>,
    /// The goals that it has left open. They have no counterexample if a lemma is to blame.
    pub failures: BTreeMap<ClaimId, Option<CandidateCounterexample>>,
}

/// Returns whether the route may have work in a program, because it has lemmas or a stated outcome.
pub fn takes_route(program: &Program) -> bool {
    let Premises { hints, restated_lemmas, .. } = &program.premises;
    !program.outcomes.is_empty() || !hints.is_empty() || !restated_lemmas.is_empty()
}

impl Prover<'_> {
    /// Whether the program asks for the route.
    pub(crate) fn has_route(&self) -> bool {
        !self.task.program.outcomes.is_empty()
            || self.rules.hints.iter().any(|hint| hint.kind != HintKind::Runs)
    }

    /// Takes the first stage, unless there are no lemmas to check.
    pub(super) fn start_route(&mut self) {
        if !self.lemmas.is_empty() && self.uses(Mechanism::Induction) {
            self.on_route(Prover::check_lemmas);
        }
    }

    /// Takes the other two stages for the open goals about fair runs.
    pub(super) fn finish_route(&mut self, goals: &[ClaimId], wants_confluence: bool) {
        let may_guess = self.limits.guesses;
        while let Some((position, _)) = self.route.failed_lemma
            && self.is_repaired(position, may_guess)
        {
            self.start_route();
        }
        if !self.has_route() || self.limits.route == 0 {
            return;
        }

        let mut goals = goals.to_vec();
        goals.retain(|&goal| self.is_about_fair_runs(goal) && !self.is_lemma(goal));
        if wants_confluence {
            goals.extend(self.outcome_claims().unwrap_or_else(|| vec![self.same_at_rest()]));
        }
        let open = self.unproved_among(&goals).into_iter().unique();
        let (outcomes, others): (Vec<ClaimId>, Vec<ClaimId>) = open.partition(|&goal| {
            let property = self.property_of(goal);
            property.is_some_and(|it| self.task.program.stated_outcome(it.relation).is_some())
        });

        // The stated outcomes share one proof that the state settles.
        if !outcomes.is_empty() {
            self.prove_at_rest(&outcomes);
        }
        for goal in others {
            self.prove_at_rest(&[goal]);
        }
    }

    fn prove_at_rest(&mut self, goals: &[ClaimId]) {
        for &goal in goals {
            self.entries[goal].counterexample = None;
        }
        if self.route.failed_lemma.is_none() {
            self.on_route(|prover| prover.prove_by_quiescence(goals, Order::GoalFirst, None));
        }
        for goal in self.unproved_among(goals) {
            self.route.failures.insert(goal, self.entries[goal].counterexample.take());
        }
    }

    /// Returns the claim that all runs come to rest with the same outputs.
    pub(super) fn same_at_rest(&mut self) -> ClaimId {
        self.same_at_rest_claim()
            .unwrap_or_else(|| self.add_claim(ProofClaim::SameAtRest(self.output_predicates())))
    }

    /// Returns the result for confluence, if it is proved at rest, or the route has tried that.
    pub(super) fn agreement_on_route(&self) -> Option<Agreement> {
        let at_rest = self.same_at_rest_claim();
        let by_comparison = at_rest.filter(|&claim| self.is_proved(claim)).map(|claim| vec![claim]);
        if let Some(claims) = self.proved_outcomes().or(by_comparison) {
            return Some(Agreement::Proved(claims));
        }
        let mut claims = self.outcome_claims().into_iter().flatten().chain(at_rest);
        let has_failed =
            |claim: &ClaimId| !self.is_proved(*claim) && self.route.failures.contains_key(claim);
        claims.find(has_failed).map(Agreement::Open)
    }

    /// Leaves the other rules only a short turn once the route to a stated outcome has failed. They
    /// hardly ever prove one without guesses, and the user is waiting for the failure.
    pub(super) fn shorten_after_failure(&mut self) {
        let has_failed = self.route.failed_lemma.is_some() || !self.route.failures.is_empty();
        if has_failed && !self.task.program.outcomes.is_empty() && !self.limits.guesses {
            let turn = share::AFTER_ROUTE.of(self.limits.route);
            self.allowance.total = self.allowance.total.min(self.charged_work() + turn);
        }
    }

    /// Runs a stage without guesses, and with work of its own.
    fn on_route(&mut self, stage: impl FnOnce(&mut Self)) {
        let limits = self.limits;
        if limits.route == 0 {
            return;
        }
        let work_before = self.work_spent;
        let query = share::ROUTINE_QUERY.of(limits.route);
        let left = limits.route_total.saturating_sub(self.route.work);
        let allowance = Allowance { query, ..self.allow(limits.route) }
            .with_total(self.charged_work().saturating_add(left));

        self.limits = ProofLimits { guesses: false, ..limits };
        self.within(allowance, stage);
        self.limits = limits;
        self.route.work += self.work_spent - work_before;
    }
}
