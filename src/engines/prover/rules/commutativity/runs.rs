//! Confluence from commuting updates. This rule is our own variant of strong eventual consistency
//! ([`super`]), which compares one node in two runs instead of two replicas in one run.
//!
//! The proof must show that a node gets the same updates in all fair runs. We call this obligation
//! *agree*, and prove it with the claim `Ever`, which says that a fact that holds at some time in
//! one fair run does so in each. By the [lemma](super::lemma), the node then ends up with the same
//! facts. If the senders read nothing that depends on the run, or only follow their inputs, even
//! the repetitions of the updates and the order of sending are the same, so the updates may be
//! [counted](super::counted). [Catch-up](crate::rules::catch_up) proves these claims.
//!
//! Updates need not be idempotent either if no fact of them is sent twice, as `once` or a scan of a
//! log ensures. Without faults, a node then applies each exactly once, so the lemma never has a
//! repetition to remove. That says nothing about their order, so any two must commute.
//!
//! # Example
//!
//! ```dedalus
//! nodes a, b;  output best;  serial;  table best(-> amount);
//! offer(#a, 3)@1;  offer(#a, 5)@2;  best(#b, 0)@1;
//! bid(#b, X)@async :- offer(X);
//! best(X)@next :- bid(X), best(Y), X > Y;
//! ```
//!
//! Whether b ever has `best(3)` depends on the run. But a sends the same bids in every run, and
//! these commute, so b always ends up with `best(5)`.

use super::counted::Repetitions;
use super::{Attempt, LocalEcho, Required, Unproved};
use crate::claims::ConfluenceClaim::{self, Ever, SameSends, SentOnce};
use crate::confluence::Dataflow;
use crate::guess::single_send_claims;
use crate::rations::QUICK;
use crate::rules::catch_up::ByCatchUp;
use crate::translate::{ArrivalKind, ClauseLiteral, PredicateId};
use dedalus::plant_bug;

impl Attempt<'_, '_, '_> {
    /// Requires all obligations of this argument, and returns it in words.
    pub(super) fn prove_by_runs(&mut self) -> Result<String, Unproved> {
        let updates = self.plan.updates.iter().copied();
        let varying: Vec<PredicateId> =
            updates.filter(|&update| !self.is_predetermined(update)).collect();
        let follow_inputs = !varying.is_empty() && self.follow_inputs(&varying);
        let repetitions = if varying.is_empty() || follow_inputs {
            Repetitions::Agree
        } else {
            Repetitions::MayDiffer
        };
        plant_bug!(self.omitted, "same copies", repetitions = Repetitions::Agree);

        // `fifo` orders all updates of a sender only by the routine invariant that a step sends
        // one.
        self.induction.wants_routine |= follow_inputs && self.rules.has_fifo();

        self.require_finite()?;
        self.require_idle()?;
        self.require_echo(LocalEcho::None)?;
        let updates_commute = self.require_commuting(LocalEcho::None, repetitions)?;
        self.finish_lemma(LocalEcho::None)?;

        if !follow_inputs {
            self.require_agree(&varying)?;
        }
        Ok(format!("{updates_commute}, and a node gets the same ones in every run"))
    }

    /// Whether an update is an event of the instance, or a message whose rules read only facts that
    /// hold in the same steps of every run.
    fn is_predetermined(&self, update: PredicateId) -> bool {
        if matches!(self.rules[update].arrival, Some(ArrivalKind::Timer | ArrivalKind::Offer)) {
            return false;
        }
        let sending = self.rules.clauses_of(update).filter(|clause| clause.is_async());
        let mut atoms = sending.flat_map(|clause| &clause.body).filter_map(ClauseLiteral::atom);
        atoms.all(|atom| self.system.encoding.structure.is_deterministic[atom.predicate])
    }

    /// Requires that a node gets the same facts of some updates in all fair runs.
    fn require_agree(&mut self, updates: &[PredicateId]) -> Required {
        // `Ever` is about the facts that hold, so it says which ones arrive only if nothing else
        // derives them.
        let only_arrive = updates
            .iter()
            .all(|&update| self.rules.clauses_of(update).all(|clause| clause.is_async()));
        // Should `Ever` stay open below, it may still be proved later.
        self.progress.is_retry_worthwhile = only_arrive;
        plant_bug!(self.omitted, "only arrives", only_arrive = true);

        let claims = Vec::from_iter(updates.iter().copied().map(Ever));
        let agree = only_arrive && self.rely_on(&claims);
        let title = format!("a node gets the same {} in all runs", self.names(updates.to_vec()));
        self.require_true("agree", &title, agree)
    }

    /// Whether the inputs of each node determine the sequence of updates that it sends. Updates
    /// that events cause could come before or after any of these, so there must be none.
    fn follow_inputs(&mut self, varying: &[PredicateId]) -> bool {
        let are_all = varying.len() == self.plan.updates.len();
        plant_bug!(self.omitted, "one source of order", are_all = true);
        let claims = Vec::from_iter(varying.iter().copied().map(SameSends));
        let are_messages = self.are_well_formed(&claims);
        are_all && are_messages && self.program.compares_inputs() && self.rely_on(&claims)
    }

    /// Whether all updates are messages of which no run sends a fact twice.
    pub(super) fn are_updates_sent_once(&mut self) -> bool {
        plant_bug!(self.omitted, "sent once", return true);
        let claims = Vec::from_iter(self.plan.updates.iter().copied().map(SentOnce));
        if !self.are_well_formed(&claims) {
            return false;
        }
        self.try_to_prove(&single_send_claims(self.induction.context, &self.plan.updates));
        self.rest_on(&claims)
    }

    fn are_well_formed(&self, claims: &[ConfluenceClaim]) -> bool {
        claims.iter().all(|claim| Dataflow::of(self.induction.context).is_well_formed(claim))
    }

    /// Tries to prove some claims, and if that succeeds, lets this proof rest on them.
    fn rely_on(&mut self, claims: &[ConfluenceClaim]) -> bool {
        self.try_to_prove(claims);
        self.rest_on(claims)
    }

    fn try_to_prove(&mut self, claims: &[ConfluenceClaim]) {
        if !self.induction.is_checking_certificate() {
            ByCatchUp::new(QUICK).prove_all(self.induction.prover, claims);
        }
    }

    /// Returns whether some claims are proved, and if so, records that this proof needs them.
    fn rest_on(&mut self, claims: &[ConfluenceClaim]) -> bool {
        let Some(proofs) = self.induction.prover.ledger.proofs_of(claims) else { return false };
        self.induction.outline.needs.extend(proofs);
        true
    }
}
