//! Dead messages: drops messages that can never have an effect again, such as old gossip.
//!
//! The reduction is our own. It is closest to the elimination of dead variables (Bozga, Fernandez
//! and Ghirvu, *State space reduction based on live variables analysis*, SAS 1999), but it reads
//! the table of steps instead of the program text.
//!
//! A node *ignores* a message in a local state if receiving it has the same effect as an idle step.
//! At a `serial` node, a message is *dead* if it is ignored in every local state that known steps
//! lead to, using only the [counters](super::counters) that are left. Known steps are those that
//! the search has found possible, and counters limit restarts and inputs.
//!
//! At other nodes, a message that is ignored by itself may still matter in a batch. There the same
//! test applies only if the rules are [additive](super::monotonicity::is_additive). Apart from
//! that, an *absorbed* message, which only adds a fact that its node keeps forever, is dead once
//! the node has that fact.
//!
//! # Example
//!
//! Node `b` has sent `reply(1)` and `reply(2)` to the `serial` node `a`, which only needs one:
//!
//! ```text
//! done() :- reply(_);
//! done()@next :- done();
//! ```
//!
//! After either reply, `a` has `done()` and will always ignore the other. So the search drops it,
//! and three states become one: those with `reply(1)`, with `reply(2)` and with nothing in flight.
//! But as long as `a` can restart and lose `done()`, the second reply is not dead.
//!
//! # Why it is sound
//!
//! Take a run that delivers a dropped copy, and replace that delivery by an idle step. This changes
//! no fact that anything can notice, and leaves the run fair. A node that recovers from a restart
//! receives nothing, so testing a message in that local state too can only keep it alive.
//!
//! A [premature](super::premature) message is never dead, because it stands for earlier deliveries
//! too, which only its staging examines.
//!
//! A step that becomes known later can *revive* a message, by leading to a local state that does
//! not ignore it. So each drop is a guess until [`DeadGuesses::find_revived`] has tested it against
//! all steps, and the search starts over if a guess was wrong.

use super::counters::CounterSet;
use super::ids::{List, LocalRef, MessageId, NO_SNAPSHOT, StepId};
use super::steps::{LocalEffect, Steps};
use super::tables::FairTables;
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use rustc_hash::{FxHashMap, FxHashSet};
use search::system::SearchStop;
use search::words::map_growth;
use semantics::mechanism::Mechanism;
use serde::{Deserialize, Serialize};

/// A message, together with all that decides whether it is dead.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct MessageAt {
    /// The local state of the addressee.
    pub local: LocalRef,
    /// The counters that are not used up.
    pub counters: CounterSet,
    pub message: MessageId,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Status {
    /// The message can have an effect. More known steps cannot change this.
    Alive,
    /// The message was dead according to the steps that were known when we looked.
    SeemsDead,
    /// The message seems dead, and the search relies on that.
    Dropped,
}

/// The guesses of a search about dead messages.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct DeadGuesses {
    statuses: FxHashMap<MessageAt, Status>,
    /// The guesses that need a confirmation, in the order in which they were made.
    dropped: Vec<MessageAt>,
}

/// A local state on the stack of [`DeadGuesses::search_for_effect`].
#[derive(Clone, Copy)]
struct Frame {
    local: LocalRef,
    /// The number of its known steps that were followed.
    steps_tried: usize,
}

impl FairTables<'_> {
    /// Returns whether the search drops a message. If that is a guess, it is confirmed later.
    pub(crate) fn is_dead(
        &mut self,
        local: LocalRef,
        counters: CounterSet,
        message: MessageId,
    ) -> Result<bool, SearchStop> {
        if self.steps.has_crashed(local) {
            return Ok(true);
        }
        let is_premature = self.is_premature(local, message);
        plant_bug!(self.steps.mutation, ReductionBug::PrematureDead, is_premature = false);
        if is_premature || self.is_postponed(local, message) {
            return Ok(false);
        }

        let may_guess = self.reductions.uses(Mechanism::DeadMessages)
            && !self.steps.is_causal(message)
            && !self.is_warming_up;
        let is_testable_alone = may_guess && self.steps.acts_alone(local, message);
        let may_be_dead = is_testable_alone || self.steps.message(message).is_absorbed;
        if !may_be_dead {
            return Ok(false);
        }
        self.learned.dead.try_dropping(&mut self.steps, MessageAt { local, counters, message })
    }
}

impl Steps<'_> {
    /// Returns whether receiving a message has the same effect as an idle step.
    pub(super) fn ignores(
        &mut self,
        local: LocalRef,
        message: MessageId,
    ) -> Result<bool, SearchStop> {
        let idle = self.idle_step(local)?;
        let receiving = self.receiving_step(local, message)?;
        Ok(self.noticeable_effect(idle) == self.noticeable_effect(receiving))
    }

    fn noticeable_effect(&self, step: StepId) -> LocalEffect {
        let effect = self[step].effect;
        plant_bug!(
            self.mutation,
            ReductionBug::DeadOutputs,
            return LocalEffect { outputs: List::EMPTY, ..effect }
        );
        plant_bug!(
            self.mutation,
            ReductionBug::DeadUnseen,
            return LocalEffect { snapshot: NO_SNAPSHOT, violated: List::EMPTY, ..effect }
        );
        effect
    }
}

