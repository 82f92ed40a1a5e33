//! Follows a schedule as closely as possible after it has been edited.
//!
//! Moving one step can delay the messages of later steps, change them, or prevent them. So the
//! steps are read as *priorities*: the run always takes the first remaining step that is possible.

use crate::{RoundDelivery, RunPlan, SimulationEnd, execute};
use dedalus::program::Program;
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use semantics::budget::Budget;
use semantics::replay::{LassoRun, check_lasso_in};
use semantics::simulate::{Simulation, Simulator, StepError};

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
    let simulation = simulator.start(program, budget);
    let mut prefix = Prefix { simulation, steps: Vec::new(), max_steps: budget.max_transitions };
    prefix.take_by_priority(steps)?;

    let rounds = match continuation {
        Continuation::OneByOne => RoundDelivery::OneByOne,
        Continuation::InBatches => RoundDelivery::Batched,
        Continuation::Repeating(cycle) => {
            return prefix.close_with(cycle, &mut simulator.start(program, budget));
        }
    };
    let plan = RunPlan { given: &prefix.steps, random: None, rounds };
    match execute(&mut prefix.simulation, &plan, budget, &mut |_, _, _| true).end {
        SimulationEnd::Closed(run) => Some(run),
        _ => None,
    }
}

/// The steps that were possible so far. Its methods return `None` at a limit or a runtime error.
struct Prefix<'p> {
    simulation: Simulation<'p>,
    steps: Vec<ScheduledStep>,
    max_steps: usize,
}

impl Prefix<'_> {
    fn take_by_priority(&mut self, steps: &[ScheduledStep]) -> Option<()> {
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
        Some(())
    }

    /// Takes a step if it is possible, and returns whether it was.
    fn try_step(&mut self, step: &ScheduledStep) -> Option<bool> {
        if self.steps.len() >= self.max_steps {
            return None;
        }
        match self.simulation.deliver(step) {
            // `timely` only restricts the steps that repeat, so the stem needs no waiting loops.
            Ok(record) => self.steps.push(record.scheduled().with_waiting_loops(Vec::new())),
            Err(StepError::Eval(_) | StepError::Observe(_)) => return None,
            Err(_) => return Some(false),
        }
        Some(true)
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

    fn close_with(
        mut self,
        cycle: &[ScheduledStep],
        replay: &mut Simulation<'_>,
    ) -> Option<LassoRun> {
        for _ in 0..MAX_ITERATIONS {
            let lasso = Schedule { stem: self.steps.clone(), cycle: cycle.to_vec() };
            if let Ok(run) = check_lasso_in(replay, &lasso) {
                return Some(run);
            }
            self.take_by_priority(cycle)?;
        }
        None
    }
}
