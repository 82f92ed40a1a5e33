//! Proves the goals about fair runs: `finally` and confluence.
//!
//! Confluence compares two runs, so a query has the axioms twice, for the same instance. This is
//! *self-composition* (Barthe, D'Argenio and Rezk, *Secure Information Flow by Self-Composition*,
//! CSFW 2004). The division into small claims is our own. We take the predicates in the order of
//! their dependencies, and prove as many of these claims as we can, for later queries to use:
//!
//! - [`ProofClaim::Ever`]: both runs have the same facts at some time.
//! - [`ProofClaim::Late`]: both runs have the same facts in all *late* steps, that is, from some
//!   step on.
//! - [`ProofClaim::Stays`]: in one run, a fact that ever holds also holds in all late steps.
//!
//! **Outputs.** If two runs have the same facts in all late steps, the same facts become
//! permanently true. If a relation only grows, it is enough that the same facts hold at some time.
//!
//! **Cycles.** `Ever` is proved by induction along the first run, for all predicates of a strongly
//! connected component together.
//!
//! **Example.** Node a sends the bids 1 and 2 to node b:
//!
//! ```text
//! bid(#P, X)@async :- offer(#_, P, X);
//! seen(X) :- bid(X);  keep seen;
//! best(max<X>) :- seen(X);
//! ```
//!
//! A bid that reaches b in one run was offered at a. The other run has the same input and is fair,
//! so the bid arrives there too. This gives `Ever` for `bid`, and then for `seen`. For `best`,
//! `Ever` is false, since `best(1)` holds only if 1 arrives first. But `seen` grows and is finite,
//! which gives `Late` for it, and hence for `best`. These last steps need no query ([`arguments`]).

mod arguments;

pub use arguments::trusts_polarity;

use crate::claims::{ClaimIndex, Lemma, ProofClaim, Prover, Spreading};
use crate::commutativity::brief_predicates;
use crate::commutativity::{Views, basis};
use crate::instances::samples::RefutedClaims;
use crate::smt::instantiation::QueryLimits;
use crate::translate::rules::{ClauseLiteral, PredicateIndex, PredicateKind, TimeDomain};
use crate::{ProofLimits, covers_fair_runs};
use dedalus::program::RuleKind;
use std::collections::BTreeSet;
use std::mem::discriminant;

/// The maximum cost of an axiom instance in [`Pass::Quick`].
const MAX_QUICK_COST: u32 = 36;

/// The result of trying to prove that all fair runs agree on the outputs.
pub enum Agreement {
    /// It follows from these proved claims.
    Proved(Vec<ClaimIndex>),
    /// This is the first predicate on which runs may differ.
    Open(PredicateIndex),
}

/// A variant of [`ProofClaim`] that is about one predicate, such as [`ProofClaim::Ever`].
type ClaimKind = fn(PredicateIndex) -> ProofClaim;

/// A proof of confluence goes over the predicates twice, so that a hard claim which it does not
/// need cannot use up the work.
#[derive(Clone, Copy, PartialEq)]
enum Pass {
    Quick,
    Thorough,
}

