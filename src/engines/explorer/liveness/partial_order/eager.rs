//! Eager steps: delivers a message first if it commutes with everything else at its node.
//!
//! The name is our own. In the terms of Godefroid (*Partial-Order Methods for the Verification of
//! Concurrent Systems*, 1996, <https://doi.org/10.1007/3-540-60761-7>), an eager step is a
//! persistent set with a single transition. A step is *eager* in a state if
//!
//! 1. it receives one due message, which is not also lasting, which no
//!    [cyclic](crate::liveness::cycles) step sends, and which is unordered or goes to a `serial`
//!    node,
//! 2. it sends something, or its node is a [listener](#listeners),
//! 3. its node can neither crash nor restart, gets no early facts, and has no counter for which
//!    [premature](crate::liveness::premature) messages wait, and
//! 4. it [commutes](super::commutation) with each step that its node can take while the message is
//!    withheld. That includes the steps for messages that have yet to be sent, unless they would
//!    queue behind it. Nor may it withdraw an offer or conflict with dropping dead messages
//!    (`has_conflict_outside_diamonds`).
//!
//! A *due* copy is counted and must arrive, whereas a *lasting* message can arrive any number of
//! times or never. A *cyclic* step is one that a run may take infinitely often, and *early facts*
//! are messages that the search delivers as soon as they are sent.
//!
//! # Example
//!
//! ```text
//! serial;
//! reply(#client, X)@async :- request(#server, X);
//! ```
//!
//! `request(1)` and `request(2)` are in flight. If we withhold `request(1)`, the server can idle,
//! or receive `request(2)`, or any request that the client sends in reaction to `reply(2)`. None of
//! this changes its answer to `request(1)`, nor the other way around. So the search only delivers
//! `request(1)`. The client can still receive the replies in either order, unless `fifo` orders
//! them, in which case the steps do not commute.
//!
//! # Why it is sound
//!
//! A step that cancels the message would not commute, so the message stays due, and the stem of a
//! fair run receives it. If it arrives in a batch, that batch equals the eager step followed by the
//! rest. We can then move the eager step to the front, one exchange at a time: past the steps of
//! its own node because they commute, and past those of others because it needs nothing from them.
//! None of these steps is a recovery step, which nothing may precede: a node that is recovering has
//! no transition that receives a message, and by the third condition it does not restart later.
//!
//! In a real run, nothing that is sent later on the channel of the message arrives before it: the
//! node is `serial`, and a copy is lost only when it is sent. A lasting message may overtake it in
//! the search, but such runs need not be kept.
//!
//! # Listeners
//!
//! A *listener* is a node that has so far sent nothing, and got all its messages on one ordered
//! channel, such as a follower that applies a log. Silent steps are postponed until their node
//! sends, so each backlog of a listener would be a state. With eager steps, it keeps up instead.
//! The argument above does not need the second condition, so it is harmless if a listener does
//! more later. At other nodes, postponing is better, because it merges many deliveries into one
//! move, and needs no test of how they commute.

use super::commutation::Commutation;
use super::look_ahead::LookAhead;
use crate::liveness::configurations::Configuration;
use crate::liveness::ids::{ConfigurationId, List, MessageId, TransitionId};
use crate::liveness::messages::{Activity, Mail, MessageInfo};
use crate::liveness::moves::ClosureSummary;
use crate::liveness::states::GlobalState;
use crate::liveness::tables::{FairTables, TableAccess, TableQuery};
use crate::liveness::transitions::{Transition, TransitionKind};
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use search::system::SearchStop;
use semantics::mechanism::Mechanism;
use stepper::system::asynchronous::adversary::FaultCounts;

/// Each visit of the look-ahead to the node repeats the commutation test with more messages. After
/// this many, it [leaps](LookAhead::leap) ahead.
const VISITS_BEFORE_LEAP: usize = 4;

/// With at most this many messages in flight, listing all moves costs less than a test.
const FEW_MESSAGES: usize = 3;

impl TableAccess<'_, '_> {
    /// Returns the first eager transition of a state, if it has one that may save moves.
    pub(crate) fn find_eager_transition(
        &mut self,
        state: &GlobalState,
    ) -> Result<Option<TransitionId>, SearchStop> {
        for &configuration in &state.nodes {
            let candidates: List<TransitionId> =
                self.ask(TableQuery::EagerCandidates { configuration })?;
            for index in 0..self.steps.list(candidates).len() {
                let transition = self.steps.list(candidates)[index];
                if self.is_only_move(state, transition)? {
                    return Ok(None);
                }
                if self.is_eager(state, transition)? {
                    return Ok(Some(transition));
                }
            }
        }
        Ok(None)
    }

    /// Returns whether it is easy to see that the search would take no other move anyway, as in a
    /// long exchange of requests and replies.
    fn is_only_move(
        &mut self,
        state: &GlobalState,
        transition: TransitionId,
    ) -> Result<bool, SearchStop> {
        let in_flight = state.nodes.iter().map(|&it| self.due(it).len() + self.lasting(it).len());
        if in_flight.sum::<usize>() > FEW_MESSAGES {
            return Ok(false);
        }

        let mut is_move = false;
        for &configuration in &state.nodes {
            let summary: ClosureSummary =
                self.ask_struct(TableQuery::ClosureSummary { configuration })?;
            match self.steps.list(summary.moves) {
                [] => {}
                &[only] if only == transition => is_move = true,
                _ => return Ok(false),
            }
        }
        Ok(is_move)
    }

