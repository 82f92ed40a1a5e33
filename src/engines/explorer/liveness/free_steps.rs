//! Free steps: takes retransmissions at once, and makes their messages lasting.
//!
//! This is the acceleration of Karp and Miller for a cycle of one step (*Parallel program
//! schemata*, 1969, <https://doi.org/10.1016/S0022-0000(69)80011-5>). [`super::pumping`] handles
//! longer cycles.
//!
//! A step is *free* if it sends something, is no restart or limited input, and leaves the
//! configuration of its node (its local state and buffer) as it is. It can then repeat any number
//! of times, so its messages become [lasting](super::configurations). After each move, the search
//! *saturates* the state: it takes free steps until nothing changes.
//!
//! # Example
//!
//! ```text
//! ping(#P)@async :- peer(#a, P), notin ack(#a);
//! ack(#a)@async :- ping(#b);
//! ```
//!
//! With the fact `peer(#a, b)`, the idle step of `a` is free, so `ping` becomes lasting at `b`.
//! Receiving a lasting message does not remove it, so the reply of `b` is free too, and `ack`
//! becomes lasting at `a`. The first stored state already has both.
//!
//! # Why it is sound
//!
//! A lasting message need not arrive, so the saturated state also represents the runs that never
//! take the free step. Early messages ([`super::monotonicity`]) are the exception, because they
//! arrive at once. A free step may therefore send an early message only if every run is going to
//! send that message. Likewise, saturation takes an *inevitable* idle step, which only derives
//! early facts that every run gets.

use super::configurations::{Configuration, MessageCopy, SendMode};
use super::counters::CounterSet;
use super::ids::{ConfigurationId, List, LocalRef, MessageId, StepId};
use super::messages::Mail;
use super::states::GlobalState;
use super::steps::LocalEffect;
use super::tables::{FairTables, TableAccess, TableQuery};
use bytemuck::{Pod, Zeroable};
use dedalus::program::NodeId;
use search::system::SearchStop;

/// Saturation visits each node at most this often, because new early facts may never end.
const MAX_ROUNDS: usize = 1 << 8;

/// Differs from the identifier of every configuration.
const NO_CONFIGURATION: ConfigurationId = ConfigurationId(u32::MAX);

/// What one round of saturation does at one node.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
pub(super) struct Saturation {
    /// The node's next configuration, which differs only after an inevitable idle step.
    next: ConfigurationId,
    /// What the steps send.
    mail: Mail,
    steps: List<StepId>,
}

/// A step that saturation has taken.
#[derive(Debug, Clone, Copy)]
pub(super) struct SaturationStep {
    pub step: StepId,
    /// Whether the [`Saturation`] that it belongs to has changed some local state.
    pub adds_early_facts: bool,
}