impl DeadGuesses {
    /// The number of bytes that the guesses may allocate at their next growth.
    pub(super) fn growth(&self) -> usize {
        map_growth(&self.statuses)
    }

    /// The number of distinct messages that were dropped.
    pub(super) fn dropped_count(&self) -> usize {
        let messages: FxHashSet<MessageId> = self.dropped.iter().map(|key| key.message).collect();
        messages.len()
    }

    /// Returns whether a message seems dead, and if so remembers to confirm it.
    fn try_dropping(&mut self, steps: &mut Steps<'_>, key: MessageAt) -> Result<bool, SearchStop> {
        let status = self.status(steps, key)?;
        if status == Status::SeemsDead {
            self.statuses.insert(key, Status::Dropped);
            self.dropped.push(key);
        }
        Ok(status != Status::Alive)
    }

    /// Returns whether a message seems dead. Nothing confirms this later, so a wrong `true` must be
    /// harmless for the caller.
    pub(super) fn seems_dead(
        &mut self,
        steps: &mut Steps<'_>,
        key: MessageAt,
    ) -> Result<bool, SearchStop> {
        Ok(self.status(steps, key)? != Status::Alive)
    }

    /// Tests all guesses against the steps that are known now. Returns the first dropped message
    /// that is not dead after all, in which case the search must start over.
    pub(super) fn find_revived(
        &mut self,
        steps: &mut Steps<'_>,
    ) -> Result<Option<MessageId>, SearchStop> {
        self.statuses.retain(|_, status| *status == Status::Alive);
        for index in 0..self.dropped.len() {
            let key = self.dropped[index];
            let is_still_dead = self.seems_dead(steps, key)?;
            plant_bug!(steps.mutation, ReductionBug::Unconfirmed, is_still_dead = true);
            if !is_still_dead {
                return Ok(Some(key.message));
            }
            self.statuses.insert(key, Status::Dropped);
        }
        Ok(None)
    }

    /// Forgets everything except which messages are alive, because the search starts over.
    pub(super) fn forget_guesses(&mut self) {
        self.statuses.retain(|_, status| *status == Status::Alive);
        self.dropped.clear();
    }

    fn status(&mut self, steps: &mut Steps<'_>, key: MessageAt) -> Result<Status, SearchStop> {
        if let Some(&status) = self.statuses.get(&key) {
            return Ok(status);
        }
        if !steps.message(key.message).is_absorbed {
            return self.search_for_effect(steps, key);
        }

        // The fact of an absorbed message stays forever, so later local states need no test.
        let staging = steps.receiving_step(key.local, key.message)?;
        let is_already_kept = steps.is_no_op(staging) && !steps.fails(staging);
        let status = if is_already_kept { Status::SeemsDead } else { Status::Alive };
        self.statuses.insert(key, status);
        Ok(status)
    }

    /// Searches the known steps depth first for a local state that does not ignore the message.
    /// Also records the status in the local states on the way.
    fn search_for_effect(
        &mut self,
        steps: &mut Steps<'_>,
        start: MessageAt,
    ) -> Result<Status, SearchStop> {
        let key = |local| MessageAt { local, ..start };
        let counters = start.counters;
        plant_bug!(
            steps.mutation,
            ReductionBug::DeadAfterRestart,
            counters = counters.without(CounterSet::RESTARTS)
        );

        let mut stack = vec![Frame { local: start.local, steps_tried: 0 }];
        let mut visited = FxHashSet::from_iter([start.local]);
        // Once we have met a cycle, a finished local state may lead back to one on the stack, so
        // its status has to wait until the end.
        let mut has_cycle = false;
        let mut postponed = Vec::new();
        let mut lookups = 0;

        while let Some(top) = stack.last_mut() {
            lookups += 1;
            let Frame { local, steps_tried } = *top;
            top.steps_tried += 1;

            // A step whose counter is used up leads nowhere, like a self-loop.
            let successor = steps.local(local).known_steps.get(steps_tried).map(|&step| {
                let step = &steps[step];
                if counters.includes(step.used_counters) { step.effect.to } else { local }
            });
            let successor_status =
                successor.and_then(|successor| self.statuses.get(&key(successor)).copied());

            let is_first_visit = steps_tried == 0;
            let is_alive = successor_status == Some(Status::Alive)
                || (is_first_visit && !steps.ignores(local, start.message)?);
            if is_alive {
                self.statuses.extend(stack.iter().map(|frame| (key(frame.local), Status::Alive)));
                steps.charge_lookups(lookups);
                return Ok(Status::Alive);
            }

            let Some(successor) = successor else {
                stack.pop();
                if has_cycle {
                    postponed.push(local);
                } else {
                    self.statuses.insert(key(local), Status::SeemsDead);
                }
                continue;
            };
            if successor == local || successor_status.is_some() {
                continue;
            }
            if visited.insert(successor) {
                stack.push(Frame { local: successor, steps_tried: 0 });
            } else {
                has_cycle = true;
            }
        }

        self.statuses.extend(postponed.into_iter().map(|local| (key(local), Status::SeemsDead)));
        steps.charge_lookups(lookups);
        Ok(Status::SeemsDead)
    }
}
