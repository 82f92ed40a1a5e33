//! Takes steps that come from outside, such as the beginning of a counterexample.

use crate::messages::addressed;
use crate::steps::Machine;
use dedalus::program::{LocatedFact, NodeId};
use dedalus::schedule::Delivered;
use search::system::TransitionError;
use semantics::StepRecord;
use stepper::system::network::AddressedFact;

impl Machine<'_> {
    /// Takes a step that the reference evaluator has taken from the same state.
    ///
    /// The log cannot describe every fault, so it is emptied, and has only later steps.
    pub(crate) fn apply(&mut self, record: &StepRecord) -> Result<(), TransitionError> {
        let node = record.node;
        for delivered in &record.delivered {
            self.receive_given(node, delivered);
        }
        if let Some(offer) = &record.input {
            let offer = self.system.steps.intern_fact(offer);
            self.accept(offer);
        }

        let step = self.evaluate(node)?;
        let copies_of = |message: &AddressedFact| {
            let fact = self.fact(message.fact).clone();
            record.copies(&LocatedFact { node: message.to, fact }) as u32
        };
        let copies = Vec::from_iter(self.sent(step.result.sent).iter().map(copies_of));
        let restarts = record.restarts();
        self.commit_with(step, &|index, _| copies[index], restarts, record.crashes())?;
        self.log.clear();
        Ok(())
    }

    /// Receives the oldest copies of a message, even if they wait for others of the same step.
    fn receive_given(&mut self, node: NodeId, delivered: &Delivered) {
        let fact = self.system.steps.intern_fact(&delivered.fact);
        let mut missing = delivered.copies as u32;
        while missing > 0 {
            let oldest = self.envelopes().iter().position(|envelope| {
                addressed(envelope) == AddressedFact { to: node, fact }
                    && envelope.ordered_sender() == delivered.from
            });
            let index = oldest.expect("internal error: the two networks disagree on a message");
            let copies = missing.min(self.envelopes()[index].copies);
            self.receive(index, copies);
            missing -= copies;
        }
    }
}
