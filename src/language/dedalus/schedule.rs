//! Schedules: the nondeterministic choices that determine a run. Each step says which node acts and
//! which messages it receives. What the node derives and sends follows from the program.
//!
//! A schedule has a short text form (`docs/interface.md`, *A schedule in text*):
//!
//! | Text | Meaning |
//! |---|---|
//! | `n1 ; s loop: n1 ; s` | `n1` and `s` take a step each. What follows `loop:` repeats forever. |
//! | `s{m(#s, a), m(#s, a)}` | `s` receives two copies of a message. |
//! | `s{m(#s, a) from n1}` | The message comes from `n1`, which matters on ordered channels. |
//! | `n1 may put(#n1, x)` | `n1` takes an input instead of messages. |
//! | `n1 restart`, `n1 crash` | `n1` takes a step, and then fails. |
//! | `n1 omission s`, `n1 duplication s` | What the step sends to `s` is lost or duplicated. |
//! | `n1 omission s{m(#s, a)}` | Only the listed messages are lost. |
//! | `s{t(#s)} waiting (n1 ; s)` | The timer `t` fires, without which `n1 ; s` could repeat. |

pub mod parse;

use crate::program::{Fact, Fault, LocatedFact, NodeId, Program};
use itertools::Itertools;
use std::collections::BTreeMap;

/// A step of a run: a node receives messages and takes a local step.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ScheduledStep {
    /// The node that takes the step.
    pub node: NodeId,
    /// The messages it receives, sorted and without duplicates. With ordered channels, a fact may
    /// have one entry for each sender.
    pub deliver: Vec<Delivered>,
    /// The input that the node takes instead of messages. It is an *offer*: a fact of the helper
    /// relation of a [`may` or `must` rule](crate::program::environment::InputRule).
    pub input: Option<Fact>,
    /// The faults of the step, sorted and without duplicates.
    pub faults: Vec<Fault>,
    /// Loops from the state before the step, which the system could repeat forever if the timers of
    /// this step did not fire. They are not part of the run, but show that the timers are not
    /// early.
    ///
    /// Under `timely` (timeouts are eventually long enough), a step needs such loops if it repeats
    /// forever and fires a timer while the system is not quiescent (semantics §2).
    pub waiting_loops: Vec<Vec<ScheduledStep>>,
}

/// One or more copies of a message.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Delivered {
    /// The fact that is delivered.
    pub fact: Fact,
    /// The sender, which matters only with ordered channels. On such a channel, it may be `None` if
    /// only one sender is possible.
    pub from: Option<NodeId>,
    /// The number of copies, at least 1.
    pub copies: u64,
}

impl ScheduledStep {
    /// Creates a step from deliveries in any order. Equal messages are combined.
    pub fn new(node: NodeId, deliveries: impl IntoIterator<Item = Delivered>) -> Self {
        let mut totals: BTreeMap<(Fact, Option<NodeId>), u64> = BTreeMap::new();
        for Delivered { fact, from, copies } in deliveries {
            let total = totals.entry((fact, from)).or_insert(0);
            *total = total.saturating_add(copies);
        }
        let deliver = totals
            .into_iter()
            .map(|((fact, from), copies)| Delivered { fact, from, copies })
            .filter(|delivered| delivered.copies > 0)
            .collect();
        ScheduledStep { node, deliver, input: None, faults: Vec::new(), waiting_loops: Vec::new() }
    }

    /// Returns whether the node restarts at the end of the step.
    pub fn restarts(&self) -> bool {
        self.faults.contains(&Fault::Restart)
    }

    /// Returns whether the step breaks a connection.
    pub fn disconnects(&self, program: &Program) -> bool {
        self.input.as_ref().is_some_and(|offer| program.is_disconnect(offer.relation))
    }

    /// Returns whether the step has a fault, which may be a disconnect.
    pub fn has_faults(&self, program: &Program) -> bool {
        !self.faults.is_empty() || self.disconnects(program)
    }

    /// Returns the step with this input instead of its own.
    pub fn with_input(self, input: Option<Fact>) -> Self {
        ScheduledStep { input, ..self }
    }

    /// Returns the step with these waiting loops instead of its own.
    pub fn with_waiting_loops(self, waiting_loops: Vec<Vec<ScheduledStep>>) -> Self {
        ScheduledStep { waiting_loops, ..self }
    }

