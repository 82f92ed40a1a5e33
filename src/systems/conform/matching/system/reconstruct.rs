//! Turns a path of the search into a run that the reference evaluator can replay.
//!
//! The search chooses omissions and duplications when a message arrives, whereas a schedule lists
//! them at the step that sends it. So we take the steps again, this time with packets that remember
//! their sending step, and move each fault there.

use super::{LogSystem, State, Step};
use crate::matching::network::{Delivery, Fate, Inbox, MessageFault};
use crate::matching::{MatchedRun, MatchedStep};
use dedalus::program::{AffectedMessages, Fault, LocatedFact, NodeId};
use dedalus::schedule::{Delivered, ScheduledStep};
use semantics::budget::Bound;
use semantics::log::LoggedFault;
use std::collections::BTreeSet;
use stepper::eval::store::FactId;

/// How a path of the search ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::matching) enum RunEnd<'s> {
    /// It explains the whole log.
    Goal,
    /// It is followed by this step, which the search could not take.
    Rejected(&'s Step),
}

impl LogSystem<'_> {
    /// Returns the run for a path from the initial state. A path to a goal is also checked against
    /// the `never` properties.
    pub(crate) fn reconstruct(
        &mut self,
        steps: &[&Step],
        end: RunEnd<'_>,
    ) -> Result<MatchedRun, Bound> {
        let mut run = MatchedRun::default();
        let mut state = self.initial_state();
        let mut message_faults = Vec::new();
        for (index, &step) in (0..).zip(steps) {
            let taken = self.take_numbered(&state, step, index).map_err(|error| {
                error.bound().expect("internal error: a step of the search fails later")
            })?;
            let mut successor =
                taken.expect("internal error: a step of the search cannot be taken again");
            message_faults.append(&mut successor.message_faults);

            if end == RunEnd::Goal && !run.violates {
                run.violates = match self.observe(&state, step, &mut successor) {
                    Ok(violates) => violates,
                    Err(error) => match error.bound() {
                        Some(bound) => return Err(bound),
                        // A runtime error in the rules of a property counts as a violation here.
                        None => true,
                    },
                };
            }

            let sent = successor.local.sent.iter().map(|&(to, fact)| self.located(to, fact));
            run.steps.push(self.matched_step(&state, step, sent.collect()));
            state = successor.state;
        }

        if let RunEnd::Rejected(step) = end {
            run.rejected = Some(self.matched_step(&state, step, BTreeSet::new()));
            let stored = state.nodes[step.node].stored;
            run.carried = stored.iter().flat_map(|&set| self.store.members(set)).cloned().collect();
            if let Ok(faults) = self.receive(&mut state, step) {
                message_faults.extend(faults);
            }
        }

        for MessageFault { sending_step, to, fact, fate } in message_faults {
            let faults = &mut run.steps[sending_step as usize].step.faults;
            add_fault(faults, self.located(to, fact), fate);
        }
        Ok(run)
    }

    fn located(&self, node: NodeId, fact: FactId) -> LocatedFact {
        LocatedFact { node, fact: self.store.facts.get(fact).clone() }
    }

    /// Converts a step from `state`, so far without faults of its messages.
    fn matched_step(&self, state: &State, step: &Step, sent: BTreeSet<LocatedFact>) -> MatchedStep {
        let inbox = &state.nodes[step.node].inbox;
        let delivered = step.deliveries.iter().map(|&delivery| self.delivered(inbox, delivery));
        let input = step.offer.map(|offer| self.store.facts.get(offer).clone());
        let faults = match step.ending {
            Some(LoggedFault::Restart) => vec![Fault::Restart],
            Some(LoggedFault::Crash) => vec![Fault::Crash(AffectedMessages::Only(Vec::new()))],
            None => Vec::new(),
        };
        MatchedStep {
            step: ScheduledStep::new(step.node, delivered).with_input(input).with_faults(faults),
            log_index: step.line.map(|line| line as usize),
            sent,
        }
    }

    /// Converts a delivery. Only an ordered message names its sender.
    fn delivered(&self, inbox: &Inbox, delivery: Delivery) -> Delivered {
        let fact = self.store.facts.get(delivery.fact).clone();
        let is_ordered = self.program.connection(fact.relation).is_some();
        let from = match delivery.slot {
            Some(slot) if is_ordered => Some(inbox.packets[slot.packet].from),
            _ => None,
        };
        Delivered { fact, from, copies: 1 }
    }
}

/// Makes a step lose or duplicate one more message, by extending one of its `faults` if possible.
fn add_fault(faults: &mut Vec<Fault>, message: LocatedFact, fate: Fate) {
    for fault in faults.iter_mut() {
        let affected = match (fault, fate) {
            // The messages of a step that crashes are never duplicated, so this one is lost, and
            // the crash accounts for that.
            (Fault::Crash(AffectedMessages::Only(affected)), _) => affected,
            (Fault::Omission(to, AffectedMessages::Only(affected)), Fate::Lost)
            | (Fault::Duplication(to, AffectedMessages::Only(affected)), Fate::Duplicated)
                if *to == message.node =>
            {
                affected
            }
            _ => continue,
        };
        let position = affected.partition_point(|existing| *existing < message);
        affected.insert(position, message);
        return;
    }

    let to = message.node;
    let affected = AffectedMessages::Only(vec![message]);
    faults.push(match fate {
        Fate::Lost => Fault::Omission(to, affected),
        Fate::Duplicated => Fault::Duplication(to, affected),
    });
    faults.sort();
}
