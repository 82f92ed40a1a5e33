//! Fast evaluators of local steps. For every input, they give the same result as
//! [`semantics::eval::naive`], including errors.
//!
//! [`seminaive`] uses join plans and indexes.
//! [`incremental`] evaluates only what has changed since the step before.
//! These modules know nothing about networks, buffers or schedules.

mod plan;
pub mod seminaive;
pub mod store;

use semantics::simulate::{Simulation, Simulator};

/// The simulator with the semi-naive evaluator, for single runs on large inputs.
pub const FAST: Simulator = |program, budget| {
    Simulation::with_evaluator(
        program,
        budget,
        Box::new(seminaive::SemiNaive::new(program, budget.clone())),
    )
};
