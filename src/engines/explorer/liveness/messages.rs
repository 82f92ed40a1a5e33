//! Messages, in the wide sense of anything that a step can receive.
//!
//! Besides the messages on the network, these are timers and *offers*. An offer is a fact that a
//! `may` or `must` rule lets a node take as an input. Nobody sends it: it is there in every local
//! state in which the body of its rule holds.

use super::counters::CounterSet;
use super::ids::{List, MessageId};
use super::steps::Steps;
use crate::reduction::ReductionBug;
use bytemuck::{Pod, Zeroable};
use dedalus::plant_bug;
use dedalus::program::{Fact, NodeId, Program, RelationId, SendKey};
use search::words::number;
use serde::{Deserialize, Serialize};
use stepper::eval::store::FactId;
use stepper::system::network::AddressedFact;

/// How a fact reaches a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum MessageSource {
    Network,
    Timer,
    /// A `may` rule offers it. Taking it counts against the rule's limit, if the rule has one.
    MayRule(CounterSet),
    /// A `must` rule offers it.
    MustRule,
}

impl MessageSource {
    fn of_relation(program: &Program, relation: RelationId) -> Self {
        match program.input_rule(relation) {
            Some(_) if program.is_obligation(relation) => Self::MustRule,
            Some(rule) => Self::MayRule(CounterSet::of_input_rule(program, rule)),
            None if program.is_timer(relation) => Self::Timer,
            None => Self::Network,
        }
    }
}

/// One of the ordered channels to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct IncomingChannel {
    /// See [`Program::channel`].
    pub connection: u32,
    pub sender: NodeId,
}

/// What a node has been seen to do. This only guides the search.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Activity {
    /// It has sent nothing, and nothing was sent to it.
    #[default]
    None,
    /// It has sent nothing, and all that can arrive is on this channel.
    Listens(IncomingChannel),
    Other,
}

impl Activity {
    /// Takes note of a new message, timer or offer for the node.
    fn with_arrival(self, channel: Option<IncomingChannel>) -> Self {
        let listening = channel.map_or(Activity::Other, Activity::Listens);
        if self == Activity::None || self == listening { listening } else { Activity::Other }
    }
}

/// A message, and what the search knows about it. All its copies share this entry.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct MessageInfo {
    pub to: NodeId,
    pub fact: FactId,
    /// The channel, if the message is ordered.
    pub channel: Option<IncomingChannel>,
    pub source: MessageSource,
    /// The inbox that has only this message.
    pub alone: List<MessageId>,
    /// The fact that staging adds, or `None` if the message is not staged. To *stage* a message is
    /// to put a fact into its addressee's local state without evaluating any rule, so that the next
    /// step sees it ([`super::monotonicity`]).
    pub staged_as: Option<FactId>,
    /// Whether it is staged as a fact that is kept forever, so that further copies change nothing.
    pub is_absorbed: bool,
    /// Whether it is staged as soon as it is sent.
    pub is_early: bool,
    /// Whether it can be [postponed](super::premature) while it is premature.
    pub can_wait: bool,
    /// Whether some cycle was seen to add copies of it ([`super::pumping`]).
    pub is_pumped: bool,
    /// Whether some step in the table sends it to its own node, or sets it as a timer.
    pub is_sent_by_addressee: bool,
    /// The greatest number of copies that were due (counted as in flight) at once, and at least 1.
    pub max_copies: u32,
}

impl MessageInfo {
    pub(super) fn addressed(&self) -> AddressedFact {
        AddressedFact { to: self.to, fact: self.fact }
    }

    pub(super) fn is_offer(&self) -> bool {
        matches!(self.source, MessageSource::MayRule(_) | MessageSource::MustRule)
    }

    pub(super) fn is_timer(&self) -> bool {
        self.source == MessageSource::Timer
    }

    pub(super) fn is_staged(&self) -> bool {
        self.staged_as.is_some()
    }
}

