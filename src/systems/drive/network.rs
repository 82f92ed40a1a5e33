//! Puts the real messages and timers on the [`network`] that the runs of the model use. Unlike
//! there, an ordered channel also keeps the order in which one step sends.

use crate::host::SentMessage;
use crate::run::RealStep;
use crate::values::RealFact;
use dedalus::program::Program;
use network::{Network, Outgoing};
use witness::file::driven::DrivenTrigger;

/// Names a real message, whose body stays in the step that has sent it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct MessageName {
    /// The index of that step.
    pub sent_in: usize,
    /// See [`SentMessage::position`].
    pub position: usize,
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
}

impl<'p> RealNetwork<'p> {
    pub(crate) fn new(program: &'p Program) -> Self {
        RealNetwork { program, messages: Network::new(program), timers: Network::new(program) }
    }

    /// Applies the step with this index.
    pub(crate) fn add_step(&mut self, index: usize, step: &RealStep) {
        let mut envelopes = self.messages.envelopes().iter();
        let received =
            envelopes.position(|it| it.to == step.node && it.message.trigger() == step.trigger);
        if let Some(received) = received {
            self.messages.receive(received, 1, index as u32);
        }

        let describe = |(sent, position): (&SentMessage, u32)| {
            let name = MessageName { sent_in: index, position: sent.position };
            let copies = step.copies(self.program, sent) as u32;
            Outgoing { copies, position, ..Outgoing::new(sent.to, sent.relation, name) }
        };
        let outgoing = Vec::from_iter(step.report.sent.iter().zip(0..).map(describe));
        self.messages.send(step.node, index as u32, &outgoing);
        self.update_timers(index, step);

        if step.faults.crash {
            self.messages.crash(step.node);
            self.timers.crash(step.node);
        }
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
