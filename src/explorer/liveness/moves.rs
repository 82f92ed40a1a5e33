//! What one node can do by itself.
//!
//! A transition is *silent* if it sends nothing, uses no counter and records no history. No other
//! node notices it, and it stays possible when more messages come, so it can wait until its node
//! does something else. Every finite run can therefore be reordered into *moves*, each a silent
//! path and one more transition, followed by a last silent path of each node.
//!
//! If two moves do the same to the rest of the system, and a silent path leads from the end of the
//! first to the end of the second, we keep only the first. A run with the second one can take the
//! first and this path instead.

use super::configurations::{Configuration, Pending};
use super::ids::{ConfigurationId, List, LocalRef, Mail, MessageId, StepId};
use super::steps::{Action, Effect, RESTARTS, Source};
use super::tables::Tables;
use crate::reduction::Mutation;
use bytemuck::{Pod, Zeroable};
use search::sorting::SharedSort;
use search::words::number;
use semantics::budget::Bound;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The maximum number of batches that a node can receive in one configuration.
const MAX_BATCHES: usize = 1 << 14;

/// A silent transition counts as a move if it goes beyond this depth or this number of
/// configurations.
const MAX_DEPTH: usize = 1 << 6;
const MAX_CLOSURE: usize = 1 << 17;

/// What a transition means for the rest of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    Silent,
    /// It stages a lasting message. That is silent too, but as a move it keeps the silent paths of
    /// gossip short.
    Staging,
    /// It sends and leaves its configuration as it is, like a retry timer, so it can repeat any
    /// number of times.
    Free,
    Visible,
    /// Its step fails.
    Failing,
}

/// A step from a configuration.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Transition {
    pub from: ConfigurationId,
    pub to: ConfigurationId,
    pub step: StepId,
    /// The multiset of messages that it receives.
    pub received: List<MessageId>,
    pub kind: Kind,
}

/// What the search does at once in a configuration.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
pub struct Saturation {
    pub next: ConfigurationId,
    /// The mail that becomes lasting.
    pub mail: Mail,
    pub steps: List<StepId>,
}

/// What the silent paths from a configuration lead to.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
pub struct Summary {
    /// The last transitions of the moves.
    pub moves: List,
    /// The goals that the steps violate.
    pub violated: List,
    pub snapshots: List,
}

/// A configuration on a silent path, with the transition that leads to it.
pub type Visit = (ConfigurationId, Option<u32>);

