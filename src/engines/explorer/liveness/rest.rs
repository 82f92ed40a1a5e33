//! Finds the configurations that the loop of a fair run can pass.
//!
//! Late in a fair run, nodes take only [cyclic](super::cycles) steps. So every copy in flight was
//! sent by a cyclic step, and a cyclic step is going to *consume* it, by receiving it or by
//! canceling it if it is a timer. A configuration is *at rest* if that is possible within the
//! cycles through its local state. A node *must move* if no silent path brings it to rest.
//!
//! A *configuration* is a local state with its buffer, whose *due* messages must arrive. A *cyclic*
//! step is one that a run may take infinitely often, and a *silent* step is one that no other node
//! notices.
//!
//! # Example
//!
//! A node at rest need not be idle. If `a` sends heartbeats forever and `b` acknowledges each, then
//! `b` is at rest even while a heartbeat is due. But it is not at rest while a `request` is due
//! that `a` sends only once. If `b` just stores the request, a silent step brings it to rest. If it
//! replies, it must move.

use super::configurations::Configuration;
use super::counters::CounterSet;
use super::ids::{ConfigurationId, List, LocalRef, MessageId, StepId};
use super::messages::Mail;
use super::moves::ClosureMember;
use super::tables::{FairTables, TableQuery};
use crate::reduction::ReductionBug;
use bytemuck::{Pod, Zeroable};
use dedalus::plant_bug;
use search::system::SearchStop;

/// A configuration in which a node can begin a loop.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Pod, Zeroable)]
#[repr(C)]
pub(super) struct RestPoint {
    pub configuration: ConfigurationId,
    /// What the node sends in every fair loop from there.
    pub certain_mail: Mail,
}