impl Prover<'_> {
    /// Tries to prove the goals about fair runs. Returns the result for confluence, if the task
    /// asks for it.
    pub fn prove_fair(&mut self, goals: &[ClaimIndex]) -> Option<Agreement> {
        for &goal in goals {
            if self.is_about_fair_runs(goal) {
                // Each goal gets the full limits.
                let commuting = self.limits.commuting;
                self.without_charge(|prover| prover.prove_liveness(goal));
                self.limits.commuting = commuting;
            }
        }
        if !self.task.outcome {
            return None;
        }

        let by_axioms = covers_fair_runs(self.task.program).then(|| self.prove_confluence());
        if let Some(Agreement::Proved(_)) = by_axioms {
            return by_axioms;
        }
        let outputs = self.output_predicates();
        let claim = self
            .same_at_rest_claim()
            .unwrap_or_else(|| self.add_claim(ProofClaim::SameAtRest(outputs.clone())));
        self.prove_by_quiescence(claim, self.limits.quiescence);
        if self.is_proved(claim) {
            return Some(Agreement::Proved(vec![claim]));
        }
        by_axioms.or(outputs.first().copied().map(Agreement::Open))
    }

    /// Tries each proof rule on a `finally` or `converge` goal.
    fn prove_liveness(&mut self, goal: ClaimIndex) {
        // Guessing for the wrong rule is slow, so these two rules get a short turn first.
        if self.limits.guesses && self.works_in_background() {
            self.without_charge(|prover| prover.try_growth(goal));
            self.prove_by_quiescence(goal, self.limits.quiescence / 6);
        }
        self.try_both_rules(goal);

        let divisor = if self.is_convergence_of_mutable_state(goal) { 16 } else { 1 };
        let effort = self.effort_divided_by(divisor);
        if covers_fair_runs(self.task.program) && self.is_worth_trying(goal, effort) {
            self.prove_together(&[goal], effort);
        }
    }

    fn same_at_rest_claim(&self) -> Option<ClaimIndex> {
        self.entries.iter().position(|entry| matches!(entry.claim, ProofClaim::SameAtRest(_)))
    }

    /// Tries commuting updates and then quiescence. Lemmas could complete either proof of an
    /// operation-based type, so its counterexample explains both failures.
    fn try_both_rules(&mut self, goal: ClaimIndex) {
        let earlier = self.entries[goal].counterexample.take();
        self.try_commuting(goal);
        let of_commuting = self.entries[goal].counterexample.take();
        self.prove_by_quiescence(goal, self.limits.quiescence);
        let of_quiescence = self.entries[goal].counterexample.take();

        let is_operation_based =
            self.is_convergence_of_mutable_state(goal) && !self.works_in_background();
        self.entries[goal].counterexample = match (of_commuting, of_quiescence) {
            (Some(first), Some(second)) if is_operation_based => Some(first.followed_by(second)),
            (first, second) => second.or(earlier).or(first),
        };
    }

    /// Whether nodes may still send or compute after the last operation has arrived, as with gossip
    /// or a buffer.
    fn works_in_background(&self) -> bool {
        let rules = &self.rules;
        let brief = brief_predicates(rules);
        let lasts = |read: &usize| {
            rules.predicates[*read].time == TimeDomain::Local && !brief.contains(read)
        };
        let mut live = rules.clauses.iter().filter(|clause| !clause.needs_any(&brief));
        live.any(|clause| match clause.kind {
            RuleKind::Async => rules.predicates[clause.head.predicate].is_message_or_timer(),
            RuleKind::Inductive => clause.body_predicates().filter(lasts).count() > 1,
            RuleKind::Deductive => false,
        })
    }

    /// Tries a proof from updates that commute, and charges it to [`ProofLimits::commuting`].
    fn try_commuting(&mut self, claim: ClaimIndex) {
        let limits = self.limits;
        let work_before = self.work_spent;

        // For outputs that depend on counting, the axioms about runs are more promising.
        let is_for_output = self.entries[claim].property.is_none();
        let available = if is_for_output && self.depends_on_counting(claim) {
            limits.commuting / 16
        } else {
            limits.commuting
        };
        let work_for_guesses = if limits.guesses { limits.commuting / 3 } else { 0 };
        self.limits =
            ProofLimits { work: work_before + available, query: limits.commuting, ..limits };
        self.prove_commuting(claim, work_for_guesses);

        // This work must not count against the general limit, which therefore rises by as much.
        let spent = self.work_spent - work_before;
        self.limits = ProofLimits {
            work: limits.work + spent,
            commuting: limits.commuting.saturating_sub(spent),
            ..limits
        };
    }

    /// Whether a claim is a `converge` declaration about state that is updated in place, which the
    /// axioms about runs hardly ever prove.
    pub fn is_convergence_of_mutable_state(&self, claim: ClaimIndex) -> bool {
        let Some(property) = self.property_of(claim) else { return false };
        self.task.program.convergence(property.relation).is_some()
            && self.depends_on_mutable_state(claim)
    }

    fn prove_confluence(&mut self) -> Agreement {
        self.add_initial_arguments();
        let outputs = self.output_predicates();
        // The *cone* of the outputs consists of them and all that they depend on.
        let cone = self.structure.cone(outputs.clone());
        // The predicates of a component depend on each other, so the first speaks for all.
        let mut components = self.structure.components.clone();
        components.retain(|members| {
            cone.contains(&members[0]) && !self.structure.is_deterministic[members[0]]
        });

        for pass in [Pass::Quick, Pass::Thorough] {
            self.try_commuting_outputs(&components, pass);
            for component in &components {
                self.prove_component(component, self.pass_effort(pass));
            }
        }

        let mut claims = Vec::new();
        let mut open_outputs = Vec::new();
        for &output in &outputs {
            match self.outcome_agreement(output) {
                Some(support) => claims.extend(support),
                None => open_outputs.push(output),
            }
        }
        if open_outputs.is_empty() {
            return Agreement::Proved(claims);
        }

        let suspects = self.structure.cone(open_outputs);
        let first_open = components.into_iter().flatten().find(|&predicate| {
            suspects.contains(&predicate)
                && self.rules.predicates[predicate].relation.is_some()
                && self.outcome_agreement(predicate).is_none()
        });
        Agreement::Open(first_open.unwrap_or(outputs[0]))
    }

    fn pass_effort(&self, pass: Pass) -> QueryLimits {
        // If lemmas may be guessed later, these passes leave most of the work for proving them.
        let saves_work = self.limits.guesses;
        match pass {
            Pass::Quick if saves_work => {
                QueryLimits { max_cost: Some(MAX_QUICK_COST), ..self.effort_divided_by(64) }
            }
            Pass::Quick => {
                QueryLimits { max_cost: Some(MAX_QUICK_COST), ..self.effort_divided_by(8) }
            }
            Pass::Thorough if saves_work && !self.has_guessed => self.effort_divided_by(4),
            Pass::Thorough => self.full_effort(),
        }
    }

    /// Tries to prove the open outputs from updates that commute. Before and after each try, it
    /// adds the claims that follow without a query.
    fn try_commuting_outputs(&mut self, components: &[Vec<PredicateIndex>], pass: Pass) {
        for component in components {
            self.draw_conclusions(component);
        }
        for claim in self.output_claims() {
            // For state that only grows, the axioms come first, because they need fewer
            // assumptions.
            if pass == Pass::Thorough || self.depends_on_mutable_state(claim) {
                self.try_commuting(claim);
            }
            for component in components {
                self.draw_conclusions(component);
            }
        }
    }

    /// Returns unproved `Late` claims from which the remaining outputs would follow.
    pub fn output_claims(&mut self) -> Vec<ClaimIndex> {
        let outputs = self.output_predicates().into_iter();
        let open = outputs.filter(|&output| self.outcome_agreement(output).is_none()).collect();
        // The claims compare a node with itself, so a view need not be the same at all nodes.
        let mut predicates =
            basis(&self.rules, &self.structure, &open, &BTreeSet::new(), Views::All);
        predicates.retain(|&predicate| self.late_agreement(predicate).is_none());
        self.find_or_add_claims(ProofClaim::Late, predicates)
    }

    /// Tries `Stays`, `Ever` and `Late` for the predicates of a strongly connected component.
    fn prove_component(&mut self, component: &[PredicateIndex], effort: QueryLimits) {
        self.draw_conclusions(component);
        if self.is_confluent()
            || self.rules.predicates[component[0]].kind == PredicateKind::Arbitrary
        {
            return;
        }
        // `Ever` for the members of an aggregate says nothing about its result, unless they grow.
        let mut candidates = component.to_vec();
        candidates
            .retain(|&predicate| self.structure.grows[predicate] || !self.is_aggregated(predicate));

        // Where `Late` is known, `Stays` gives `Ever` with a query about only one run.
        for &predicate in &candidates {
            if self.proved_claim(ProofClaim::Late, predicate).is_some()
                && self.proved_claim(ProofClaim::Ever, predicate).is_none()
                && !self.structure.grows[predicate]
            {
                self.try_stays(predicate, effort);
            }
        }
        self.draw_conclusions(component);

        let mut ever_claims = Vec::new();
        for predicate in candidates {
            if self.is_ever_claim_promising(predicate) {
                ever_claims.push(self.find_or_add_claim(ProofClaim::Ever, predicate));
            }
        }
        if ever_claims.iter().any(|&claim| self.is_worth_trying(claim, effort)) {
            self.prove_together(&ever_claims, effort);
        }

        for &predicate in component {
            self.draw_conclusions(component);
            if !self.structure.grows[predicate] {
                self.try_claim(ProofClaim::Late, predicate, effort);
            }
        }
    }

    /// Whether the facts of a predicate are the members of some aggregate.
    fn is_aggregated(&self, predicate: PredicateIndex) -> bool {
        self.rules.predicates.iter().any(|aggregate| aggregate.members() == Some(predicate))
    }

    fn is_ever_claim_promising(&mut self, predicate: PredicateIndex) -> bool {
        if self.output_predicates().contains(&predicate) {
            return true;
        }
        // That a fact holds at some time says nothing about its negation, unless it stays.
        let literals = self.rules.clauses.iter().flat_map(|clause| &clause.body);
        let is_useful = self.structure.grows[predicate]
            || literals
                .filter_map(ClauseLiteral::positive_atom)
                .any(|atom| atom.predicate == predicate);
        is_useful && !self.simulation_refutes(ProofClaim::Ever, predicate)
    }

    /// Tries to prove that the facts of a predicate stay. For an aggregate, it is enough that its
    /// groups never change.
    fn try_stays(&mut self, predicate: PredicateIndex, effort: QueryLimits) {
        if let Some(members) = self.rules.predicates[predicate].members()
            && !self.simulation_refutes(ProofClaim::Stays, predicate)
        {
            self.try_claim(ProofClaim::Stays, members, effort);
            if self.proved_claim(ProofClaim::Stays, members).is_some() {
                self.try_claim(ProofClaim::Complete, predicate, effort);
                self.conclude_aggregate_stays(predicate);
            }
        }
        self.try_claim(ProofClaim::Stays, predicate, effort);
    }

    fn try_claim(&mut self, kind: ClaimKind, predicate: PredicateIndex, effort: QueryLimits) {
        let claim = self.find_or_add_claim(kind, predicate);
        if self.is_worth_trying(claim, effort) && !self.simulation_refutes(kind, predicate) {
            self.prove_together(&[claim], effort);
        }
    }

    /// Tries to prove `Ever` for some predicates together.
    pub fn try_ever(&mut self, predicates: &[PredicateIndex]) {
        let is_hopeless = predicates.iter().any(|&predicate| {
            self.proved_claim(ProofClaim::Ever, predicate).is_none()
                && self.simulation_refutes(ProofClaim::Ever, predicate)
        });
        if !is_hopeless {
            let claims = self.find_or_add_claims(ProofClaim::Ever, predicates.iter().copied());
            self.prove_together(&claims, self.effort_divided_by(4));
        }
    }

    /// Returns the `Ever` claims for some predicates, if all of them are proved.
    pub fn proved_ever_claims(&self, predicates: &[PredicateIndex]) -> Option<Vec<ClaimIndex>> {
        predicates.iter().map(|&predicate| self.proved_claim(ProofClaim::Ever, predicate)).collect()
    }

    /// Tries to prove [`Spreading`] for some predicates together.
    pub fn try_spreading(
        &mut self,
        predicates: &BTreeSet<PredicateIndex>,
        role: Option<PredicateIndex>,
    ) {
        let claims = self.find_or_add_spreading_claims(predicates, role);
        self.prove_together(&claims, self.effort_divided_by(6));
    }

    /// Returns the [`Spreading`] claims for some predicates, if all of them are proved.
    pub fn proved_spreading_claims(
        &mut self,
        predicates: &BTreeSet<PredicateIndex>,
        role: Option<PredicateIndex>,
    ) -> Option<Vec<ClaimIndex>> {
        let claims = self.find_or_add_spreading_claims(predicates, role);
        if claims.iter().all(|&claim| self.is_proved(claim)) { Some(claims) } else { None }
    }

    fn find_or_add_spreading_claims(
        &mut self,
        predicates: &BTreeSet<PredicateIndex>,
        role: Option<PredicateIndex>,
    ) -> Vec<ClaimIndex> {
        let mut claims = Vec::new();
        for &predicate in predicates {
            let spreading = Spreading { predicate, among: role };
            let existing =
                self.entries.iter().position(|entry| entry.claim.spreading() == Some(spreading));
            claims.push(match existing {
                Some(claim) => claim,
                None => {
                    self.add_claim(ProofClaim::Never(Lemma::from_spreading(&self.rules, spreading)))
                }
            });
        }
        claims
    }

    /// Whether simulated runs suggest that a claim is false. The first call simulates them.
    fn simulation_refutes(&mut self, kind: ClaimKind, predicate: PredicateIndex) -> bool {
        if self.refuted_by_simulation.is_none() && self.limits.simulates {
            let refuted = RefutedClaims::simulate(self.task.program, &self.rules, self.budget);
            self.work_spent += refuted.work;
            self.refuted_by_simulation = Some(refuted);
        }
        let Some(refuted) = &self.refuted_by_simulation else { return false };

        let predicate = self.view_of_aggregate(predicate).unwrap_or(predicate);
        match kind(predicate) {
            ProofClaim::Ever(_) => refuted.ever.contains(&predicate),
            ProofClaim::Late(_) => refuted.late.contains(&predicate),
            _ => refuted.stays.contains(&predicate),
        }
    }

    /// If a predicate is the helper for the result of an aggregate, returns a view that reads it.
    /// Simulations do not compute the helper, so we look at their facts of the view instead.
    fn view_of_aggregate(&self, predicate: PredicateIndex) -> Option<PredicateIndex> {
        let is_helper = predicate >= self.task.program.relations.len();
        if !is_helper || self.rules.predicates[predicate].members().is_none() {
            return None;
        }
        (0..self.rules.predicates.len()).find(|&reader| {
            self.structure.reads(reader).contains(&predicate)
                && self.rules.has_only_deductive_clauses(reader)
                && !self.rules.predicates[reader].is_kept
        })
    }

    /// Returns the failed claim that best explains how runs may differ on a predicate.
    pub fn claim_explaining_difference(&self, predicate: PredicateIndex) -> Option<ClaimIndex> {
        if !covers_fair_runs(self.task.program) || !self.rules.hints.is_empty() {
            return self.same_at_rest_claim();
        }
        let cone = self.structure.cone([predicate]);
        if cone.iter().any(|&read| self.structure.is_carried[read]) {
            // For mutable state, updates that do not commute say more than a tree of causes.
            let failed_to_commute = self.entries.iter().position(|entry| {
                matches!(entry.claim, ProofClaim::Late(_))
                    && entry.evidence.is_none()
                    && entry.counterexample.is_some()
            });
            if failed_to_commute.is_some() {
                return failed_to_commute;
            }
        }
        let kind =
            if self.structure.grows[predicate] { ProofClaim::Ever } else { ProofClaim::Late };
        self.find_claim(kind, predicate)
    }

    fn find_claim(&self, kind: ClaimKind, predicate: PredicateIndex) -> Option<ClaimIndex> {
        let variant = discriminant(&kind(predicate));
        self.entries.iter().position(|entry| {
            discriminant(&entry.claim) == variant && entry.claim.predicates() == [predicate]
        })
    }

    fn proved_claim(&self, kind: ClaimKind, predicate: PredicateIndex) -> Option<ClaimIndex> {
        self.find_claim(kind, predicate).filter(|&claim| self.is_proved(claim))
    }

    fn find_or_add_claim(&mut self, kind: ClaimKind, predicate: PredicateIndex) -> ClaimIndex {
        self.find_claim(kind, predicate).unwrap_or_else(|| self.add_claim(kind(predicate)))
    }

    fn find_or_add_claims(
        &mut self,
        kind: ClaimKind,
        predicates: impl IntoIterator<Item = PredicateIndex>,
    ) -> Vec<ClaimIndex> {
        predicates.into_iter().map(|predicate| self.find_or_add_claim(kind, predicate)).collect()
    }
}
