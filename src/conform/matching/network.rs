//! The messages in flight to a node, with faults that are decided when a delivery needs them.
//!
//! **Faults.** An unordered message need never be lost, because it can stay in flight. An ordered
//! one is lost when a later one arrives, and a message is doubled when its second copy arrives. One
//! fault covers all that a step sends to a node, so these messages stay together as a [`Packet`]. A
//! run with the faults at the sending steps has the same deliveries.
//!
//! **Complete logs** say which messages will still arrive. Further copies of an unordered message
//! are not stored, because no step can receive them. An ordered channel is closed at a packet that
//! cannot be passed with the omissions that are left, because nothing behind it can arrive.

use crate::maps::{Map, Maps};
use dedalus::program::{NodeId, Program};
use explorer::eval::store::{FactId, FactTable};
use search::sorting::{InsertAll, SharedSort};
use std::collections::{BTreeMap, BTreeSet};

/// Stands for any number of copies of a message.
const MANY: u32 = u32::MAX;

/// What one step has sent to one node, as far as the order or a duplication can matter.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Packet {
    pub from: NodeId,
    /// The index of the sending step in its run. It is 0 in a search.
    pub step: u32,
    /// Whether a fault already loses some of the messages, or doubles some.
    pub loses: bool,
    pub doubles: bool,
    /// The ordered messages in flight.
    pub first: Vec<FactId>,
    /// The second copies that a duplication would add.
    pub second: Vec<FactId>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Inbox {
    pub timers: Map,
    /// The number of copies of each unordered message.
    pub unordered: Map,
    /// The packets of each sender are in the order of sending.
    pub packets: Vec<Packet>,
}

/// A copy of a message that a step receives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Delivery {
    pub fact: FactId,
    /// The packet, and whether this is the second copy. `None` for timers, and for unordered copies
    /// in flight.
    pub packet: Option<(usize, bool)>,
}

/// The numbers of faults that a run can still have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct FaultsLeft {
    pub omissions: u32,
    pub duplications: u32,
    pub restarts: u32,
    pub crashes: u32,
}

/// A message that a fault affects.
#[derive(Debug, Clone, Copy)]
pub(super) struct MessageFault {
    pub step: u32,
    pub to: NodeId,
    pub fact: FactId,
    pub is_lost: bool,
}

/// What the changes of a node's inbox depend on.
pub(super) struct Network<'a> {
    pub program: &'a Program,
    pub facts: &'a FactTable,
    pub maps: &'a mut Maps,
    pub node: NodeId,
    /// The maximum number of copies of a message that the node can still receive.
    pub awaited: &'a dyn Fn(FactId) -> u32,
}

