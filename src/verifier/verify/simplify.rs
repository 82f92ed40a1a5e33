//! Turns a problem into smaller ones before it is searched, with a file for each way to do so.
//!
//! Here, a problem is a program: its goals are its properties and, if it has outputs, its outcome.
//! A simplification never searches. Each file says why its answer is the same, and which results
//! carry over.
//!
//! | Simplification | What it does |
//! |---|---|
//! | [`mod@slice`] | drops the rules outside the cone of influence of the `never` properties |
//! | [`needed_faults`] | drops message loss and crashes, which `never` cannot tell from delays |
//! | [`invariants`] | gives safety and liveness separate searches |
//! | [`history`] | drops the history that no liveness property reads |
//! | [`windows`] | finds when rules can read a stored fact, which only then is part of a state |
//! | [`keys`] | splits a program into one part for each independent key |
//! | [`relaxation`] | over-approximates the runs, for example by ignoring the order of channels |
//! | [`choice`] | reduces confluence up to `choice` and inputs to searches for ultimate models |

pub(crate) mod choice;
pub mod history;
pub(crate) mod invariants;
pub(crate) mod keys;
pub mod needed_faults;
pub(crate) mod relaxation;
pub mod slice;
pub mod windows;

use crate::task::{Algorithm, ProgramArena, Task};
use dedalus::program::feature::SupportsFeature;
use semantics::mechanism::Mechanism;

/// All simplifications, each with the features that it supports. A simplification is off for a
/// program with any other feature.
pub const SUPPORT: [(&str, SupportsFeature); 9] = [
    (windows::EXPIRY, windows::expiry_supports),
    (windows::POSTPONEMENT, windows::postponement_supports),
    (history::NAME, history::supports),
    (keys::NAME, keys::supports),
    (invariants::NAME, invariants::supports),
    (needed_faults::NAME, needed_faults::supports),
    (slice::NAME, slice::supports),
    (choice::NAME, choice::supports),
    ("relaxation", relaxation::supports),
];

/// Applies the simplifications from which all results carry over, and chooses the algorithm that
/// suits the simplified program.
pub(crate) fn simplified<'d>(mut task: Task<'d>, programs: &'d ProgramArena) -> Task<'d> {
    let enabled = task.options.reductions.enabled;
    if enabled.contains(Mechanism::NeededFaults)
        && let Some(smaller) = needed_faults::without_needless_faults(task.program)
    {
        task.program = programs.alloc(smaller);
        task.simplifications.push(needed_faults::NAME);
    }

    if enabled.contains(Mechanism::Slicing)
        && let Some(smaller) = slice::slice_for_invariants(task.program)
    {
        if smaller.rules.len() < task.program.rules.len() {
            task.simplifications.push(slice::NAME);
        }
        task.program = programs.alloc(smaller);
    }

    // The safety search has no partial-order reduction, and tries every batch of messages that a
    // node could receive in one step. Where the liveness search can avoid that, it is the better
    // choice even for `never`.
    if task.is_about_safety()
        && !explorer::liveness::reduces_batches(task.program, task.options.reductions)
    {
        task.algorithm = Algorithm::Safety;
    }
    task
}
