//! Puts the real messages and timers on the [`network`] that the runs of the model use. Unlike
//! there, an ordered channel also keeps the order in which one step sends.

use crate::connections::{Connection, Connections};
use crate::host::SentMessage;
use crate::run::RealStep;
use crate::values::RealFact;
use dedalus::program::{NodeId, Program};
use network::{Envelope, Network, Outgoing};
use witness::file::driven::DrivenTrigger;

/// Names a real message, whose body stays in the step that has sent it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct MessageName {
    /// The index of that step.
    pub sent_in: usize,
    /// See [`SentMessage::position`].
    pub position: usize,
    /// The number of the connection on which it travels, if any.
    connection: Option<u32>,
}

impl MessageName {
    pub(crate) fn trigger(self) -> DrivenTrigger {
        DrivenTrigger::Message { sent_in: self.sent_in, position: self.position }
    }
}

pub(crate) struct RealNetwork<'p> {
    program: &'p Program,
    pub messages: Network<'p, MessageName>,
    pub timers: Network<'p, RealFact>,
    pub connections: Connections<'p>,
}

impl<'p> RealNetwork<'p> {
    pub(crate) fn new(program: &'p Program) -> Self {
        RealNetwork {
            program,
            messages: Network::new(program),
            timers: Network::new(program),
            connections: Connections::new(program),
        }
    }

    /// Iterates over the messages that can arrive now, oldest first.
    pub(crate) fn deliverable(&self) -> impl Iterator<Item = &Envelope<MessageName>> {
        self.messages.deliverable().filter(|envelope| {
            !connection_of(envelope).is_some_and(|it| self.connections.is_early(envelope.to, it))
        })
    }

    fn position(&self, node: NodeId, trigger: &DrivenTrigger) -> Option<usize> {
        let mut envelopes = self.messages.envelopes().iter();
        envelopes.position(|it| it.to == node && it.message.trigger() == *trigger)
    }

    /// Returns the connection that a step reads, if a message arrives on one.
    pub(crate) fn connection_read(
        &self,
        node: NodeId,
        trigger: &DrivenTrigger,
    ) -> Option<Connection> {
        self.program.connections()?;
        connection_of(&self.messages.envelopes()[self.position(node, trigger)?])
    }

    /// Applies the step with this index, after [`Connections::begin_step`]. Returns the messages
    /// that are lost with their connection, with their addressees.
    pub(crate) fn add_step(&mut self, index: usize, step: &RealStep) -> Vec<(NodeId, MessageName)> {
        let reads = self.connection_read(step.node, &step.trigger);
        if let Some(received) = self.position(step.node, &step.trigger) {
            self.messages.receive(received, 1, index as u32);
        }

        let describe = |(sent, position): (&SentMessage, u32)| {
            let connection = self.connections.write(step.node, sent.to, reads);
            let name = MessageName { sent_in: index, position: sent.position, connection };
            let copies = step.copies(self.program, sent) as u32;
            let channel = connection.map(|number| self.program.first_lane() + number);
            Outgoing { copies, position, channel, ..Outgoing::new(sent.to, sent.relation, name) }
        };
        let outgoing = Vec::from_iter(step.report.sent.iter().zip(0..).map(describe));
        self.messages.send(step.node, index as u32, &outgoing);
        self.update_timers(index, step);

        if step.faults.crash {
            self.messages.crash(step.node);
            self.timers.crash(step.node);
            self.connections.crash(step.node);
        }

        let lost = self.messages.receive_all(|envelope| {
            connection_of(envelope).is_some_and(|it| self.connections.has_closed(envelope.to, it))
        });
        lost.into_iter().map(|envelope| (envelope.to, envelope.message)).collect()
    }

    /// A reply lists all timers of its node. One that fires, or that a restart loses, starts anew
    /// if it is listed.
    fn update_timers(&mut self, index: usize, step: &RealStep) {
        if step.trigger == DrivenTrigger::Restart {
            self.timers.restart(step.node);
        }
        let listed = &step.report.timers;
        let fires = matches!(step.trigger, DrivenTrigger::Timer(_));
        self.timers.cancel_timers(step.node, |timer| {
            fires && step.inputs.contains(&timer.message) || !listed.contains(&timer.message)
        });

        let describe =
            |timer: &RealFact| Outgoing::new(step.node, Some(timer.relation), timer.clone());
        self.timers.send(step.node, index as u32, &Vec::from_iter(listed.iter().map(describe)));
    }
}

/// Returns the connection of a message, as its addressee sees it.
fn connection_of(envelope: &Envelope<MessageName>) -> Option<Connection> {
    envelope.message.connection.map(|number| Connection { peer: envelope.from, number })
}
