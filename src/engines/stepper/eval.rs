//! Fast evaluation of local steps. For every input, the result is that of the reference evaluator
//! [`semantics::eval::naive`], including errors. Only the limit on facts can come later, because
//! the reference evaluator also counts the intermediate values of all lattice cells.
//!
//! A *local step* applies the rules at one node to a set of input facts (semantics §2). It yields
//! the facts that hold in the step, those that the node keeps, and those that it sends. These
//! modules know nothing about networks, buffers or schedules:
//!
//! - [`store`] interns facts, and indexes those of the current step.
//! - [`plan`] compiles rules to join plans.
//! - [`seminaive`] executes the plans of recursive rules up to a fixpoint.
//! - [`dataflow`] evaluates whole steps, and runs only the joins whose results it does not know.
//! - [`observers`] uses it for the rules that read a snapshot of all nodes.
//! - [`sharing`] hands the results to a simulation.

pub mod dataflow;
pub(crate) mod observers;
mod plan;
pub mod seminaive;
mod sharing;
pub mod store;

use semantics::simulate::Simulator;
use sharing::SharingEvaluator;

/// Returns a simulator with the fast evaluator, for single runs on large inputs. It remembers
/// the results of steps, so it must be used for only one program.
pub fn fast_simulator() -> Simulator {
    Simulator::with_evaluator(|program, budget| Box::new(SharingEvaluator::new(program, budget)))
}
