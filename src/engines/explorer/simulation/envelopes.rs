//! The messages in flight and the timers of a random run.
//!
//! A search interns its buffers and enumerates all ways to deliver from them. A single run needs
//! neither, so it keeps a plain list of [`Envelope`]s, oldest first, with exact counts of copies.

use super::log::Event;
use super::run::RandomRun;
use crate::eval::store::FactId;
use crate::system::local::LocalId;
use crate::system::network::AddressedFact;
use dedalus::program::{NodeId, Program, RelationId};

/// Makes [`RandomRun::receive`] deliver all copies of a message.
pub(super) const ALL_COPIES: u32 = u32::MAX;

/// The weight of an envelope until the random walk draws one.
pub(super) const UNDRAWN_WEIGHT: u64 = 0;

/// What it means that a local step "sends" a fact, which is also how it controls timers and inputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SentKind {
    /// A message, with its `fifo` connection if it is ordered.
    Message { connection: Option<u32> },
    /// The step sets a timer.
    Timer,
    /// The `may` or `must` rule with this index offers an input.
    Offer { rule: usize },
    /// The step cancels the timers that match the fact.
    Cancellation,
}

impl SentKind {
    pub(super) fn new(program: &Program, relation: RelationId) -> Self {
        if let Some(rule) = program.input_rule(relation) {
            SentKind::Offer { rule }
        } else if program.is_timer(relation) {
            SentKind::Timer
        } else if program.is_message(relation) {
            SentKind::Message { connection: program.connection(relation) }
        } else {
            SentKind::Cancellation
        }
    }
}

/// A point in a run. It counts half steps, because on an ordered channel the duplicates of a step
/// follow all its originals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Stamp(u32);

impl Stamp {
    /// The stamp of the step that follows `clock` earlier steps.
    pub(super) fn of_step(clock: u32) -> Self {
        Stamp(2 * clock)
    }

    /// The stamp of the duplicates that this step sends.
    pub(super) fn of_duplicates(clock: u32) -> Self {
        Stamp(2 * clock + 1)
    }
}

/// A `fifo` connection from one node to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct OrderedChannel {
    to: NodeId,
    from: NodeId,
    connection: u32,
}

/// A timer that is set, all copies of an unordered message, or one copy on an ordered channel.
#[derive(Debug, Clone, Copy)]
pub(super) struct Envelope {
    pub to: NodeId,
    /// The sender of the first copy.
    pub from: NodeId,
    pub fact: FactId,
    pub relation: RelationId,
    connection: Option<u32>,
    pub copies: u32,
    /// When the first copy was sent, or when a copy was last delivered.
    pub stamp: Stamp,
    /// Whether it has to wait for another message, or for a shorter timer.
    pub is_blocked: bool,
    /// How likely the [random walk](super::walk) is to deliver it next, or [`UNDRAWN_WEIGHT`].
    pub weight: u64,
    /// A local state of the addressee in which the random walk does not deliver it.
    pub deferred_in: Option<LocalId>,
}

impl Envelope {
    pub(super) fn message(&self) -> AddressedFact {
        AddressedFact { to: self.to, fact: self.fact }
    }

    /// The channel of the message, if it is ordered.
    pub(super) fn channel(&self) -> Option<OrderedChannel> {
        let connection = self.connection?;
        Some(OrderedChannel { to: self.to, from: self.from, connection })
    }

    /// The sender, if the message is ordered. Otherwise, the sender makes no difference.
    pub(super) fn ordered_sender(&self) -> Option<NodeId> {
        self.channel().map(|channel| channel.from)
    }
}

