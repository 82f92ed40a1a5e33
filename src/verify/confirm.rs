//! Checks the evidence of a job before it becomes knowledge: runs are replayed, and proofs are
//! cross-examined.

use crate::answer::{ReplayedViolation, replay_violation};
use crate::knowledge::{Evidence, Reason, Status};
use crate::problem::{Goals, Problem};
use dedalus::program::{Program, PropertyKind};
use prover::Findings;
use prover::audit::cross_examine;
use semantics::budget::Budget;

/// The replayed runs for properties.
#[derive(Debug, Default)]
pub(crate) struct Replays {
    pub violations: Vec<ReplayedViolation>,
    /// The runs that show `reachable` properties.
    pub examples: Vec<ReplayedViolation>,
}

impl Replays {
    /// Replays the new runs in `found`, discarding any that hit a limit or a runtime error. Returns
    /// whether a new violation was confirmed.
    pub fn confirm(&mut self, found: &mut Evidence, program: &Program, budget: &Budget) -> bool {
        let known_violations = self.violations.len();
        for (index, property) in program.properties.iter().enumerate().take(found.properties.len())
        {
            let is_example = property.kind == PropertyKind::Reachable;
            let run = if is_example {
                found.examples.get(&index)
            } else {
                found.properties[index].counterexample()
            };
            let Some(run) = run else { continue };
            let replayed = if is_example { &mut self.examples } else { &mut self.violations };
            let known = replayed.iter().position(|known| known.property == *property);
            // A random run can show `reachable` first although the search has already passed a
            // shorter one.
            let is_wanted = known
                .is_none_or(|at| is_example && run.stem.len() < replayed[at].schedule.stem.len());
            match is_wanted.then(|| replay_violation(program, index, run, budget)) {
                Some(Ok(replay)) => {
                    if !is_example {
                        found.properties[index] = Status::Fails(replay.schedule.clone());
                    }
                    replayed.retain(|known| known.property != *property);
                    replayed.push(replay);
                    continue;
                }
                Some(Err(reason)) => found.stop(reason),
                None => {}
            }
            found.properties[index] = Status::Open;
            found.examples.remove(&index);
        }
        self.violations.len() > known_violations
    }
}

/// Returns what a job has found, without its proofs if runs of small instances contradict them, or
/// if there was no time to try.
pub(crate) fn cross_examined(found: Evidence, problem: &Problem<'_>, budget: &Budget) -> Evidence {
    let theorem = |status| {
        if let Status::Holds(Reason::Theorem(theorem)) = status { Some(theorem) } else { None }
    };
    let of_outcome = theorem(found.outcome.summary());
    let is_proved = |&index: &usize| theorem(found.properties[index].summary()).is_some();
    let properties: Vec<usize> = (0..found.properties.len()).filter(is_proved).collect();
    if of_outcome.is_none() && properties.is_empty() {
        return found;
    }

    let uses_axioms = !properties.is_empty() || of_outcome == Some(prover::THEOREM);
    let proved = Goals { outcome: of_outcome.is_some(), properties };
    let budget = budget.with_grace_period();
    match (cross_examine(problem.proof_task(&proved), uses_axioms, &budget), budget.check()) {
        (Ok(audit), Ok(())) => Evidence { unexamined: audit.unexamined, ..found },
        (audit, _) => {
            let Evidence { mut findings, statistics, .. } = found;
            findings.iter_mut().for_each(Findings::withdraw_proofs);
            Evidence { withdrawn: audit.err(), findings, statistics, ..Evidence::default() }
        }
    }
}