impl FairTables<'_> {
    /// Returns whether no silent path brings a node to rest.
    pub(crate) fn must_move(&mut self, start: ConfigurationId) -> Result<bool, SearchStop> {
        if self.is_at_rest(start)? {
            return Ok(false);
        }
        // The ends of long paths have received the most, so they are the likeliest to be at rest.
        for member in self.silent_closure(start)?.into_iter().rev() {
            if self.is_at_rest(member.configuration)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the set of configurations on the silent paths from `start` that can begin a loop.
    pub(crate) fn rest_points(
        &mut self,
        start: ConfigurationId,
    ) -> Result<List<RestPoint>, SearchStop> {
        let mut rest_points = Vec::new();
        for ClosureMember { configuration, .. } in self.silent_closure(start)? {
            let Some(sent) = self.sent_if_at_rest(configuration)? else { continue };
            if self.learned.cycles.timers_wait_for_quiet && !self.is_quiet(configuration)? {
                continue;
            }
            rest_points.push(RestPoint {
                configuration: self.at_loop_start(configuration),
                certain_mail: self.steps.intern_mail(&sent),
            });
        }
        Ok(self.steps.intern_set(rest_points))
    }

    pub(crate) fn is_at_rest(
        &mut self,
        configuration: ConfigurationId,
    ) -> Result<bool, SearchStop> {
        Ok(self.sent_if_at_rest(configuration)?.is_some())
    }

    /// Returns `None` if a configuration is not at rest, and otherwise messages that every fair
    /// loop through it sends.
    fn sent_if_at_rest(
        &mut self,
        configuration: ConfigurationId,
    ) -> Result<Option<Vec<MessageId>>, SearchStop> {
        let local = self[configuration].local;
        if self.steps.has_crashed(local) {
            return Ok(Some(Vec::new()));
        }

        let cycles = &self.learned.cycles;
        if !cycles.has_analyzed(local) {
            // This is a guess, which the next analysis replaces.
            let idle = self.steps.idle_step(local)?;
            let has_mail = self.due_in_loop(configuration).next().is_some();
            let seems_at_rest = !has_mail && !self.steps[idle].changes_local_state();
            return Ok(if seems_at_rest { Some(Vec::new()) } else { None });
        }

        let Some(component) = cycles.component(local) else { return Ok(None) };
        if !self.due_in_loop(configuration).all(|message| cycles.recurs(message)) {
            return Ok(None);
        }

        // `must` rules are weakly fair, so a loop that leaves the local state may escape them.
        let never_leaves =
            cycles.steps_in(component).iter().all(|&id| self.steps[id].from == local);
        let mut pending = if never_leaves { self.steps.obligations(local)? } else { Vec::new() };
        pending.extend(self.due_in_loop(configuration));

        // A fair loop has a step that consumes each pending message, and in any case some step.
        let any_step = None;
        let mut sent = Vec::new();
        for consumed in pending.into_iter().map(Some).chain([any_step]) {
            match self.ask_certainly_sent(component, consumed)? {
                Some(messages) => sent.extend(self.steps.list(messages)),
                None => return Ok(None),
            }
        }
        Ok(Some(sent))
    }

    /// Returns the messages that every cyclic step of a component sends. If `consumed` is given,
    /// only the steps that consume this message count. Returns `None` if no step counts.
    pub(crate) fn certainly_sent(
        &mut self,
        component: u32,
        consumed: Option<MessageId>,
    ) -> Option<List<MessageId>> {
        let cyclic = self.learned.cycles.steps_in(component).iter().copied();
        let mut consumers =
            cyclic.filter(|&step| consumed.is_none_or(|message| self.consumes(step, message)));

        let mut sent_by_all = self.steps.sent(consumers.next()?).to_vec();
        for step in consumers {
            sent_by_all.retain(|&message| self.steps.sends(step, message));
        }
        Some(self.steps.intern(&sent_by_all))
    }

    /// The memoized form of [`Self::certainly_sent`].
    fn ask_certainly_sent(
        &mut self,
        component: u32,
        consumed: Option<MessageId>,
    ) -> Result<Option<List<MessageId>>, SearchStop> {
        self.ask(TableQuery::CertainlySent { component, consumed }).map(List::into_option)
    }

    fn consumes(&self, step: StepId, message: MessageId) -> bool {
        let receives = self.steps.receives(step, message);
        plant_bug!(self.steps.mutation, ReductionBug::NeverCancelled, return receives);
        receives || self.steps.cancels(&self.steps[step], message)
    }

    /// Returns whether a loop through a local state at rest can consume or drop all these messages.
    pub(crate) fn loop_can_consume(
        &mut self,
        local: LocalRef,
        counters: CounterSet,
        messages: List<MessageId>,
    ) -> Result<bool, SearchStop> {
        // Without a component, the node has crashed or its local state is not yet analyzed.
        let Some(component) = self.learned.cycles.component(local) else { return Ok(true) };
        for message in self.steps.list(messages).to_vec() {
            let has_consumer = self.ask_certainly_sent(component, Some(message))?.is_some();
            let may_stay = self.is_postponed(local, message);
            if !has_consumer && !may_stay && !self.is_dead(local, counters, message)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns a configuration without the lasting messages whose copies have all arrived when a
    /// loop starts: those that do not recur, or every lasting message if loops start in a quiet
    /// state. Its [postponed](super::premature) copies are dropped too.
    pub(crate) fn at_loop_start(&mut self, configuration: ConfigurationId) -> ConfigurationId {
        let cycles = &self.learned.cycles;
        let lasting = if cycles.timers_wait_for_quiet {
            List::EMPTY
        } else {
            let mut recurring = self.lasting(configuration).to_vec();
            recurring.retain(|&message| cycles.recurs(message));
            self.steps.intern(&recurring)
        };

        let mut due = self.due(configuration).to_vec();
        due.retain(|copy| !self.is_postponed(self[configuration].local, copy.message));
        let due = self.steps.intern(&due);
        self.intern_configuration(Configuration { due, lasting, ..self[configuration] })
    }

    /// Returns whether a node is quiet in the sense of `timely` (semantics §2): only timers are
    /// due, its idle step does nothing, and no `must` rule applies. A crashed node is quiet.
    pub(super) fn is_quiet(&mut self, configuration: ConfigurationId) -> Result<bool, SearchStop> {
        let Some(idle) = self.transitions(configuration)?.next() else { return Ok(true) };
        let idle = self.transition(idle);
        let before = self[configuration];
        let after = self[idle.to];

        let idles_in_place = before.local == after.local
            && before.due == after.due
            && self.steps[idle.step].effect.sent.is_empty();
        Ok(idles_in_place
            && self.due_messages(configuration).all(|due| self.steps.message(due).is_timer())
            && self.steps.obligations(before.local)?.is_empty())
    }
}
