//! Matches the messages that the steps of a run receive with the steps that sent them.

use dedalus::program::{Fact, NodeId};
use dedalus::schedule::Delivered;
use semantics::simulate::StepRecord;
use std::collections::{BTreeMap, VecDeque};

/// A copy of a message or timer that a step receives.
pub struct ReceivedCopy<'r> {
    /// The message or timer.
    pub message: &'r Fact,
    /// The index of the step that sent it.
    pub sending_step: usize,
}

/// Returns what each step receives, matched with the steps that sent it. Copies of a message are
/// alike, so the oldest one is taken to arrive first.
pub fn received_by_step(records: &[StepRecord]) -> Vec<Vec<ReceivedCopy<'_>>> {
    // The sending step of each copy in flight, oldest first.
    let mut in_flight: BTreeMap<(NodeId, &Fact), VecDeque<usize>> = BTreeMap::new();
    let mut received_by_step = Vec::new();
    for (step, record) in records.iter().enumerate() {
        let mut received = Vec::new();
        for Delivered { fact, from, copies } in &record.delivered {
            let queue = in_flight.entry((record.node, fact)).or_default();
            let matches_sender = |&sent: &usize| from.is_none_or(|from| records[sent].node == from);
            for _ in 0..*copies {
                let Some(oldest) = queue.iter().position(matches_sender) else { break };
                received.push(ReceivedCopy { message: fact, sending_step: queue[oldest] });
                queue.remove(oldest);
            }
        }
        received_by_step.push(received);

        for timer in &record.cancelled {
            in_flight.remove(&(record.node, timer));
        }
        for message in &record.sent {
            let queue = in_flight.entry((message.node, &message.fact)).or_default();
            for _ in 0..record.copies(message) {
                queue.push_back(step);
            }
        }
    }
    received_by_step
}
