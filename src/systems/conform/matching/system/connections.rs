//! What a log leaves out of connections: their hidden messages and inputs, and what is never read.

use super::{LocalResult, LogSystem, State, Step};
use dedalus::program::NodeId;
use stepper::eval::store::FactId;

impl LogSystem<'_> {
    /// Returns the steps that receive something on behalf of connections, or take one of their
    /// offers. No log needs to list them, unless they turn out to read a message or raise an event.
    pub(crate) fn connection_steps(&mut self, state: &State, node: NodeId) -> Vec<Step> {
        let program = self.program;
        if program.connections().is_none() || state.nodes[node].has_crashed {
            return Vec::new();
        }
        let own = &state.nodes[node];
        let idle = Step::idle(node);
        let mut deliveries = self.with_network(node, own.explained, |network| {
            network.deliverable(&own.inbox, state.faults_left, 1)
        });
        // If the idle step fails, this is noticed when it is tried.
        let mut offers = self.available_offers(state, &idle).unwrap_or_default();

        deliveries.retain(|delivery| self.serves_connections(delivery.fact));
        offers.retain(|&offer| self.serves_connections(offer));
        let receiving = deliveries.into_iter().map(|delivery| idle.also_receiving(&[delivery]));
        let taking = offers.into_iter().map(|offer| Step { offer: Some(offer), ..idle.clone() });
        receiving.chain(taking).collect()
    }

    /// Returns whether one of the [`Self::connection_steps`] reads no message.
    pub(crate) fn is_hidden(&mut self, state: &State, step: &Step) -> bool {
        self.evaluate(&state.nodes[step.node], step).is_ok_and(|local| !local.reads_connection)
    }

    fn serves_connections(&self, fact: FactId) -> bool {
        self.program.serves_connections(self.store.relation_of(fact))
    }

    /// Returns whether a step is one of the [`Self::connection_steps`].
    pub(super) fn is_connection_step(&self, step: &Step) -> bool {
        let received = step.deliveries.iter().map(|delivery| delivery.fact);
        received.chain(step.offer).any(|fact| self.serves_connections(fact))
    }

    /// Returns a message as a log writes it, or `None` if it is hidden.
    pub(crate) fn as_written(&mut self, message: FactId) -> Option<FactId> {
        if !self.serves_connections(message) {
            return Some(message);
        }
        let written = self.program.message_on_wire(self.store.facts.get(message))?;
        Some(self.store.facts.intern(&written))
    }

    /// Returns whether a step reads a connection or gets `disconnected` against the word of the
    /// log, or leaves a logged message unread.
    pub(super) fn misuses_connection(&self, step: &Step, local: &LocalResult) -> bool {
        if !self.is_connection_step(step) {
            return false;
        }
        let line = step.line.map(|line| &self.lines[line]);
        let may_be_unlisted = line.is_some() || !self.guarantees.has_steps;
        let fits_event = !local.is_disconnected
            || line.is_some_and(|line| line.has_disconnected)
            || may_be_unlisted && !self.lines.lists_disconnects[step.node];
        let fits_read = match line.and_then(|line| line.received.as_ref()) {
            Some(received) => local.reads_connection != received.is_empty(),
            None => !local.reads_connection || may_be_unlisted && !self.guarantees.complete,
        };
        !fits_event || !fits_read
    }
}
