//! Completes a run that skips messages on ordered channels.

use dedalus::program::Program;
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use semantics::budget::{Bound, Budget};
use semantics::simulate::{Simulation, StepError};
use std::collections::VecDeque;

/// Adds the deliveries that the stem of a run lacks on ordered channels, and drops its loop.
///
/// A search leaves out messages that do not matter to it, such as *dead* ones, which can no longer
/// have an effect. A real run must still deliver them before any later one on the same channel.
///
/// # Errors
/// Fails at a limit of the budget.
pub fn deliver_blocking_messages(
    program: &Program,
    run: Schedule,
    budget: &Budget,
) -> Result<Schedule, Bound> {
    let mut simulation = Simulation::new(program, budget);
    let mut stem = Vec::new();
    let mut remaining = VecDeque::from(run.stem);
    while let Some(step) = remaining.pop_front() {
        budget.check()?;
        match simulation.deliver(&step) {
            Ok(_) => stem.push(step),
            Err(StepError::OutOfOrder { earlier, from, .. }) => {
                // Deliver the earlier message first, and then try this step again.
                let blocking = Delivered { fact: earlier, from: Some(from), copies: 1 };
                let delivery = ScheduledStep::new(step.node, [blocking]);
                remaining.push_front(step);
                remaining.push_front(delivery);
            }
            Err(_) => {
                // The replay will report why this step fails.
                stem.push(step);
                break;
            }
        }
    }
    Ok(Schedule::without_loop(stem))
}
