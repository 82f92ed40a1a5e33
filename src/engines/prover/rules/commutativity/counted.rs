//! Extends the [lemma](super::lemma) to *counted* updates, which need not be idempotent because
//! each is applied exactly once. Operation-based CRDTs assume this of their network (Shapiro et al.
//! 2011, §2, <https://doi.org/10.1007/978-3-642-24550-3_29>), whereas we have to prove it.
//!
//! If finitely many messages are sent and each is applied once, the lemma holds without the
//! obligation *again* (idempotence), for the multiset of these messages. A batch is a set, though,
//! so the obligation *once* says that no step applies two equal messages.
//!
//! Under `fifo`, two nodes moreover apply the messages of one sender in the same order. Their
//! sequences are then linear extensions of one partial order, so *swap* (commutativity) is needed
//! only for messages from different senders, or from one step.
//!
//! # Example
//!
//! The counter `total(T + 1)@next :- inc(), total(T);` fails *again*. Suppose that `inc()` is sent
//! twice to both a and b. If a receives the two in one step and b in separate steps, they end up
//! with 1 and 2. Under `serial` that cannot happen, so *once* holds, and both end up with 2.

use super::lemma::Pairs;
use super::operations::Broadcasts;
use super::plans::Dissemination;
use super::{Attempt, LocalEcho, Required, Unproved};
use crate::encoding::equal_rows;
use crate::translate::{PredicateId, ProofAssumption};
use dedalus::plant_bug;
use dedalus::program::{Feature, RelationId};
use itertools::Itertools as _;

/// What the rest of a proof can show about the updates of the nodes or runs that it compares.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Repetitions {
    /// They may apply an update different numbers of times, so it must be idempotent.
    MayDiffer,
    /// They apply it equally often, provided that *once* holds.
    Agree,
}

/// Whether a replica also sends itself the updates that it sends to the peer.
#[derive(Clone, Copy)]
enum SendsToSelf {
    Never,
    Always,
}

impl Attempt<'_, '_, '_> {
    /// Requires *swap* and *again*, or what replaces them for counted updates. Returns what holds,
    /// in words.
    pub(super) fn require_commuting(
        &mut self,
        echo: LocalEcho,
        repetitions: Repetitions,
    ) -> Result<String, Unproved> {
        let names = self.names(self.plan.updates.clone());
        let idempotent_reason = format!("updates ({names}) commute and are idempotent");
        let may_count = repetitions == Repetitions::Agree && self.are_updates_countable();

        // Under `causal`, updates are not meant to commute in general, so that is worth no guesses.
        let is_causal = may_count && echo != LocalEcho::None && self.are_updates_causal();
        if is_causal && !self.probe(|attempt| attempt.require_swap(Pairs::All)) {
            self.require_once(echo)?;
            self.require_concurrent_swaps()?;
            return Ok(format!(
                "concurrent updates ({names}) commute, and `causal` orders the others"
            ));
        }

        // Guessing is slow, so first see whether `fifo` gives a proof without it.
        let is_ordered = may_count && self.share_fifo_connection();
        let fifo_reason =
            format!("updates ({names}) of different senders commute, and `fifo` orders the others");
        if is_ordered
            && !self.probe(|attempt| attempt.require_swap(Pairs::All))
            && self.probe(|attempt| attempt.require_commuting_under_fifo(echo))
        {
            return Ok(fifo_reason);
        }

        if self.require_swap(Pairs::All).is_ok() {
            if self.probe(Self::require_again) {
                return Ok(idempotent_reason);
            }
            if may_count && self.probe(|attempt| attempt.require_once(echo)) {
                return Ok(format!("updates ({names}) commute, and each is applied once"));
            }
            if self.plan.dissemination == Dissemination::Runs && self.are_updates_sent_once() {
                return Ok(format!("updates ({names}) commute, and each is sent only once"));
            }
            // Unlike the probe, this may guess invariants, and explains a failure.
            self.require_again()?;
            return Ok(idempotent_reason);
        }

        if !is_ordered {
            return Err(Unproved);
        }
        self.require_commuting_under_fifo(echo)?;
        Ok(fifo_reason)
    }

    fn require_commuting_under_fifo(&mut self, echo: LocalEcho) -> Required {
        // If this fails too, the user should still see the counterexample to *swap*.
        if !self.probe(|attempt| attempt.require_once(echo)) {
            return Err(Unproved);
        }
        if echo != LocalEcho::None {
            // A replica that applied some of its updates at once and others on arrival would change
            // their order.
            self.require_sends_to_self(SendsToSelf::Never)
                .or_else(|Unproved| self.require_sends_to_self(SendsToSelf::Always))?;
        }
        self.require_swap(Pairs::Unordered)?;
        self.induction.outline.assumptions.insert(ProofAssumption::Fifo);
        Ok(())
    }

    /// Whether all updates are messages that do not merge, are sent finitely often, and are never
    /// duplicated.
    fn are_updates_countable(&self) -> bool {
        let are_plain_messages = self.plan.updates.iter().all(|&update| {
            let update = &self.rules[update];
            update.is_message() && !update.is_part
        });
        let are_brief = self.plan.updates.is_subset(&self.plan.brief);
        let has_duplicates = self.program.has(Feature::Duplications);
        plant_bug!(self.omitted, "brief", are_brief = true);
        plant_bug!(self.omitted, "duplicates", has_duplicates = false);
        are_plain_messages && are_brief && !has_duplicates
    }

    /// Whether all updates travel on the same ordered connection.
    fn share_fifo_connection(&self) -> bool {
        plant_bug!(self.omitted, "fifo", return true);
        let connection = |&update: &PredicateId| self.program.only_channel(RelationId(update.0));
        let shared = self.plan.updates.iter().map(connection).all_equal_value();
        shared.is_ok_and(|connection| connection.is_some())
    }

    fn require_sends_to_self(&mut self, expected: SendsToSelf) -> Required {
        for &predicate in &self.plan.updates {
            let to_self = self.sends(predicate, &self.system.actor);
            let exception = match expected {
                SendsToSelf::Never => to_self,
                SendsToSelf::Always => !to_self,
            };
            let mut query = self.real_step_query();
            query.encoding.given.extend([self.sends(predicate, &self.peer), exception]);
            let title = "a replica sends either all of its updates to itself or none";
            self.refute("own order", title, query)?;
        }
        Ok(())
    }

    /// Requires that a step which receives an update does not apply an equal one too, either by
    /// receiving it or as the local *echo* of sending it. For operations, each repetition must also
    /// reach all replicas.
    fn require_once(&mut self, echo: LocalEcho) -> Required {
        let system = self.system;
        for &predicate in &self.plan.updates {
            let row = system.encoding.row_at(predicate, &system.actor);
            // Two copies of a message differ only in their *stamps*: who sent them, and when.
            let with_stamp =
                |letter| [&row[..], &system.stamped_row(predicate, letter)[row.len()..]].concat();
            let first = with_stamp("X");
            let second = with_stamp("Y");
            let stamps_differ = !equal_rows(&first, &second);
            let is_received_again = vec![system.is_delivered(predicate, &second), stamps_differ];

            let name = self.names([predicate]);
            let title =
                format!("no step applies two equal copies of {name}, which would count as one");
            for is_repeated in [is_received_again, self.is_echoed(predicate, echo)] {
                let mut query = self.real_step_query();
                query.encoding.given.push(system.is_delivered(predicate, &first));
                query.encoding.given.extend(is_repeated);
                self.refute("once", &title, query)?;
            }
        }

        if echo != LocalEcho::None {
            self.require_spread(Broadcasts::EveryTime)?;
        }
        Ok(())
    }
}
