//! Finds the *unique* messages, which no run sends twice.
//!
//! The [commutation test](super::commutation) lets a node receive an available message any number
//! of times, unless it is unique. Without this exception, a node that counts votes would count the
//! same vote again and again, and the test would fail in local states that no run reaches.
//!
//! A message is unique if no fault can duplicate it, only one node sends it, that node gets no
//! early facts (messages that the search delivers as soon as they are sent), and either
//!
//! - no path of known steps sends it twice, as when `a` sends `request` only in its first step, or
//! - all steps that send it receive the same unique message, as when `b` answers that `request`.

use crate::liveness::ids::{LocalRef, MessageId, StepId};
use crate::liveness::steps::Steps;
use crate::liveness::tables::FairTables;
use rustc_hash::FxHashSet;

impl FairTables<'_> {
    /// Returns whether a message is unique, as far as the known steps show.
    pub(super) fn is_unique(&mut self, message: MessageId) -> bool {
        // `analyze_known_steps` empties the table, because new steps can change it.
        if self.learned.is_unique.is_empty() {
            self.learned.is_unique = self.find_unique_messages();
        }
        match self.learned.is_unique.get(message.index()) {
            Some(&is_unique) => is_unique,
            // The message is newer than the analysis, so we guess. The next analysis corrects that.
            None => !self.steps.message(message).is_offer(),
        }
    }

    /// Returns for each message whether it is unique.
    fn find_unique_messages(&self) -> Vec<bool> {
        let steps = &self.steps;
        let mut senders_by_message = vec![Vec::new(); steps.table.messages.len()];
        for &step in &steps.table.known {
            for message in steps.sent_and_timers(step) {
                senders_by_message[message].push(step);
            }
        }

        // One pass is enough, because a message is interned before those that it causes.
        let mut is_unique = vec![false; senders_by_message.len()];
        for (message, senders) in MessageId::enumerate(&senders_by_message) {
            let Some(&first_sender) = senders.first() else { continue };
            let node = steps.node(first_sender);
            let may_be_duplicated =
                steps.program.faults.duplications != 0 && !steps.message(message).is_timer();
            let has_several_nodes = senders.iter().any(|&step| steps.node(step) != node);
            // With early facts, the known steps of a node are not all of its steps.
            if may_be_duplicated || has_several_nodes || self.may_get_early_facts(node) {
                continue;
            }

            let has_unique_cause = steps.inbox(first_sender).iter().any(|&cause| {
                is_unique[cause] && senders.iter().all(|&step| steps.receives(step, cause))
            });
            is_unique[message] = has_unique_cause || !may_send_twice(steps, senders);
        }
        is_unique
    }
}

/// Returns whether known steps lead from the end of one of the `senders` to the start of one.
fn may_send_twice(steps: &Steps<'_>, senders: &[StepId]) -> bool {
    let starts: FxHashSet<LocalRef> = senders.iter().map(|&step| steps[step].from).collect();
    let mut visited = FxHashSet::default();
    let mut stack = senders.to_vec();
    while let Some(step) = stack.pop() {
        let target = steps[step].effect.to;
        if starts.contains(&target) {
            return true;
        }
        if visited.insert(target) {
            stack.extend(&steps.local(target).known_steps);
        }
    }
    false
}
