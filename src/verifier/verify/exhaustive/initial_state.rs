//! Tests the `never` properties across nodes in the initial state.
//!
//! The searches test a snapshot only after a step, so they would miss a counterexample without
//! steps. If there is one, the other goals stay open, and the agenda starts another task if it
//! still wants them decided.

use crate::knowledge::{Evidence, KnownStatus, StopReason};
use crate::task::Task;
use dedalus::program::PropertyKind;
use dedalus::schedule::Schedule;
use semantics::simulate::Simulation;
use semantics::snapshot::{VisibleNodes, contradicts};

/// Evaluates the initial snapshot with the reference evaluator. Returns evidence if that makes a
/// search unnecessary, because it violates a property, or hits a limit or a runtime error.
pub(crate) fn check(task: &Task<'_>) -> Option<Evidence> {
    let program = task.program;
    let reads_snapshots = program.has_global_properties();
    if !task.is_for_verdict() || !reads_snapshots {
        return None;
    }

    let mut evidence = Evidence::open(program);
    evidence.statistics.states = 1;
    evidence.statistics.searches = 1;

    let snapshot = match Simulation::new(program, &task.budget).whole_snapshot(VisibleNodes::All) {
        Ok(Some(snapshot)) => snapshot,
        // There is no snapshot if the first idle step of a node fails, which the search will find.
        Ok(None) => return None,
        Err(error) => {
            let reason = match error.bound() {
                Some(bound) => StopReason::Bound(bound),
                None => {
                    StopReason::RuntimeError { error: error.into(), schedule: Schedule::default() }
                }
            };
            evidence.record_stop(reason);
            return Some(evidence);
        }
    };

    for (status, property) in evidence.properties.iter_mut().zip(&program.properties) {
        let is_global_never = property.kind == PropertyKind::Never && program.is_global(property);
        if is_global_never && contradicts(&snapshot, property) {
            *status = KnownStatus::Fails(Schedule::default());
        }
    }
    if !evidence.has_violation() {
        return None;
    }
    evidence.record_stop(StopReason::Dismissed);
    Some(evidence)
}
