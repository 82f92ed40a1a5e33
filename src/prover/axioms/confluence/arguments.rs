//! The steps in a proof of confluence that need no query, which we call *arguments*. No solver
//! checks them, so soundness depends on the conditions here. [`super`] explains the claims, with an
//! example.
//!
//! | Premises about a predicate | Conclusion |
//! |---|---|
//! | Only runs that agree on it are compared. | `Ever` |
//! | It is an offered input, and inputs end. | `Late` |
//! | Temporal polarity says so (semantics §4). | `Ever` or `Late` |
//! | Each step computes it from predicates with `Late`. | `Late` |
//! | It only grows, and is finite. | `Ever` if and only if `Late` |
//! | `Late` and `Stays` | `Ever` |
//! | It is an aggregate with `Complete`, and its members have `Stays`. | `Stays` |
//!
//! `Ever` says that two fair runs have the same facts at some time, and `Late` that they agree from
//! some step on. Within one run, `Stays` says that a fact which ever holds does so from some step
//! on, and `Complete` that a group with one member already has all its eventual members.

use super::ClaimKind;
use crate::claims::{ClaimEvidence, ClaimId, ProofClaim, Prover};
use crate::translate::rules::{PredicateId, PredicateKind, TimeDomain, predicate_of};
use analysis::Polarity;
use dedalus::program::{Feature, Program, RelationId};

/// Returns whether the flags of temporal polarity are true of all instances of a program.
pub(crate) fn trusts_polarity(program: &Program, polarity: &Polarity) -> bool {
    program.is_supported_by(analysis::theorem::supports)
        && program.computed_facts.is_none()
        && polarity.is_valid(program)
}

