//! Executes a closed walk of the graph of loops until the run forms a lasso.
//!
//! The real buffers have *surplus* copies, which the search has dropped as *dead* (without effect),
//! or does not count because their message is *lasting* (may arrive any number of times). So one
//! *round* of the walk need not end where it began. We alternate between delivering surplus copies
//! and taking a round, until the run returns to the same local states with at least the same copies
//! in flight (semantics §3).

use super::PlanExecution;
use crate::liveness::faults::FaultVariant;
use crate::liveness::ids::{ConfigurationId, LocalRef, MessageId};
use crate::liveness::loops::{LoopEdge, LoopGraph};
use crate::liveness::messages::{MessageInfo, MessageSource};
use crate::liveness::plan::PlanError;
use crate::liveness::transitions::Transition;
use dedalus::program::NodeId;
use dedalus::schedule::Schedule;

/// We give up if no lasso has formed after this many rounds.
const MAX_ROUNDS: usize = 8;

/// Delivering surplus copies can send more of them, so we give up after this many such steps in a
/// row.
const MAX_SURPLUS_STEPS: usize = 1 << 9;

/// Replays a run, and returns the part of it that shows what is claimed, if it does.
pub(crate) type ConfirmRun<'a> = dyn FnMut(Schedule) -> Option<Schedule> + 'a;

/// The real state before a round, where the loop of the lasso may begin.
struct RoundStart {
    locals: Vec<LocalRef>,
    /// The copies in flight, sorted.
    in_flight: Vec<MessageId>,
    /// The number of steps before the round.
    stem_length: usize,
}

impl PlanExecution<'_, '_> {
    /// Repeats a closed walk until the last rounds form a loop that `confirm` accepts, and returns
    /// its result. Fails with [`PlanError::Infeasible`] if that does not happen.
    pub(crate) fn into_lasso(
        mut self,
        graph: &LoopGraph,
        walk: &[LoopEdge],
        confirm: &mut ConfirmRun<'_>,
    ) -> Result<Schedule, PlanError> {
        let mut round_starts = Vec::new();
        for _ in 0..MAX_ROUNDS {
            self.deliver_surplus(graph.nodes(walk[0].from), walk)?;

            if let Some(start) = round_starts.iter().rfind(|start| self.has_returned_to(start)) {
                let (stem, cycle) = self.schedule.split_at(start.stem_length);
                let lasso = Schedule { stem: stem.to_vec(), cycle: cycle.to_vec() };
                if let Some(run) = confirm(lasso) {
                    return Ok(run);
                }
            }

            round_starts.push(RoundStart {
                locals: self.locals.clone(),
                in_flight: self.sorted_in_flight(),
                stem_length: self.schedule.len(),
            });
            let has_taken_all_edges = self.take_round(graph, walk)?;
            if !has_taken_all_edges {
                // A partial round may be unfair, so it belongs to the stem.
                round_starts.clear();
            }
        }

        // If the replays have only failed because of a limit, report that.
        self.tables.steps.budget.check()?;
        Err(PlanError::Infeasible)
    }

    fn sorted_in_flight(&self) -> Vec<MessageId> {
        let mut messages = Vec::from_iter(self.in_flight());
        messages.sort_unstable();
        messages
    }

    /// Returns whether the run has the local states of `start`, and at least its copies in flight.
    fn has_returned_to(&self, start: &RoundStart) -> bool {
        let mut copies_by_message = start.in_flight.chunk_by(MessageId::eq);
        self.locals == start.locals
            && copies_by_message.all(|copies| self.count_in_flight(copies[0]) >= copies.len())
    }

