//! The connections between real nodes (semantics §2, *Connections*).
//!
//! Real code takes the place of all protocol rules, including those that connections are lowered
//! to. So this follows the definition directly. The messages stay in the [`crate::network`].

use crate::values::{node_name, node_named};
use dedalus::program::{NodeId, Program};
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use witness::file::driven::DrivenTrigger;

/// One of the connections of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Connection {
    pub peer: NodeId,
    pub number: u32,
}

impl Connection {
    /// Returns the fact of `connected` or `disconnected` about it.
    pub(crate) fn fact(self, program: &Program, name: &str) -> Vec<Json> {
        vec![json!(name), json!(node_name(program, self.peer)), json!(self.number)]
    }
}

/// What a node is told about its connections in a step.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ConnectionEvents {
    pub disconnected: Option<Connection>,
    /// The connections that it had not heard of since it started.
    pub connected: Vec<Connection>,
}

/// What a node has of its connections to one peer.
#[derive(Debug, Default)]
struct End {
    newest: u32,
    closed: BTreeSet<u32>,
    /// The connections that the peer has closed.
    given_up: BTreeSet<u32>,
    announced: BTreeSet<u32>,
    has_peer_crashed: bool,
    /// Whether a write to the crashed peer has yet to repeat `disconnected`.
    is_refused: bool,
}

impl End {
    fn open(&self) -> impl Iterator<Item = u32> {
        (0..=self.newest).filter(|number| !self.closed.contains(number))
    }
}

pub(crate) struct Connections<'p> {
    program: &'p Program,
    are_exclusive: bool,
    /// By the node, which is running, and its peer.
    ends: BTreeMap<(NodeId, NodeId), End>,
}

impl<'p> Connections<'p> {
    pub(crate) fn new(program: &'p Program) -> Self {
        let pairs =
            program.node_ids().flat_map(|node| program.node_ids().map(move |it| (node, it)));
        let pairs = pairs.filter(|&(node, peer)| program.are_connected(node, peer));
        Connections {
            program,
            are_exclusive: program.connections().is_some_and(|it| it.are_exclusive),
            ends: pairs.map(|pair| (pair, End::default())).collect(),
        }
    }

    fn ends_of(&self, node: NodeId) -> impl Iterator<Item = (NodeId, &End)> {
        let ends = self.ends.range((node, NodeId(0))..);
        ends.map_while(move |(&(owner, peer), end)| (owner == node).then_some((peer, end)))
    }

    /// Returns the disconnects that can happen at a node.
    pub(crate) fn disconnects(&self, node: NodeId) -> Vec<DrivenTrigger> {
        let open = self.ends_of(node).filter(|(_, end)| !end.closed.contains(&end.newest));
        open.map(|(peer, _)| DrivenTrigger::Disconnect(node_name(self.program, peer))).collect()
    }

    /// Returns the ends of connections that a node can notice now, and has to notice at some time.
    pub(crate) fn notices(&self, node: NodeId) -> Vec<DrivenTrigger> {
        let mut notices = Vec::new();
        for (peer, end) in self.ends_of(node) {
            let mut numbers = &end.given_up - &end.closed;
            numbers.retain(|&number| !self.are_exclusive || number == end.newest);
            if end.has_peer_crashed {
                numbers.extend(end.open());
            }
            numbers.extend(end.is_refused.then_some(end.newest));
            notices.extend(numbers.into_iter().map(|connection| DrivenTrigger::Notice {
                peer: node_name(self.program, peer),
                connection,
            }));
        }
        notices
    }

    pub(crate) fn newest(&self, node: NodeId, peer: NodeId) -> u32 {
        self.ends.get(&(node, peer)).map_or(0, |end| end.newest)
    }

    /// Returns whether a node will never again read a connection.
    pub(crate) fn has_closed(&self, node: NodeId, connection: Connection) -> bool {
        let end = self.ends.get(&(node, connection.peer));
        end.is_some_and(|end| end.closed.contains(&connection.number))
    }

    /// Returns whether a node has to close an earlier connection before it reads this one.
    pub(crate) fn is_early(&self, node: NodeId, connection: Connection) -> bool {
        self.are_exclusive && connection.number > self.ends[&(node, connection.peer)].newest
    }

    /// Applies the trigger of a step, which `reads` a connection if a message arrives on one.
    pub(crate) fn begin_step(
        &mut self,
        node: NodeId,
        trigger: &DrivenTrigger,
        reads: Option<Connection>,
    ) -> ConnectionEvents {
        let named = |peer| node_named(self.program, peer).expect("the trigger is possible");
        let disconnected = match trigger {
            DrivenTrigger::Disconnect(peer) => {
                let peer = named(peer);
                Some(Connection { peer, number: self.ends[&(node, peer)].newest })
            }
            DrivenTrigger::Notice { peer, connection } => {
                Some(Connection { peer: named(peer), number: *connection })
            }
            _ => None,
        };
        if let Some(connection) = disconnected {
            self.close(node, connection);
        }

        let peers = Vec::from_iter(self.ends_of(node).map(|(peer, _)| peer));
        let mut connected = Vec::new();
        for peer in peers {
            if *trigger == DrivenTrigger::Restart {
                for number in Vec::from_iter(self.end(node, peer).open()) {
                    self.close(node, Connection { peer, number });
                }
                self.end(node, peer).announced.clear();
                self.end(node, peer).is_refused = false;
            }

            let end = self.end(node, peer);
            let number = reads.filter(|it| it.peer == peer).map_or(end.newest, |it| it.number);
            end.newest = end.newest.max(number);
            if !end.closed.contains(&number) && end.announced.insert(number) {
                connected.push(Connection { peer, number });
            }
        }
        ConnectionEvents { disconnected, connected }
    }

    fn end(&mut self, node: NodeId, peer: NodeId) -> &mut End {
        self.ends.get_mut(&(node, peer)).expect("the nodes are connected")
    }

    fn close(&mut self, node: NodeId, Connection { peer, number }: Connection) {
        let end = self.end(node, peer);
        if !end.closed.insert(number) {
            end.is_refused = false;
            return;
        }
        // A peer that has closed the connection before it crashed may have written on the next.
        let has_successor = !end.has_peer_crashed || end.given_up.contains(&number);
        end.newest = end.newest.max(number + u32::from(has_successor));
        if let Some(other) = self.ends.get_mut(&(peer, node)) {
            other.given_up.insert(number);
        }
    }

    /// Returns the number of the connection on which a step writes, or `None` if `to` is no peer.
    pub(crate) fn write(
        &mut self,
        node: NodeId,
        to: NodeId,
        reads: Option<Connection>,
    ) -> Option<u32> {
        let end = self.ends.get_mut(&(node, to))?;
        let number = reads.filter(|it| it.peer == to).map_or(end.newest, |it| it.number);
        end.is_refused |= end.closed.contains(&number);
        Some(number)
    }

    pub(crate) fn crash(&mut self, node: NodeId) {
        self.ends.retain(|&(owner, peer), end| {
            end.has_peer_crashed |= peer == node;
            owner != node
        });
    }
}
