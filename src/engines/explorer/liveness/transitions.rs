//! The transitions of one node from a [configuration](super::configurations).
//!
//! A step only leads from one local state to the next. A *transition* is a step together with what
//! it does to the node's own buffer: it removes the received copies, updates the timers, and drops
//! dead messages. What the step sends reaches the buffers later, in [`super::states`].
//!
//! In a buffer, *due* copies are counted and must arrive, whereas a *lasting* message can arrive
//! any number of times or never. A *dead* message is one that the node will always ignore. To
//! *stage* a message is to add it to the local state without evaluating rules.

use super::configurations::{BufferDraft, Configuration, MessageCopy};
use super::counters::CounterSet;
use super::ids::{
    ConfigurationId, List, MessageId, NO_SNAPSHOT, SnapshotWord, StepId, TransitionId,
};
use super::steps::{StepAction, StepInfo};
use super::tables::FairTables;
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use search::system::SearchStop;
use search::words::number;
use serde::{Deserialize, Serialize};

/// The maximum number of batches that a node can receive in one configuration.
const MAX_BATCHES: usize = 1 << 14;

/// What a transition means for the rest of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum TransitionKind {
    /// It sends nothing, uses no counter and records no history. See [`super::moves`].
    Silent,
    /// It stages a lasting message. No other node notices that either, but we treat it as a move,
    /// because otherwise the silent paths of a gossip protocol would pass every subset of the
    /// gossip.
    Staging,
    /// It sends, and leaves its configuration as it is. See [`super::free_steps`].
    Free,
    /// It sends, uses a counter or records history, and is not free.
    Visible,
    /// Its step fails.
    Failing,
}

/// A step from one configuration to the next.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Transition {
    pub from: ConfigurationId,
    pub to: ConfigurationId,
    pub step: StepId,
    /// The messages that it receives. Unlike the inbox of the step, this lists each copy.
    pub received: List<MessageId>,
    pub kind: TransitionKind,
}

/// A set of small indices, as bits.
#[derive(Clone, Copy)]
struct Subset(u64);

impl Subset {
    const CAPACITY: usize = u64::BITS as usize;
    const EMPTY: Self = Subset(0);

    fn with(self, index: usize) -> Self {
        Subset(self.0 | (1 << index))
    }

    fn includes(self, subset: Self) -> bool {
        self.0 & subset.0 == subset.0
    }

    fn len(self) -> u32 {
        self.0.count_ones()
    }

    /// Returns the copies at these indices.
    fn select(self, copies: &[MessageCopy]) -> Vec<MessageCopy> {
        let indices = (0..copies.len()).filter(|index| self.0 & (1 << index) != 0);
        indices.map(|index| copies[index]).collect()
    }
}

