//! A message in flight, and the orders in which messages must arrive.

use dedalus::program::{Fact, NodeId, Program, RelationId, SendKey};
use std::sync::Arc;

/// A message that a step sends, or a timer that it sets.
#[derive(Debug, Clone)]
pub struct Outgoing<M> {
    /// The addressee, or the owner of a timer.
    pub to: NodeId,
    /// The relation, which decides how the message is ordered. A message can lack one only if the
    /// program orders all of them alike.
    pub relation: Option<RelationId>,
    /// The message. Those of one step to one node must differ.
    pub message: M,
    /// 1, unless a fault loses the message (0) or duplicates it (2).
    pub copies: u32,
    /// Orders the messages of one step on an ordered channel, as real code does. In a program they
    /// all have the position 0.
    pub position: u32,
    /// Orders those with the same position, under `fifo … by`.
    pub key: Option<SendKey>,
    /// The [ordered channel](Program::channel) that it takes instead of that of its relation.
    pub channel: Option<u32>,
}

impl<M> Outgoing<M> {
    /// Describes one copy of a message that stands for a fact of a program.
    pub fn of_fact(program: &Program, to: NodeId, fact: &Fact, message: M) -> Self {
        let key = program.send_key(fact);
        let channel = program.has_lanes(fact.relation).then(|| program.channel(fact)).flatten();
        Outgoing { key, channel, ..Outgoing::new(to, Some(fact.relation), message) }
    }

    /// Describes one copy of a message that has no order among those of its step.
    pub fn new(to: NodeId, relation: Option<RelationId>, message: M) -> Self {
        Outgoing { to, relation, message, copies: 1, position: 0, key: None, channel: None }
    }
}

/// How the facts of a relation travel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Route {
    Timer,
    Unordered,
    Ordered { connection: u32, is_causal: bool },
}

impl Route {
    pub(crate) fn of_message(connection: Option<u32>, is_causal: bool) -> Route {
        connection.map_or(Route::Unordered, |connection| Route::Ordered { connection, is_causal })
    }

    pub(crate) fn is_ordered(self) -> bool {
        matches!(self, Route::Ordered { .. })
    }

    pub(crate) fn is_causal(self) -> bool {
        matches!(self, Route::Ordered { is_causal: true, .. })
    }
}

/// When a copy was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stamp {
    pub step: u32,
    pub is_duplicate: bool,
    pub position: u32,
}

/// An ordered channel: its sender, its addressee and its `fifo` connection.
pub(crate) type Channel = (NodeId, NodeId, u32);

/// A timer that is set, all copies of an unordered message, or one copy on an ordered channel.
#[derive(Debug, Clone)]
pub struct Envelope<M, N = ()> {
    /// The sender of the first copy.
    pub from: NodeId,
    /// The addressee.
    pub to: NodeId,
    /// See [`Outgoing::relation`].
    pub relation: Option<RelationId>,
    /// The message or timer.
    pub message: M,
    /// The number of copies, which is at least 1.
    pub copies: u32,
    /// Whatever the caller notes about it.
    pub note: N,
    pub(crate) route: Route,
    pub(crate) stamp: Stamp,
    pub(crate) key: Option<SendKey>,
    /// The vector clock of the sending step, if the message is causal.
    pub(crate) past: Option<Arc<[u32]>>,
    /// The number of envelopes for which it waits.
    pub(crate) awaited: usize,
}

impl<M, N> Envelope<M, N> {
    pub(crate) fn new(
        from: NodeId,
        sent: &Outgoing<M>,
        route: Route,
        stamp: Stamp,
        past: Option<Arc<[u32]>>,
    ) -> Self
    where
        M: Clone,
        N: Default,
    {
        Envelope {
            from,
            to: sent.to,
            relation: sent.relation,
            message: sent.message.clone(),
            copies: if route == Route::Unordered { sent.copies } else { 1 },
            note: N::default(),
            route,
            stamp,
            key: sent.key,
            past,
            awaited: 0,
        }
    }

    /// The step that has sent its first copy, or the latest step that has received one.
    pub fn step(&self) -> u32 {
        self.stamp.step
    }

    /// Whether it is a timer.
    pub fn is_timer(&self) -> bool {
        self.route == Route::Timer
    }

    /// Whether it has to wait for another message, or for a shorter timer.
    pub fn is_blocked(&self) -> bool {
        self.awaited > 0
    }

    /// The sender, if the message is ordered. Otherwise, the sender makes no difference.
    pub fn ordered_sender(&self) -> Option<NodeId> {
        self.route.is_ordered().then_some(self.from)
    }

    pub(crate) fn channel(&self) -> Option<Channel> {
        let Route::Ordered { connection, .. } = self.route else { return None };
        Some((self.from, self.to, connection))
    }

    /// Whether this message must arrive no later than another.
    pub fn is_ahead_of(&self, other: &Self) -> bool {
        if self.to != other.to || !self.route.is_ordered() {
            return false;
        }
        let is_sent_earlier = self.stamp < other.stamp
            || self.stamp == other.stamp && SendKey::is_before(self.key, other.key);
        is_sent_earlier && self.channel() == other.channel() || self.causally_precedes(other)
    }

    /// Whether both messages are causal, and this one was sent causally earlier, to any node.
    pub(crate) fn causally_precedes(&self, other: &Self) -> bool {
        match &other.past {
            None => false,
            Some(_) if self.from == other.from => self.past.is_some() && self.stamp < other.stamp,
            Some(past) => self.is_in(past),
        }
    }

    /// Whether the message is causal, and a vector clock includes the step that has sent it.
    pub(crate) fn is_in(&self, clock: &[u32]) -> bool {
        self.past.is_some() && self.stamp.step < clock[self.from]
    }
}
