//! The *route*: the one order of work that does not depend on the shape of a program.
//!
//! It applies if the program states an outcome, or has lemmas about states. It checks
//!
//! 1. the lemmas,
//! 2. each goal about fair runs in a state at rest, and
//! 3. that the state settles, with the written ranks first.
//!
//! An attempt with guesses drafts the lemmas that are missing, and any other only the routine ones.
//! If lemmas fail, the goals are tried as if they did not, so that one answer has all failures. The
//! other rules may still prove a goal, but if they do not, these failures are what the user sees.

use super::{Agreement, Schedule};
use crate::claims::ClaimId;
use crate::context::Context;
use crate::induction::lemmas::withdraw_granted;
use crate::meter::{Allowance, Metered as _};
use crate::rations::{self, ProofLimits, SIDE_TASK};
use crate::rule::Prover;
use crate::rules::catch_up::can_compare_runs;
use crate::rules::invariance::ByInduction;
use crate::rules::quiescence::ByQuiescence;
use dedalus::program::{Premises, Program};
use itertools::Itertools as _;
use semantics::mechanism::Mechanism;

/// Without a total, guesses end after the work of this many queries.
const MAX_ROUTES_FOR_GUESSES: u64 = 8;

/// Returns whether the route may have work in a program, because it has lemmas or a stated outcome.
pub fn takes_route(program: &Program) -> bool {
    let Premises { hints, restated_lemmas, .. } = &program.premises;
    !program.outcomes.is_empty() || !hints.is_empty() || !restated_lemmas.is_empty()
}

impl Schedule<'_> {
    /// Takes the first stage, unless there are no lemmas to check.
    pub(super) fn start_route(&mut self, goals: &[ClaimId]) {
        if self.prover.ledger.lemmas.is_empty() || !self.context.uses(Mechanism::Induction) {
            return;
        }
        on_route(&mut self.prover, |prover| self.lemmas.run(prover));
        if self.lemmas.failed.is_empty() {
            return;
        }
        if self.context.limits.is_last {
            self.try_invariants(goals);
            self.finish_route(goals);
        }
        withdraw_granted(&mut self.prover);
    }

    /// Finds the `never` properties that are not inductive even with the granted lemmas.
    fn try_invariants(&mut self, goals: &[ClaimId]) {
        let prover = &mut self.prover;
        for goal in prover.ledger.unproved_among(goals) {
            if !prover.ledger.is_about_fair_runs(goal) && !prover.ledger.is_lemma(goal) {
                let rule = &mut ByInduction { work_for_guesses: 0, is_for_explanation: true };
                on_route(prover, |prover| prover.apply(rule, &[goal]));
                self.route_failures.insert(goal, prover.ledger[goal].counterexample.take());
            }
        }
    }

    /// Takes the other two stages for the open goals about fair runs.
    pub(super) fn finish_route(&mut self, goals: &[ClaimId]) {
        let Prover { context, ledger, .. } = &mut self.prover;
        if !context.has_route() || context.limits.route == 0 {
            return;
        }

        let mut goals = goals.to_vec();
        goals.retain(|&goal| ledger.is_about_fair_runs(goal) && !ledger.is_lemma(goal));
        if context.task.outcome {
            let outcomes = ledger.outcome_claims();
            goals.extend(
                outcomes.unwrap_or_else(|| vec![ledger.find_or_add(ledger.same_at_rest())]),
            );
        }
        let open = ledger.unproved_among(&goals).into_iter().unique();
        let (outcomes, others): (Vec<ClaimId>, Vec<ClaimId>) = open.partition(|&goal| {
            let property = ledger.property_of(goal);
            property.is_some_and(|it| context.program.stated_outcome(it.relation).is_some())
        });

        // The stated outcomes share one proof that the state settles.
        self.prove_at_rest(&outcomes);
        for goal in others {
            self.prove_at_rest(&[goal]);
        }
    }

    fn prove_at_rest(&mut self, goals: &[ClaimId]) {
        let prover = &mut self.prover;
        for &goal in goals {
            prover.ledger[goal].counterexample = None;
        }
        // A goal that has followed from failed lemmas may not need them, and gets a short try.
        let is_retry = !self.lemmas.failed.is_empty() && prover.ledger.granted.is_empty();
        if !is_retry || goals.iter().any(|&goal| prover.ledger[goal].is_conditional) {
            on_route(prover, |prover| {
                let mut allowance = prover.meter.allowance;
                if is_retry {
                    let total = allowance.total.min(prover.meter.charged_work() + 2 * SIDE_TASK);
                    allowance = Allowance { must_explain: false, ..allowance.with_total(total) };
                }
                prover.within(allowance, |prover| self.quiescence.take_route(prover, goals));
                if prover.meter.may_guess() && !is_retry {
                    find_obstacle(prover, &mut self.quiescence, goals);
                }
            });
        }
        for goal in prover.ledger.unproved_among(goals) {
            let failure = prover.ledger[goal].counterexample.take();
            self.route_failures.entry(goal).or_insert(if is_retry { None } else { failure });
        }
    }

    /// Returns the result for confluence, if it is proved at rest, or the route has tried that.
    pub(super) fn agreement_on_route(&self) -> Option<Agreement> {
        let ledger = &self.prover.ledger;
        let at_rest = ledger.find(&ledger.same_at_rest());
        let by_comparison =
            at_rest.filter(|&claim| ledger.is_proved(claim)).map(|claim| vec![claim]);
        if let Some(claims) = ledger.proved_outcomes().or(by_comparison) {
            return Some(Agreement::Proved(claims));
        }
        let mut claims = ledger.outcome_claims().into_iter().flatten().chain(at_rest);
        let has_failed =
            |claim: &ClaimId| !ledger.is_proved(*claim) && self.route_failures.contains_key(claim);
        claims.find(has_failed).map(Agreement::Open)
    }

    /// Gives catch-up a short turn if the route to a stated outcome has failed for good. It may
    /// prove confluence as it would without that outcome.
    pub(super) fn catch_up_after_failure(&mut self) {
        let Context { task, limits, .. } = self.context;
        let is_due = self.has_missed_outcome() && task.outcome && limits.is_last;
        if is_due && can_compare_runs(self.context) {
            let meter = &self.prover.meter;
            let total = limits.total.min(meter.charged_work() + SIDE_TASK);
            self.within(meter.allow(SIDE_TASK).with_total(total), Self::compare_runs);
        }
    }

    fn has_missed_outcome(&self) -> bool {
        let has_failed = !self.lemmas.failed.is_empty() || !self.route_failures.is_empty();
        has_failed && !self.context.program.outcomes.is_empty()
    }

    /// Leaves the other rules only a short turn once the route to a stated outcome has failed. They
    /// hardly ever prove one without guesses, and the user is waiting for the failure.
    pub(super) fn shorten_after_failure(&mut self) {
        if self.has_missed_outcome() && !self.prover.meter.may_guess() {
            let Prover { context, meter, .. } = &mut self.prover;
            let turn = rations::AFTER_ROUTE.of(context.limits.route);
            meter.allowance.total = meter.allowance.total.min(meter.charged_work() + turn);
        }
    }
}

