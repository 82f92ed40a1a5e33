//! Turns a problem into smaller ones before it is searched, with a file for each way to do so.
//!
//! Here, a problem is a program: its goals are its properties and, if it has outputs, its outcome.
//! A simplification never searches. Each file says why its answer is the same, and which results
//! carry over.

pub(crate) mod choice;
pub(crate) mod invariants;
mod needed_faults;
pub(crate) mod relaxation;
pub mod relevant;

use crate::task::{Algorithm, Programs, Task};
use dedalus::program::feature::Supports;

/// All simplifications, each with the features that it supports. It is off for a program with any
/// other.
pub const SUPPORT: [(&str, Supports); 5] = [
    (invariants::NAME, invariants::supports),
    (needed_faults::NAME, needed_faults::supports),
    (relevant::NAME, relevant::supports),
    (choice::NAME, choice::supports),
    ("relaxation", relaxation::supports),
];

/// Applies the simplifications from which all results carry over, and chooses the algorithm that
/// suits the rest.
pub(crate) fn simplified<'d>(mut task: Task<'d>, programs: &'d Programs) -> Task<'d> {
    if let Some(smaller) = needed_faults::without_needless_faults(task.program) {
        task.program = programs.alloc(smaller);
        task.simplifications.push(needed_faults::NAME);
    }
    if let Some(smaller) = relevant::relevant(task.program) {
        task.simplifications
            .extend((smaller.rules.len() < task.program.rules.len()).then_some(relevant::NAME));
        task.program = programs.alloc(smaller);
    }
    // The safety search has no partial-order reduction, and tries all batches.
    if task.is_about_safety()
        && !explorer::liveness::reduces_batches(task.program, task.options.reductions)
    {
        task.algorithm = Algorithm::Safety;
    }
    task
}
