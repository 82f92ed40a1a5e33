//! Follows a schedule as closely as possible after it has been edited.
//!
//! Moving one step can delay the messages of later steps, change them, or prevent them. So the
//! steps are read as *priorities*: the run always takes the first remaining step that is possible.

use super::{NodeChoices, Runner, SimulationEnd, round_robin};
use dedalus::program::Program;
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use semantics::budget::Budget;
use semantics::replay::{LassoRun, check_lasso_in};
use semantics::simulate::Simulator;

/// How often a given loop is tried, since its first iterations may still change the state.
const MAX_ITERATIONS: usize = 3;

/// How a run goes on once none of its priorities is possible.
#[derive(Debug, Clone, Copy)]
pub enum Continuation<'a> {
    /// In rounds, in which each message has a step of its own.
    OneByOne,
    /// In rounds, in which each node receives all that it can at once.
    InBatches,
    /// With these steps, forever.
    Repeating(&'a [ScheduledStep]),
}

/// Simulates the fair run that always takes the first of the remaining `steps` that is possible.
/// Returns `None` if it finds no fair loop within the budget, or if a rule fails.
pub fn run_by_priority(
    simulator: &Simulator,
    program: &Program,
    steps: &[ScheduledStep],
    continuation: Continuation<'_>,
    budget: &Budget,
) -> Option<LassoRun> {
    let mut runner = Runner::new(simulator, program, budget);
    runner.take_by_priority(steps).ok()?;

    let plan_turn = match continuation {
        Continuation::OneByOne => NodeChoices::deliver_separately,
        Continuation::InBatches => NodeChoices::deliver_together,
        Continuation::Repeating(cycle) => return runner.close_with(cycle),
    };
    match round_robin::finish(runner, plan_turn).end {
        SimulationEnd::Closed(run) => Some(run),
        _ => None,
    }
}

impl Runner<'_> {
    fn take_by_priority(&mut self, steps: &[ScheduledStep]) -> Result<(), SimulationEnd> {
        let mut remaining = Vec::from_iter(steps);
        let mut next = 0;
        while next < remaining.len() {
            if let Some(step) = self.adapted(remaining[next], &remaining)
                && self.try_step(&step)?
            {
                remaining.remove(next);
                next = 0;
            } else {
                next += 1;
            }
        }
        Ok(())
    }

    /// Restricts a step to the copies that are in flight. If there are none, its message may now
    /// have other values, so it takes one of the same relation for which no `remaining` step waits.
    fn adapted(&self, step: &ScheduledStep, remaining: &[&ScheduledStep]) -> Option<ScheduledStep> {
        let Some(first) = step.deliver.first() else { return Some(step.clone()) };
        let in_flight = self.simulation.in_flight_to(step.node);
        let is_same = |a: &Delivered, b: &Delivered| a.fact == b.fact && a.from == b.from;

        let mut deliver = Vec::new();
        for wanted in &step.deliver {
            if let Some(message) = in_flight.iter().find(|message| is_same(message, wanted)) {
                let copies = wanted.copies.min(message.copies);
                deliver.push(Delivered { copies, ..wanted.clone() });
            }
        }

        if deliver.is_empty() {
            let is_awaited = |message: &Delivered| {
                let at_node = remaining.iter().filter(|other| other.node == step.node);
                at_node.flat_map(|other| &other.deliver).any(|wanted| is_same(message, wanted))
            };
            let substitute = in_flight.into_iter().find(|message| {
                message.fact.relation == first.fact.relation && !is_awaited(message)
            })?;
            deliver.push(Delivered { copies: 1, ..substitute });
        }
        Some(ScheduledStep { deliver, ..step.clone() })
    }

    fn close_with(mut self, cycle: &[ScheduledStep]) -> Option<LassoRun> {
        let mut replay = self.simulator.start(self.simulation.program(), &self.budget);
        for _ in 0..MAX_ITERATIONS {
            let lasso = Schedule { cycle: cycle.to_vec(), ..self.schedule(self.records.len()) };
            if let Ok(run) = check_lasso_in(&mut replay, &lasso) {
                return Some(run);
            }
            self.take_by_priority(cycle).ok()?;
        }
        None
    }
}