/// A set of messages with the same addressee.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Pod, Zeroable)]
#[repr(C)]
pub(super) struct MessagesTo {
    pub to: NodeId,
    pub messages: List<MessageId>,
}

/// A set of messages, grouped and sorted by addressee.
pub(super) type Mail = List<MessagesTo>;

impl Steps<'_> {
    pub(super) fn message(&self, message: MessageId) -> &MessageInfo {
        &self.table.messages[message]
    }

    pub(super) fn relation_of(&self, message: MessageId) -> RelationId {
        self.fact(self.message(message).fact).relation
    }

    /// Returns how many of the messages that one step sends are queued before one of them, because
    /// `fifo … by` sorts them.
    pub(crate) fn count_queued_before(&self, message: MessageId, sent: &[MessageId]) -> u32 {
        let key_of = |id: MessageId| self.program.send_key(self.fact(self.message(id).fact));
        let Some(key) = key_of(message) else { return 0 };
        let is_ahead = |&&other: &&MessageId| {
            self.message(other).to == self.message(message).to
                && SendKey::is_before(key_of(other), Some(key))
        };
        number(sent.iter().filter(is_ahead).count())
    }

    /// Returns the identifier of a message. The sender matters only on an ordered channel.
    pub(crate) fn intern_message(&mut self, sender: NodeId, to: NodeId, fact: FactId) -> MessageId {
        let program = self.program;
        let relation = self.fact(fact).relation;
        let channel = program.channel(self.fact(fact));
        let channel = channel.map(|connection| IncomingChannel { connection, sender });
        if let Some(&id) = self.table.message_ids.get(&(to, fact, channel)) {
            return id;
        }

        self.table.activities[to] = self.table.activities[to].with_arrival(channel);
        let treatment = self.treatment(fact);
        let staged_as = match treatment.staged_as {
            // A `serial` node has no batches that staging could save.
            Some(relation) if !program.is_serial(to) => {
                let staged = Fact { relation, values: self.fact(fact).values.clone() };
                Some(self.system.steps.intern_fact(&staged))
            }
            _ => None,
        };

        let id = MessageId::new(self.table.messages.len());
        let alone = self.intern(&[id]);
        self.table.messages.push(MessageInfo {
            alone,
            to,
            fact,
            channel,
            source: MessageSource::of_relation(program, relation),
            staged_as,
            is_absorbed: treatment.is_absorbed && staged_as.is_some(),
            // This needs no such guard, because a program with `serial` has no early facts.
            is_early: treatment.is_early,
            can_wait: self.can_wait(relation, to),
            is_pumped: false,
            is_sent_by_addressee: false,
            max_copies: 1,
        });
        self.table.message_ids.insert((to, fact, channel), id);
        id
    }

    /// Returns the mail that does not travel to a node on one of its channels.
    pub(super) fn without_channel(
        &mut self,
        mail: Mail,
        to: NodeId,
        channel: IncomingChannel,
    ) -> Mail {
        let is_elsewhere = |id: &MessageId| {
            let message = self.message(*id);
            let is_on_channel = message.channel == Some(channel);
            plant_bug!(self.mutation, ReductionBug::EagerBlocksAll, is_on_channel = true);
            message.to != to || !is_on_channel
        };
        let messages = self.list(mail).iter().flat_map(|group| self.list(group.messages));
        self.intern_mail(&Vec::from_iter(messages.copied().filter(is_elsewhere)))
    }

    /// Groups messages by their addressees, and removes duplicates.
    pub(crate) fn intern_mail(&mut self, messages: &[MessageId]) -> Mail {
        let mut addressed: Vec<(NodeId, MessageId)> =
            messages.iter().map(|&message| (self.message(message).to, message)).collect();
        addressed.sort_unstable();

        let mut mail = Vec::new();
        for group in addressed.chunk_by(|(to, _), (next_to, _)| to == next_to) {
            let (to, _) = group[0];
            let messages = self.intern_set(group.iter().map(|&(_, message)| message).collect());
            mail.push(MessagesTo { to, messages });
        }
        self.intern(&mail)
    }
}
