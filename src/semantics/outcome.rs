//! The outcome of a fair run: the facts that become permanently true, and what the observer rules derive from them.
//!
//! Observer rules read the facts of each node's latest step. If each node has the same facts in every step from some
//! point on, these are its permanently true facts. Then the outcome is what observers see from that point on, forever.
//! In other runs, the outcome uses only the facts of each node that become permanently true.

use super::replay::{ClaimError, LassoRun, check_lasso};
use crate::budget::Budget;
use crate::eval::EvalError;
use crate::eval::naive::Naive;
use dedalus::program::{Fact, LocatedFact, Program};
use dedalus::schedule::Schedule;
use std::collections::BTreeSet;

/// Computes the outcome of a run whose permanently true facts are `ultimate`. The first value of each resulting fact is
/// its location.
///
/// # Errors
/// Fails if an observer rule fails. The rule in the error is an index into [`Program::observers`].
pub fn outcome(
    program: &Program,
    ultimate: &BTreeSet<LocatedFact>,
    budget: &Budget,
) -> Result<BTreeSet<Fact>, EvalError> {
    let mut of_nodes: Vec<BTreeSet<Fact>> = vec![BTreeSet::new(); program.nodes.len()];
    let mut facts = BTreeSet::new();
    for located in ultimate {
        of_nodes[located.node.0 as usize].insert(located.fact.clone());
        let location = program.node_value(located.node);
        let values = std::iter::once(location).chain(located.fact.values.iter().copied()).collect();
        facts.insert(Fact { relation: located.fact.relation, values });
    }
    let snapshot: Vec<Option<&BTreeSet<Fact>>> = of_nodes.iter().map(Some).collect();
    facts.extend(Naive::within(program, budget.clone()).observe(&snapshot)?);
    Ok(facts)
}

/// A claim about the outcome of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OutcomeClaim {
    /// Facts that are in the outcome.
    pub holds: BTreeSet<Fact>,
    /// Facts that are not in the outcome.
    pub lacks: BTreeSet<Fact>,
}

impl OutcomeClaim {
    /// Returns the first fact for which the claim is wrong, and whether the claim says that it is in the outcome.
    pub fn wrong(&self, outcome: &BTreeSet<Fact>) -> Option<(&Fact, bool)> {
        let missing = self.holds.iter().find(|&fact| !outcome.contains(fact));
        let present = self.lacks.iter().find(|&fact| outcome.contains(fact));
        missing.map(|fact| (fact, true)).or(present.map(|fact| (fact, false)))
    }
}

/// Checks that a schedule is a fair run, and that its outcome meets the claim.
///
/// # Errors
/// Fails if the schedule is not a fair run, if an observer rule fails, or if the claim is wrong.
pub fn check_outcome(
    program: &Program,
    schedule: &Schedule,
    claim: &OutcomeClaim,
    budget: &Budget,
) -> Result<LassoRun, ClaimError> {
    let run = check_lasso(program, schedule, budget).map_err(ClaimError::Lasso)?;
    shows(program, &run, claim, budget)?;
    Ok(run)
}

/// Checks the claim for a run that is already known to be fair.
pub fn shows(program: &Program, run: &LassoRun, claim: &OutcomeClaim, budget: &Budget) -> Result<(), ClaimError> {
    let outcome = outcome(program, &run.ultimate, budget).map_err(ClaimError::Observer)?;
    match claim.wrong(&outcome) {
        None => Ok(()),
        Some((fact, claimed)) => Err(ClaimError::OtherOutcome { fact: fact.clone(), claimed }),
    }
}