impl Network<'_> {
    fn connection(&self, fact: FactId) -> Option<u32> {
        self.program.connection(self.facts.get(fact).relation)
    }

    fn is_timer(&self, fact: FactId) -> bool {
        self.program.is_timer(self.facts.get(fact).relation)
    }

    /// Returns the number of copies of a timer or an unordered message that can arrive without a
    /// fault.
    pub fn in_flight(&self, inbox: &Inbox, fact: FactId) -> u32 {
        self.maps.get(if self.is_timer(fact) { inbox.timers } else { inbox.unordered }, fact.0)
    }

    /// Returns the copies in packets that a step with `size` messages may be able to receive.
    pub fn in_packets(&self, inbox: &Inbox, left: FaultsLeft, size: usize) -> Vec<Delivery> {
        let mut copies = Vec::new();
        let mut ahead = BTreeMap::<_, usize>::new();
        for (at, packet) in inbox.packets.iter().enumerate() {
            let is_near = |&&fact: &&FactId| {
                let ahead = ahead.get(&(packet.from, self.connection(fact))).copied().unwrap_or(0);
                ahead < size.saturating_add(left.omissions as usize)
            };
            for (facts, is_second) in [(&packet.first, false), (&packet.second, true)] {
                copies.extend(
                    facts
                        .iter()
                        .filter(is_near)
                        .map(|&fact| Delivery { fact, packet: Some((at, is_second)) }),
                );
            }
            for connection in
                packet.first.iter().map(|&fact| self.connection(fact)).insert_all::<BTreeSet<_>>()
            {
                *ahead.entry((packet.from, connection)).or_default() += usize::from(!packet.loses);
            }
        }
        copies
    }

    /// Returns the ways to take these messages, which are sorted, from an inbox. Some may need too
    /// many faults.
    pub fn ways(&self, inbox: &Inbox, left: FaultsLeft, facts: &[FactId]) -> Vec<Vec<Delivery>> {
        let mut ways = vec![Vec::new()];
        let in_packets = self.in_packets(inbox, left, facts.len());
        for (at, &fact) in facts.iter().enumerate() {
            let before = facts[..at].iter().rev().take_while(|&&other| other == fact).count();
            let choices: Vec<Delivery> = match (before as u32) < self.in_flight(inbox, fact) {
                true => vec![Delivery { fact, packet: None }],
                false => in_packets.iter().copied().filter(|copy| copy.fact == fact).collect(),
            };
            let follows = |way: &[Delivery], copy: Delivery| {
                before == 0 || copy.packet.is_none() || way[at - 1] < copy
            };
            let longer = |way: &Vec<Delivery>| {
                let next = choices.iter().filter(|&&copy| follows(way, copy));
                Vec::from_iter(next.map(|&copy| [&way[..], &[copy]].concat()))
            };
            ways = ways.iter().flat_map(longer).collect();
        }
        ways
    }

    /// Takes copies out of an inbox, and appends the faults that this needs. Returns `None` if that
    /// is not possible.
    pub fn receive(
        &mut self,
        inbox: &mut Inbox,
        left: &mut FaultsLeft,
        copies: &[Delivery],
        message_faults: &mut Vec<MessageFault>,
    ) -> Option<()> {
        let in_packets = || copies.iter().filter_map(|copy| Some((copy.fact, copy.packet?)));
        for (fact, (at, is_second)) in in_packets() {
            if is_second && !inbox.packets[at].doubles {
                left.duplications = left.duplications.checked_sub(1)?;
                self.double(inbox, at, message_faults);
            }
            let packet = &mut inbox.packets[at];
            if is_second && self.connection(fact).is_some() {
                message_faults.push(MessageFault {
                    step: packet.step,
                    to: self.node,
                    fact,
                    is_lost: false,
                });
            }
            if is_second { &mut packet.second } else { &mut packet.first }
                .retain(|&other| other != fact);
        }
        for (fact, (at, is_second)) in
            in_packets().filter(|&(fact, _)| self.connection(fact).is_some())
        {
            let from = inbox.packets[at].from;
            let is_on_channel =
                |other: &mut FactId| self.connection(*other) == self.connection(fact);
            for earlier in (0..at + usize::from(is_second)).rev() {
                let packet = &mut inbox.packets[earlier];
                if packet.from != from {
                    continue;
                }
                let lost: Vec<FactId> = packet.first.extract_if(.., is_on_channel).collect();
                // A lost message has no second copy.
                if lost
                    .iter()
                    .any(|&fact| copies.contains(&Delivery { fact, packet: Some((earlier, true)) }))
                {
                    return None;
                }
                packet.second.retain_mut(|other| {
                    !lost.contains(other) && (earlier == at || !is_on_channel(other))
                });
                if !lost.is_empty() && !std::mem::replace(&mut packet.loses, true) {
                    left.omissions = left
                        .omissions
                        .checked_sub(1)
                        .filter(|_| self.program.faults.can_lose(from, self.node))?;
                }
                let step = packet.step;
                message_faults.extend(lost.into_iter().map(|fact| MessageFault {
                    step,
                    to: self.node,
                    fact,
                    is_lost: true,
                }));
            }
        }
        for &Delivery { fact, .. } in copies {
            if self.connection(fact).is_none() {
                let map =
                    if self.is_timer(fact) { &mut inbox.timers } else { &mut inbox.unordered };
                let copies = self.maps.get(*map, fact.0);
                let is_many = copies == MANY && (self.awaited)(fact) > 0;
                *map = self.maps.with(
                    *map,
                    fact.0,
                    if is_many {
                        MANY
                    } else if copies == MANY {
                        0
                    } else {
                        copies.checked_sub(1)?
                    },
                );
            }
        }
        Some(())
    }

    /// Spends a duplication on a packet. All its unordered messages are doubled at once, because a
    /// copy need not arrive.
    fn double(&mut self, inbox: &mut Inbox, at: usize, message_faults: &mut Vec<MessageFault>) {
        let packet = &mut inbox.packets[at];
        packet.doubles = true;
        for fact in packet
            .second
            .extract_if(.., |fact| self.connection(*fact).is_none())
            .collect::<Vec<_>>()
        {
            message_faults.push(MessageFault {
                step: packet.step,
                to: self.node,
                fact,
                is_lost: false,
            });
            let copies = self.maps.get(inbox.unordered, fact.0).saturating_add(1);
            inbox.unordered = self.maps.with(inbox.unordered, fact.0, copies);
        }
    }

    /// Adds a packet whose `first` has all its messages. More than `cap` copies of an unordered one
    /// count as any number.
    pub fn send(&mut self, inbox: &mut Inbox, mut packet: Packet, cap: u32) {
        for fact in
            packet.first.extract_if(.., |fact| self.connection(*fact).is_none()).collect::<Vec<_>>()
        {
            let copies = self.maps.get(inbox.unordered, fact.0);
            if copies < (self.awaited)(fact) {
                inbox.unordered = self.maps.with(
                    inbox.unordered,
                    fact.0,
                    if copies < cap { copies + 1 } else { MANY },
                );
            }
        }
        inbox.packets.push(packet);
    }

    /// Drops what no step can receive, and sorts the packets, so that more inboxes are equal.
    pub fn tidy(&self, inbox: &mut Inbox, left: FaultsLeft) {
        let mut channels: BTreeMap<_, Channel> = BTreeMap::new();
        for packet in &mut inbox.packets {
            let from = packet.from;
            let is_open = |fact: &FactId| {
                channels.get(&(from, self.connection(*fact))).is_none_or(|at| !at.is_closed)
            };
            packet.first.retain(is_open);
            let can_double = packet.doubles || left.duplications > 0;
            let is_lacking =
                |fact: &FactId| self.maps.get(inbox.unordered, fact.0) < (self.awaited)(*fact);
            packet.second.retain(|fact| can_double && is_open(fact) && is_lacking(fact));
            let omissions =
                if self.program.faults.can_lose(from, self.node) { left.omissions } else { 0 };
            let mut with_dead = BTreeSet::new();
            for &fact in packet.first.iter().filter(|_| !packet.loses) {
                let connection = self.connection(fact);
                let awaited = (self.awaited)(fact);
                let channel = channels.entry((from, connection)).or_default();
                channel.dead += u32::from(awaited == 0 && with_dead.insert(connection));
                let copies =
                    channel.copies.entry(fact).and_modify(|copies| *copies += 1).or_insert(1);
                channel.is_closed |= channel.dead.max(copies.saturating_sub(awaited)) > omissions;
            }
        }
        let is_ordered = |packet: &Packet| {
            !packet.first.is_empty()
                || packet.second.iter().any(|&fact| self.connection(fact).is_some())
        };
        inbox.packets.retain(|packet| !packet.first.is_empty() || !packet.second.is_empty());
        inbox.packets.shared_sort_by_key(|packet| {
            if is_ordered(packet) { Ok(packet.from) } else { Err(packet.second.clone()) }
        });
        // No more equal packets can be doubled than duplications are left.
        let mut equal = 0;
        inbox.packets.dedup_by(|packet, before| {
            equal =
                if !is_ordered(before) && before.second == packet.second { equal + 1 } else { 0 };
            equal >= left.duplications.max(1)
        });
    }
}

/// What is known about the front of an ordered channel. Only packets count whose loss would need
/// another omission.
#[derive(Default)]
struct Channel {
    /// The number of packets with a message that no line receives.
    dead: u32,
    copies: BTreeMap<FactId, u32>,
    is_closed: bool,
}
