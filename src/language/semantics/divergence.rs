//! Checks that fair runs are a counterexample to what a program asks (semantics §3 and §5).
//!
//! [`crate::replay`] checks that each run exists and obeys the restrictions. Two such runs may
//! still be no counterexample: they may have too many faults, or differ only in what the program
//! allows to differ.

use crate::StepRecord;
use crate::replay::{ClaimError, LassoRun};
use dedalus::program::{Fault, LocatedFact, NodeId, Program, RelationId};
use dedalus::schedule::Schedule;
use std::collections::BTreeSet;

/// Checks that a schedule has only faults that the limits of `program` allow.
///
/// # Errors
/// Returns the first fault that exceeds a limit, or that belongs to a node that cannot fail.
pub fn check_faults(program: &Program, schedule: &Schedule) -> Result<(), ClaimError> {
    let mut left = program.faults.clone();
    for step in schedule.steps() {
        if step.disconnects(program) {
            let fewer = left.disconnects.checked_sub(1);
            left.disconnects = fewer.ok_or(ClaimError::DisconnectNotAllowed(step.node))?;
        }
        for fault in &step.faults {
            let limit = match fault {
                Fault::Omission(..) => &mut left.omissions,
                Fault::Duplication(..) => &mut left.duplications,
                Fault::Restart => &mut left.restarts,
                Fault::Crash(_) => &mut left.crashes,
            };
            if *limit == 0 || !program.faults.allow_at(step.node) {
                return Err(ClaimError::FaultNotAllowed(step.node, fault.clone()));
            }
            *limit -= 1;
        }
    }
    Ok(())
}

/// Checks that two runs show that `program` is diffluent, which means that its fair runs can have
/// different outcomes. `fact` becomes permanently true in `holding` only.
///
/// Each node must get the same inputs from `may` rules in both runs.
///
/// With `choice`, the runs must have the same choices and no crash, unless exactly one of them
/// has faults. Such a pair shows that the faults change the outcome. That no other run
/// without faults has the same outcome is a claim about all runs, which only a search can check.
///
/// # Errors
/// Returns the first reason why the runs are no counterexample.
pub fn check_divergence(
    program: &Program,
    fact: &LocatedFact,
    holding: &LassoRun,
    lacking: &LassoRun,
) -> Result<(), ClaimError> {
    if !holding.holds(fact) {
        return Err(ClaimError::WrongOutcome { fact: fact.clone(), claimed: true });
    }
    if lacking.holds(fact) {
        return Err(ClaimError::WrongOutcome { fact: fact.clone(), claimed: false });
    }

    // The program must promise that these two runs agree on this fact.
    let only_one_has_faults = holding.has_faults() != lacking.has_faults();
    let relation = &fact.fact.relation;
    let is_compared = program.outputs.contains(relation)
        || (only_one_has_faults && program.choices.contains(relation));
    if !program.asks_for_confluence() || !is_compared {
        return Err(ClaimError::NotCompared(*relation));
    }
    if holding.inputs(program) != lacking.inputs(program) {
        return Err(ClaimError::OtherInputs);
    }
    if lacking.crashed().contains(&fact.node) {
        return Err(ClaimError::Crashed(fact.node));
    }

    // A `choice` must not excuse the difference.
    if program.choices.is_empty() || only_one_has_faults {
        return Ok(());
    }
    if let Some(node) = [holding, lacking].iter().find_map(|run| run.crashed().pop_first()) {
        return Err(ClaimError::Crashed(node));
    }
    let holding_choices = holding.ultimate_of(&program.choices);
    let lacking_choices = lacking.ultimate_of(&program.choices);
    match holding_choices.symmetric_difference(&lacking_choices).next() {
        Some(choice) => Err(ClaimError::OtherChoice(choice.clone())),
        None => Ok(()),
    }
}

impl LassoRun {
    /// Returns the facts of some relations that become permanently true.
    pub fn ultimate_of(&self, relations: &[RelationId]) -> BTreeSet<LocatedFact> {
        let relations: BTreeSet<&RelationId> = relations.iter().collect();
        self.ultimate
            .iter()
            .filter(|fact| relations.contains(&fact.fact.relation))
            .cloned()
            .collect()
    }

    /// Returns the inputs of the run, like [`Schedule::inputs`].
    pub fn inputs(&self, program: &Program) -> Vec<LocatedFact> {
        let with_input = self.records.iter().filter(|record| record.input.is_some());
        let stem = with_input.map(|record| record.scheduled()).collect();
        Schedule::without_loop(stem).inputs(program)
    }

    /// Returns whether some step of the run has a fault.
    pub fn has_faults(&self) -> bool {
        self.records.iter().any(StepRecord::has_faults)
    }

    /// Returns the nodes that crash in the run.
    pub fn crashed(&self) -> BTreeSet<NodeId> {
        let crashes = self.records.iter().filter(|record| record.crashes());
        crashes.map(|record| record.node).collect()
    }
}
