//! The look-ahead, which over-approximates what the nodes can send from a state on.
//!
//! It is a least fixed point. At first, the messages in a node's buffer are *available* to it. Each
//! node then takes all known steps (those that the search has found possible) that receive only
//! available messages, and what these send becomes available to their addressees. If `a` has a
//! `request` on which it sends `query` to `b`, and `b` answers that with `result`, then `result`
//! becomes available to `a`.
//!
//! Messages are never used up, and nodes are never combined into global states. The result is thus
//! too large, which is safe, but it is cheap to compute and easy to memoize.

use crate::liveness::configurations::Configuration;
use crate::liveness::counters::CounterSet;
use crate::liveness::ids::{ConfigurationId, List, LocalRef, MessageId, StepId};
use crate::liveness::messages::{Mail, MessageInfo, MessagesTo};
use crate::liveness::states::GlobalState;
use crate::liveness::tables::{FairTables, TableAccess, TableQuery};
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use rustc_hash::{FxHashMap, FxHashSet};
use search::system::SearchStop;
use stepper::Inline;

/// The worklist of the fixed point. Callers drive the iteration, because they treat some nodes
/// specially, and stop at the first conflict.
pub(super) struct LookAhead {
    /// For each node, the set of messages that it may receive.
    pub available: Inline<List<MessageId>>,
    /// For each node, whether it has yet to be visited with these messages.
    is_pending: Inline<bool>,
    last_sender: NodeId,
}

impl LookAhead {
    /// Starts with the buffers of a state. The first node to be visited is the one after `node`.
    pub(super) fn starting_after(
        access: &mut TableAccess<'_, '_>,
        state: &GlobalState,
        node: NodeId,
    ) -> Result<Self, SearchStop> {
        let mut available = Inline::new();
        for &configuration in &state.nodes {
            available
                .push(access.ask(TableQuery::AvailableMessages { configuration, withheld: None })?);
        }
        let is_pending = Inline::from_iter(std::iter::repeat_n(true, state.nodes.len()));
        Ok(LookAhead { available, is_pending, last_sender: node })
    }

    /// Returns the next node to visit, or `None` at the fixed point. Going round-robin lets a node
    /// collect mail from all others between two visits, so there are few different queries.
    pub(super) fn next_sender(&mut self) -> Option<NodeId> {
        let first = self.last_sender.index() + 1;
        let mut round_robin = (first..self.is_pending.len()).chain(0..first);
        let sender = round_robin.find(|&node| self.is_pending[node])?;
        self.is_pending[sender] = false;
        self.last_sender = NodeId::new(sender);
        Some(self.last_sender)
    }

    /// Returns what a node can send with the messages that are available to it so far.
    pub(super) fn mail_from(
        &self,
        access: &mut TableAccess<'_, '_>,
        state: &GlobalState,
        node: NodeId,
    ) -> Result<Mail, SearchStop> {
        let Configuration { local, counters, .. } = access[state.nodes[node]];
        if access.may_get_early_facts(node) {
            // Early facts are delivered as soon as they are sent, so the steps that the node would
            // take without them are not known, and we cannot follow its paths. See
            // `partial_order.rs`.
            let clock = access.steps.local(local).clock;
            access.ask(TableQuery::AllKnownMail { node, clock })
        } else {
            let available = self.available[node.index()];
            access.ask(TableQuery::PossibleMail { local, counters, available })
        }
    }

    /// Makes available at once what a long exchange of messages would add one visit at a time,
    /// except for the messages on the channel of `withheld`.
    ///
    /// The result is not memoized, so this only pays if many visits remain. The iteration still
    /// goes on to a fixed point, which makes it right whatever is added here.
    pub(super) fn leap(
        &mut self,
        access: &mut TableAccess<'_, '_>,
        state: &GlobalState,
        withheld: MessageId,
    ) -> Result<(), SearchStop> {
        let tables = access.write()?;
        let locals = Vec::from_iter(state.nodes.iter().map(|&node| tables[node].local));
        let counters = tables[state.nodes[0]].counters;
        let &MessageInfo { to, channel, .. } = tables.steps.message(withheld);
        let can_arrive =
            |it: &MessageInfo| channel.is_none() || (it.to, it.channel) != (to, channel);

        let mut sent = tables.follow_known_steps(&locals, counters, &self.available, can_arrive)?;
        sent.retain(|&message| can_arrive(tables.steps.message(message)));
        let mail = tables.steps.intern_mail(&sent);
        self.make_available(access, mail)
    }

    /// Makes mail available to its addressees. Those to which it is new need another visit.
    pub(super) fn make_available(
        &mut self,
        access: &mut TableAccess<'_, '_>,
        mail: Mail,
    ) -> Result<(), SearchStop> {
        for index in 0..access.steps.list(mail).len() {
            let MessagesTo { to, messages } = access.steps.list(mail)[index];
            let before = self.available[to.index()];
            let after = access.ask(TableQuery::Union(before, messages))?;
            self.available[to.index()] = after;
            plant_bug!(access.steps.mutation, ReductionBug::ShortLookAhead, continue);
            if after != before {
                self.is_pending[to.index()] = true;
            }
        }
        Ok(())
    }
}

