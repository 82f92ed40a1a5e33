//! The messages in flight to a node, with faults that are chosen only when a delivery needs them.
//!
//! A message is *ordered* if its relation travels on a FIFO connection. A *channel* is one such
//! connection from one sender.
//!
//! # Lazy faults
//!
//! This reduction is our own, and closest to *delayed choice* (Gligoric et al., *Test Generation
//! through Programming in UDITA*, ICSE 2010). Suppose that `a` sends `m(1)`, `m(2)` and `m(3)` to
//! `b` in three steps on one channel, and one omission is allowed. Choosing faults when sending, as
//! the other searches do, would give four states. We keep one, and if `b` then logs `m(2)`, we
//! spend the omission on `m(1)` in hindsight.
//!
//! In general, an ordered message is lost when a later one arrives, and a message is duplicated
//! when its second copy arrives. An unordered message need never be lost, because it can stay in
//! flight. One fault covers all that a step sends to a node, so these messages stay together as a
//! [`Packet`]. A run with the faults at the sending steps has the same deliveries.
//!
//! The same goes for a message that is ahead because of `causal` or `fifo … by`.
//!
//! # Complete logs
//!
//! A complete log says which messages will still arrive, so we drop the others, much as a
//! dead-variable reduction would. If `a` keeps resending an unordered `ping()` that `b` logs twice,
//! a third copy is not stored, because no step can receive it. Likewise, a channel is cut off after
//! a packet that cannot be passed with the remaining omissions, because nothing behind it can
//! arrive.

use crate::maps::{MapId, MapTable};
use dedalus::program::{NodeId, Program};
use std::collections::{BTreeMap, BTreeSet};
use stepper::eval::store::{FactId, FactTable};

/// Stands for any number of copies of a message, like ω in a coverability graph.
pub(super) const UNBOUNDED: u32 = u32::MAX;

/// What one step has sent to one node, as far as the order or a duplication can matter.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Packet {
    pub from: NodeId,
    /// The index of the sending step in its run. During a search it is 0, so that it does not
    /// distinguish states.
    pub sending_step: u32,
    /// The steps that precede the sending step. Empty if the packet has no causal message.
    pub past: CausalPast,
    /// Whether an omission or the sender's crash already affects the packet, so that losing more of
    /// it is free.
    pub is_lossy: bool,
    /// Whether a duplication was already spent on the packet.
    pub is_duplicated: bool,
    /// The ordered messages in flight.
    pub originals: Vec<FactId>,
    /// The second copies that a duplication would add, whether ordered or not.
    pub duplicates: Vec<FactId>,
}

impl Packet {
    /// With causal messages, returns how many steps of the same sender come before its own.
    pub(super) fn causal_rank(&self) -> Option<u32> {
        self.past.get(self.from.index()).copied()
    }

    /// Returns whether its sending step is in a past.
    fn is_in(&self, past: &CausalPast) -> bool {
        let included = past.get(self.from.index());
        self.causal_rank().zip(included).is_some_and(|(rank, &included)| rank < included)
    }
}

/// A vector clock that counts only the steps whose causal messages can still arrive.
pub(super) type CausalPast = Vec<u32>;

/// Everything that can still arrive at a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Inbox {
    /// The set of pending timers.
    pub timers: MapId,
    /// The number of copies of each unordered message.
    pub unordered: MapId,
    /// Each sender's packets with ordered messages are in the order of sending.
    pub packets: Vec<Packet>,
    /// The steps that precede the node's next one. Empty without causal messages, or after a crash.
    pub past: CausalPast,
}

/// A timer or one copy of a message that a step receives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Delivery {
    pub fact: FactId,
    /// `None` if it comes from [`Inbox::timers`] or [`Inbox::unordered`].
    pub slot: Option<PacketSlot>,
}

impl Delivery {
    /// The delivery of a timer, or of an unordered copy that is in flight.
    pub(super) fn direct(fact: FactId) -> Delivery {
        Delivery { fact, slot: None }
    }

    fn original(fact: FactId, packet: usize) -> Delivery {
        Delivery { fact, slot: Some(PacketSlot { packet, is_duplicate: false }) }
    }

    fn duplicate(fact: FactId, packet: usize) -> Delivery {
        Delivery { fact, slot: Some(PacketSlot { packet, is_duplicate: true }) }
    }
}

/// Where a copy is among the packets of an inbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PacketSlot {
    /// An index into [`Inbox::packets`].
    pub packet: usize,
    pub is_duplicate: bool,
}

