//! Premature messages: leaves a message in flight until a rule is about to read it.
//!
//! The reduction is our own. A message is *premature* while the counter of its
//! [window](stepper::system::local::windows) has not reached it. Its node then only stores it.
//!
//! # Example
//!
//! ```text
//! keep batch;
//! step(T + 1)@next :- step(T), batch(T, _);
//! ```
//!
//! If 64 batches are in flight, the node can store any of their 2⁶⁴ subsets. But at step T, the
//! search delivers only the batches up to T + 1, because the others cannot be told from ones that
//! arrive later.
//!
//! # Why it is sound
//!
//! Take a fair run, and a step that receives a message more than one position early. By the
//! conditions of the window, it is an idle step except for the facts of one premature key. So we
//! replace it by the idle step, and owe its node that change. A counter rises by at most 1 in a
//! step, so before the key is read, the node passes a state in which it is the *next* one. There we
//! *stage* the messages that we owe, in their order: each changes the facts of its key as its
//! delivery would, without a step.
//!
//! This restores the facts of the key. They depend on nothing else, no restart has lost them, and
//! idle steps leave them alone, which staging checks. All other facts are the same throughout, so
//! the run has the same outcome, violations and errors. If the idle step does nothing, an ordinary
//! delivery does the same as staging.
//!
//! Only staging finds out if idle steps change such facts. So while a message is premature, no
//! other reduction may remove its copy from a stem, unless its node crashes. Symmetry renames no
//! integer, and therefore keeps each message as early as it is.
//!
//! A counter that only rises is constant in a loop. The messages that are still more than one
//! position early there are never read, so loops ignore them.
//!
//! A node that can receive a batch postpones messages only if they are all
//! [absorbed](super::monotonicity), so that a batch equals its messages one by one. A node with a
//! counter takes no eager steps, since their test does not know about staging.
//!
//! Staging needs no step, which can add runs. So counterexamples need a replay, and if one fails,
//! the caller starts over without windows.

use super::configurations::MessageCopy;
use super::ids::{ConfigurationId, LocalRef, MessageId};
use super::steps::{LocalStateInfo, StepAction, Steps};
use super::tables::FairTables;
use crate::reduction::{MIN_PREMATURE_MESSAGES, ReductionBug};
use dedalus::plant_bug;
use dedalus::program::{NodeId, RelationId};
use search::system::SearchStop;
use semantics::budget::Bound;
use stepper::system::local::windows::Timing;

impl Steps<'_> {
    /// Returns whether the messages of a relation to a node have a window, and can wait for it.
    pub(super) fn can_wait(&self, relation: RelationId, to: NodeId) -> bool {
        let mut windows = self.system.steps.opening_windows();
        let Some(window) = windows.find(|it| it.messages.iter().any(|it| it.relation == relation))
        else {
            return false;
        };
        let mut treatments = window.messages.iter().map(|it| self.treatment_of(it.relation));
        plant_bug!(self.mutation, ReductionBug::PrematureBatches, return true);
        self.program.is_serial(to) || treatments.all(|it| it.is_absorbed && !it.is_early)
    }

    fn timing(&self, local: LocalRef, message: MessageId) -> Timing {
        let message = self.message(message);
        if !message.can_wait || self.has_crashed(local) {
            return Timing::Now;
        }
        let &LocalStateInfo { node, id, .. } = self.local(local);
        self.system.steps.timing(node, id, message.fact)
    }
}

impl FairTables<'_> {
    /// Switches the reduction on. The search has to start over.
    pub(super) fn begin_postponing(&mut self) {
        self.learned.postpones = true;
        self.steps.system.steps.rely_on_opening_windows();
    }

    /// Returns whether a message cannot arrive in a local state, because it is too early.
    pub(super) fn is_postponed(&self, local: LocalRef, message: MessageId) -> bool {
        self.learned.postpones && self.steps.timing(local, message) == Timing::Later
    }

    /// Returns whether a message is postponed, or may have been until this local state.
    pub(super) fn is_premature(&self, local: LocalRef, message: MessageId) -> bool {
        self.learned.postpones && self.steps.timing(local, message) != Timing::Now
    }

    /// Returns whether the node of a local state may ever have a postponed message.
    pub(super) fn may_postpone(&self, local: LocalRef) -> bool {
        let &LocalStateInfo { node, id, .. } = self.steps.local(local);
        self.learned.postpones
            && !self.steps.has_crashed(local)
            && self.steps.system.steps.has_opening_counter(node, id)
    }

    /// Iterates over the due messages that a loop through a configuration has to consume.
    pub(super) fn due_in_loop(&self, id: ConfigurationId) -> impl Iterator<Item = MessageId> {
        self.due_messages(id).filter(move |&message| {
            plant_bug!(self.steps.mutation, ReductionBug::PrematureNeverRests, return true);
            !self.is_postponed(self[id].local, message)
        })
    }

    /// Removes the postponed ones from the copies in a buffer.
    ///
    /// # Errors
    /// If the reduction should be switched on, this says so in the cache, and fails as at a pause.
    pub(super) fn remove_postponed(
        &mut self,
        local: LocalRef,
        copies: &mut Vec<MessageCopy>,
    ) -> Result<(), SearchStop> {
        if !self.learned.postpones {
            let messages = copies.iter().map(|copy| copy.message);
            let mut early = messages.filter(|&it| self.steps.timing(local, it) == Timing::Later);
            if let Some(message) = early.nth(MIN_PREMATURE_MESSAGES - 1) {
                self.cache.piling_up = Some(self.steps.relation_of(message));
                return Err(Bound::Transitions.into());
            }
        }
        copies.retain(|copy| !self.is_postponed(local, copy.message));
        Ok(())
    }

    /// Adds the transition that stages a copy with the next key, if its delivery does not cover it.
    pub(super) fn add_premature_staging(
        &mut self,
        from: ConfigurationId,
        copy: MessageCopy,
    ) -> Result<(), SearchStop> {
        let local = self[from].local;
        let message = *self.steps.message(copy.message);
        if !self.learned.postpones
            || message.is_staged()
            || self.steps.timing(local, copy.message) != Timing::Next
        {
            return Ok(());
        }

        // Even a staging that is not needed checks that idle steps leave its facts alone.
        let staging = self.steps.step(local, StepAction::Stage, message.alone)?;
        plant_bug!(self.steps.mutation, ReductionBug::PrematureMissesWindow, return Ok(()));
        if self.steps.can_idle_freely(local)? {
            return Ok(());
        }
        self.add_transition(from, staging, &[copy])
    }
}
