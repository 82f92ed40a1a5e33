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
use crate::liveness::messages::{Mail, MessagesTo};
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
        let steps = &self.steps;
        let node = steps.local(local).node;
        let mut is_in_flight = vec![false; steps.table.messages.len()];
        for &message in steps.list(available) {
            is_in_flight[message] = true;
        }
        let mut visited = FxHashSet::from_iter([local]);
        let mut worklist = steps.local(local).known_steps.clone();
        // For each message that is not in flight, the steps to try again once it is.
        let mut waiting_for: FxHashMap<MessageId, Vec<StepId>> = FxHashMap::default();
        let mut sent = Vec::new();

        while let Some(step) = worklist.pop() {
            let is_missing =
                |&message: &MessageId| !is_in_flight[message] && !steps.message(message).is_offer();
            if let Some(missing) = steps.inbox(step).iter().copied().find(is_missing) {
                if steps.message(missing).is_sent_by_addressee {
                    waiting_for.entry(missing).or_default().push(step);
                }
                continue;
            }
            if !counters.includes(steps[step].used_counters) {
                continue;
            }

            for message in steps.sent_and_timers(step) {
                if !is_in_flight[message] {
                    is_in_flight[message] = true;
                    worklist.extend(waiting_for.remove(&message).unwrap_or_default());
                    if steps.message(message).to != node {
                        sent.push(message);
                    }
                }
            }
            let target = steps[step].effect.to;
            if visited.insert(target) {
                worklist.extend(&steps.local(target).known_steps);
            }
        }

        self.steps.budget.check()?;
        Ok(self.steps.intern_mail(&sent))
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