    /// Tests the four conditions at the top of this file.
    pub(crate) fn is_eager(
        &mut self,
        state: &GlobalState,
        transition: TransitionId,
    ) -> Result<bool, SearchStop> {
        let Transition { from: configuration, step, received, .. } = self.transition(transition);
        let candidates: List<TransitionId> =
            self.ask(TableQuery::EagerCandidates { configuration })?;
        if !self.steps.contains(candidates, transition) {
            return Ok(false);
        }

        let node = self.steps.node(step);
        let faults = self.remaining_faults_of_node(state, node);
        plant_bug!(self.steps.mutation, ReductionBug::EagerFaults, faults = FaultCounts::default());
        if faults.restarts > 0 || faults.crashes > 0 || self.may_get_early_facts(node) {
            return Ok(false);
        }

        let Configuration { local, counters, .. } = self[configuration];
        if self.may_postpone(local) {
            return Ok(false);
        }

        let message = self.steps.list(received)[0];
        let available =
            self.ask(TableQuery::AvailableMessages { configuration, withheld: Some(message) })?;
        let has_message_faults = faults.omissions > 0 || faults.duplications > 0;
        let question = Commutation { local, counters, message, available, has_message_faults };
        self.commutes_with_future_steps(state, node, question)
    }

    fn remaining_faults_of_node(&self, state: &GlobalState, node: NodeId) -> FaultCounts {
        if self.steps.program.faults.allow_at(node) {
            self.remaining_faults(state.adversary)
        } else {
            FaultCounts::default()
        }
    }

    /// Tests the fourth condition. `question` has the messages that are already in flight to
    /// `node`, and the look-ahead adds those that can be sent to it later.
    fn commutes_with_future_steps(
        &mut self,
        state: &GlobalState,
        node: NodeId,
        question: Commutation,
    ) -> Result<bool, SearchStop> {
        // A conflict with a message in flight saves us the look-ahead.
        let has_conflict = self.ask_mail_if_commuting(question)?.is_none();
        if has_conflict {
            return Ok(false);
        }

        let mut look_ahead = LookAhead::starting_after(self, state, node)?;
        look_ahead.available[node.index()] = question.available;
        let mut visits = 0;
        while let Some(sender) = look_ahead.next_sender() {
            let mail = if sender == node {
                visits += 1;
                if visits == VISITS_BEFORE_LEAP {
                    look_ahead.leap(self, state, question.message)?;
                }
                let available = look_ahead.available[node.index()];
                match self.ask_mail_if_commuting(Commutation { available, ..question })? {
                    Some(mail) => mail,
                    None => return Ok(false),
                }
            } else {
                look_ahead.mail_from(self, state, sender)?
            };
            let mail = self.without_blocked(mail, question.message)?;
            look_ahead.make_available(self, mail)?;
        }
        Ok(true)
    }

    /// Removes from future mail what a withheld message holds up on its channel.
    fn without_blocked(&mut self, mail: Mail, withheld: MessageId) -> Result<Mail, SearchStop> {
        let &MessageInfo { to, channel, .. } = self.steps.message(withheld);
        match channel {
            Some(channel) => self.ask(TableQuery::WithoutChannel { mail, to, channel }),
            None => Ok(mail),
        }
    }

    /// The memoized form of [`FairTables::mail_if_commuting`].
    fn ask_mail_if_commuting(&mut self, question: Commutation) -> Result<Option<Mail>, SearchStop> {
        self.ask(TableQuery::MailIfCommuting(question)).map(List::into_option)
    }
}

impl FairTables<'_> {
    /// Returns the set of transitions from a configuration that meet the first two conditions,
    /// which do not depend on the rest of the state.
    pub(crate) fn eager_candidates(
        &mut self,
        configuration: ConfigurationId,
    ) -> Result<List<TransitionId>, SearchStop> {
        let candidates: Vec<TransitionId> = self
            .transitions(configuration)?
            .filter(|&transition| self.is_eager_candidate(transition))
            .collect();
        Ok(self.steps.intern(&candidates))
    }

    fn is_eager_candidate(&self, transition: TransitionId) -> bool {
        let Transition { from, step, received, kind, .. } = self.transition(transition);
        let &[id] = self.steps.list(received) else { return false };
        let message = self.steps.message(id);
        let sends = kind == TransitionKind::Visible && !self.steps[step].effect.sent.is_empty();
        let shortens_backlog = kind == TransitionKind::Silent
            && self.reductions.uses(Mechanism::Listeners)
            && matches!(self.steps.table.activities[message.to], Activity::Listens(_));
        if !sends && !shortens_backlog {
            return false;
        }

        let Configuration { local, lasting, .. } = self[from];
        let must_arrive = !message.is_offer() && !self.steps.contains(lasting, id);
        // An endless sequence of eager steps would postpone all other moves forever.
        let recurs = self.learned.cycles.recurs(id);
        plant_bug!(self.steps.mutation, ReductionBug::EagerForever, recurs = false);
        // The commutation test does not try batches with the messages behind this one.
        let may_lead_ordered_batch = message.channel.is_some() && !self.steps.is_serial(local);

        must_arrive && !recurs && !may_lead_ordered_batch
    }
}
