//! The log of a run, which can be replayed or converted to a [`Schedule`].
//!
//! A log is a flat list of events. Each step adds what it receives, then its faults, and finally an
//! [`Event::Step`]. If the run ends in a loop, the events before the loop are its *stem*.

use crate::steps::Machine;
use dedalus::program::{AffectedMessages, Fault, LocatedFact, NodeId};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use search::system::TransitionError;
use stepper::eval::store::FactId;
use stepper::system::local::{NOTHING_SENT, StepKey};
use stepper::system::network::AddressedFact;

/// Selects some of the facts that a step sends. Bit i stands for those whose index is i modulo 32.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SentMask(pub u32);

impl SentMask {
    pub(crate) const ALL: SentMask = SentMask(u32::MAX);

    fn contains(self, index: usize) -> bool {
        self.0 & (1 << (index % 32)) != 0
    }
}

/// An entry in the log of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    /// A message arrives, or a timer fires. The sender is recorded only on ordered channels.
    Receive { fact: FactId, from: Option<NodeId>, copies: u32 },
    /// The step takes an input that a `may` or `must` rule offers.
    Input { offer: FactId },
    /// Under `timely`, this many preceding steps form the waiting loop (semantics §2) that allows a
    /// timer to fire in this step.
    Waited { steps: u32 },
    /// The selected messages to one node are lost.
    Omission { to: NodeId, mask: SentMask },
    /// The selected messages to one node are sent twice.
    Duplication { to: NodeId, mask: SentMask },
    /// The node restarts after the step.
    Restart,
    /// The node crashes after the step, and the selected messages are lost.
    Crash { mask: SentMask },
    /// The step itself. [`Machine::sent`] resolves `sent` to the facts that it sends.
    Step { key: StepKey, sent: u32 },
}

impl Event {
    pub(crate) fn is_step(&self) -> bool {
        matches!(self, Event::Step { .. })
    }

    pub(crate) fn is_crash(&self) -> bool {
        matches!(self, Event::Crash { .. })
    }

    pub(crate) fn is_fault(&self) -> bool {
        matches!(
            self,
            Event::Omission { .. }
                | Event::Duplication { .. }
                | Event::Restart
                | Event::Crash { .. }
        )
    }

    /// Whether this fault affects the sent fact with this index and addressee.
    pub(crate) fn affects(&self, index: usize, addressee: NodeId) -> bool {
        match *self {
            Event::Omission { to, mask } | Event::Duplication { to, mask } => {
                to == addressee && mask.contains(index)
            }
            Event::Crash { mask } => mask.contains(index),
            _ => false,
        }
    }
}

/// The part of a log that belongs to one step.
#[derive(Clone, Copy)]
pub(crate) struct StepEvents<'l> {
    pub node: NodeId,
    /// The number by which [`Machine::sent`] finds the facts that the step sends.
    sent: u32,
    /// All events of the step, up to and including its [`Event::Step`].
    pub events: &'l [Event],
}

/// Splits a log into its steps. An unfinished step at the end is left out.
pub(crate) fn logged_steps(log: &[Event]) -> impl Iterator<Item = StepEvents<'_>> {
    log.split_inclusive(Event::is_step).filter_map(|events| match events.last() {
        Some(&Event::Step { key, sent }) => Some(StepEvents { node: key.node, sent, events }),
        _ => None,
    })
}

