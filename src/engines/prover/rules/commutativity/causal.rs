//! Commutation under causal delivery, as operation-based CRDTs assume it (Shapiro et al. 2011,
//! §2.4, <https://doi.org/10.1007/978-3-642-24550-3_29>): only *concurrent* updates must commute.
//!
//! The prover needs no happens-before relation for this. When a replica A issues an update b, the
//! earlier updates that are concurrent with it are still in flight to A. So b must commute with
//! these, and with the others that the same step issues.
//!
//! *Proof.* The updates are [counted](super::counted), and each is broadcast. Order them by the
//! steps that issue them, and suppose that some replica applies b before an earlier a. If a had not
//! been in flight to A, then A would have applied it before issuing b, and a would precede b
//! everywhere. So each inverted pair commutes, and adjacent swaps sort the sequence of every
//! replica. All replicas start and act alike, so it does not matter at which of them we swap. ∎
//!
//! A node that is no replica gets no updates, so the argument also needs that it issues none.

use super::{Attempt, Required};
use crate::translate::{PredicateId, ProofAssumption};
use dedalus::plant_bug;
use dedalus::program::RelationId;
use dedalus::program::cube::Aspect;
use itertools::iproduct;

/// Why an update may be applied after one that is issued now.
#[derive(Clone, Copy)]
enum Rival {
    InFlight,
    IssuedTogether,
}

impl Attempt<'_, '_, '_> {
    pub(super) fn are_updates_causal(&self) -> bool {
        plant_bug!(self.omitted, "causal", return true);
        self.plan.updates.iter().all(|&update| self.program.is_causal(RelationId(update.0)))
    }

    /// Requires that each update commutes with those that are concurrent with it.
    pub(super) fn require_concurrent_swaps(&mut self) -> Required {
        self.induction.aspects = &[Aspect::Kept, Aspect::Flying, Aspect::Ever];
        let updates = &self.plan.updates;
        for (&update, lacks_role) in iproduct!(
            updates,
            self.is_replica(&self.system.actor).into_iter().skip(1).map(|literal| !literal)
        ) {
            let query = self
                .any_step_query()
                .given(self.is_replica(&self.peer))
                .given([self.sends(update, &self.peer), lacks_role]);
            self.refute(
                "replicas issue",
                &format!("only replicas send {}", self.names([update])),
                query,
            )?;
        }

        for (&new, &old, rival) in
            iproduct!(updates, updates, [Rival::IssuedTogether, Rival::InFlight])
        {
            self.require_swap_with(new, old, rival)?;
        }
        self.induction.outline.assumptions.insert(ProofAssumption::Causal);
        Ok(())
    }

    fn require_swap_with(&mut self, new: PredicateId, old: PredicateId, rival: Rival) -> Required {
        let mut query = self.real_step_query();
        let state = self.add_reordered_state(&mut query);
        let earlier = self.add_any_update(&mut query, old, "update 1");
        let later = self.add_any_update(&mut query, new, "update 2");

        let encoding = &query.encoding;
        let issues = |update: PredicateId, row: &[_]| {
            let to_peer = [std::slice::from_ref(&self.peer), &row[1..]].concat();
            encoding.has(self.system.step.sent.get(&update), &to_peer)
        };
        let is_rival = match rival {
            Rival::IssuedTogether => {
                plant_bug!(self.omitted, "issued together", return Ok(()));
                issues(old, &earlier.row)
            }
            Rival::InFlight => {
                plant_bug!(self.omitted, "in flight", return Ok(()));
                let stamp = self.system.stamped_row(old, "Y").split_off(earlier.row.len());

                self.system.had((Aspect::Flying, old), &[earlier.row.clone(), stamp].concat())
            }
        };
        let are_concurrent = [issues(new, &later.row), is_rival];

        let title = format!("concurrent updates of {} commute", self.names([new, old]));
        self.require_commutation(
            &title,
            query.given(are_concurrent),
            &state,
            [&earlier.batch, &later.batch],
        )
    }
}
