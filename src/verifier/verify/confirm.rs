//! Checks the evidence of a job before it becomes knowledge: the reference evaluator replays its
//! runs for properties, and [`prover::audit`] tests its proofs.
//!
//! A divergence (two runs with different outcomes) is replayed later, when the answer is created,
//! because only the shortest is shown.

use crate::answer::{
    ProblemAnswer, ReplayedDivergence, ReplayedViolation, replay_divergence, replay_violation,
};
use crate::knowledge::{DivergentRuns, Evidence, KnownStatus, StopReason};
use crate::problem::{Goals, Problem};
use dedalus::program::{Program, PropertyKind};
use prover::audit::{ProofOrigin, audit_proof};
use semantics::budget::Budget;
use tracing::{debug, info};

/// The replayed runs so far, at most one counterexample for each goal.
#[derive(Debug, Default)]
pub(crate) struct Replays {
    violations: Vec<ReplayedViolation>,
    /// The runs that show `reachable` properties.
    examples: Vec<ReplayedViolation>,
    /// The latest divergence, as it was found and as it is shown.
    divergence: Option<(DivergentRuns, ReplayedDivergence)>,
}

impl Replays {
    /// Returns the answer for `known`, whose runs for properties must have been confirmed. This
    /// replays its divergence, if it has one.
    pub(crate) fn answer(
        &mut self,
        problem: &Problem<'_>,
        mut known: Evidence,
        budget: &Budget,
    ) -> ProblemAnswer {
        let mut witness = None;
        if problem.goals.outcome
            && let Some(divergence) = known.outcome.counterexample()
        {
            match self.confirm_divergence(divergence, &problem.program, budget) {
                Ok(replayed) => witness = Some(replayed),
                Err(reason) => {
                    info!(%reason, "discarding a divergence whose replay did not finish");
                    known.outcome = KnownStatus::Open;
                    known.stop_reason = Some(reason);
                }
            }
        }

        let mut answer =
            ProblemAnswer::new(problem, known, witness, self.violations.clone(), budget);
        answer.examples.clone_from(&self.examples);
        answer.examples.sort_by_key(|example| example.property.span);
        answer
    }

    /// Replays and narrows a divergence, unless an interim answer has done so. Once the budget is
    /// spent, an earlier divergence takes its place, because there was time to narrow that one.
    fn confirm_divergence(
        &mut self,
        found: &DivergentRuns,
        program: &Program,
        budget: &Budget,
    ) -> Result<ReplayedDivergence, StopReason> {
        if let Some((earlier, replayed)) = &self.divergence
            && (earlier == found || budget.check().is_err())
        {
            return Ok(replayed.clone());
        }

        let replayed = replay_divergence(program, found, budget)?;
        self.divergence = Some((found.clone(), replayed.clone()));
        Ok(replayed)
    }

    /// Replays the runs for properties in `evidence`. Removes from it those that add nothing to the
    /// earlier ones, and those whose replay hits a limit or a runtime error. Returns whether a new
    /// violation was confirmed.
    pub(crate) fn confirm(
        &mut self,
        evidence: &mut Evidence,
        program: &Program,
        budget: &Budget,
    ) -> bool {
        let mut has_new_violation = false;
        // Evidence that is only about the outcome may have no entries for the properties.
        let properties = program.properties.iter().take(evidence.properties.len());
        for (index, property) in properties.enumerate() {
            if property.kind == PropertyKind::Reachable {
                self.confirm_example(index, evidence, program, budget);
            } else {
                self.confirm_violation(index, evidence, program, budget);
                has_new_violation |= evidence.properties[index].fails();
            }
        }
        has_new_violation
    }

    fn confirm_violation(
        &mut self,
        index: usize,
        evidence: &mut Evidence,
        program: &Program,
        budget: &Budget,
    ) {
        let Some(run) = evidence.properties[index].counterexample() else { return };
        let property = program.properties[index];
        if self.violations.iter().any(|earlier| earlier.property == property) {
            discard_run(evidence, index);
            return;
        }

        match replay_violation(program, index, run, budget) {
            Ok(violation) => {
                evidence.properties[index] = KnownStatus::Fails(violation.schedule.clone());
                self.violations.push(violation);
            }
            Err(reason) => discard_unconfirmed_run(evidence, index, reason),
        }
    }

