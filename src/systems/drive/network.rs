//! The real messages in flight and the pending timers, in the orders of semantics §2. Unlike there,
//! an ordered channel also keeps the order in which one step sends.

use crate::host::SentMessage;
use crate::run::RealStep;
use crate::values::RealFact;
use dedalus::program::{DeliveryOrder, NodeId, Program, RelationId};
use std::collections::VecDeque;
use witness::file::driven::DrivenTrigger;

/// A vector clock: the steps of each node with an index below its entry are in the causal past.
type Clock = Vec<usize>;

/// A copy of a message in flight.
pub(crate) struct Envelope {
    pub from: NodeId,
    pub to: NodeId,
    /// The index of the step that has sent it.
    pub sent_in: usize,
    /// See [`SentMessage::position`].
    pub position: usize,
    /// See [`SentMessage::relation`].
    pub relation: Option<RelationId>,
    connection: Option<u32>,
    /// The clock of that step, if the message is causal.
    past: Option<Clock>,
}

impl Envelope {
    pub(crate) fn trigger(&self) -> DrivenTrigger {
        DrivenTrigger::Message { sent_in: self.sent_in, position: self.position }
    }

    /// Whether it must arrive before a copy that was sent later.
    fn holds_back(&self, later: &Envelope) -> bool {
        let shares_channel = self.connection.is_some()
            && (self.from, self.connection) == (later.from, later.connection);
        let is_in_past = self.past.is_some()
            && later.past.as_ref().is_some_and(|past| self.sent_in < past[self.from]);
        self.to == later.to && (shares_channel || is_in_past)
    }
}

pub(crate) struct PendingTimer {
    pub node: NodeId,
    pub fact: RealFact,
    /// The index of the step that has started it.
    pub started_in: usize,
}

pub(crate) struct Network<'p> {
    program: &'p Program,
    /// In the order in which they were sent, so that the first can always arrive.
    pub messages: VecDeque<Envelope>,
    /// In the order in which they were started.
    pub timers: Vec<PendingTimer>,
    clocks: Vec<Clock>,
}

impl<'p> Network<'p> {
    pub(crate) fn new(program: &'p Program) -> Self {
        let count = program.nodes.len();
        Network {
            program,
            messages: VecDeque::new(),
            timers: Vec::new(),
            clocks: vec![vec![0; count]; count],
        }
    }

    /// Iterates over the copies that can arrive next.
    pub(crate) fn deliverable(&self) -> impl Iterator<Item = &Envelope> {
        let is_free = |&(index, copy): &(usize, &Envelope)| {
            copy.connection.is_none()
                || !self.messages.range(..index).rev().any(|earlier| earlier.holds_back(copy))
        };
        self.messages.iter().enumerate().filter(is_free).map(|(_, copy)| copy)
    }

    /// Iterates over the timers that wait for no shorter one.
    pub(crate) fn due_timers(&self) -> impl Iterator<Item = &PendingTimer> {
        self.timers.iter().filter(|timer| {
            let mut older =
                self.timers.iter().take_while(|other| other.started_in <= timer.started_in);
            !older.any(|other| self.program.is_shorter(other.fact.relation, timer.fact.relation))
        })
    }

    /// Applies the step with this index. `crashed` includes its own crash.
    pub(crate) fn add_step(&mut self, index: usize, step: &RealStep, crashed: &[bool]) {
        self.receive(step);
        self.clocks[step.node][step.node] = index + 1;

        let program = self.program;
        for copy in 1..=2 {
            for message in step.report.sent.iter().filter(|it| !crashed[it.to]) {
                if step.copies(program, message) >= copy {
                    self.send(index, step.node, message);
                }
            }
        }
        self.update_timers(index, step);

        if step.faults.crash {
            self.messages.retain(|copy| copy.to != step.node);
            self.timers.retain(|timer| timer.node != step.node);
        }
    }

    fn receive(&mut self, step: &RealStep) {
        let oldest = self
            .messages
            .iter()
            .position(|copy| copy.to == step.node && copy.trigger() == step.trigger);
        if let Some(Envelope { past: Some(past), .. }) =
            oldest.and_then(|index| self.messages.remove(index))
        {
            for (own, other) in self.clocks[step.node].iter_mut().zip(past) {
                *own = other.max(*own);
            }
        }
    }

    fn send(&mut self, sent_in: usize, from: NodeId, message: &SentMessage) {
        let program = self.program;
        let &SentMessage { to, position, relation, .. } = message;
        // A message can only lack a relation if all messages are ordered alike.
        let (connection, is_causal) = match relation {
            Some(relation) => (program.connection(relation), program.is_causal(relation)),
            None => (
                (program.order != DeliveryOrder::Any).then_some(0),
                program.order == DeliveryOrder::Causal,
            ),
        };
        let past = is_causal.then(|| self.clocks[from].clone());
        self.messages.push_back(Envelope {
            from,
            to,
            sent_in,
            position,
            relation,
            connection,
            past,
        });
    }

    /// A timer that fires, or that a restart loses, starts anew if the reply lists it.
    fn update_timers(&mut self, index: usize, step: &RealStep) {
        let program = self.program;
        let has_ended = |timer: &RealFact| match &step.trigger {
            DrivenTrigger::Timer(_) => step.inputs.contains(timer),
            DrivenTrigger::Restart => !program.is_durable(timer.relation),
            _ => false,
        };
        let mut new = step.report.timers.clone();
        self.timers.retain(|timer| {
            timer.node != step.node || (!has_ended(&timer.fact) && new.remove(&timer.fact))
        });
        self.timers.extend(new.into_iter().map(|fact| PendingTimer {
            node: step.node,
            fact,
            started_in: index,
        }));
    }
}
