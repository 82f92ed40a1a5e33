//! Moves the facts of steps into and out of the [`network`].

use crate::log::Event;
use crate::steps::Machine;
use dedalus::program::{NodeId, Program, RelationId};
use network::Outgoing;
use stepper::eval::store::FactId;
use stepper::system::local::LocalId;
use stepper::system::network::AddressedFact;

/// What it means that a local step "sends" a fact, which is also how it controls timers and inputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SentKind {
    Message,
    /// The step sets a timer.
    Timer,
    /// The `may` or `must` rule with this index offers an input.
    Offer {
        rule: usize,
    },
    /// The step cancels the timers that match the fact.
    Cancellation,
}

impl SentKind {
    pub(crate) fn new(program: &Program, relation: RelationId) -> Self {
        if let Some(rule) = program.input_rule(relation) {
            SentKind::Offer { rule }
        } else if program.is_timer(relation) {
            SentKind::Timer
        } else if program.is_message(relation) {
            SentKind::Message
        } else {
            SentKind::Cancellation
        }
    }
}

/// What the [random walk](crate::walk) remembers about an envelope.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct WalkNote {
    /// How likely the walk is to deliver it next, once that has been drawn.
    pub weight: Option<u64>,
    /// A local state of the addressee in which the walk does not deliver it.
    pub deferred_in: Option<LocalId>,
}

pub(crate) type Envelope = network::Envelope<FactId, WalkNote>;

/// Returns the fact in an envelope, with its addressee.
pub(crate) fn addressed(envelope: &Envelope) -> AddressedFact {
    AddressedFact { to: envelope.to, fact: envelope.message }
}

impl Machine<'_> {
    pub(crate) fn envelopes(&self) -> &[Envelope] {
        self.network.envelopes()
    }

    pub(crate) fn sent_kind(&self, fact: FactId) -> SentKind {
        self.sent_kinds[self.fact(fact).relation]
    }

    pub(crate) fn is_in_flight(&self, message: AddressedFact) -> bool {
        self.envelopes().iter().any(|envelope| addressed(envelope) == message)
    }

    /// Returns the index of an unblocked envelope with this message, and this sender if one is
    /// given.
    pub(crate) fn find_deliverable(
        &self,
        message: AddressedFact,
        sender: Option<NodeId>,
    ) -> Option<usize> {
        if self.is_recovering(message.to) {
            return None;
        }
        self.envelopes().iter().position(|envelope| {
            addressed(envelope) == message
                && !envelope.is_blocked()
                && sender.is_none_or(|sender| sender == envelope.from)
        })
    }

    /// Moves copies from an envelope into the inbox of the next step. The envelope is removed with
    /// its last copy, which shifts the indices of later ones.
    pub(crate) fn receive(&mut self, index: usize, max_copies: u32) {
        let envelope = &self.envelopes()[index];
        let (fact, from) = (envelope.message, envelope.ordered_sender());
        let copies = self.network.receive(index, max_copies, self.clock);

        self.inbox.push(fact);
        self.log.push(Event::Receive { fact, from, copies });
        self.scheduling_work += self.envelopes().len() / 16;
    }

    /// Moves all copies in the selected envelopes into the inbox of the next step.
    pub(crate) fn receive_all(&mut self, is_selected: impl Fn(&Envelope) -> bool) {
        for envelope in self.network.receive_all(is_selected) {
            let (fact, from) = (envelope.message, envelope.ordered_sender());
            self.inbox.push(fact);
            self.log.push(Event::Receive { fact, from, copies: envelope.copies });
            self.scheduling_work += self.envelopes().len() / 16;
        }
    }

    /// Puts the messages of a step in flight, and sets and cancels its timers.
    ///
    /// `sent` is the number of the interned set of facts that the step sends. `copies` gets the
    /// index of a message to another node in that set, and says what faults leave of it.
    pub(crate) fn send(&mut self, from: NodeId, sent: u32, copies: &dyn Fn(usize, NodeId) -> u32) {
        let program = self.system.program;
        let mut outgoing = std::mem::take(&mut self.outgoing);
        let mut has_cancellation = false;
        outgoing.clear();
        for (index, &AddressedFact { to, fact }) in self.sent(sent).iter().enumerate() {
            match self.sent_kind(fact) {
                SentKind::Message | SentKind::Timer => outgoing.push(Outgoing {
                    copies: if to == from { 1 } else { copies(index, to) },
                    ..Outgoing::of_fact(program, to, self.fact(fact), fact)
                }),
                SentKind::Cancellation => has_cancellation = true,
                SentKind::Offer { .. } => {}
            }
        }
        self.network.send(from, self.clock, &outgoing);
        self.outgoing = outgoing;

        // Cancelling a timer takes precedence over setting it, so it comes last.
        if has_cancellation {
            let timers = self.envelopes().iter().filter(|it| it.to == from && it.is_timer());
            let mut cancelled = Vec::from_iter(timers.map(|timer| timer.message));
            cancelled.retain(|&timer| self.cancels(sent, timer));
            self.network.cancel_timers(from, |timer| cancelled.contains(&timer.message));
        }
        self.scheduling_work += self.sent(sent).len() * (8 + self.envelopes().len()) / 64;
    }

    /// Ends a node, and tells its peers.
    pub(crate) fn crash(&mut self, node: NodeId) {
        let program = self.system.program;
        let notices = self.system.crash_notices(node);
        if !notices.is_empty() {
            let describe =
                |it: &AddressedFact| Outgoing::of_fact(program, it.to, self.fact(it.fact), it.fact);
            let outgoing = Vec::from_iter(notices.iter().map(describe));
            self.network.send(node, self.clock, &outgoing);
        }
        self.network.crash(node);
    }

    /// Whether a step that sends these facts cancels a timer.
    pub(crate) fn cancels(&self, sent: u32, timer: FactId) -> bool {
        let program = self.system.program;
        self.sent(sent).iter().any(|sent| program.cancels(self.fact(sent.fact), self.fact(timer)))
    }
}