    fn confirm_example(
        &mut self,
        index: usize,
        evidence: &mut Evidence,
        program: &Program,
        budget: &Budget,
    ) {
        let Some(run) = evidence.examples.get(&index) else { return };
        let property = program.properties[index];

        // Simulation can report a long example before the search reports a short one, so a later
        // example replaces an earlier one if it is shorter.
        let earlier = self.examples.iter().find(|earlier| earlier.property == property);
        if earlier.is_some_and(|earlier| earlier.schedule.stem.len() <= run.stem.len()) {
            discard_run(evidence, index);
            return;
        }

        match replay_violation(program, index, run, budget) {
            Ok(example) => {
                self.examples.retain(|earlier| earlier.property != property);
                self.examples.push(example);
            }
            Err(reason) => discard_unconfirmed_run(evidence, index, reason),
        }
    }
}

fn discard_run(evidence: &mut Evidence, property: usize) {
    evidence.properties[property] = KnownStatus::Open;
    evidence.examples.remove(&property);
}

fn discard_unconfirmed_run(evidence: &mut Evidence, property: usize, reason: StopReason) {
    info!(property, %reason, "discarding a run whose replay did not finish");
    evidence.record_stop(reason);
    discard_run(evidence, property);
}

/// Audits the theorems and proofs in `evidence`. Withdraws all of them if the audit finds a
/// contradiction. If a limit cuts it short, they stand, and the evidence records that.
pub(crate) fn audit_proofs(evidence: Evidence, problem: &Problem<'_>, budget: &Budget) -> Evidence {
    let outcome_theorem = evidence.outcome.theorem();
    let is_proved = |&index: &usize| evidence.properties[index].theorem().is_some();
    let proved = Goals {
        outcome: outcome_theorem.is_some(),
        properties: (0..evidence.properties.len()).filter(is_proved).collect(),
    };
    if proved.is_empty() {
        return evidence;
    }

    // Only the prover can prove a property, since the other theorems are about confluence.
    let uses_prover =
        !proved.properties.is_empty() || outcome_theorem.is_some_and(classifier::Theorem::is_proof);
    let origin = if uses_prover { ProofOrigin::Prover } else { ProofOrigin::Analysis };
    match audit_proof(problem.proof_task(&proved), origin, budget) {
        Ok(audit) => {
            debug!(goals = ?proved, "the proofs have passed the audit");
            Evidence {
                unaudited_rules: audit.unexamined,
                is_audit_cut_short: audit.is_cut_short,
                ..evidence
            }
        }
        Err(reason) => {
            info!(goals = ?proved, %reason, "withdrawing proofs that the audit contradicts");
            Evidence { withdrawn: Some(reason), ..withdraw_proofs(evidence) }
        }
    }
}

/// Keeps only the statistics, and the findings about goals that were not proved.
fn withdraw_proofs(evidence: Evidence) -> Evidence {
    let Evidence { mut findings, statistics, .. } = evidence;
    for attempt in &mut findings {
        attempt.withdraw_proofs();
    }
    Evidence { findings, statistics, ..Evidence::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Plan, decide};
    use std::time::Instant;
    use support::load::Source;

    #[test]
    fn a_proof_stands_if_no_time_is_left_for_its_audit() {
        let (program, analysis) = Source::text("nodes a; output p; q(#a); p() :- q();").analyzed();
        let problem = Problem::new(&program, &analysis);
        let answer = decide(&problem, Plan::CHECK, &Budget::default(), &mut |_| {});
        let proved = answer.expect("no runtime error").known.into_evidence();
        assert!(proved.outcome.theorem().is_some() && !proved.is_audit_cut_short);

        let spent = Budget { deadline: Some(Instant::now()), ..Budget::default() };
        let audited = audit_proofs(proved, &problem, &spent);
        assert!(audited.outcome.theorem().is_some() && audited.is_audit_cut_short);
    }

    #[test]
    fn a_decision_outlasts_the_budget() {
        let (program, analysis) = Source::text(
            "nodes a; serial; keep first; output first; go(#a, 1)@1; go(#a, 2)@1;
            m(#a, X)@async :- go(X); first(X)@next :- m(X), notin first(_);",
        )
        .analyzed();
        let ample = Budget::default();
        let spent = Budget { deadline: Some(Instant::now()), ..Budget::default() };
        let problem = Problem::new(&program, &analysis);
        let answer = decide(&problem, Plan::CHECK, &ample, &mut |_| {}).expect("no runtime error");
        let found = answer.known.outcome.counterexample().expect("a divergence");

        let has_decision = |replays: &mut Replays, budget| {
            replays
                .confirm_divergence(found, &program, budget)
                .is_ok_and(|runs| runs.decision.is_some())
        };
        assert!(!has_decision(&mut Replays::default(), &spent));

        let mut replays = Replays::default();
        assert!(has_decision(&mut replays, &ample));
        assert!(has_decision(&mut replays, &spent));
    }
}
