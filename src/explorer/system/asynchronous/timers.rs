//! Timers (semantics §2). A timer that is set is one copy in the buffer of its node.

use super::{Asynchronous, Choice, Stop, buffer, local};
use crate::eval::store::FactId;
use crate::system::network::Addressed;
use dedalus::program::{NodeId, RelationId};
use search::system::{BufferId, Outcomes as _, System as _};

impl Asynchronous<'_> {
    pub(super) fn relation_of(&self, fact: FactId) -> RelationId {
        self.steps.fact(fact).relation
    }

    pub(super) fn is_timer(&self, fact: FactId) -> bool {
        self.program.is_timer(self.relation_of(fact))
    }

    /// Interprets what a node sends to itself. Returns its buffer without the timers that are
    /// cancelled or set again, and leaves in `facts` what must be added to this buffer.
    pub(super) fn set_timers(&mut self, buffer: BufferId, facts: &mut Vec<FactId>) -> BufferId {
        let program = self.program;
        let steps = &self.steps;
        let sent = facts.clone();
        let fact = |id: FactId| steps.fact(id);
        let is_cancelled =
            |timer: FactId| sent.iter().any(|&helper| program.cancels(fact(helper), fact(timer)));
        let is_timer = |id: FactId| program.is_timer(fact(id).relation);
        facts.retain(|&id| {
            program.is_message(fact(id).relation) || is_timer(id) && !is_cancelled(id)
        });
        self.traffic
            .retain(buffer, |id| !(is_timer(id) && (sent.contains(&id) || is_cancelled(id))))
    }

    /// Returns a buffer after a restart of its node.
    pub(super) fn without_volatile_timers(&mut self, buffer: BufferId) -> BufferId {
        let program = self.program;
        let steps = &self.steps;
        if program.environment.timers.is_empty() {
            return buffer;
        }
        let is_volatile = |relation| program.is_timer(relation) && !program.is_durable(relation);
        self.traffic.retain(buffer, |fact| !is_volatile(steps.fact(fact).relation))
    }

    /// Whether a choice fires a timer although the system is not quiet.
    pub(super) fn fires_while_busy(&mut self, state: &[u32], choice: Choice) -> Result<bool, Stop> {
        if !self.traffic.inbox(choice.inbox).iter().any(|&fact| self.is_timer(fact)) {
            return Ok(false);
        }
        for node in NodeId::range(self.nodes())
            .filter(|&node| !self.has_stopped(state, node))
            .collect::<Vec<_>>()
        {
            let before = local(state, node);
            let timers = buffer(state, node);
            if !self.traffic.facts(timers).into_iter().all(|fact| self.is_timer(fact)) {
                return Ok(true);
            }
            let idle = self.steps.moved(node, before, 0, &[])?;
            let mut sent = self
                .steps
                .sent(idle.sent)
                .iter()
                .map(|&Addressed { fact, .. }| self.relation_of(fact));
            if idle.next != before
                || sent
                    .any(|sent| self.program.is_message(sent) || self.program.is_obligation(sent))
            {
                return Ok(true);
            }
            let mut next = state.to_vec();
            self.send(node, idle.sent, &mut next);
            if next != state {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
