//! Tests the `never` properties in the initial state, whose snapshot no step leads to.
//!
//! The searches test a snapshot after each step, so they need not know about counterexamples
//! without steps. If there is one, the other goals stay open, and the caller asks again if it still
//! wants them decided.

use crate::knowledge::{Evidence, Status, StopReason};
use crate::task::Task;
use dedalus::program::PropertyKind;
use dedalus::schedule::Schedule;
use semantics::simulate::Simulation;
use semantics::snapshot::contradicts;

/// Returns the evidence that makes a search of the task unnecessary, if there is any. This asks the
/// reference evaluator.
pub fn evidence(task: &Task<'_>) -> Option<Evidence> {
    let program = task.goals.map(|_| task.program)?;
    program.properties.iter().find(|property| program.is_global(property))?;
    let mut known = Evidence::open(program);
    known.statistics.states = 1;
    known.statistics.searches = 1;
    let facts = match Simulation::new(program, &task.budget).whole_snapshot(false) {
        Ok(facts) => facts?,
        Err(error) => {
            let failure =
                StopReason::RuntimeError { error: error.into(), schedule: Schedule::default() };
            known.cut = Some(error.bound().map_or(failure, StopReason::Bound));
            return Some(known);
        }
    };
    for (status, property) in known.properties.iter_mut().zip(&program.properties) {
        if property.kind == PropertyKind::Never
            && program.is_global(property)
            && contradicts(&facts, property)
        {
            *status = Status::Fails(Schedule::default());
        }
    }
    known.cut = Some(StopReason::Dismissed);
    known.has_violation().then_some(known)
}