    /// Takes the edges of a walk, and returns whether it has taken all. A self-loop whose message
    /// is not in flight is skipped, because a later edge may send it in time for the next round.
    fn take_round(&mut self, graph: &LoopGraph, walk: &[LoopEdge]) -> Result<bool, PlanError> {
        let mut has_taken_all = true;
        for edge in walk {
            let Transition { step, received, .. } = self.tables.transition(edge.transition);
            let configurations = graph.nodes(edge.from);
            // In a timely run, a timer waits for the messages in flight.
            if self.tables.steps.program.is_timely() && self.tables.steps.fires_timer(step) {
                self.deliver_surplus(configurations, walk)?;
            }

            let mut received = self.tables.steps.list(received).to_vec();
            let is_missing =
                |&id: &MessageId| !self.message(id).is_offer() && self.count_in_flight(id) == 0;
            if edge.from == edge.to && received.iter().any(is_missing) {
                has_taken_all = false;
                continue;
            }

            // A dead message can arrive in place of an idle step.
            let node = self.tables.steps.node(step);
            if received.is_empty()
                && let Some(dead) = self.find_dead_message(configurations, node)?
            {
                received.push(dead);
            }
            self.deliver(node, received, FaultVariant::default())?;
        }
        Ok(has_taken_all)
    }

    /// Returns a surplus message that is not lasting, and that `node` ignores in its current state.
    fn find_dead_message(
        &mut self,
        configurations: &[ConfigurationId],
        node: NodeId,
    ) -> Result<Option<MessageId>, PlanError> {
        for message in self.surplus_messages(configurations) {
            if self.message(message).to == node
                && !self.tables.is_lasting(configurations, message)
                && self.tables.steps.ignores(self.locals[node], message)?
            {
                return Ok(Some(message));
            }
        }
        Ok(None)
    }

    /// Returns the messages that can arrive now, and of which more copies are in flight than these
    /// configurations count as due. Staged messages are left to [`Self::deliver`].
    fn surplus_messages(&self, configurations: &[ConfigurationId]) -> Vec<MessageId> {
        let mut messages = self.sorted_in_flight();
        messages.dedup();
        messages.retain(|&id| {
            let message = self.message(id);
            !message.is_staged()
                && self.count_in_flight(id) > self.tables.count_due(configurations[message.to], id)
                && self.copies_ahead_of(id).is_empty()
        });
        messages
    }

    /// Delivers the surplus copies that are postponed, or leave their addressee's state as it is.
    ///
    /// If `walk` resends a message, fairness only asks that some copy arrives in each round, so the
    /// others may pile up.
    fn deliver_surplus(
        &mut self,
        configurations: &[ConfigurationId],
        walk: &[LoopEdge],
    ) -> Result<(), PlanError> {
        let mut resent: Vec<MessageId> = Vec::new();
        let mut received: Vec<MessageId> = Vec::new();
        for edge in walk {
            let step = self.tables.step_of(edge);
            resent.extend(self.tables.steps.sent_and_timers(step));
            received.extend(self.tables.steps.inbox(step));
        }

        let is_postponed = |&id: &MessageId| {
            let message = self.message(id);
            message.is_staged() && self.tables.is_postponed(self.locals[message.to], id)
        };
        self.staged.extend(Vec::from_iter(self.in_flight().filter(is_postponed)));

        let max_length = self.schedule.len() + MAX_SURPLUS_STEPS;
        loop {
            let mut has_delivered = false;
            for message in self.surplus_messages(configurations) {
                let node = self.message(message).to;
                let step = self.tables.steps.receiving_step(self.locals[node], message)?;
                let is_harmless = !self.tables.steps[step].changes_local_state()
                    || self.tables.is_postponed(self.locals[node], message);
                let may_stay = resent.contains(&message)
                    && received.contains(&message)
                    && !self.must_not_pile_up(message);
                // An earlier step of this pass may have canceled or received the last copy.
                if is_harmless && !may_stay && self.count_in_flight(message) > 0 {
                    self.deliver(node, vec![message], FaultVariant::default())?;
                    received.push(message);
                    has_delivered = true;
                }
            }

            if self.schedule.len() > max_length {
                return Err(PlanError::Infeasible);
            }
            if !has_delivered {
                return Ok(());
            }
        }
    }

    /// Returns whether leftover copies would block an ordered channel, or keep a `timely` system
    /// from becoming quiet.
    fn must_not_pile_up(&self, message: MessageId) -> bool {
        let MessageInfo { source, channel, .. } = self.message(message);
        source == MessageSource::Network
            && (channel.is_some() || self.tables.steps.program.is_timely())
    }
}
