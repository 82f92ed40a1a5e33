//! Persistent sets: lets a group of nodes go first if the others cannot affect it yet.
//!
//! The method is from Godefroid, *Partial-Order Methods for the Verification of Concurrent
//! Systems*, 1996, <https://doi.org/10.1007/3-540-60761-7>. Our sets consist of whole nodes, with
//! all their moves (steps that others can notice, with the unnoticed steps before them). A set is
//! *persistent* in a state if
//!
//! 1. one of its nodes [must move](crate::liveness::rest) in every fair run, and
//! 2. while its nodes stand still, the others can send them only dead messages, which they will
//!    always ignore, or messages that are already lasting at the receiver, provided that the search
//!    does not count their copies.
//!
//! # Example
//!
//! Both nodes get `start` in their first step, and `b` records the order of `job` and `timeout`.
//!
//! ```text
//! job(#b)@async :- start(#a);
//! timeout(#b)@async :- start(#b);
//! ```
//!
//! Initially, {a} is persistent: `a` must move, and `b` never sends to it. So the search lets `a`
//! send first. That does not decide the race, because `b` can still receive `timeout` before `job`.
//! In contrast, {b} is not persistent, because `a` can send `job`, which gives `b` new moves.
//!
//! If `start` came from a `may` rule, {a} would fail the first condition. Letting `a` go first
//! would then lose the runs in which only `b` starts.
//!
//! # Why it is sound
//!
//! By the first condition, the stem of a fair run contains a move of a node in the set. Take the
//! first such move. By the second condition, it needs nothing that the moves before it have sent.
//! Nor does it disable them, since reordering does not change how often a run has each kind of
//! fault or takes a limited input. So it can go first.

use super::look_ahead::LookAhead;
use crate::liveness::configurations::{Configuration, Precision};
use crate::liveness::ids::{ConfigurationId, List, MessageId};
use crate::liveness::messages::MessagesTo;
use crate::liveness::states::GlobalState;
use crate::liveness::tables::{FairTables, TableAccess, TableQuery};
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use search::system::SearchStop;
use stepper::Inline;

impl TableAccess<'_, '_> {
    /// Grows a persistent set from each node that must move, and returns the one with the fewest
    /// moves, or `None` if none saves a move. `move_counts` has the number of moves of each node.
    pub(crate) fn find_persistent_set(
        &mut self,
        state: &GlobalState,
        move_counts: &[usize],
    ) -> Result<Option<Inline<NodeId>>, SearchStop> {
        let mut best_set = None;
        let mut fewest_moves: usize = move_counts.iter().sum();
        for seed in NodeId::range(move_counts.len()) {
            let mut moves = move_counts[seed];
            if moves == 0 || moves >= fewest_moves || !self.node_must_move(state, seed)? {
                continue;
            }

            let mut set = Inline::from([seed]);
            while moves < fewest_moves
                && let Some(node) = self.find_interfering_node(state, &set)?
            {
                set.push(node);
                moves += move_counts[node];
            }

            if moves < fewest_moves {
                fewest_moves = moves;
                best_set = Some(set);
            }
        }
        Ok(best_set)
    }

    /// Returns whether a set is persistent. Its first node has to be the one that must move.
    pub(crate) fn is_persistent(
        &mut self,
        state: &GlobalState,
        set: &[NodeId],
    ) -> Result<bool, SearchStop> {
        Ok(self.node_must_move(state, set[0])? && self.find_interfering_node(state, set)?.is_none())
    }

    fn node_must_move(&mut self, state: &GlobalState, node: NodeId) -> Result<bool, SearchStop> {
        let must_move =
            self.ask_whether(TableQuery::MustMove { configuration: state.nodes[node] })?;
        plant_bug!(self.steps.mutation, ReductionBug::PersistentAtRest, return Ok(true));
        Ok(must_move)
    }

    /// Returns a node outside `set` that can affect a member while all members stand still.
    fn find_interfering_node(
        &mut self,
        state: &GlobalState,
        set: &[NodeId],
    ) -> Result<Option<NodeId>, SearchStop> {
        let mut look_ahead = LookAhead::starting_after(self, state, set[0])?;
        while let Some(sender) = look_ahead.next_sender() {
            if set.contains(&sender) {
                continue;
            }

            let mail = look_ahead.mail_from(self, state, sender)?;
            for index in 0..self.steps.list(mail).len() {
                let MessagesTo { to, messages } = self.steps.list(mail)[index];
                let is_affected =
                    TableQuery::IsAffectedBy { configuration: state.nodes[to], messages };
                if set.contains(&to) && self.ask_whether(is_affected)? {
                    plant_bug!(self.steps.mutation, ReductionBug::Senders, return Ok(None));
                    return Ok(Some(sender));
                }
            }
            look_ahead.make_available(self, mail)?;
        }
        Ok(None)
    }
}

impl FairTables<'_> {
    /// Returns whether it makes a difference to a node that these messages are sent to it.
    pub(crate) fn is_affected_by(
        &mut self,
        configuration: ConfigurationId,
        messages: List<MessageId>,
    ) -> Result<bool, SearchStop> {
        let Configuration { local, counters, lasting, .. } = self[configuration];
        for message in self.steps.list(messages).to_vec() {
            let is_uncounted = self.learned.precision == Precision::Joined
                && self.steps.contains(lasting, message);
            if !is_uncounted && !self.is_dead(local, counters, message)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
