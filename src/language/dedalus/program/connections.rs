//! Connections, which break as those of TCP do (semantics §2, *Connections*).
//!
//! The crate `model` lowers them to rules, whose helpers are the [`ConnectionPart`]s. Engines need
//! to know only four things, which rules cannot say:
//!
//! 1. Each connection is an ordered [channel](Program::channel) of its own, on which some messages
//!    of a step [precede](Program::send_key) others.
//! 2. A disconnect is an input that [counts as a fault](Program::input_limit).
//! 3. A crash sends a [notice](Program::crash_notices) to each peer.
//! 4. What a crash loses of a connection is a [suffix](Program::is_ahead_on_connection).

use super::{
    Comparator, Condition, Expr, Fact, FaultKind, HelperKind, LocatedFact, NodeId, Program,
    RelationId, Rule, RulePart, Value,
};
use crate::source::Span;
use serde::{Deserialize, Serialize};

/// The columns with which a [wire](ConnectionPart::Wire) starts: the sender, and the number of the
/// connection.
pub const WIRE_COLUMNS: usize = 2;

/// What the `connection` declarations of a program say.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Connections {
    /// The ends of each declaration.
    pub ends: Vec<[ConnectionEnd; 2]>,
    /// Whether an end closes each connection before it reads the next.
    pub are_exclusive: bool,
    /// Whether some end is `serial` for no other reason.
    pub imply_serial: bool,
    /// The timers that are declared with `awaits`.
    pub awaiting_timers: Vec<RelationId>,
    /// The generated relation with the peers of a node. It owns the helpers that serve no message
    /// or timer in particular.
    pub peers: RelationId,
    /// The built-in `connected(Peer, Number)`, if the program reads it.
    pub connected: Option<RelationId>,
    /// The built-in `disconnected(Peer, Number)`, if the program reads it.
    pub disconnected: Option<RelationId>,
    /// The position of the first declaration.
    pub span: Span,
}

/// One side of a `connection` declaration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConnectionEnd {
    /// The node with this name.
    Node(Value),
    /// Each member of this role.
    Role(RelationId),
}

/// The helpers that connections are lowered to. Unless noted, their first two columns are the peer
/// and the number of the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConnectionPart {
    /// What the written rules send of a message: the addressee, and then its columns.
    Outbox,
    /// That message on a connection.
    Wire,
    /// The message that makes the peer stop reading. It has no order, so it can overtake any
    /// suffix.
    Reset,
    /// The last message on an exclusive connection.
    Marker,
    /// The message that follows the answer to a request.
    Receipt,
    /// The message with which a crash tells a peer. Its only column is the crashed node.
    CrashNotice,
    /// The input that breaks a connection. Its only column is the peer.
    Disconnect,
    /// An input that is never taken. A rule sends the crash notices on it, so that analyses of the
    /// rules know that they can arrive.
    Crash,
    /// The peers of which a node knows that they have crashed. It has no other column.
    Gone,
    /// The node stops reading a connection in this step, or closes it.
    Loses,
    /// The node gets `disconnected` in this step. Its only column is the peer.
    Event,
    /// The node reads a message from a connection in this step.
    Reads,
    /// The facts of an awaiting timer that the written rules set.
    TimerSet,
    /// Those that are set after the step, even if they cannot fire yet.
    TimerKept,
    /// Any other.
    Other,
}

impl ConnectionPart {
    /// Returns the place of such a message among those that one step writes on a connection, or
    /// `None` if it does not travel on one.
    pub(super) fn stage(self) -> Option<u8> {
        match self {
            ConnectionPart::Marker => Some(0),
            ConnectionPart::Wire => Some(1),
            ConnectionPart::Receipt => Some(2),
            _ => None,
        }
    }
}

impl Program {
    /// Returns the connections, if the program declares any.
    #[inline]
    pub fn connections(&self) -> Option<&Connections> {
        self.environment.connections.as_ref()
    }

    /// Returns what a relation contributes to connections, if it is one of their helpers.
    #[inline]
    pub fn connection_part(&self, relation: RelationId) -> Option<ConnectionPart> {
        self.connections()?;
        match self.helper_kind(relation)? {
            HelperKind::Connection(part) => Some(part),
            _ => None,
        }
    }

    /// Returns whether a relation exists only for the sake of connections. That includes the offers
    /// of their inputs.
    pub fn serves_connections(&self, relation: RelationId) -> bool {
        self.connections().is_some_and(|it| {
            self.connection_part(relation).is_some() || self.source_relation(relation) == it.peers
        })
    }

    /// Returns whether a rule was generated for connections, as opposed to written.
    pub fn implements_connections(&self, rule: &Rule) -> bool {
        rule.origin.part == RulePart::Bookkeeping
            && rule.reads().chain([rule.head.relation]).any(|id| self.serves_connections(id))
            && !self.sends_once(rule)
    }