impl Tables<'_> {
    pub fn transition(&self, transition: u32) -> Transition {
        self.cache.transitions[transition as usize]
    }

    /// Returns the indices of the transitions from a configuration. The idle one is first.
    pub fn transitions(&mut self, from: ConfigurationId) -> Result<Range<u32>, Bound> {
        if let Some(known) = &self.entry(from).transitions {
            return Ok(known.clone());
        }
        self.check_work()?;
        let start = number(self.cache.transitions.len());
        if !self.steps.has_crashed(self[from].local) {
            self.add_transitions(from)
                .inspect_err(|_| self.cache.transitions.truncate(start as usize))?;
        }
        let range = start..number(self.cache.transitions.len());
        self.cache.entries[from].transitions = Some(range.clone());
        Ok(range)
    }

    fn add_transitions(&mut self, from: ConfigurationId) -> Result<(), Bound> {
        let Configuration { local, counters, lasting, .. } = self[from];
        let idle = self.steps.idle(local)?;
        self.add_transition(from, idle, &[])?;
        let mut copies = self.due(from).to_vec();
        let is_extra = |copy: &Pending| self.due(from).binary_search(copy).is_err();
        copies.extend(
            self.steps
                .list(lasting)
                .iter()
                .map(|&message| Pending { message, rank: 0 })
                .filter(is_extra),
        );
        let batches = if self.steps.is_serial(local) || self.is_warming_up {
            Vec::new()
        } else {
            self.batches(from, &copies)?
        };
        copies.dedup();
        for copy in copies.into_iter().filter(|&Pending { rank, .. }| rank == 0) {
            let step = self.steps.receive(local, copy.message)?;
            self.add_transition(from, step, &[copy])?;
        }
        for batch in batches {
            let inbox = self.steps.set(batch.iter().map(|copy| copy.message).collect());
            let step = self.steps.step(local, Action::Evaluate, inbox)?;
            self.add_transition(from, step, &batch)?;
        }
        for offer in self.offers(local, counters)? {
            let step = self.steps.receive(local, offer)?;
            self.add_transition(from, step, &[])?;
        }
        if counters & RESTARTS != 0 && self.steps.program.faults.allow(self.steps.local(local).node)
        {
            let step = self.steps.step(local, Action::Restart, List::EMPTY)?;
            self.add_transition(from, step, &[])?;
        }
        Ok(())
    }

    /// Returns the inputs that a node can take with these counters.
    pub fn offers(&mut self, local: LocalRef, counters: u32) -> Result<Vec<MessageId>, Bound> {
        let idle = self.steps.idle(local)?;
        let is_used_up = |offer| matches!(self.steps.message(offer).source, Source::Input(uses) if uses & !counters != 0);
        Ok(self
            .steps
            .list(self.steps[idle].offers)
            .iter()
            .copied()
            .filter(|&offer| !is_used_up(offer))
            .collect())
    }

    /// Returns all ways to receive two or more of `copies` in one step. Staged messages take no
    /// part.
    fn batches(
        &self,
        from: ConfigurationId,
        copies: &[Pending],
    ) -> Result<Vec<Vec<Pending>>, Bound> {
        let mut copies: Vec<_> = copies
            .iter()
            .copied()
            .filter(|copy| self.steps.message(copy.message).staged.is_none())
            .collect();
        if copies.len() > u64::BITS as usize {
            return Err(Bound::Copies);
        }
        copies.shared_sort_by_key(|&Pending { rank, .. }| rank);
        let channel = |copy: &Pending| self.steps.message(copy.message).channel;
        let mut subsets = vec![0u64];
        for (index, copy) in copies.iter().enumerate() {
            let is_ahead = |other: &Pending| {
                other == copy
                    || other.rank < copy.rank
                        && channel(other) == channel(copy)
                        && self.due(from).contains(other)
            };
            let required: u64 =
                (0..index).filter(|&at| is_ahead(&copies[at])).map(|at| 1 << at).sum();
            let possible = subsets.iter().filter(|&subset| subset & required == required);
            subsets.extend(possible.map(|subset| subset | 1 << index).collect::<Vec<u64>>());
            if subsets.len() > MAX_BATCHES {
                return Err(Bound::Copies);
            }
        }
        let members = |subset: u64| {
            (0..copies.len()).filter(|at| subset >> at & 1 == 1).map(|at| copies[at]).collect()
        };
        Ok(subsets.into_iter().filter(|subset| subset.count_ones() > 1).map(members).collect())
    }

    /// Returns the due messages after a step that receives `copies`.
    fn due_after(&self, from: ConfigurationId, step: StepId, copies: &[Pending]) -> Vec<Pending> {
        let step = &self.steps[step];
        let mut due = self.due(from).to_vec();
        for copy in copies {
            if let Ok(at) = due.binary_search(copy) {
                due.remove(at);
            }
        }
        due.retain(|copy| !self.steps.cancels(step, copy.message));
        for timer in self
            .steps
            .list(step.effect.timers)
            .iter()
            .map(|&timer| Pending { message: timer, rank: 0 })
        {
            if let Err(at) = due.binary_search(&timer) {
                due.insert(at, timer);
            }
        }
        due
    }

    fn add_transition(
        &mut self,
        from: ConfigurationId,
        id: StepId,
        copies: &[Pending],
    ) -> Result<(), Bound> {
        self.tick()?;
        self.steps.learn(id);
        let step = self.steps[id];
        let mut base = Configuration { local: step.effect.to, ..self[from] };
        if self.tests_snapshots && step.action != Action::Stage {
            base.snapshot = step.effect.snapshot;
        }
        let due = self.due_after(from, id, copies);
        let takes_nothing = due == self.due(from);
        let to = if takes_nothing && base == self[from] {
            from
        } else {
            let lasting = self.steps.list(base.lasting).to_vec();
            self.pruned(base, super::configurations::Buffer { due, lasting })?
        };
        let kind = match step.action {
            _ if self.steps.fails(id) => Kind::Failing,
            Action::Restart if to == from => return Ok(()),
            Action::Stage if takes_nothing => Kind::Staging,
            _ if to == from && self.can_be_free(id) => Kind::Free,
            _ if !step.effect.sent.is_empty() || step.uses != 0 => Kind::Visible,
            _ if step.effect.recorded.is_some() && !self.steps.has_bug(Mutation::SilentHistory) => {
                Kind::Visible
            }
            _ => Kind::Silent,
        };
        let received = match copies {
            [] | [_] => step.inbox,
            _ => self
                .steps
                .intern(&copies.iter().map(|copy| copy.message).collect::<Vec<MessageId>>()),
        };
        self.cache.transitions.push(Transition { from, to, step: id, received, kind });
        Ok(())
    }

    /// Returns whether a step is free where it changes nothing. We take free steps although a run
    /// need not, so their early messages must be certain to come.
    fn can_be_free(&self, step: StepId) -> bool {
        let step = &self.steps[step];
        let mut sent =
            self.steps.list(step.effect.sent).iter().map(|&message| self.steps.message(message));
        step.uses == 0
            && !step.effect.sent.is_empty()
            && sent.all(|message| !message.is_early || self.steps.treatment(message.fact).is_resent)
    }

    /// Returns what the search does at once in a configuration, as a list with one member.
    pub fn free_steps(&mut self, from: ConfigurationId) -> Result<List<Saturation>, Bound> {
        let Configuration { local, lasting, .. } = self[from];
        if self.steps.has_crashed(local) {
            return Ok(self.steps.intern(&[Saturation {
                next: from,
                mail: List::EMPTY,
                steps: List::EMPTY,
            }]));
        }
        let idle = self.steps.idle(local)?;
        if self.is_inevitable(idle) {
            self.steps.learn(idle);
            let Effect { to, mail, .. } = self.steps[idle].effect;
            let next = self.pruned(Configuration { local: to, ..self[from] }, self.buffer(from))?;
            let steps = self.steps.intern(&[idle]);
            return Ok(self.steps.intern(&[Saturation { next, mail, steps }]));
        }
        let mut messages = self.offers(local, 0)?;
        messages.extend(
            self.due(from)
                .iter()
                .map(|copy| copy.message)
                .filter(|&id| self.steps.message(id).source == Source::Timer),
        );
        messages.extend(
            self.steps.list(lasting).iter().filter(|&&id| self.steps.message(id).staged.is_none()),
        );
        let mut free = Vec::new();
        let mut sent = Vec::new();
        for message in std::iter::once(None).chain(messages.into_iter().map(Some)) {
            let step = message.map_or(Ok(idle), |message| self.steps.receive(local, message))?;
            let copy = message.map(|message| Pending { message, rank: 0 });
            let may_be_free = self.steps[step].effect.to == local && self.can_be_free(step);
            if may_be_free && self.due_after(from, step, copy.as_slice()) == self.due(from) {
                self.steps.learn(step);
                free.push(step);
                sent.extend(self.steps.list(self.steps[step].effect.sent));
            }
        }
        let saturation = Saturation {
            next: from,
            mail: self.steps.mail(&sent),
            steps: self.steps.intern(&free),
        };
        Ok(self.steps.intern(&[saturation]))
    }

    /// Returns whether an idle step only adds early facts and sends messages that every run is
    /// going to have.
    fn is_inevitable(&self, idle: StepId) -> bool {
        let steps = &self.steps;
        let Effect { to, sent, timers, cancellations, violated, .. } = steps[idle].effect;
        let node = steps.node(idle);
        let is_plain = to != steps[idle].from
            && timers.is_empty()
            && cancellations.is_empty()
            && violated.is_empty();
        if !is_plain || !self.learned.has_early_facts[node] {
            return false;
        }
        let [before, after] = [steps[idle].from, to].map(|local| {
            let (clock, mut facts) = steps.system.steps.carried(node, steps.local(local).id);
            facts.retain(|&fact| !steps.treatment(fact).is_inevitable);
            (clock, facts)
        });
        before == after
            && steps
                .list(sent)
                .iter()
                .all(|&message| steps.treatment(steps.message(message).fact).is_resent)
    }

    /// Returns the configurations on the silent paths from `start`, breadth first.
    pub fn closure(&mut self, start: ConfigurationId) -> Result<Vec<Visit>, Bound> {
        self.cache.visits += 1;
        self.extend_closure(start)
    }

    fn was_visited(&self, configuration: ConfigurationId) -> bool {
        self.entry(configuration).visit == self.cache.visits
    }

    /// Like [`Self::closure`], without what the current traversal has visited.
    fn extend_closure(&mut self, start: ConfigurationId) -> Result<Vec<Visit>, Bound> {
        self.cache.entries[start].visit = self.cache.visits;
        let mut visits = vec![(start, None)];
        let mut level = 0..1;
        for depth in 0..=MAX_DEPTH {
            for at in level.clone() {
                for index in self.transitions(visits[at].0)? {
                    let Transition { to, received, kind, .. } = self.transition(index);
                    let is_merged = kind == Kind::Silent
                        && (received.is_empty() || !self.learned.counts_orbits);
                    if is_merged
                        && !self.was_visited(to)
                        && depth < MAX_DEPTH
                        && visits.len() < MAX_CLOSURE
                    {
                        self.cache.entries[to].visit = self.cache.visits;
                        visits.push((to, Some(index)));
                    }
                }
            }
            // The unreduced search would have a state for each of these.
            if visits.len() > self.steps.budget.max_states {
                return Err(Bound::States);
            }
            level = level.end..visits.len();
            if level.is_empty() {
                break;
            }
        }
        if visits.len() > 1 << 10 {
            self.steps.budget.check()?;
        }
        Ok(visits)
    }

    /// Returns what the silent paths from a configuration lead to, as a list with one member.
    pub fn summarize(&mut self, start: ConfigurationId) -> Result<List<Summary>, Bound> {
        let mut moves = Vec::new();
        let mut visible = Vec::new();
        let mut violated = Vec::new();
        let mut snapshots = Vec::new();
        for (configuration, _) in self.closure(start)? {
            snapshots.extend(self.tests_snapshots.then_some(self[configuration].snapshot));
            for index in self.transitions(configuration)? {
                let Transition { to, step, kind, .. } = self.transition(index);
                violated.extend(self.steps.list(self.steps[step].effect.violated));
                match kind {
                    Kind::Silent | Kind::Staging if !self.was_visited(to) => moves.push(index),
                    Kind::Free | Kind::Visible => visible.push(index),
                    Kind::Silent | Kind::Staging | Kind::Failing => {}
                }
            }
        }
        moves.shared_sort_by_key(|&index| self.transition(index).to);
        moves.dedup_by_key(|index| self.transition(*index).to);
        self.add_earliest(&visible, &mut moves)?;
        let summary = Summary {
            moves: self.steps.intern(&moves),
            violated: self.steps.set(violated),
            snapshots: self.steps.set(snapshots),
        };
        Ok(self.steps.intern(&[summary]))
    }

    /// Adds the transitions of `visible` to `moves`, except where an earlier one can stand in.
    fn add_earliest(&mut self, visible: &[u32], moves: &mut Vec<u32>) -> Result<(), Bound> {
        let global_effect = |(position, &index): (u32, &u32)| {
            let Transition { step, kind, .. } = self.transition(index);
            let step = &self.steps[step];
            let sent = if self.steps.has_bug(Mutation::MovesAlike) {
                List::EMPTY
            } else {
                step.effect.sent
            };
            let counted = if step.uses == 0 { 0 } else { step.inbox.0 + 1 };
            [
                sent.0,
                counted,
                step.effect.recorded.unwrap_or(u32::MAX),
                (kind == Kind::Free).into(),
                position,
            ]
        };
        let mut keys: Vec<[u32; 5]> = (0..).zip(visible).map(global_effect).collect();
        keys.sort_unstable();
        for alike in keys.chunk_by(|one, other| one[..4] == other[..4]) {
            self.cache.visits += 1;
            for (at, key) in alike.iter().enumerate() {
                let index = visible[key[4] as usize];
                let to = self.transition(index).to;
                if self.was_visited(to) {
                    continue;
                }
                moves.push(index);
                if at + 1 < alike.len() {
                    self.extend_closure(to)?;
                }
            }
        }
        Ok(())
    }
}