/// If the work has ended among the guesses for some goals, finds what stands in their way given the
/// guesses that are proved.
fn find_obstacle(prover: &mut Prover<'_>, quiescence: &mut ByQuiescence, goals: &[ClaimId]) {
    let has_result = |&goal: &ClaimId| {
        let entry = &prover.ledger[goal];
        entry.evidence.is_some() || entry.is_conditional || entry.counterexample.is_some()
    };
    let mut final_lemmas = quiescence.final_lemmas.values();
    if goals.iter().any(has_result) || final_lemmas.any(|it| it.counterexample().is_some()) {
        return;
    }
    let meter = &prover.meter;
    let allowance = Allowance {
        total: meter.charged_work() + ProofLimits::EXPLANATION / 2,
        total_with_explanations: meter.charged_work() + ProofLimits::EXPLANATION,
        must_explain: true,
        guesses: false,
        ..meter.allow(SIDE_TASK)
    };
    prover.within(allowance, |prover| quiescence.take_route(prover, goals));
}

/// Runs a stage with work of its own.
fn on_route<'p>(prover: &mut Prover<'p>, stage: impl FnOnce(&mut Prover<'p>)) {
    let ProofLimits { route, route_total, .. } = prover.context.limits;
    if route == 0 {
        return;
    }
    let meter = &prover.meter;
    let work_before = meter.work_spent;
    let query = rations::ROUTINE_QUERY.of(route);
    let left = route_total.saturating_sub(meter.route_work);
    let total = meter.charged_work().saturating_add(left);
    let work = if meter.may_guess() { left.min(MAX_ROUTES_FOR_GUESSES * route) } else { route };
    let total_with_explanations = total.saturating_add(ProofLimits::EXPLANATION);
    let allowance = Allowance { query, total, total_with_explanations, ..meter.allow(work) };

    prover.within(allowance, stage);
    prover.meter.route_work += prover.meter.work_spent - work_before;
}
