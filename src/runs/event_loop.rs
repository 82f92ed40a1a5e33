//! Runs in which each node *runs to completion*, as the event loop of a real system does.
//!
//! A model may store a vote in one step, and announce the result in a later idle step. Real code
//! does both in one *handler*. So here, each step is followed by idle steps of the same node, for
//! as long as these have an effect. The result is an ordinary run of the program.

use super::{NodeChoices, Runner, SimulatedRun, SimulationEnd, StepFailure, random, round_robin};
use dedalus::program::{AffectedMessages, Fact, Fault, LocatedFact, NodeId, Program};
use dedalus::schedule::ScheduledStep;
use itertools::Itertools as _;
use semantics::budget::Budget;
use semantics::simulate::{Simulation, Simulator, StepRecord};
use std::collections::BTreeMap;

/// A node that is still busy after this many steps is taken to be busy forever.
pub const MAX_STEPS_PER_HANDLER: usize = 100;

/// For some messages, their place among those that one step sends on an ordered channel. The model
/// leaves this open, but real code sends one after the other.
pub type SendOrder = BTreeMap<Fact, usize>;

/// A run of handlers that is being built. All nodes of the program must be `serial`, and it must
/// have no limit on `drift`.
pub struct EventLoop<'p> {
    runner: Runner<'p>,
    /// Why the run cannot go on.
    end: Option<SimulationEnd>,
}

impl<'p> EventLoop<'p> {
    /// Creates a run without steps. It ends after [`Budget::max_transitions`] of them.
    pub fn new(
        simulator: &Simulator,
        program: &'p Program,
        send_order: &SendOrder,
        budget: &Budget,
    ) -> Self {
        let runner = Runner {
            runs_to_completion: true,
            send_order: send_order.clone(),
            ..Runner::new(simulator, program, budget)
        };
        EventLoop { runner, end: None }
    }

    /// Runs a handler that begins with this step, and returns its steps, or none if that is
    /// impossible.
    ///
    /// A restart comes after the handler, and its recovery is included. Any other fault hits the
    /// first step that sends a message which it affects. Without one, a crash comes last, and an
    /// omission or a duplication is dropped.
    pub fn handle(&mut self, step: &ScheduledStep) -> &[StepRecord] {
        let length = self.runner.records.len();
        if self.end.is_none() {
            self.end = self.runner.try_step(step).err();
        }
        &self.runner.records[length..]
    }

    /// Returns the current state, for questions about it.
    pub fn simulation(&mut self) -> &mut Simulation<'p> {
        &mut self.runner.simulation
    }

    /// Returns the number of steps so far.
    pub fn step_count(&self) -> usize {
        self.runner.records.len()
    }

    /// Starts each node, and goes on at random and then in rounds.
    pub fn walk(self, seed: u64) -> SimulatedRun {
        random::walk(self.runner, seed)
    }

    /// Goes on in rounds, until the run has a fair loop.
    pub fn finish(self) -> SimulatedRun {
        match self.end {
            Some(end) => self.runner.into_run(end),
            None => round_robin::finish(self.runner, NodeChoices::deliver_together),
        }
    }

    /// Ends the run without a loop.
    pub fn leave(self) -> SimulatedRun {
        self.runner.into_run(self.end.unwrap_or(SimulationEnd::Left))
    }
}

impl Runner<'_> {
    /// See [`EventLoop::handle`].
    pub(super) fn take_to_completion(&mut self, step: &ScheduledStep) -> Result<(), StepFailure> {
        if step.faults.is_empty() {
            self.take_one_step(step)?;
            return self.complete(step.node);
        }

        // The other faults can also hit the recovery, so a restart is placed first.
        let (mut earlier, mut placed): (Vec<_>, Vec<_>) =
            step.faults.iter().cloned().partition(|fault| *fault == Fault::Restart);
        if placed.is_empty() {
            placed = std::mem::take(&mut earlier);
        }
        let handler =
            self.preview(|runner| runner.take_to_completion(&step.clone().with_faults(earlier)))?;
        for step in with_faults(&handler, &placed) {
            self.take_one_step(&step)?;
        }
        self.complete(step.node)
    }

    fn complete(&mut self, node: NodeId) -> Result<(), StepFailure> {
        for _ in 0..MAX_STEPS_PER_HANDLER {
            if !self.simulation.is_busy(node) {
                return Ok(());
            }
            self.take_one_step(&ScheduledStep::new(node, []))?;
        }
        Err(StepFailure::End(SimulationEnd::Restless(node)))
    }
}

/// Distributes faults over the steps of a handler.
fn with_faults(handler: &[StepRecord], faults: &[Fault]) -> Vec<ScheduledStep> {
    let node = handler[0].node;
    let last = handler.len() - 1;
    let mut steps = Vec::from_iter(handler.iter().map(StepRecord::scheduled));
    // In their order, a crash comes last.
    for fault in faults.iter().sorted() {
        let affects = |message: &LocatedFact| {
            message.node != node && (fault.loses(message) || fault.duplicates(message))
        };
        let index = match (handler.iter().position(|record| record.sent.iter().any(affects)), fault)
        {
            (None, Fault::Omission(..) | Fault::Duplication(..)) => continue,
            (sending, _) => sending.unwrap_or(last),
        };

        if !fault.is_crash() {
            steps[index].faults.push(fault.clone());
            steps[index].faults.sort();
        } else if steps[index..].iter().all(|step| step.faults.is_empty()) {
            steps.truncate(index + 1);
            steps[index].faults.push(fault.clone());
        } else {
            // A crash shares its step with no other fault.
            let crash = vec![Fault::Crash(AffectedMessages::All)];
            steps.push(ScheduledStep::new(node, []).with_faults(crash));
        }
    }
    steps
}