impl FairTables<'_> {
    pub(crate) fn may_get_early_facts(&self, node: NodeId) -> bool {
        if self.renaming.is_some() {
            // With symmetry, the search may have seen only an image of the node get them.
            self.learned.has_early_facts.contains(&true)
        } else {
            self.learned.has_early_facts[node]
        }
    }

    /// Returns the set of messages in a buffer that can arrive while the first copy of `withheld`
    /// does not. That copy must be due, and at the front of its channel.
    pub(crate) fn available_messages(
        &mut self,
        configuration: ConfigurationId,
        withheld: Option<MessageId>,
    ) -> List<MessageId> {
        let mut buffer = self.buffer(configuration);
        if let Some(withheld) = withheld {
            let first_copy = buffer.due.partition_point(|copy| copy.message < withheld);
            buffer.due.remove(first_copy);

            let blocked_channel = self.steps.message(withheld).channel;
            buffer.due.retain(|copy| {
                let is_behind_withheld = !copy.is_at_front()
                    && self.steps.message(copy.message).channel == blocked_channel;
                !is_behind_withheld
            });
        }
        let due = buffer.due.iter().map(|copy| copy.message);
        self.steps.intern_set(due.chain(buffer.lasting).collect())
    }

    /// Returns the mail that paths of known steps from a local state can send to other nodes. The
    /// steps may receive the `available` messages, offers, and what the node sends to itself.
    pub(crate) fn possible_mail(
        &mut self,
        local: LocalRef,
        counters: CounterSet,
        available: List<MessageId>,
    ) -> Result<Mail, SearchStop> {
        let node = self.steps.local(local).node;
        let is_sent_to_itself = |message: &MessageInfo| message.is_sent_by_addressee;
        let mut sent =
            self.follow_known_steps(&[local], counters, &[available], is_sent_to_itself)?;
        sent.retain(|&message| self.steps.message(message).to != node);
        Ok(self.steps.intern_mail(&sent))
    }

    /// Returns the further messages and timers that paths of known steps from some local states
    /// send. The steps may receive the `available` messages, offers, and those sent messages that
    /// pass the test `can_arrive`.
    fn follow_known_steps(
        &mut self,
        locals: &[LocalRef],
        counters: CounterSet,
        available: &[List<MessageId>],
        can_arrive: impl Fn(&MessageInfo) -> bool,
    ) -> Result<Vec<MessageId>, SearchStop> {
        self.check_work()?;
        let steps = &self.steps;
        let mut is_in_flight = vec![false; steps.table.messages.len()];
        for &message in available.iter().flat_map(|&set| steps.list(set)) {
            is_in_flight[message] = true;
        }
        let mut is_sent = is_in_flight.clone();
        let mut visited = FxHashSet::from_iter(locals.iter().copied());
        let known_steps = |&local: &LocalRef| &steps.local(local).known_steps;
        let mut worklist: Vec<StepId> = locals.iter().flat_map(known_steps).copied().collect();
        // For each message that is not in flight, the steps to try again once it is.
        let mut waiting_for: FxHashMap<MessageId, Vec<StepId>> = FxHashMap::default();
        let mut sent = Vec::new();
        let mut lookups = 0;

        while let Some(step) = worklist.pop() {
            lookups += 1;
            let is_missing =
                |&message: &MessageId| !is_in_flight[message] && !steps.message(message).is_offer();
            if let Some(missing) = steps.inbox(step).iter().copied().find(is_missing) {
                if can_arrive(steps.message(missing)) {
                    waiting_for.entry(missing).or_default().push(step);
                }
                continue;
            }
            if !counters.includes(steps[step].used_counters) {
                continue;
            }

            for message in steps.sent_and_timers(step) {
                if is_sent[message] {
                    continue;
                }
                is_sent[message] = true;
                sent.push(message);
                if can_arrive(steps.message(message)) {
                    is_in_flight[message] = true;
                    worklist.extend(waiting_for.remove(&message).unwrap_or_default());
                }
            }
            let target = steps[step].effect.to;
            if visited.insert(target) {
                worklist.extend(known_steps(&target));
            }
        }

        self.steps.charge_lookups(lookups);
        self.steps.budget.check()?;
        Ok(sent)
    }

    /// Returns the mail of all known steps of a node, from this value of its clock on.
    pub(crate) fn all_known_mail(&mut self, node: NodeId, clock: u32) -> Mail {
        let steps = &self.steps;
        let mut sent_sets = Vec::new();
        for &step in &steps.table.known {
            let from = steps.local(steps[step].from);
            if from.node == node && from.clock >= clock {
                sent_sets.push(steps[step].effect.sent);
            }
        }
        sent_sets.sort_unstable();
        sent_sets.dedup();

        let sent: Vec<MessageId> =
            sent_sets.iter().flat_map(|&set| steps.list(set)).copied().collect();
        self.steps.intern_mail(&sent)
    }
}