impl FairTables<'_> {
    pub(super) fn transition(&self, transition: TransitionId) -> Transition {
        self.cache.transitions[transition]
    }

    /// Returns the transitions from a configuration, and makes their steps known. The idle one is
    /// first, and a crashed node has none.
    pub(super) fn transitions(
        &mut self,
        from: ConfigurationId,
    ) -> Result<impl Iterator<Item = TransitionId> + use<>, SearchStop> {
        if let Some(range) = &self.entry(from).transitions {
            return Ok(range.clone().map(TransitionId));
        }
        self.check_work()?;

        let start = self.cache.transitions.len();
        if let Err(bound) = self.add_transitions(from) {
            // The search may resume after a limit, so leave no partial result behind.
            self.cache.transitions.truncate(start);
            return Err(bound);
        }
        let range = number(start)..number(self.cache.transitions.len());
        self.cache.entries[from].transitions = Some(range.clone());
        Ok(range.map(TransitionId))
    }

    /// Returns the idle transition from a configuration, if it has one that is already computed.
    pub(crate) fn idle_transition(&self, from: ConfigurationId) -> Option<TransitionId> {
        let mut transitions = self.entry(from).transitions.clone()?;
        transitions.next().map(TransitionId)
    }

    fn add_transitions(&mut self, from: ConfigurationId) -> Result<(), SearchStop> {
        if self.has_crashed(from) {
            return Ok(());
        }
        let Configuration { local, counters, .. } = self[from];

        let idle = self.steps.idle_step(local)?;
        let no_copies = &[];
        self.add_transition(from, idle, no_copies)?;
        if !self.steps.is_recovering(local) {
            self.add_deliveries(from)?;
        }

        for offer in self.steps.offers(local, counters)? {
            let step = self.steps.receiving_step(local, offer)?;
            self.add_transition(from, step, no_copies)?;
        }

        let node = self.steps.local(local).node;
        if counters.includes(CounterSet::RESTARTS) && self.steps.program.faults.allow_at(node) {
            let restart = self.steps.step(local, StepAction::Restart, List::EMPTY)?;
            self.add_transition(from, restart, no_copies)?;
        }
        Ok(())
    }

    /// Adds the transitions that receive something from the buffer: single copies, then batches.
    fn add_deliveries(&mut self, from: ConfigurationId) -> Result<(), SearchStop> {
        let local = self[from].local;
        let mut copies = self.due(from).to_vec();
        for &message in self.lasting(from) {
            // A lasting message may have a copy anywhere on its channel, so also at the front.
            let copy = MessageCopy::at_front(message);
            if self.due(from).binary_search(&copy).is_err() {
                copies.push(copy);
            }
        }
        self.remove_postponed(local, &mut copies)?;
        let takes_batches = !self.steps.is_serial(local) && !self.is_warming_up;
        let batches = if takes_batches { self.batches(from, &copies)? } else { Vec::new() };

        copies.dedup();
        for copy in copies.into_iter().filter(MessageCopy::is_at_front) {
            if !self.is_causally_ready(from, &[copy]) {
                continue;
            }
            let step = self.steps.receiving_step(local, copy.message)?;
            self.add_transition(from, step, &[copy])?;
            self.add_premature_staging(from, copy)?;
        }

        for batch in batches {
            let inbox = self.steps.intern_set(batch.iter().map(|copy| copy.message).collect());
            let step = self.steps.step(local, StepAction::Evaluate, inbox)?;
            self.add_transition(from, step, &batch)?;
        }
        Ok(())
    }

    /// Returns all ways to receive two or more of `copies` in one step. Staged messages take no
    /// part.
    fn batches(
        &self,
        from: ConfigurationId,
        copies: &[MessageCopy],
    ) -> Result<Vec<Vec<MessageCopy>>, SearchStop> {
        let is_unstaged = |copy: &MessageCopy| !self.steps.message(copy.message).is_staged();
        let mut copies: Vec<MessageCopy> = copies.iter().copied().filter(is_unstaged).collect();
        if copies.len() > Subset::CAPACITY {
            return Err(SearchStop::NeedsFallback("too many messages are in flight to one node"));
        }
        copies.sort_by_key(|copy| copy.rank);

        // Each copy in turn extends the subsets that already have all its prerequisites.
        let mut subsets = vec![Subset::EMPTY];
        for (index, &copy) in copies.iter().enumerate() {
            let prerequisites = self.prerequisites(from, copy, &copies[..index]);
            let extended: Vec<Subset> = subsets
                .iter()
                .filter(|subset| subset.includes(prerequisites))
                .map(|subset| subset.with(index))
                .collect();
            subsets.extend(extended);
            if subsets.len() > MAX_BATCHES {
                return Err(SearchStop::NeedsFallback("a node can receive too many batches"));
            }
        }

        let batches = subsets.into_iter().filter(|subset| subset.len() > 1);
        let batches = batches.map(|subset| subset.select(&copies));
        Ok(batches.filter(|batch| self.is_causally_ready(from, batch)).collect())
    }

    /// Returns those of `earlier_copies` that a batch with `copy` must contain. These are the due
    /// copies ahead of it on its channel, and identical copies, so that no batch is listed twice.
    fn prerequisites(
        &self,
        from: ConfigurationId,
        copy: MessageCopy,
        earlier_copies: &[MessageCopy],
    ) -> Subset {
        let channel = self.steps.message(copy.message).channel;
        let mut prerequisites = Subset::EMPTY;
        for (index, earlier) in earlier_copies.iter().enumerate() {
            let is_ahead = earlier.rank < copy.rank
                && self.steps.message(earlier.message).channel == channel
                && self.due(from).contains(earlier);
            if is_ahead || *earlier == copy {
                prerequisites = prerequisites.with(index);
            }
        }
        prerequisites
    }

    /// Returns the due copies after a step has taken `received`, and canceled and set its timers.
    pub(crate) fn due_after(
        &self,
        from: ConfigurationId,
        step: StepId,
        received: &[MessageCopy],
    ) -> Vec<MessageCopy> {
        let step = &self.steps[step];
        let mut due = self.due(from).to_vec();
        for copy in received {
            if let Ok(position) = due.binary_search(copy) {
                due.remove(position);
            }
        }

        due.retain(|copy| !self.steps.cancels(step, copy.message));
        for &timer in self.steps.list(step.effect.timers) {
            let timer = MessageCopy::at_front(timer);
            if let Err(position) = due.binary_search(&timer) {
                due.insert(position, timer);
            }
        }
        due
    }

    /// Adds the transition in which a step takes `copies` from the buffer.
    pub(super) fn add_transition(
        &mut self,
        from: ConfigurationId,
        step_id: StepId,
        copies: &[MessageCopy],
    ) -> Result<(), SearchStop> {
        self.count_work()?;
        self.check_pause()?;
        let Some(lasting) = self.lasting_after(from, copies)? else { return Ok(()) };
        if !self.steps[step_id].is_known {
            self.test_idempotence(step_id)?;
        }
        self.steps.learn(step_id);
        let step = self.steps[step_id];

        let past = self.steps.past_after(self[from].past, copies);
        let mut base = Configuration { local: step.effect.to, past, lasting, ..self[from] };
        if self.tests_every_snapshot {
            base.snapshot = self.snapshot_after(&step)?;
        }
        let due = self.due_after(from, step_id, copies);
        let is_due_unchanged = due == self.due(from);
        let to = if is_due_unchanged && base == self[from] {
            from
        } else {
            let lasting = self.steps.list(lasting).to_vec();
            self.intern_without_dead(base, BufferDraft { due, lasting })?
        };

        let kind = if self.steps.fails(step_id) {
            TransitionKind::Failing
        } else if step.action == StepAction::Restart && to == from {
            // A restart that loses nothing would only waste a fault.
            return Ok(());
        } else if step.action == StepAction::Stage && is_due_unchanged {
            TransitionKind::Staging
        } else if to == from && self.can_be_free(step_id) {
            TransitionKind::Free
        } else if self.is_visible(&step) {
            TransitionKind::Visible
        } else {
            TransitionKind::Silent
        };

        // Only a batch can have two copies of a message, and so differ from the inbox.
        let received = if copies.len() <= 1 {
            step.inbox
        } else {
            let messages: Vec<MessageId> = copies.iter().map(|copy| copy.message).collect();
            self.steps.intern(&messages)
        };
        self.cache.transitions.push(Transition { from, to, step: step_id, received, kind });
        Ok(())
    }

    /// Returns the snapshot of the configuration that a step leads to.
    ///
    /// In a real run, a staged message arrives in the next step of its node, so no run needs a
    /// snapshot in between. If that step changes nothing, we give it its snapshot now, which saves
    /// a configuration.
    fn snapshot_after(&mut self, step: &StepInfo) -> Result<SnapshotWord, SearchStop> {
        if step.action != StepAction::Stage {
            return Ok(step.effect.snapshot);
        }

        let idle = self.steps.idle_step(step.effect.to)?;
        let idle = &self.steps[idle];
        if idle.changes_local_state() || idle.effect.recorded.is_some() {
            Ok(NO_SNAPSHOT)
        } else {
            Ok(idle.effect.snapshot)
        }
    }

    /// Returns whether the rest of the system can notice when a step is taken.
    fn is_visible(&self, step: &StepInfo) -> bool {
        let records_history = step.effect.recorded.is_some();
        plant_bug!(self.steps.mutation, ReductionBug::SilentHistory, records_history = false);
        !step.effect.sent.is_empty() || !step.used_counters.is_empty() || records_history
    }
}
