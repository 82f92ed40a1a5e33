//! Harmless repetition: makes a message [lasting](super::configurations) although it is sent only
//! once, so that it can arrive any number of times or never.
//!
//! Specifications in TLA+ often do this by hand, with a set of messages from which nothing is ever
//! removed (Lamport, *Paxos.tla*).
//!
//! # Example
//!
//! A client asks five replicas for their values. If copies are counted, each replica has either
//! answered or not, and each order of these steps and of concurrent writes gives another state. If
//! the question lasts, answering it is a [free step](super::free_steps), so a replica answers with
//! every value that it comes to have, and all these states are joined into one.
//!
//! # Why it is sound
//!
//! Making a message lasting only adds runs, so an invariant that holds carries over, and a
//! counterexample needs a replay as always. The choice of messages is thus a mere heuristic. We
//! start with all unordered ones, and count a relation again once we see that a second copy of one
//! of its messages changes a local state, as an increment does.

use super::ids::{MessageId, RelationSubset, StepId};
use super::messages::MessageSource;
use super::steps::StepAction;
use super::tables::FairTables;
use dedalus::program::Program;
use search::system::SearchStop;

/// Returns the relations whose messages travel on the network without any order.
pub(super) fn unordered_messages(program: &Program) -> RelationSubset {
    let mut messages = RelationSubset::empty(program);
    for relation in program.message_relations() {
        if program.connection(relation).is_none() {
            messages.insert(relation);
        }
    }
    messages
}

impl FairTables<'_> {
    /// Returns whether a message lasts from its first copy on.
    pub(super) fn is_repeated(&self, message: MessageId) -> bool {
        self.learned.repeated_relations.contains(self.steps.relation_of(message))
    }

    /// Returns whether some known step sends again and again without being asked, as in gossip.
    /// States can then be joined even if no other message lasts.
    pub(crate) fn resends_messages(&self) -> bool {
        let steps = &self.steps;
        steps.table.known.iter().any(|&step| {
            let is_asked = steps
                .inbox(step)
                .iter()
                .any(|&id| steps.message(id).source == MessageSource::Network);
            !is_asked && !steps[step].changes_local_state() && self.can_be_free(step)
        })
    }

    /// Stops repeating the relation that a step receives, if receiving it twice differs from
    /// receiving it once.
    pub(crate) fn test_idempotence(&mut self, step: StepId) -> Result<(), SearchStop> {
        let &[message] = self.steps.inbox(step) else { return Ok(()) };
        let step = self.steps[step];
        if !self.is_repeated(message)
            || step.action != StepAction::Evaluate
            || !step.changes_local_state()
        {
            return Ok(());
        }

        let again = self.steps.receiving_step(step.effect.to, message)?;
        let idle = self.steps.idle_step(step.effect.to)?;
        if self.steps[again].changes_local_state()
            && self.steps[again].effect.to != self.steps[idle].effect.to
        {
            let relation = self.steps.relation_of(message);
            self.learned.repeated_relations.remove(relation);
            self.cache.newly_counted = Some(relation);
        }
        Ok(())
    }
}