impl Machine<'_> {
    /// Returns to the initial state, and takes those steps of a log that are possible.
    pub(crate) fn replay(&mut self, log: &[Event]) -> Result<(), TransitionError> {
        self.reset();
        for step in logged_steps(log) {
            self.replay_step(step)?;
        }
        Ok(())
    }

    /// Replays a log until the `never` property with this index is violated, and returns the length
    /// of the new log. Returns `None` if the log ends or a step fails first.
    pub(crate) fn replay_to_violation(&mut self, log: &[Event], property: usize) -> Option<usize> {
        self.reset();
        for step in logged_steps(log) {
            self.replay_step(step).ok()?;
            if self.violated[property] {
                return Some(self.log.len());
            }
        }
        None
    }

    /// Takes a logged step with those of its messages and inputs that are available. The step is
    /// skipped if it originally received something, and none of that is available now.
    fn replay_step(&mut self, step: StepEvents<'_>) -> Result<(), TransitionError> {
        let node = step.node;
        if !self.may_step(node) {
            return Ok(());
        }

        let mut faults = Vec::new();
        let mut was_idle = true;
        for &event in step.events {
            match event {
                Event::Receive { fact, from, copies } => {
                    was_idle = false;
                    if let Some(index) =
                        self.find_deliverable(AddressedFact { to: node, fact }, from)
                    {
                        self.receive(index, copies);
                    }
                }
                Event::Input { offer } => {
                    was_idle = false;
                    if self.offers(node)?.contains(&offer) {
                        self.accept(offer);
                    }
                }
                _ if event.is_fault() => faults.push(event),
                _ => {}
            }
        }

        if was_idle || !self.inbox.is_empty() {
            let evaluated = self.evaluate(node)?;
            self.commit(evaluated, &faults)?;
        }
        Ok(())
    }

    /// Converts a log to a schedule, whose loop begins after `stem_len` events.
    pub(crate) fn schedule(&self, log: &[Event], stem_len: usize) -> Schedule {
        let stem_steps = logged_steps(&log[..stem_len]).count();
        let mut steps: Vec<ScheduledStep> = Vec::new();
        for step in logged_steps(log) {
            // `timely` only has to hold from some point on, so the stem needs no waiting loops.
            let mut waiting_loops = Vec::new();
            if steps.len() >= stem_steps
                && let Event::Waited { steps: count } = step.events[0]
            {
                waiting_loops.push(steps[steps.len() - count as usize..].to_vec());
            }
            steps.push(self.scheduled_step(step).with_waiting_loops(waiting_loops));
        }

        let cycle = steps.split_off(stem_steps);
        Schedule { stem: steps, cycle }
    }

    /// Returns the step whose evaluation has failed.
    pub(crate) fn unfinished_step(&self) -> ScheduledStep {
        let start = self.log.iter().rposition(Event::is_step).map_or(0, |last| last + 1);
        let events = &self.log[start..];
        self.scheduled_step(StepEvents { node: self.last_evaluated, sent: NOTHING_SENT, events })
    }

    pub(crate) fn scheduled_step(&self, step: StepEvents<'_>) -> ScheduledStep {
        let mut deliveries = Vec::new();
        let mut input = None;
        let mut faults = Vec::new();
        for event in step.events {
            match *event {
                Event::Receive { fact, from, copies } => {
                    let fact = self.fact(fact).clone();
                    deliveries.push(Delivered { fact, from, copies: copies.into() });
                }
                Event::Input { offer } => input = Some(self.fact(offer).clone()),
                Event::Omission { to, mask } => {
                    faults.push(Fault::Omission(to, self.affected(step, mask, Some(to))));
                }
                Event::Duplication { to, mask } => {
                    faults.push(Fault::Duplication(to, self.affected(step, mask, Some(to))));
                }
                Event::Restart => faults.push(Fault::Restart),
                Event::Crash { mask } => faults.push(Fault::Crash(self.affected(step, mask, None))),
                Event::Waited { .. } | Event::Step { .. } => {}
            }
        }

        faults.sort();
        ScheduledStep::new(step.node, deliveries).with_input(input).with_faults(faults)
    }

    /// Returns what a mask selects among the messages of a step to one addressee, or with `None`,
    /// among its messages to all other nodes.
    fn affected(
        &self,
        step: StepEvents<'_>,
        mask: SentMask,
        addressee: Option<NodeId>,
    ) -> AffectedMessages {
        let mut selected = Vec::new();
        let mut selects_all = true;
        for (index, message) in self.sent_to_others(step.node, step.sent) {
            if addressee.is_some_and(|addressee| addressee != message.to) {
                continue;
            }
            if mask.contains(index) {
                selected
                    .push(LocatedFact { node: message.to, fact: self.fact(message.fact).clone() });
            } else {
                selects_all = false;
            }
        }

        if selects_all {
            return AffectedMessages::All;
        }
        selected.sort();
        AffectedMessages::Only(selected)
    }
}