    /// Returns the step with these faults instead of its own.
    pub fn with_faults(self, faults: Vec<Fault>) -> Self {
        ScheduledStep { faults, ..self }
    }

    /// Returns whether the step receives several messages, or several copies of one.
    pub fn is_batch(&self) -> bool {
        self.deliver.len() > 1 || self.deliver.iter().any(|delivered| delivered.copies > 1)
    }
}

/// A finite run, or an infinite run that repeats a loop forever (a lasso).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Schedule {
    /// The steps before the loop.
    pub stem: Vec<ScheduledStep>,
    /// The steps that repeat forever. Empty for a finite run.
    pub cycle: Vec<ScheduledStep>,
}

impl Schedule {
    /// Creates the schedule of a finite run.
    pub fn without_loop(stem: Vec<ScheduledStep>) -> Self {
        Schedule { stem, cycle: Vec::new() }
    }

    /// Iterates over the steps before the loop and then over the steps of the loop.
    pub fn steps(&self) -> impl Iterator<Item = &ScheduledStep> {
        self.stem.iter().chain(&self.cycle)
    }

    /// Returns the inputs that each node gets from `may` rules: node by node, and for each node in
    /// the order of its steps.
    pub fn inputs(&self, program: &Program) -> Vec<LocatedFact> {
        let mut inputs = Vec::new();
        for step in self.steps() {
            // A `must` rule belongs to the protocol, and a disconnect is a fault.
            if let Some(offer) = &step.input
                && program.is_offered_by_may(offer.relation)
            {
                inputs.push(LocatedFact { node: step.node, fact: program.input_of(offer) });
            }
        }
        inputs.sort_by_key(|input| input.node);
        inputs
    }

    /// Returns the schedule in its text form.
    pub fn show(&self, program: &Program) -> String {
        let stem = show_steps(program, &self.stem);
        if self.cycle.is_empty() {
            return stem;
        }
        let cycle = show_steps(program, &self.cycle);
        if self.stem.is_empty() {
            format!("loop: {cycle}")
        } else {
            format!("{stem} loop: {cycle}")
        }
    }
}

/// Formats a sequence of steps as in a schedule.
pub fn show_steps(program: &Program, steps: &[ScheduledStep]) -> String {
    steps.iter().map(|step| show_step(program, step)).join(" ; ")
}

fn show_step(program: &Program, step: &ScheduledStep) -> String {
    let mut text = program.show_node(step.node);
    if !step.deliver.is_empty() {
        let mut copies = Vec::new();
        for delivered in &step.deliver {
            for _ in 0..delivered.copies {
                copies.push(show_message(program, step.node, delivered));
            }
        }
        text.push_str(&format!("{{{}}}", copies.join(", ")));
    }
    if let Some(offer) = &step.input {
        let word = if program.is_obligation(offer.relation) { "must" } else { "may" };
        text.push_str(&format!(" {word} {}", show_input(program, step.node, offer)));
    }
    for steps in &step.waiting_loops {
        text.push_str(&format!(" waiting ({})", show_steps(program, steps)));
    }
    for fault in &step.faults {
        text.push(' ');
        text.push_str(&fault.show(program));
    }
    text
}

/// Formats the input of a step of `node`. If it comes from the second or a later `may` rule of its
/// relation, `by` and the number of the rule follow.
pub fn show_input(program: &Program, node: NodeId, offer: &Fact) -> String {
    let input = program.input_of(offer);
    let mut rules =
        program.environment.inputs.iter().filter(|rule| rule.relation == input.relation);
    match rules.position(|rule| rule.offer == offer.relation) {
        None | Some(0) => program.show_fact(node, &input),
        Some(earlier) => format!("{} by {}", program.show_fact(node, &input), earlier + 1),
    }
}

/// Formats one copy of a message to `node`, with its sender if `delivered` has one.
pub fn show_message(program: &Program, node: NodeId, delivered: &Delivered) -> String {
    let fact = program.show_fact(node, &delivered.fact);
    match delivered.from {
        Some(from) => format!("{fact} from {}", program.show_node(from)),
        None => fact,
    }
}

/// Returns the number of leading steps in which two schedules agree.
pub fn common_prefix_length(a: &Schedule, b: &Schedule) -> usize {
    a.steps().zip(b.steps()).take_while(|(x, y)| x == y).count()
}
