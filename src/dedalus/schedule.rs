//! Schedules: the choices that determine a run. Each step says which node acts and which messages
//! it receives.
//!
//! A schedule has a short text form (interface, *A schedule in text*):
//! `n1 ; s{m(#s, a), m(#s, a)} ; s loop: n1 ; s`. With ordered channels, a message may name its
//! sender: `s{m(#s, a) from n1}`. Faults follow the step: `n1 omission s`, `n1 duplication s`,
//! `n1 restart` and `n1 crash`. A fault that affects only some messages lists them:
//! `n1 omission s{m(#s, a)}`. An input replaces the messages: `n1 may put(#n1, x)`. A waiting loop
//! follows the timer that it justifies: `s{t(#s)} waiting (n1 ; s)`. A schedule does not contain
//! what is derived or sent, because this follows from the program.

pub mod parse;

use crate::program::{Fact, Fault, LocatedFact, NodeId, Program};
use std::collections::BTreeMap;

/// A step of a run: a node receives messages and takes a local step.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ScheduledStep {
    /// The node that takes the step.
    pub node: NodeId,
    /// The messages it receives, sorted and without duplicates. With ordered channels, a fact may
    /// have one entry for each sender.
    pub deliver: Vec<Delivered>,
    /// The offer of a `may` or `must` rule that it takes
    /// ([`crate::program::environment::InputRule`]). Such a step receives no message.
    pub input: Option<Fact>,
    /// The faults of the step, sorted and without duplicates.
    pub faults: Vec<Fault>,
    /// Loops from the state before the step, in which the system could wait forever for the timers
    /// that fire. They are not part of the run, but `timely` needs them if the step repeats forever
    /// and the system is not quiet.
    pub waiting_loops: Vec<Vec<ScheduledStep>>,
}

/// One or more copies of a message.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Delivered {
    /// The fact that is delivered.
    pub fact: Fact,
    /// The sender, which matters only with ordered channels. If it is missing there, only one
    /// sender is possible.
    pub from: Option<NodeId>,
    /// The number of copies, at least 1.
    pub copies: u64,
}

impl ScheduledStep {
    /// Creates a step from deliveries in any order. Equal messages are combined.
    pub fn of(node: NodeId, copies: impl IntoIterator<Item = Delivered>) -> Self {
        let mut sums: BTreeMap<(Fact, Option<NodeId>), u64> = BTreeMap::new();
        for Delivered { fact, from, copies } in copies {
            let sum = sums.entry((fact, from)).or_insert(0);
            *sum = sum.saturating_add(copies);
        }
        let deliver = sums.into_iter().filter(|&(_, copies)| copies > 0);
        let deliver =
            deliver.map(|((fact, from), copies)| Delivered { fact, from, copies }).collect();
        ScheduledStep { node, deliver, input: None, faults: Vec::new(), waiting_loops: Vec::new() }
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
    /// Iterates over the steps before the loop and then over the steps of the loop.
    pub fn steps(&self) -> impl Iterator<Item = &ScheduledStep> {
        self.stem.iter().chain(&self.cycle)
    }

    /// Returns the inputs that each node gets from `may` rules: node by node, and for each node in
    /// the order of its steps.
    pub fn inputs(&self, program: &Program) -> Vec<LocatedFact> {
        let input = |step: &ScheduledStep| {
            let offer =
                step.input.as_ref().filter(|offer| !program.is_obligation(offer.relation))?;
            Some(LocatedFact { node: step.node, fact: program.input_of(offer) })
        };
        let mut inputs: Vec<LocatedFact> = self.steps().filter_map(input).collect();
        inputs.sort_by_key(|input| input.node);
        inputs
    }

    /// Returns the schedule in its text form.
    pub fn show(&self, program: &Program) -> String {
        let part = |steps| show_steps(program, steps);
        match (self.stem.is_empty(), self.cycle.is_empty()) {
            (_, true) => part(&self.stem),
            (true, false) => format!("loop: {}", part(&self.cycle)),
            (false, false) => format!("{} loop: {}", part(&self.stem), part(&self.cycle)),
        }
    }
}

/// Formats a sequence of steps as in a schedule.
pub fn show_steps(program: &Program, steps: &[ScheduledStep]) -> String {
    steps.iter().map(|step| show_step(program, step)).collect::<Vec<_>>().join(" ; ")
}

fn show_step(program: &Program, step: &ScheduledStep) -> String {
    let mut text = program.show_node(step.node);
    if !step.deliver.is_empty() {
        let copies: Vec<String> = step
            .deliver
            .iter()
            .flat_map(|delivered| {
                (0..delivered.copies).map(|_| show_copy(program, step.node, delivered))
            })
            .collect();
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
pub fn show_copy(program: &Program, node: NodeId, delivered: &Delivered) -> String {
    let fact = program.show_fact(node, &delivered.fact);
    match delivered.from {
        Some(from) => format!("{fact} from {}", program.show_node(from)),
        None => fact,
    }
}

/// Returns the number of leading steps in which two schedules agree.
pub fn critical(a: &Schedule, b: &Schedule) -> usize {
    a.steps().zip(b.steps()).take_while(|(x, y)| x == y).count()
}
