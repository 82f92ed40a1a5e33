//! The one choice of the scheduler in which the two runs of a divergence differ.

use crate::senders::received_by_step;
use dedalus::program::{Fact, Program};
use dedalus::schedule::{Schedule, ScheduledStep, common_prefix_length};
use schemars::JsonSchema;
use semantics::LassoRun;
use serde::Serialize;

/// What the scheduler decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DecisionKind {
    /// Which of two events comes first at a node. An event is a message, a timer, an input, or a
    /// step without any of them.
    Order,
    /// Whether some messages arrive in the same step.
    Batch,
    /// Whether a step has a fault.
    Fault,
    /// Which steps repeat forever, from a state that both runs reach in the same way.
    Loop,
}

/// The point at which two runs part, after which they take their steps in the same order as far as
/// they can.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Decision {
    /// What is decided.
    pub kind: DecisionKind,
    /// The number of steps before it, which are identical in both runs. Unless the loops start
    /// there, the next step belongs to the same node in both.
    pub step: usize,
}

impl Decision {
    /// Classifies the first difference between two schedules. Returns `None` if it is not a choice
    /// at one node. Only for runs from [`crate::narrow`] is it known to be what changes the
    /// outcome.
    pub fn between(program: &Program, first: &Schedule, second: &Schedule) -> Option<Decision> {
        if first.stem == second.stem {
            return Some(Decision { kind: DecisionKind::Loop, step: first.stem.len() });
        }

        let step = common_prefix_length(first, second);
        let (a, b) = (first.stem.get(step)?, second.stem.get(step)?);
        if a.node != b.node {
            return None;
        }

        let (in_a, in_b) = (messages(a), messages(b));
        let is_part = |part: &[&Fact], whole: &[&Fact]| {
            !part.is_empty() && part.len() < whole.len() && part.iter().all(|m| whole.contains(m))
        };
        let only_disconnects = |step: &ScheduledStep, other: &ScheduledStep| {
            step.disconnects(program) && step.clone().with_input(None) == *other
        };
        let kind = if only_disconnects(a, b) || only_disconnects(b, a) {
            DecisionKind::Fault
        } else if a.deliver == b.deliver && a.input == b.input {
            if a.faults.len().abs_diff(b.faults.len()) != 1 {
                return None;
            }
            DecisionKind::Fault
        } else if is_part(&in_a, &in_b) || is_part(&in_b, &in_a) {
            DecisionKind::Batch
        } else {
            DecisionKind::Order
        };
        Some(Decision { kind, step })
    }

    /// Returns whether it is about the order of two messages from the same sender, given the `runs`
    /// between which it decides.
    pub fn is_overtaking(self, program: &Program, runs: &[LassoRun; 2]) -> bool {
        let [first, second] = runs.each_ref().map(|run| {
            let received = received_by_step(&run.records).swap_remove(self.step);
            let message = received.iter().find(|copy| !program.is_timer(copy.message.relation))?;
            Some(run.records[message.sending_step].node)
        });
        self.kind == DecisionKind::Order && first.is_some() && first == second
    }
}

/// Lists each copy that a step receives.
fn messages(step: &ScheduledStep) -> Vec<&Fact> {
    let mut messages = Vec::new();
    for delivered in &step.deliver {
        messages.extend((0..delivered.copies).map(|_| &delivered.fact));
    }
    messages
}
