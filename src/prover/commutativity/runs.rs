//! Confluence from commuting updates. This rule is our own variant of strong eventual consistency
//! ([`super`]), which compares one node in two runs instead of two replicas in one run.
//!
//! The proof must show that a node gets the same updates in all fair runs. We call this obligation
//! *agree*, and prove it with the claim `Ever`, which says that a fact that holds at some time in
//! one fair run does so in each. By the [lemma](super::lemma), the node then ends up with the same
//! facts. If the senders read nothing that depends on the run, even the repetitions of the updates
//! and the order of sending are the same, so the updates may be [counted](super::counted).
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
use super::{Attempt, LocalEcho, Unproved};
use crate::translate::rules::{ArrivalKind, ClauseLiteral, PredicateId};
use dedalus::plant_bug;
use dedalus::program::RuleKind;

impl Attempt<'_, '_, '_> {
    /// Requires all obligations of this argument, and returns it in words.
    pub(super) fn prove_by_runs(&mut self) -> Result<String, Unproved> {
        let updates = self.plan.updates.iter().copied();
        let varying: Vec<PredicateId> =
            updates.filter(|&update| !self.is_predetermined(update)).collect();
        let repetitions =
            if varying.is_empty() { Repetitions::Agree } else { Repetitions::MayDiffer };
        plant_bug!(self.omitted, "same copies", repetitions = Repetitions::Agree);

        self.require_finite()?;
        self.require_idle()?;
        self.require_echo(LocalEcho::None)?;
        let updates_commute = self.require_commuting(LocalEcho::None, repetitions)?;
        self.finish_lemma(LocalEcho::None)?;

        self.require_agree(&varying)?;
        Ok(format!("{updates_commute}, and a node gets the same ones in every run"))
    }

    /// Whether an update is an event of the instance, or a message whose rules read only facts that
    /// hold in the same steps of every run.
    fn is_predetermined(&self, update: PredicateId) -> bool {
        if matches!(
            self.rules.predicates[update].arrival,
            Some(ArrivalKind::Timer | ArrivalKind::Offer)
        ) {
            return false;
        }
        let sending = self.rules.clauses_of(update).filter(|clause| clause.kind == RuleKind::Async);
        let mut atoms = sending.flat_map(|clause| &clause.body).filter_map(ClauseLiteral::atom);
        atoms.all(|atom| self.system.encoding.structure.is_deterministic[atom.predicate])
    }

    /// Requires that a node gets the same facts of some updates in all fair runs.
    fn require_agree(&mut self, updates: &[PredicateId]) -> Result<(), Unproved> {
        // `Ever` is about the facts that hold, so it says which ones arrive only if nothing else
        // derives them.
        let only_arrive = updates.iter().all(|&update| {
            self.rules.clauses_of(update).all(|clause| clause.kind == RuleKind::Async)
        });
        // Should `Ever` stay open below, it may still be proved later.
        self.induction.is_retry_worthwhile = only_arrive;
        plant_bug!(self.omitted, "only arrives", only_arrive = true);

        if only_arrive && !self.induction.is_checking_certificate() {
            self.induction.prover.try_ever(updates);
        }
        let claims =
            if only_arrive { self.induction.prover.proved_ever_claims(updates) } else { None };
        let title = format!("a node gets the same {} in all runs", self.names(updates.to_vec()));
        self.require_true("agree", &title, claims.is_some())?;
        self.induction.outline.needs = claims.unwrap_or_default();
        Ok(())
    }
}
