//! Keeps some order among the lasting messages of an ordered channel. The method is our own.
//!
//! A lasting message may have copies anywhere on its channel, so an old heartbeat seems able to
//! arrive after a new one. If that leads to a spurious counterexample, the search starts over and
//! looks at the steps of the sender. A message *supersedes* another on the same channel if no path
//! of known steps sends the other together with it or after it.
//!
//! - Once a message has arrived, those that it supersedes are no longer lasting.
//! - A message waits for the due copies of those that it supersedes.
//!
//! # Example
//!
//! Node `a` resends `state(1)` to `b`, and from some point on only `state(2)`. Both are lasting,
//! but after `b` has received `state(2)`, it cannot go back. If `a` can restart and send `state(1)`
//! again, neither supersedes the other.
//!
//! # Why it is sound
//!
//! In a run of known steps, all copies of a superseded message are sent in earlier steps than any
//! copy of the other, so the channel delivers them first. A configuration therefore still
//! represents the real buffer, up to and including the first unknown step of a run, which the
//! search thus finds. It starts over if new steps change what it has assumed.
//!
//! Silent steps can still wait, and make moves redundant. For each message in flight, known steps
//! lead from one that sent it to its sender's local state, also after a renaming, and no states are
//! joined at this precision. So the sender adds nothing that a delayed reception would discard.
//!
//! Partial-order reduction is off, since it lets a due copy arrive before the lasting ones ahead of
//! it, which would now discard them. Saturation discards nothing, which only adds runs.

use super::configurations::MessageCopy;
use super::ids::{ConfigurationId, List, MessageId};
use super::tables::FairTables;
use crate::reduction::ReductionBug;
use dedalus::graph::reachable;
use dedalus::plant_bug;
use dedalus::program::Feature;
use search::system::SearchStop;
use semantics::mechanism::Mechanism;

/// Collecting this many followers takes about one unit of work.
const MESSAGES_PER_WORK: usize = 32;

/// Returns whether the argument covers programs with a feature.
pub(crate) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // Messages of one step never supersede each other, and a timer is on no channel.
        Fifo | SortedSends | Causal | Serial | Timers | Timely | Inputs | Must => true,
        // No fault lets a copy overtake those of earlier steps, and a restart is a known step.
        Omissions | Duplications | Crashes | Restarts => true,
        // Only runs that the program does not have are removed.
        Outcome | Choice | LocalNever | GlobalNever | Reachable | Finally | Lattices | History
        | SeenCrashes => true,
        // The liveness search does not support these.
        Drift | Durations => false,
        Connections | Disconnects => true,
        // The steps do not show that a crash sends notices.
        CrashNotices => false,
    }
}

impl FairTables<'_> {
    /// Returns whether ordering lasting messages would be new, and could remove runs.
    pub(super) fn could_order_lasting(&self) -> bool {
        let program = self.steps.program;
        let is_affected = |relation| {
            self.learned.lasting_relations.contains(relation)
                && program.connection(relation).is_some()
        };
        self.reductions.uses(Mechanism::SupersededMessages)
            && program.is_supported_by(supports)
            && !self.learned.orders_lasting
            && program.relation_ids().any(is_affected)
    }

    /// Returns the messages that are still lasting after a step has received some copies, or `None`
    /// if these would overtake a due copy.
    pub(super) fn lasting_after(
        &mut self,
        from: ConfigurationId,
        received: &[MessageCopy],
    ) -> Result<Option<List<MessageId>>, SearchStop> {
        if !self.learned.orders_lasting {
            return Ok(Some(self[from].lasting));
        }

        let mut lasting = self.lasting(from).to_vec();
        for &MessageCopy { message, .. } in received {
            let Some(channel) = self.steps.message(message).channel else { continue };
            let followers = match self.cache.followers.get(&message) {
                Some(&followers) => followers,
                None => self.followers(message)?,
            };
            self.cache.followers.insert(message, followers);

            let is_superseded = |other: MessageId| {
                let shares_channel = self.steps.message(other).channel == Some(channel);
                plant_bug!(self.steps.mutation, ReductionBug::SupersedesAll, shares_channel = true);
                shares_channel && !self.steps.contains(followers, other)
            };
            let mut left_behind = self.due(from).iter().filter(|copy| !received.contains(copy));
            if left_behind.any(|copy| is_superseded(copy.message)) {
                return Ok(None);
            }
            lasting.retain(|&other| !is_superseded(other));
        }
        Ok(Some(self.steps.intern(&lasting)))
    }

    /// Returns the set of messages that known steps send together with one, or after it.
    fn followers(&mut self, message: MessageId) -> Result<List<MessageId>, SearchStop> {
        let steps = &self.steps;
        steps.budget.check()?;
        let sending = steps.table.known.iter().copied().filter(|&step| steps.sends(step, message));
        let steps_from = |local| steps.local(local).known_steps.iter().copied();
        let target = |step| steps[step].effect.to;
        let later = reachable(sending.clone().map(target), |local| steps_from(local).map(target));

        let mut followers = vec![message];
        for step in sending.chain(later.into_iter().flat_map(steps_from)) {
            followers.extend(steps.sent(step));
        }
        self.learned.work += followers.len() / MESSAGES_PER_WORK;
        Ok(self.steps.intern_set(followers))
    }

    /// Returns whether the search has assumed fewer followers of some message than are known now.
    pub(super) fn has_new_followers(&mut self) -> Result<bool, SearchStop> {
        for (message, assumed) in self.cache.followers.clone() {
            if self.followers(message)? != assumed {
                plant_bug!(self.steps.mutation, ReductionBug::StaleFollowers, continue);
                return Ok(true);
            }
        }
        Ok(false)
    }
}