impl RandomRun<'_> {
    pub(crate) fn sent_kind(&self, fact: FactId) -> SentKind {
        self.sent_kinds[self.fact(fact).relation]
    }

    pub(super) fn is_timer(&self, envelope: &Envelope) -> bool {
        self.sent_kinds[envelope.relation] == SentKind::Timer
    }

    pub(crate) fn is_in_flight(&self, message: AddressedFact) -> bool {
        self.envelopes.iter().any(|envelope| envelope.message() == message)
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
        self.envelopes.iter().position(|envelope| {
            envelope.message() == message
                && !envelope.is_blocked
                && sender.is_none_or(|sender| sender == envelope.from)
        })
    }

    /// Moves copies from an unblocked envelope into the inbox of the next step. The envelope is
    /// removed with its last copy, which shifts the indices of later ones.
    pub(super) fn receive(&mut self, index: usize, max_copies: u32) {
        let envelope = &mut self.envelopes[index];
        let copies = max_copies.min(envelope.copies);
        envelope.copies -= copies;
        envelope.stamp = Stamp::of_step(self.clock);

        let fact = envelope.fact;
        self.inbox.push(fact);
        self.log.push(Event::Receive { fact, from: envelope.ordered_sender(), copies });

        if envelope.copies == 0 {
            let removed = self.envelopes.remove(index);
            if let Some(channel) = removed.channel() {
                self.unblock_oldest(channel);
                self.receive_in_order(&removed);
            }
            self.scheduling_work += self.envelopes.len() / 16;
        }
    }

    /// Unblocks the oldest messages on a channel. Those of one step may arrive in any order.
    fn unblock_oldest(&mut self, channel: OrderedChannel) {
        let queued = self.envelopes.iter().filter(|envelope| envelope.channel() == Some(channel));
        let Some(oldest) = queued.map(|envelope| envelope.stamp).min() else { return };
        for envelope in &mut self.envelopes {
            if envelope.channel() == Some(channel) {
                envelope.is_blocked = envelope.stamp != oldest;
            }
        }
    }

    /// Puts the messages of a step in flight, subject to its faults, and sets and cancels its
    /// timers. `sent` is the number of the interned set of facts that the step sends.
    pub(super) fn send(&mut self, from: NodeId, sent: u32, faults: &[Event]) {
        let count = self.sent(sent).len();
        let mut has_cancellation = false;
        for index in 0..count {
            let message = self.sent(sent)[index];
            let AddressedFact { to, fact } = message;
            let relation = self.fact(fact).relation;
            let connection = match self.sent_kinds[relation] {
                SentKind::Message { connection } if !self.crashed[to] => connection,
                SentKind::Timer if !self.is_in_flight(message) => None,
                SentKind::Cancellation => {
                    has_cancellation = true;
                    continue;
                }
                // An offer, a message to a crashed node, or a timer that is already set.
                _ => continue,
            };

            let envelope = Envelope {
                to,
                from,
                fact,
                relation,
                connection,
                copies: 1,
                stamp: Stamp::of_step(self.clock),
                is_blocked: false,
                weight: UNDRAWN_WEIGHT,
                deferred_in: None,
            };
            match faults.iter().find(|fault| to != from && fault.affects(index, to)) {
                None => self.post(envelope),
                Some(Event::Duplication { .. }) => {
                    self.post(envelope);
                    self.post(Envelope { stamp: Stamp::of_duplicates(self.clock), ..envelope });
                }
                // An omission or a crash loses the message.
                Some(_) => {}
            }
        }

        // Cancelling a timer takes precedence over setting it, so it comes last.
        if has_cancellation {
            self.discard_envelopes(from, |run, envelope| run.cancels(sent, envelope.fact));
        }
        self.scheduling_work += count * (8 + self.envelopes.len()) / 64;
    }

    /// Adds one copy of a message.
    fn post(&mut self, mut envelope: Envelope) {
        if let Some(channel) = envelope.channel() {
            let is_ahead = |queued: &Envelope| {
                queued.channel() == Some(channel) && queued.stamp < envelope.stamp
            };
            envelope.is_blocked = self.envelopes.iter().any(is_ahead);
            self.envelopes.push(envelope);
            return;
        }

        match self.envelopes.iter_mut().find(|existing| existing.message() == envelope.message()) {
            Some(existing) => existing.copies += 1,
            None => self.envelopes.push(envelope),
        }
    }

    /// Removes those envelopes to a node that satisfy a predicate.
    pub(crate) fn discard_envelopes(
        &mut self,
        to: NodeId,
        predicate: impl Fn(&Self, &Envelope) -> bool,
    ) {
        let mut envelopes = std::mem::take(&mut self.envelopes);
        envelopes.retain(|envelope| envelope.to != to || !predicate(self, envelope));
        self.envelopes = envelopes;
    }

    /// Whether a step that sends these facts cancels a timer.
    pub(super) fn cancels(&self, sent: u32, timer: FactId) -> bool {
        let program = self.system.program;
        self.sent(sent).iter().any(|sent| program.cancels(self.fact(sent.fact), self.fact(timer)))
    }
}