    /// Returns whether a relation is the built-in `connected` or `disconnected`.
    pub fn is_connection_event(&self, relation: RelationId) -> bool {
        let built_in = self.connections().map(|it| [it.connected, it.disconnected]);
        built_in.is_some_and(|built_in| built_in.contains(&Some(relation)))
    }

    /// Returns the helper that has a part for all connections.
    pub fn shared_helper(&self, part: ConnectionPart) -> Option<RelationId> {
        self.connection_helper(self.connections()?.peers, part)
    }

    /// Returns the helper that has a part for a message or a timer.
    pub fn connection_helper(&self, owner: RelationId, part: ConnectionPart) -> Option<RelationId> {
        self.connections()?;
        self.relation_ids().find(|&id| {
            self.connection_part(id) == Some(part)
                && self.relation(id).origin.owner() == Some(owner)
        })
    }

    /// Returns the message that a fact of a wire stands for, or `None` for any other fact.
    pub fn message_on_wire(&self, fact: &Fact) -> Option<Fact> {
        (self.connection_part(fact.relation)? == ConnectionPart::Wire).then(|| Fact {
            relation: self.source_relation(fact.relation),
            values: fact.values[WIRE_COLUMNS..].into(),
        })
    }

    /// Returns what is sent as the written rules have it, or `None` for a hidden message.
    pub fn as_written(&self, sent: &Fact) -> Option<Fact> {
        match self.connection_part(sent.relation) {
            Some(_) => self.message_on_wire(sent),
            None => Some(sent.clone()),
        }
    }

    /// Returns whether the messages between two nodes travel on connections.
    pub fn are_connected(&self, first: NodeId, second: NodeId) -> bool {
        let Some(connections) = self.connections() else { return false };
        let joins = |&[a, b]: &[ConnectionEnd; 2]| {
            self.is_end(first, a) && self.is_end(second, b)
                || self.is_end(first, b) && self.is_end(second, a)
        };
        first != second && connections.ends.iter().any(joins)
    }

    /// Returns whether a node is an end, or a member of it.
    pub fn is_end(&self, node: NodeId, end: ConnectionEnd) -> bool {
        let name = self.node_value(node);
        match end {
            ConnectionEnd::Node(end) => end == name,
            ConnectionEnd::Role(role) => {
                self.relation(role).builtin
                    || self.facts_of(role).any(|given| given.fact.values.first() == Some(&name))
            }
        }
    }

    /// Returns the messages that the crash of a node sends besides those of its step. No fault
    /// loses them.
    pub fn crash_notices(&self, node: NodeId) -> Vec<LocatedFact> {
        let notice = self.shared_helper(ConnectionPart::CrashNotice);
        let Some(notice) = notice else { return Vec::new() };
        let peers = self.node_ids().filter(|&peer| self.are_connected(node, peer));
        let fact = Fact::unary(notice, self.node_value(node));
        peers.map(|peer| LocatedFact { node: peer, fact: fact.clone() }).collect()
    }

    /// Returns whether `first` is ahead of `second` if one step writes both to the same peer. A
    /// crash cannot lose only the first.
    pub fn is_ahead_on_connection(&self, first: &Fact, second: &Fact) -> bool {
        self.connection_part(first.relation).is_some() && self.is_queued_before(first, second)
    }

    /// Returns whether taking an offer breaks a connection.
    pub fn is_disconnect(&self, offer: RelationId) -> bool {
        self.connections().is_some()
            && self.input_rule(offer).is_some_and(|rule| {
                self.environment.inputs[rule].fault == Some(FaultKind::Disconnect)
            })
    }

    /// Returns the kinds of fault that the runs of this program can be given.
    pub fn fault_kinds(&self) -> Vec<FaultKind> {
        let has_connections = self.connections().is_some();
        FaultKind::ALL.into_iter().filter(|kind| kind.applies(has_connections)).collect()
    }

    /// Returns the same program, in which the rules for the faults that it does not allow are
    /// [switched off](Self::is_switched_off), or `None` if it has no connections. Proofs need this,
    /// because they know of an input only that it stops.
    pub fn without_excluded_faults(&self) -> Option<Program> {
        let span = self.connections()?.span;
        let mut program = self.clone();
        for rule in &mut program.rules {
            let is_excluded = match self.connection_part(rule.head.relation) {
                Some(ConnectionPart::Disconnect) => self.faults.disconnects == 0,
                Some(ConnectionPart::Crash | ConnectionPart::Gone) => self.faults.crashes == 0,
                _ => false,
            };
            if is_excluded {
                let [left, right] = [0, 1].map(|number| Expr::Constant(Value::Int(number)));
                let comparator = Comparator::Eq;
                let never = Condition::Compare { comparator, left, right, checked: false, span };
                rule.conditions.push(never);
            }
        }
        Some(program)
    }
}