impl Prover<'_> {
    /// Records that a claim follows from the claims `premises`, unless it already has a proof.
    fn argue(
        &mut self,
        kind: ClaimKind,
        predicate: PredicateId,
        reason: &'static str,
        premises: &[ClaimId],
    ) {
        let claim = self.find_or_add_claim(kind, predicate);
        if !self.is_proved(claim) {
            self.entries[claim].evidence =
                Some(ClaimEvidence::Argument { reason, premises: premises.to_vec() });
        }
    }

    /// Adds the claims that need no others as premises.
    pub(super) fn add_initial_arguments(&mut self) {
        self.argue_from_choices();
        self.argue_from_inputs();
        self.argue_from_polarity();
    }

    fn argue_from_choices(&mut self) {
        for choice in self.task.program.choices.iter().copied().map(predicate_of) {
            // Runs are compared only if they end up with the same facts of a `choice` relation. If
            // that relation only grows, these are all the facts that it ever has.
            if self.structure.grows[choice] {
                let reason = "only runs with the same choices are compared";
                self.argue(ProofClaim::Ever, choice, reason, &[]);
            }
        }
    }

    fn argue_from_inputs(&mut self) {
        let program = self.task.program;
        if !program.compares_inputs() {
            return;
        }
        let inputs = &program.environment.inputs;
        for rule in inputs {
            let offer = predicate_of(rule.offer);
            // With several rules for a relation, two runs can get one fact from different rules.
            let rules_of_relation = inputs.iter().filter(|input| input.relation == rule.relation);
            if rules_of_relation.count() == 1 {
                self.argue(
                    ProofClaim::Ever,
                    offer,
                    "only runs with the same inputs are compared",
                    &[],
                );
            }
            self.argue(ProofClaim::Late, offer, "inputs end", &[]);
        }
    }

    fn argue_from_polarity(&mut self) {
        let program = self.task.program;
        let polarity = &self.task.analysis.polarity;
        if program.has(Feature::Lattices) || !trusts_polarity(program, polarity) {
            return;
        }

        for relation in (0..).map(RelationId).take(program.relations.len()) {
            let predicate = predicate_of(relation);
            let is_local = self.rules.predicates[predicate].time == TimeDomain::Local;
            if !is_local || self.structure.is_deterministic[predicate] {
                continue;
            }
            let flags = polarity.flags(relation);
            if flags.occurs || flags.up {
                self.argue(ProofClaim::Ever, predicate, "by temporal polarity", &[]);
            }
            if polarity.standing(relation).settles() && self.structure.is_finite[predicate] {
                self.argue(ProofClaim::Late, predicate, "by temporal polarity", &[]);
            }
        }
    }

    /// Adds the `Late` and `Ever` claims about a component that follow from proved claims.
    pub(crate) fn draw_conclusions(&mut self, component: &[PredicateId]) {
        if let Some(premises) = self.late_agreement_on_reads(component)
            && component.iter().all(|&predicate| self.is_computed_in_each_step(predicate))
        {
            let reason = "a step computes it from relations that agree";
            for &predicate in component {
                self.argue(ProofClaim::Late, predicate, reason, &premises);
            }
        }
        for &predicate in component {
            self.convert_between_ever_and_late(predicate);
        }
    }

    fn is_computed_in_each_step(&self, index: PredicateId) -> bool {
        let predicate = &self.rules.predicates[index];
        matches!(predicate.kind, PredicateKind::Derived | PredicateKind::Aggregate(..))
            && !predicate.is_kept
            && self.rules.has_only_deductive_clauses(index)
    }

    /// Like [`Self::late_agreement`], for all that a component reads outside of itself.
    fn late_agreement_on_reads(&self, component: &[PredicateId]) -> Option<Vec<ClaimId>> {
        let mut claims = Vec::new();
        for &read in component.iter().flat_map(|&predicate| self.structure.reads(predicate)) {
            if !component.contains(&read) {
                claims.extend(self.late_agreement(read)?);
            }
        }
        Some(claims)
    }

    fn convert_between_ever_and_late(&mut self, predicate: PredicateId) {
        let ever = self.proved_claim(ProofClaim::Ever, predicate);
        let late = self.proved_claim(ProofClaim::Late, predicate);
        let stays = self.proved_claim(ProofClaim::Stays, predicate);
        // If it settles, the late steps have exactly the facts that ever hold.
        let settles = self.structure.grows[predicate] && self.structure.is_finite[predicate];

        match (ever, late, stays) {
            (Some(ever), None, _) if settles => {
                self.argue(ProofClaim::Late, predicate, "it only grows, and is finite", &[ever])
            }
            (None, Some(late), _) if settles => {
                self.argue(ProofClaim::Ever, predicate, "it only grows, and is finite", &[late])
            }
            (None, Some(late), Some(stays)) => self.argue(
                ProofClaim::Ever,
                predicate,
                "its facts hold in late steps",
                &[late, stays],
            ),
            _ => {}
        }
    }

    /// Adds `Stays` for an aggregate if it is proved that its groups never change.
    pub(super) fn conclude_aggregate_stays(&mut self, predicate: PredicateId) {
        if let Some(members) = self.rules.predicates[predicate].members()
            && let Some(stays) = self.proved_claim(ProofClaim::Stays, members)
            && let Some(complete) = self.proved_claim(ProofClaim::Complete, predicate)
        {
            self.argue(ProofClaim::Stays, predicate, "its groups never change", &[stays, complete]);
        }
    }

    /// Checks, for a certificate, that a claim follows from the proved ones without a query.
    /// Returns the reason if it does.
    pub(crate) fn recheck_argument(&mut self, claim: ClaimId) -> Option<&'static str> {
        let predicate = match self.entries[claim].claim {
            ProofClaim::Ever(predicate)
            | ProofClaim::Late(predicate)
            | ProofClaim::Stays(predicate) => predicate,
            _ => return None,
        };
        let component = self.structure.components[self.structure.component[predicate]].clone();
        self.add_initial_arguments();
        self.draw_conclusions(&component);
        self.conclude_aggregate_stays(predicate);

        match self.entries[claim].evidence {
            Some(ClaimEvidence::Argument { reason, .. }) => Some(reason),
            _ => None,
        }
    }

    /// Returns the claims which show that all runs agree on a predicate in late steps, or `None` if
    /// that is not proved. A deterministic predicate needs no claim.
    pub(super) fn late_agreement(&self, predicate: PredicateId) -> Option<Vec<ClaimId>> {
        if self.structure.is_deterministic[predicate] {
            Some(Vec::new())
        } else {
            self.proved_claim(ProofClaim::Late, predicate).map(|claim| vec![claim])
        }
    }

    /// Returns the claims which show that all runs have the same ultimate facts of a predicate, or
    /// `None` if that is not proved.
    pub(super) fn outcome_agreement(&self, predicate: PredicateId) -> Option<Vec<ClaimId>> {
        // A lattice cell that grows forever has no ultimate value (lattices §3), even if all runs
        // agree on it.
        let relation = self.task.program.relations.get(predicate.index());
        let has_lattice = relation.is_some_and(|relation| relation.lattice.is_some());
        if has_lattice && !self.structure.is_finite[predicate] {
            return None;
        }

        if let Some(claims) = self.late_agreement(predicate) {
            Some(claims)
        } else if self.structure.grows[predicate] {
            self.proved_claim(ProofClaim::Ever, predicate).map(|claim| vec![claim])
        } else {
            None
        }
    }

    /// Returns whether the proved claims give all fair runs the same outcome.
    pub(crate) fn is_confluent(&self) -> bool {
        self.output_predicates().into_iter().all(|output| self.outcome_agreement(output).is_some())
    }
}
