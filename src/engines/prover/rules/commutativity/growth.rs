//! Convergence of replicas whose stored facts only grow. This rule is our own, and is closest to
//! the CALM theorem (Hellerstein and Alvaro, "Keeping CALM: When Distributed Consistency Is Easy",
//! CACM 2020).
//!
//! Updates that wait in a buffer fail the obligation *idle*, by which the state stops changing soon
//! after an arrival, so this argument does without the [lemma](super::lemma). If the goal reads
//! only views of relations that are kept and finite, these stop changing, and it is enough that
//! each of their facts reaches all replicas. The axioms about runs can show that by induction. A
//! snapshot also reads an idle step, which lies between two real ones if arrivals only add facts.
//!
//! # Example
//!
//! ```dedalus
//! keep log;  log(0)@1;
//! waiting(I) :- entry(I);
//! waiting(I)@next :- waiting(I), notin log(I);
//! log(I)@next :- waiting(I), log(J), I == J + 1;
//! ```
//!
//! Suppose that a receives the entries 1, 2 and 3 in order, and b in reverse. Then b goes on to log
//! one in each idle step, and no fixed number of idle steps covers buffers of all lengths. But if a
//! logs I, then b logs `I - 1` by induction, and has I waiting until it logs that too.

use super::{Attempt, Unproved};
use crate::claims::{ClaimId, Lemma, ProofClaim, Spreading};
use crate::rations;
use crate::rule::Prover;
use crate::rules::run_axioms::ByRunAxioms;
use crate::translate::{ArrivalKind, Predicate, PredicateId, PredicateSet, unfold_views};
use dedalus::plant_bug;
use std::collections::BTreeSet;

impl Attempt<'_, '_, '_> {
    /// Requires all obligations of this argument, and returns it in words.
    pub(super) fn prove_by_growth(&mut self) -> Result<String, Unproved> {
        let stored = self.stored_behind_goal();
        let only_grow = stored.iter().all(|&predicate| self.only_grows(predicate));
        let are_finite = self.rules.are_finite(&stored, &self.plan.brief);
        plant_bug!(self.omitted, "grows", only_grow = true);
        plant_bug!(self.omitted, "finite", are_finite = true);
        if !only_grow || !are_finite || self.gossips_lattice(&stored) {
            return Err(Unproved);
        }
        self.require_goal_when_equal()?;

        if !self.induction.is_checking_certificate() {
            // That each update enters every buffer is easy to show, and spares the induction most
            // of its cases.
            for predicate in self.rules.local_cone(stored.clone(), &BTreeSet::new()) {
                if self.is_buffer(predicate) {
                    self.try_spreading(&[predicate].into());
                }
            }
            self.try_spreading(&stored);
        }

        let claims = self.spreading_claims(&stored);
        let claims =
            self.induction.prover.ledger.unproved_among(&claims).is_empty().then_some(claims);
        plant_bug!(self.omitted, "reaches", claims = claims.or(Some(Vec::new())));
        self.induction.outline.needs = claims.ok_or(Unproved)?;
        Ok(format!("each fact of {} is kept, and reaches all replicas", self.names(stored)))
    }

    /// Tries to prove [`Spreading`] for some predicates together.
    fn try_spreading(&mut self, predicates: &PredicateSet) {
        let claims = self.spreading_claims(predicates);
        let effort = self.induction.prover.meter.effort(rations::SPREADING);
        self.induction.prover.apply(&mut ByRunAxioms { effort }, &claims);
    }

    fn spreading_claims(&mut self, predicates: &PredicateSet) -> Vec<ClaimId> {
        let Prover { context, ledger, .. } = self.induction.prover;
        let claims = predicates.iter().map(|&predicate| {
            let spreading = Spreading { predicate, among: self.plan.role };
            ledger.find_or_add(ProofClaim::Never(Lemma::from_spreading(&context.rules, spreading)))
        });
        claims.collect()
    }

    /// Returns the located predicates that the goal reads, with each uniform view replaced by what
    /// it reads in turn. A *uniform view* is computed afresh in each step, in the same way at all
    /// nodes.
    fn stored_behind_goal(&self) -> PredicateSet {
        let structure = &self.system.encoding.structure;
        let non_views = self
            .rules
            .predicate_ids()
            .filter(|&predicate| !self.rules.is_uniform_view(predicate))
            .collect();
        let views = structure.cone_avoiding(self.plan.observed.clone(), &non_views);
        unfold_views(self.rules, structure, &self.plan.observed, &views)
    }

    /// Whether one of the predicates is a lattice, and a timer fires forever. The axioms about runs
    /// are slow to fail on such gossip, so we leave it to [`crate::rules::quiescence`].
    fn gossips_lattice(&self, stored: &PredicateSet) -> bool {
        let has_lattice = stored.iter().any(|&predicate| self.rules[predicate].is_part);
        let is_timer = |predicate: &Predicate| predicate.arrival == Some(ArrivalKind::Timer);
        let mut timers = self.rules.predicates_where(is_timer);
        has_lattice && timers.any(|timer| !self.plan.brief.contains(&timer))
    }

    /// Whether the facts of a predicate stay, and an arrival can only add to them.
    fn only_grows(&self, predicate: PredicateId) -> bool {
        self.rules[predicate].is_kept && self.system.encoding.structure.is_monotonic[predicate]
    }

    /// Whether facts of a predicate arrive or are deduced, and are then carried for a while.
    fn is_buffer(&self, predicate: PredicateId) -> bool {
        let mut clauses = self.rules.clauses_of(predicate);
        self.system.encoding.structure.is_carried[predicate]
            && clauses.any(|clause| !clause.is_inductive() && clause.step.is_none())
    }
}