impl FairTables<'_> {
    /// Returns whether a step is free in the configurations that it does not change.
    pub(crate) fn can_be_free(&self, step: StepId) -> bool {
        let sent = self.steps.sent(step);
        let is_harmless =
            |&message: &MessageId| !self.steps.message(message).is_early || self.is_resent(message);
        self.steps[step].used_counters.is_empty()
            && !sent.is_empty()
            && sent.iter().all(is_harmless)
    }

    fn is_resent(&self, message: MessageId) -> bool {
        self.steps.treatment(self.steps.message(message).fact).is_resent
    }

    /// Returns the steps that the search takes at once in a configuration: the idle step if it is
    /// inevitable, and otherwise the free steps that receive at most one message.
    pub(crate) fn saturation(&mut self, from: ConfigurationId) -> Result<Saturation, SearchStop> {
        if self.has_crashed(from) {
            return Ok(Saturation { next: from, mail: List::EMPTY, steps: List::EMPTY });
        }

        self.check_work()?;

        let local = self[from].local;
        let idle = self.steps.idle_step(local)?;
        if self.is_inevitable(idle) {
            self.steps.learn(idle);
            let LocalEffect { to, mail, .. } = self.steps[idle].effect;
            let base = Configuration { local: to, ..self[from] };
            let next = self.intern_without_dead(base, self.buffer(from))?;
            return Ok(Saturation { next, mail, steps: self.steps.intern(&[idle]) });
        }

        let mut free = Vec::new();
        let nothing_received = &[];
        if self.is_free(from, idle, nothing_received) {
            self.steps.learn(idle);
            free.push(idle);
        }
        for message in self.repeatable_messages(from)? {
            let step = self.steps.receiving_step(local, message)?;
            if self.is_free(from, step, &[MessageCopy::at_front(message)]) {
                self.steps.learn(step);
                free.push(step);
            }
        }

        let sent: Vec<MessageId> =
            free.iter().flat_map(|&step| self.steps.sent(step)).copied().collect();
        let mail = self.steps.intern_mail(&sent);
        Ok(Saturation { next: from, mail, steps: self.steps.intern(&free) })
    }

    /// Returns what a node may receive without using it up: offers without a limit, timers (which
    /// the step can set again), and lasting messages that are not staged.
    fn repeatable_messages(&mut self, from: ConfigurationId) -> Result<Vec<MessageId>, SearchStop> {
        let local = self[from].local;
        if self.steps.is_recovering(local) {
            return Ok(Vec::new());
        }

        let mut messages = self.steps.offers(local, CounterSet::EMPTY)?;
        let steps = &self.steps;
        messages.extend(self.due_messages(from).filter(|&id| steps.message(id).is_timer()));
        messages.extend(self.lasting(from).iter().filter(|&&id| !steps.message(id).is_staged()));
        Ok(messages)
    }

    fn is_free(&self, from: ConfigurationId, step: StepId, received: &[MessageCopy]) -> bool {
        !self.steps[step].changes_local_state()
            && self.can_be_free(step)
            && self.due_after(from, step, received) == self.due(from)
    }

    /// Returns whether an idle step only adds early facts and sends messages that every run is
    /// going to have.
    fn is_inevitable(&self, idle: StepId) -> bool {
        let steps = &self.steps;
        let step = &steps[idle];
        let node = steps.node(idle);
        let has_other_effects = step.effect.touches_timers() || !step.effect.violated.is_empty();
        if !step.changes_local_state() || has_other_effects || !self.learned.has_early_facts[node] {
            return false;
        }

        let without_inevitable_facts = |local: LocalRef| {
            let (clock, mut facts) =
                steps.system.steps.clock_and_facts(node, steps.local(local).id);
            facts.retain(|&fact| !steps.treatment(fact).is_inevitable);
            (clock, facts)
        };
        without_inevitable_facts(step.from) == without_inevitable_facts(step.effect.to)
            && steps.sent(idle).iter().all(|&message| self.is_resent(message))
    }
}

impl TableAccess<'_, '_> {
    /// Takes free steps until nothing changes.
    pub(crate) fn saturate_all_nodes(&mut self, state: &mut GlobalState) -> Result<(), SearchStop> {
        self.saturate(state, &mut Vec::new())
    }

    /// Like [`Self::saturate_all_nodes`], but skips unchanged nodes. `saturated` has, for each
    /// node, the last configuration whose free steps were taken. It is updated, and may start out
    /// empty.
    pub(super) fn saturate(
        &mut self,
        state: &mut GlobalState,
        saturated: &mut Vec<ConfigurationId>,
    ) -> Result<(), SearchStop> {
        self.saturate_with_trace(state, saturated, None)
    }

    /// Like [`Self::saturate`], and appends the steps that it takes to `trace`.
    pub(crate) fn saturate_with_trace(
        &mut self,
        state: &mut GlobalState,
        saturated: &mut Vec<ConfigurationId>,
        mut trace: Option<&mut Vec<SaturationStep>>,
    ) -> Result<(), SearchStop> {
        saturated.resize(self.node_count, NO_CONFIGURATION);
        for _ in 0..MAX_ROUNDS {
            if *saturated == state.nodes {
                break;
            }
            for node in NodeId::range(self.node_count) {
                if saturated[node] == state.nodes[node] {
                    continue;
                }
                saturated[node] = state.nodes[node];

                if let Some(trace) = &mut trace {
                    let before = state.nodes.clone();
                    let steps = self.take_free_steps(state, node)?;
                    let adds_early_facts = !self.have_same_locals(&before, &state.nodes);
                    for &step in self.steps.list(steps) {
                        trace.push(SaturationStep { step, adds_early_facts });
                    }
                } else {
                    self.take_free_steps(state, node)?;
                }
            }
        }
        Ok(())
    }

    /// Applies the [`Saturation`] of one node, and returns its steps.
    #[inline]
    fn take_free_steps(
        &mut self,
        state: &mut GlobalState,
        node: NodeId,
    ) -> Result<List<StepId>, SearchStop> {
        let Saturation { next, mail, steps } =
            self.ask_struct(TableQuery::Saturation { configuration: state.nodes[node] })?;
        state.nodes[node] = next;
        let no_stamp = List::EMPTY;
        self.send(state, mail, no_stamp, SendMode::Repeated)?;
        Ok(steps)
    }
}