/// The numbers of faults that a run can still have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct FaultsLeft {
    pub omissions: u32,
    pub duplications: u32,
    pub restarts: u32,
    pub crashes: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Lost,
    Duplicated,
}

/// A fault that an earlier step turns out to have had.
#[derive(Debug, Clone, Copy)]
pub(super) struct MessageFault {
    pub sending_step: u32,
    pub to: NodeId,
    pub fact: FactId,
    pub fate: Fate,
}

/// A step needs a message that is not in flight, or a fault that the run cannot have.
pub(super) struct Impossible;

/// The operations on the inbox of one node, with the context that they need.
pub(super) struct Network<'a> {
    pub program: &'a Program,
    pub facts: &'a FactTable,
    pub maps: &'a mut MapTable,
    pub node: NodeId,
    /// How many more copies of a message the node may receive: [`UNBOUNDED`], unless the log is
    /// complete.
    pub max_receipts: &'a dyn Fn(FactId) -> u32,
}

/// A sender, and the connection of a message from it.
type Channel = (NodeId, Option<u32>);

impl Network<'_> {
    fn connection(&self, fact: FactId) -> Option<u32> {
        self.program.channel(self.facts.get(fact))
    }

    fn is_ordered(&self, fact: FactId) -> bool {
        self.connection(fact).is_some()
    }

    fn is_causal(&self, fact: FactId) -> bool {
        self.program.is_causal(self.facts.get(fact).relation)
    }

    fn is_timer(&self, fact: FactId) -> bool {
        self.program.is_timer(self.facts.get(fact).relation)
    }

    /// Returns whether a fact in flight is a written message, or carries it on a connection.
    fn stands_for(&self, sent: FactId, written: FactId) -> bool {
        let carried = || self.program.message_on_wire(self.facts.get(sent));
        sent == written || carried().is_some_and(|message| message == *self.facts.get(written))
    }

    fn fault(&self, packet: &Packet, fact: FactId, fate: Fate) -> MessageFault {
        MessageFault { sending_step: packet.sending_step, to: self.node, fact, fate }
    }

    fn extract_unordered(&self, facts: &mut Vec<FactId>) -> Vec<FactId> {
        facts.extract_if(.., |fact| !self.is_ordered(*fact)).collect()
    }

    /// Returns how many copies of a timer or an unordered message can arrive without a fault.
    fn direct_copies(&self, inbox: &Inbox, fact: FactId) -> u32 {
        let counts = if self.is_timer(fact) { inbox.timers } else { inbox.unordered };
        self.maps.get(counts, fact.0)
    }

    /// Returns the messages that may be able to arrive in a step that receives `batch_size` of
    /// them. The duplicate of an unordered message is left out while a copy is in flight anyway.
    pub(super) fn deliverable(
        &self,
        inbox: &Inbox,
        left: FaultsLeft,
        batch_size: usize,
    ) -> Vec<Delivery> {
        let direct = self.maps.keys(inbox.unordered).map(FactId).map(Delivery::direct);
        let mut in_packets = self.deliverable_from_packets(inbox, left, batch_size);
        in_packets.retain(|delivery| self.direct_copies(inbox, delivery.fact) == 0);
        direct.chain(in_packets).collect()
    }

    /// Returns the copies that are near enough to the front of their channel. Unless it is lossy,
    /// each packet ahead of a copy must arrive in the same batch or use up an omission.
    fn deliverable_from_packets(
        &self,
        inbox: &Inbox,
        left: FaultsLeft,
        batch_size: usize,
    ) -> Vec<Delivery> {
        let reach = batch_size.saturating_add(left.omissions as usize);
        let mut deliveries = Vec::new();
        let mut packets_ahead: BTreeMap<Channel, usize> = BTreeMap::new();
        for (index, packet) in inbox.packets.iter().enumerate() {
            let originals = packet.originals.iter().map(|&fact| Delivery::original(fact, index));
            let duplicates = packet.duplicates.iter().map(|&fact| Delivery::duplicate(fact, index));
            for delivery in originals.chain(duplicates) {
                let channel = (packet.from, self.connection(delivery.fact));
                if packets_ahead.get(&channel).copied().unwrap_or(0) < reach {
                    deliveries.push(delivery);
                }
            }

            if !packet.is_lossy {
                let connections: BTreeSet<_> =
                    packet.originals.iter().map(|&fact| self.connection(fact)).collect();
                for connection in connections {
                    *packets_ahead.entry((packet.from, connection)).or_default() += 1;
                }
            }
        }
        deliveries
    }

    /// Returns the ways to choose a copy in the inbox for each of `facts`, in which equal facts
    /// must be adjacent. Some of the ways may need too many faults.
    pub(super) fn ways_to_receive(
        &self,
        inbox: &Inbox,
        left: FaultsLeft,
        facts: &[FactId],
    ) -> Vec<Vec<Delivery>> {
        let in_packets = self.deliverable_from_packets(inbox, left, facts.len());
        let mut ways: Vec<Vec<Delivery>> = vec![Vec::new()];
        for (index, &fact) in facts.iter().enumerate() {
            let copies_taken =
                facts[..index].iter().rev().take_while(|&&earlier| earlier == fact).count() as u32;
            let choices: Vec<Delivery> = if copies_taken < self.direct_copies(inbox, fact) {
                vec![Delivery::direct(fact)]
            } else {
                in_packets.iter().copied().filter(|it| self.stands_for(it.fact, fact)).collect()
            };

            let mut extended = Vec::new();
            for way in &ways {
                for &choice in &choices {
                    // Equal facts take their slots in ascending order, which avoids permutations
                    // and uses no slot twice.
                    let is_ascending =
                        copies_taken == 0 || choice.slot.is_none() || way[index - 1] < choice;
                    if is_ascending {
                        extended.push([way.as_slice(), &[choice]].concat());
                    }
                }
            }
            ways = extended;
        }
        ways
    }

    /// Removes a batch of deliveries from an inbox, and returns the faults that this implies. If
    /// the batch cannot arrive, `inbox` and `left` stay half updated.
    pub(super) fn receive(
        &mut self,
        inbox: &mut Inbox,
        left: &mut FaultsLeft,
        batch: &[Delivery],
    ) -> Result<Vec<MessageFault>, Impossible> {
        let mut faults = Vec::new();
        for delivery in batch {
            if let Some(slot) = delivery.slot {
                self.take_from_packet(inbox, left, delivery.fact, slot, &mut faults)?;
            }
        }
        // Only now that the whole batch is out can we tell what it has overtaken.
        for &delivery in batch {
            self.lose_overtaken(inbox, left, delivery, batch, &mut faults)?;
            self.learn_past(inbox, delivery);
        }
        // This includes unordered duplicates, which `take_from_packet` has just put in flight.
        for delivery in batch {
            if !self.is_ordered(delivery.fact) {
                self.take_direct_copy(inbox, delivery.fact)?;
            }
        }
        Ok(faults)
    }

    /// Removes a copy from its packet. The first duplicate of a packet uses up a duplication.
    fn take_from_packet(
        &mut self,
        inbox: &mut Inbox,
        left: &mut FaultsLeft,
        fact: FactId,
        slot: PacketSlot,
        faults: &mut Vec<MessageFault>,
    ) -> Result<(), Impossible> {
        let packet = &mut inbox.packets[slot.packet];
        if !slot.is_duplicate {
            packet.originals.retain(|&original| original != fact);
            return Ok(());
        }

        if !packet.is_duplicated {
            left.duplications = left.duplications.checked_sub(1).ok_or(Impossible)?;
            packet.is_duplicated = true;
            // All unordered duplicates are put in flight at once, because they need not arrive.
            for duplicate in self.extract_unordered(&mut packet.duplicates) {
                faults.push(self.fault(packet, duplicate, Fate::Duplicated));
                let copies = self.maps.get(inbox.unordered, duplicate.0).saturating_add(1);
                inbox.unordered = self.maps.with(inbox.unordered, duplicate.0, copies);
            }
        }

        if self.is_ordered(fact) {
            faults.push(self.fault(packet, fact, Fate::Duplicated));
        }
        packet.duplicates.retain(|&duplicate| duplicate != fact);
        Ok(())
    }

    /// If a delivery is causal, adds its sending step to the past of the node.
    fn learn_past(&self, inbox: &mut Inbox, delivery: Delivery) {
        let Some(slot) = delivery.slot else { return };
        if !self.is_causal(delivery.fact) {
            return;
        }
        let packet = &inbox.packets[slot.packet];
        for (node, count) in inbox.past.iter_mut().enumerate() {
            let included = packet.past[node] + u32::from(node == packet.from.index());
            *count = included.max(*count);
        }
    }

    /// Returns whether the copy of `fact` in `slot` must not arrive after an ordered `delivery`.
    fn is_ahead(&self, inbox: &Inbox, fact: FactId, slot: PacketSlot, delivery: Delivery) -> bool {
        let Some(later_slot) = delivery.slot else { return false };
        let packet = &inbox.packets[slot.packet];
        let later_packet = &inbox.packets[later_slot.packet];
        let are_causal = self.is_causal(fact) && self.is_causal(delivery.fact);
        if packet.from != later_packet.from {
            return are_causal && packet.is_in(&later_packet.past);
        }

        // The slots of one sender are in the order of sending, with originals before duplicates.
        if slot == later_slot {
            self.program.is_queued_before(self.facts.get(fact), self.facts.get(delivery.fact))
        } else {
            let share_channel = self.connection(fact) == self.connection(delivery.fact);
            slot < later_slot && (share_channel || are_causal)
        }
    }

    /// If a delivery is ordered, loses everything that is ahead of it.
    fn lose_overtaken(
        &self,
        inbox: &mut Inbox,
        left: &mut FaultsLeft,
        delivery: Delivery,
        batch: &[Delivery],
        faults: &mut Vec<MessageFault>,
    ) -> Result<(), Impossible> {
        if !self.is_ordered(delivery.fact) {
            return Ok(());
        }

        for index in (0..inbox.packets.len()).rev() {
            let overtaken_among = |facts: &[FactId], is_duplicate| {
                let slot = PacketSlot { packet: index, is_duplicate };
                let is_ahead = |&fact: &FactId| self.is_ahead(inbox, fact, slot, delivery);
                Vec::from_iter(facts.iter().copied().filter(is_ahead))
            };
            let lost = overtaken_among(&inbox.packets[index].originals, false);
            let never_duplicated = overtaken_among(&inbox.packets[index].duplicates, true);

            // A connection has no gaps.
            let relation = |&fact: &FactId| self.facts.get(fact).relation;
            if lost.iter().any(|fact| self.program.connection_part(relation(fact)).is_some()) {
                return Err(Impossible);
            }
            // A lost message has no duplicate.
            if lost.iter().any(|&fact| batch.contains(&Delivery::duplicate(fact, index))) {
                return Err(Impossible);
            }
            let packet = &mut inbox.packets[index];
            packet.originals.retain(|fact| !lost.contains(fact));
            packet
                .duplicates
                .retain(|fact| !never_duplicated.contains(fact) && !lost.contains(fact));

            if !lost.is_empty() && !packet.is_lossy {
                if !self.program.faults.can_lose(packet.from, self.node) {
                    return Err(Impossible);
                }
                left.omissions = left.omissions.checked_sub(1).ok_or(Impossible)?;
                packet.is_lossy = true;
            }
            faults.extend(lost.into_iter().map(|fact| self.fault(packet, fact, Fate::Lost)));
        }
        Ok(())
    }

    /// Removes a timer or one copy of an unordered message.
    fn take_direct_copy(&mut self, inbox: &mut Inbox, fact: FactId) -> Result<(), Impossible> {
        let counts = if self.is_timer(fact) { &mut inbox.timers } else { &mut inbox.unordered };
        let remaining = match self.maps.get(*counts, fact.0) {
            0 => return Err(Impossible),
            // The log receives no further copy, so the rest can be dropped.
            UNBOUNDED if (self.max_receipts)(fact) == 0 => 0,
            UNBOUNDED => UNBOUNDED,
            copies => copies - 1,
        };
        *counts = self.maps.with(*counts, fact.0, remaining);
        Ok(())
    }

    /// Adds a packet whose `originals` still include the unordered messages. These move to
    /// [`Inbox::unordered`], where more than `cap` copies count as [`UNBOUNDED`].
    pub(super) fn send(&mut self, inbox: &mut Inbox, mut packet: Packet, cap: u32) {
        for fact in self.extract_unordered(&mut packet.originals) {
            let copies = self.maps.get(inbox.unordered, fact.0);
            if copies < (self.max_receipts)(fact) {
                let copies = if copies < cap { copies + 1 } else { UNBOUNDED };
                inbox.unordered = self.maps.with(inbox.unordered, fact.0, copies);
            }
        }
        inbox.packets.push(packet);
    }

    /// Drops what no step can receive, and sorts the packets, so that more inboxes are equal.
    pub(super) fn normalize(&self, inbox: &mut Inbox, left: FaultsLeft) {
        self.drop_unreceivable(inbox, left);

        // The sort is stable, so each channel keeps its order.
        inbox.packets.sort_by_key(|packet| {
            if self.has_ordered_messages(packet) {
                PacketKey::Ordered { sender: packet.from }
            } else {
                PacketKey::Unordered { duplicates: packet.duplicates.clone() }
            }
        });

        // Among unordered packets with the same contents, one for each remaining duplication is
        // enough.
        let max_equal = left.duplications.max(1);
        let mut repetitions = 0;
        inbox.packets.dedup_by(|packet, previous| {
            let is_repeated =
                !self.has_ordered_messages(previous) && previous.duplicates == packet.duplicates;
            repetitions = if is_repeated { repetitions + 1 } else { 0 };
            repetitions >= max_equal
        });
    }

    fn has_ordered_messages(&self, packet: &Packet) -> bool {
        !packet.originals.is_empty() || packet.duplicates.iter().any(|&fact| self.is_ordered(fact))
    }

    /// Drops the messages behind a blocked part of a channel, and duplicates that are impossible or
    /// not needed.
    fn drop_unreceivable(&self, inbox: &mut Inbox, left: FaultsLeft) {
        let mut fronts: BTreeMap<Channel, ChannelFront> = BTreeMap::new();
        for packet in &mut inbox.packets {
            let sender = packet.from;
            let is_blocked = |fact| {
                fronts.get(&(sender, self.connection(fact))).is_some_and(|front| front.is_blocked)
            };
            packet
                .originals
                .retain(|&fact| !is_blocked(fact) || self.holds_up_more_than_front(fact));

            let can_duplicate = packet.is_duplicated || left.duplications > 0;
            let is_needed =
                |fact: FactId| self.maps.get(inbox.unordered, fact.0) < (self.max_receipts)(fact);
            packet.duplicates.retain(|&fact| can_duplicate && !is_blocked(fact) && is_needed(fact));

            if !packet.is_lossy {
                self.extend_fronts(&mut fronts, packet, left);
            }
        }
        inbox
            .packets
            .retain(|packet| !packet.originals.is_empty() || !packet.duplicates.is_empty());

        for packet in &mut inbox.packets {
            let mut copies = packet.originals.iter().chain(&packet.duplicates);
            if !copies.any(|&fact| self.is_causal(fact)) {
                packet.past.clear();
            }
        }
    }

    /// Returns whether a message can hold up one that the front of its channel does not. That is so
    /// if it is causal, and others on its connection are not.
    fn holds_up_more_than_front(&self, fact: FactId) -> bool {
        let is_mixed = |connection| !self.program.is_causal_connection(connection);
        self.is_causal(fact) && self.connection(fact).is_some_and(is_mixed)
    }

    /// Adds a packet to the fronts of its channels, and blocks those that now take more omissions
    /// to pass than are left.
    fn extend_fronts(
        &self,
        fronts: &mut BTreeMap<Channel, ChannelFront>,
        packet: &Packet,
        left: FaultsLeft,
    ) {
        let can_lose = self.program.faults.can_lose(packet.from, self.node);
        let omissions_left = if can_lose { left.omissions } else { 0 };

        let mut counted_connections = BTreeSet::new();
        for &fact in &packet.originals {
            let connection = self.connection(fact);
            let max_receipts = (self.max_receipts)(fact);
            let front = fronts.entry((packet.from, connection)).or_default();
            if max_receipts == 0 {
                let is_first_in_packet = counted_connections.insert(connection);
                if is_first_in_packet {
                    front.unwanted_packets += 1;
                }
            }
            let copies = front.copies.entry(fact).or_default();
            *copies += 1;

            // Both numbers are lower bounds on the omissions that are needed.
            let surplus_copies = copies.saturating_sub(max_receipts);
            if front.unwanted_packets.max(surplus_copies) > omissions_left {
                front.is_blocked = true;
            }
        }
    }
}

/// The sort key of a packet in a normalized inbox.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum PacketKey {
    Ordered { sender: NodeId },
    Unordered { duplicates: Vec<FactId> },
}

/// A summary of the first packets on a channel. Lossy packets are ignored, because passing them is
/// free.
#[derive(Default)]
struct ChannelFront {
    /// The number of packets with a message that no line receives.
    unwanted_packets: u32,
    /// The number of packets that contain each message.
    copies: BTreeMap<FactId, u32>,
    /// Whether nothing behind these packets can arrive.
    is_blocked: bool,
}
