//! The order of work on the goals about fair runs: `finally`, `converge` and confluence.

use super::{Agreement, Schedule};
use crate::claims::ClaimId;
use crate::meter::Metered as _;
use crate::rations;
use crate::rule::Prover;
use crate::rules::commutativity::ByCommuting;
use crate::rules::run_axioms::ByRunAxioms;
use crate::translate::{ClausalProgram, PredicateId};
use dedalus::program::RuleKind;

impl Schedule<'_> {
    /// Tries to prove the goals about fair runs. Returns the result for confluence, if the task
    /// asks for it.
    pub(super) fn prove_fair(&mut self, goals: &[ClaimId]) -> Option<Agreement> {
        for &goal in goals {
            if self.prover.ledger.is_about_fair_runs(goal) {
                // Each goal gets the full limits.
                let spent = self.commuting.work_spent;
                self.without_charge(|schedule| schedule.prove_liveness(goal));
                self.commuting.work_spent = spent;
            }
        }
        self.context.task.outcome.then(|| self.prove_confluence())
    }

    /// Tries each proof rule on a `finally` or `converge` goal.
    fn prove_liveness(&mut self, goal: ClaimId) {
        // Guessing for the wrong rule is slow, so these two rules get a short turn first.
        let prover = &mut self.prover;
        if prover.meter.may_guess() && works_in_background(&self.context.rules) {
            let work = rations::GROWTH_FIRST.of(self.commuting.work_left(self.context));
            let growth = &mut ByCommuting { tries_only_growth: true, ..ByCommuting::default() };
            prover.within(prover.meter.allow(work), |prover| prover.apply(growth, &[goal]));
            self.quiescence.take_turn(prover, goal, rations::QUIESCENCE_FIRST);
        }
        self.try_both_rules(goal);

        let Prover { ledger, meter, .. } = &self.prover;
        let is_unlikely = ledger.is_convergence_of_mutable_state(goal);
        let effort =
            meter.effort(if is_unlikely { rations::MUTABLE_CONVERGENCE } else { rations::ALL });
        if ledger.is_worth_trying(goal, effort) {
            self.prover.apply(&mut ByRunAxioms { effort }, &[goal]);
        }
    }

    /// Tries commuting updates and then quiescence. Lemmas could complete either proof of an
    /// operation-based type, so its counterexample explains both failures.
    pub(super) fn try_both_rules(&mut self, goal: ClaimId) {
        let prover = &mut self.prover;
        let earlier = prover.ledger[goal].counterexample.take();
        self.commuting.take_turn(prover, goal);
        let of_commuting = prover.ledger[goal].counterexample.take();
        self.quiescence.take_turn(prover, goal, rations::ALL);
        let of_quiescence = prover.ledger[goal].counterexample.take();

        let is_operation_based = prover.ledger.is_convergence_of_mutable_state(goal)
            && !works_in_background(&self.context.rules);
        prover.ledger[goal].counterexample = match (of_commuting, of_quiescence) {
            (Some(first), Some(second)) if is_operation_based => Some(first.followed_by(second)),
            (first, second) => second.or(earlier).or(first),
        };
    }
}

/// Whether nodes may still send or compute after the last operation has arrived, as with gossip
/// or a buffer.
fn works_in_background(rules: &ClausalProgram) -> bool {
    let brief = rules.brief_predicates();
    let lasts = |read: &PredicateId| rules[*read].is_local() && !brief.contains(read);
    let mut live = rules.clauses.iter().filter(|clause| !clause.needs_any(&brief));
    live.any(|clause| match clause.kind {
        RuleKind::Async => rules[clause.head.predicate].is_message_or_timer(),
        RuleKind::Inductive => clause.body_predicates().filter(lasts).count() > 1,
        RuleKind::Deductive => false,
    })
}
