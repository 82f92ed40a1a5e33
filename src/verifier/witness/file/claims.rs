//! What a witness file claims, and how `replay` checks it. Nothing in a file is trusted: each
//! schedule is executed again by the reference evaluator.

use super::driven::DrivenRuns;
use dedalus::program::{LocatedFact, Program, Property};
use dedalus::schedule::Schedule;
use semantics::budget::Budget;
use semantics::divergence::{check_divergence, check_faults};
use semantics::replay::{ClaimError, LassoRun, check_claim};
use semantics::violation::{Violation, check_violation};

/// The claims of a witness file about a program.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct WitnessClaims {
    /// The contested fact and its runs.
    pub witness: Option<ClaimedWitness>,
    /// The properties that are violated according to the file, and the `reachable` properties that
    /// hold, each with a schedule.
    pub violations: Vec<(Property, Schedule)>,
    /// The runs of a real system that `drive` has saved. They say nothing about the program.
    pub driven: Option<DrivenRuns>,
}

/// A fact that is claimed to become permanently true in some runs but not in others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClaimedWitness {
    /// The fact.
    pub fact: LocatedFact,
    /// For each run, whether the fact becomes permanently true according to the file.
    pub schedules: Vec<(bool, Schedule)>,
    /// The choices of the one decision in which the runs differ, if the file names one.
    pub choices: Option<[String; 2]>,
}

/// The results of replaying all claims of a witness file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckedClaims {
    /// The runs of the contested fact, in the order of the file.
    pub runs: Vec<LassoRun>,
    /// The violations, in the order of the file.
    pub violations: Vec<(Property, Violation)>,
}

impl ClaimedWitness {
    /// Checks that the replayed runs of this witness are a counterexample to confluence.
    ///
    /// # Errors
    /// Fails if two runs that disagree about the fact are nevertheless no counterexample, as
    /// [`check_divergence`] decides.
    pub fn check_together(&self, program: &Program, runs: &[&LassoRun]) -> Result<(), ClaimError> {
        for &with_fact in runs.iter().filter(|run| run.holds(&self.fact)) {
            for &without_fact in runs.iter().filter(|run| !run.holds(&self.fact)) {
                check_divergence(program, &self.fact, with_fact, without_fact)?;
            }
        }
        Ok(())
    }

    /// Replays each schedule, and then checks the runs against each other.
    fn check(
        &self,
        program: &Program,
        budget: &Budget,
    ) -> Result<Vec<LassoRun>, (String, ClaimError)> {
        let mut runs = Vec::new();
        for (index, (holds, schedule)) in self.schedules.iter().enumerate() {
            let with_name = |error| (format!("schedule {}", index + 1), error);
            check_faults(program, schedule).map_err(with_name)?;
            let run =
                check_claim(program, schedule, &self.fact, *holds, budget).map_err(with_name)?;
            runs.push(run);
        }

        let all_runs: Vec<&LassoRun> = runs.iter().collect();
        self.check_together(program, &all_runs).map_err(|error| ("the runs".to_string(), error))?;
        Ok(runs)
    }
}

/// Checks that the program declares a property, and that a run within the limits on faults violates
/// it. For `reachable`, the run must show that it holds.
///
/// # Errors
/// Returns the first part of this claim that is wrong.
pub fn check_claimed_violation(
    program: &Program,
    schedule: &Schedule,
    property: &Property,
    budget: &Budget,
) -> Result<Violation, ClaimError> {
    if !program.properties.contains(property) {
        return Err(ClaimError::NotDeclared(*property));
    }
    check_faults(program, schedule)?;

    match check_violation(program, schedule, &property.as_searched(), budget) {
        // `reachable` is checked as `never`, but the error should name what the user declared.
        Err(ClaimError::NotViolated(_)) => Err(ClaimError::NotViolated(*property)),
        result => result,
    }
}

impl WitnessClaims {
    /// Replays all runs and checks all claims.
    ///
    /// # Errors
    /// Returns the first claim that is wrong, with a name for its schedule.
    pub fn check(
        &self,
        program: &Program,
        budget: &Budget,
    ) -> Result<CheckedClaims, (String, ClaimError)> {
        let runs = match &self.witness {
            Some(witness) => witness.check(program, budget)?,
            None => Vec::new(),
        };

        let mut violations = Vec::new();
        for (property, schedule) in &self.violations {
            let with_name =
                |error| (format!("the schedule of {}", program.show_property(property)), error);
            let violation =
                check_claimed_violation(program, schedule, property, budget).map_err(with_name)?;
            violations.push((*property, violation));
        }
        Ok(CheckedClaims { runs, violations })
    }
}
