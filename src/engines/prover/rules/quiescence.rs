//! Proves `finally`, `converge` and confluence by showing that the system comes to rest.
//!
//! The rule has two independent halves, which may both use the [invariant](crate::induction):
//!
//! - *Settle*: in every fair run, the stored state eventually stops changing.
//! - *Rest*: the goal holds in every state that the steps which are sure to follow do not change.
//!
//! Messages need not end, so a heartbeat or a periodic sync is no obstacle. Neither half proves
//! anything alone: two controllers that undo each other's work satisfy *rest*, because no state is
//! at rest.
//!
//! The halves can be shown in either [`Order`]. A lemma with `finally` is a step within the second
//! half: it is shown for the state at rest, and then assumed for that state and for nothing else.
//!
//! # Example
//!
//! ```dedalus
//! nodes a, b;  serial;  table waiting(-> flag);  finally never waiting;
//! may 1 ask(#a);
//! waiting(yes)@next :- ask();
//! request(#b)@async :- ask();
//! reply(#a)@async :- request();
//! delete waiting()@next :- reply();
//! ```
//!
//! Once `ask` has stopped, `request` drains, and then `reply`, after which no step changes
//! `waiting`. The invariant says that a request or a reply is in flight while a is waiting, so it
//! is not waiting at rest.
//!
//! # Terms
//!
//! A step is *late* if it belongs to a suffix of the run that we are free to shorten finitely
//! often. At first, that suffix starts after all faults, events and `may` rules with a limit. A
//! predicate has *ended* if no late step or state has a fact of it, and a stored one has *settled*
//! if no late step changes it.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`measures`] | the reasons for which something happens only finitely often |
//! | [`late`] | what is known about late steps, and the obligations of a measure |
//! | [`finite`] | the columns that get only finitely many values |
//! | [`settle`] | the search for measures, on which soundness does not depend |
//! | [`rest`] | the query about a state at rest |
//! | [`goal`] | the obligations that the goal holds there |
//!
//! Each side condition has a name. Tests leave out one at a time as a deliberate bug, and check
//! that a wrong program is then proved.

mod finite;
mod goal;
mod late;
mod measures;
mod rest;
mod settle;

use crate::claims::{ClaimEvidence, ClaimId, ProofClaim, Prover};
use crate::counterexample::{CandidateCounterexample, Remark, Remedy};
use crate::cubes;
use crate::guess::provenance::missing_effect;
use crate::induction::{HintStatus, Induction, Obligation};
use crate::schedule::share::Share;
use crate::schedule::{Allowance, Scheduled};
use crate::system::SymbolicSystem;
use crate::translate::names::relation_names;
use crate::translate::rules::{
    ArrivalKind, ClausalProgram, Predicate, PredicateId, PredicateKind, predicate_of,
};
use dedalus::plant_bug;
use dedalus::program::cube::Aspect;
use dedalus::program::{Feature, HintKind, Program, PropertyKind, RuleKind};
use late::LateSteps;
use semantics::mechanism::Mechanism;
use std::collections::BTreeSet;

/// What guesses are about.
const ASPECTS: &[Aspect] = &[Aspect::Kept, Aspect::Flying, Aspect::Ever];

/// Which half comes first.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    /// The goal may use all that the measures say about late steps.
    SettlingFirst,
    /// The goal is shown for the runs that settle, and then settling is shown from scratch. This is
    /// the order of the [route](crate::schedule).
    GoalFirst,
}

/// Returns whether the rule covers programs with a feature.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // These only remove runs, and the remaining ones are still fair.
        Serial | Fifo | SortedSends | Causal | Durations | Drift | Timely => true,
        // The transition system has these, and a run has finitely many faults.
        Timers | Inputs | Must | Lattices | History | Omissions | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable => true,
        // No step of a crashed node is sure.
        Crashes | SeenCrashes => false,
    }
}

impl Prover<'_> {
    pub(crate) fn same_at_rest_claim(&self) -> Option<ClaimId> {
        self.claim_where(|entry| matches!(entry.claim, ProofClaim::SameAtRest(_)))
    }

    /// Returns all events and messages, if each message just passes an event on, as in an
    /// operation-based CRDT. The state of a node then depends on what it has ever received.
    pub(crate) fn operation_events(&self) -> Option<BTreeSet<PredicateId>> {
        let rules = &self.rules;
        let is_event = |predicate: &Predicate| predicate.is_event && predicate.relation.is_some();
        let events = rules.predicates_where(is_event).collect();
        let mut sends = rules.clauses.iter().filter(|clause| {
            clause.kind == RuleKind::Async
                && rules.predicates[clause.head.predicate].is_message_or_timer()
        });
        let are_operations = sends.all(|clause| missing_effect(rules, clause, &events).is_some());
        (are_operations && !self.task.program.has(Feature::Omissions)).then_some(events)
    }

    /// Tries to prove `finally`, `finally never` or [`ProofClaim::SameAtRest`]. Several claims
    /// share one proof. With `events`, the guesses are about the history of these.
    pub(crate) fn prove_by_quiescence(
        &mut self,
        claims: &[ClaimId],
        order: Order,
        events: Option<BTreeSet<PredicateId>>,
    ) {
        let claim = claims[0];
        if self.is_proved(claim) || self.is_out_of_budget() || !self.uses(Mechanism::Quiescence) {
            return;
        }
        let Some(mut induction) = self.start_induction(Some(claim)) else { return };
        if let Some(events) = events {
            induction.guess_about_history(ASPECTS, events);
        }
        if claims.len() > 1 {
            induction.outline.together = claims.to_vec();
        }

        if let Some(reason) = induction.follow_quiescence(claim, order) {
            let (outline, queries) = induction.into_proof(Vec::new());
            for &claim in claims {
                let evidence = ClaimEvidence::Steps(Box::new(outline.clone()), queries.clone());
                self.entries[claim].evidence = Some(evidence);
                self.entries[claim].reason = Some(reason.clone());
            }
            // What these lemmas assume is among the assumptions of the claims.
            for status in self.route.final_lemmas.values_mut() {
                *status = HintStatus::Proved(BTreeSet::new());
            }
        } else {
            let blamed = induction.blamed.unwrap_or(claim);
            if let Some(counterexample) = induction.give_up() {
                self.entries[blamed].counterexample = Some(counterexample);
            }
        }
        tracing::debug!(
            %claim,
            is_proved = self.is_proved(claim),
            work = self.work_spent,
            "tried quiescence"
        );
    }
}

impl Induction<'_, '_> {
    /// Requires all obligations of the rule, with the measures of the outline if it has any. If
    /// they hold, returns why the claim does, in words.
    pub(crate) fn follow_quiescence(&mut self, claim: ClaimId, order: Order) -> Option<String> {
        let program = self.prover.task.program;
        let omitted = self.prover.limits.skipped_obligation;
        let claims = self.shown_with(claim)?;
        let is_supported = program.is_supported_by(supports);
        plant_bug!(omitted, "no crashes", is_supported = true);
        if !is_supported {
            return None;
        }

        let system = self.system.clone();
        let rules = &*system.encoding.program;
        let in_lemmas = rules.hints_of(HintKind::Rest).flat_map(cubes::tables);
        let in_claims = claims.iter().flat_map(|(_, claim)| claim.predicates());
        let roots = in_claims.chain(in_lemmas.map(|(_, read)| read));
        let follows_arrivals = true;
        let cone = &rules.dependencies(roots, &BTreeSet::new(), follows_arrivals) & &system.local;
        self.aspects = ASPECTS;
        self.wants_routine = true;
        self.ghosts.extend(program.may_rules().map(|rule| predicate_of(rule.relation)));

        let late = LateSteps::new(self);
        let system = &system;
        let mut proof = Quiescence {
            induction: self,
            program,
            rules,
            system,
            order,
            cone,
            late,
            at_rest: None,
            omitted,
        };
        proof.require_known_rules()?;
        let (reasons, conclusion) = match order {
            Order::SettlingFirst => (proof.settle()?, proof.require_claims(&claims)?),
            Order::GoalFirst => {
                proof.suppose_settled()?;
                let conclusion = proof.require_claims(&claims)?;
                (proof.settle_from_scratch()?, conclusion)
            }
        };
        Some(format!("the state settles{reasons}, and {conclusion}"))
    }

    /// Returns the claims that the outline shows together, or else just `claim`. The outline may
    /// come from a certificate, so this returns `None` if they do not exist or lack that claim.
    fn shown_with(&self, claim: ClaimId) -> Option<Vec<(ClaimId, ProofClaim)>> {
        let together = &self.outline.together;
        let claims = if together.is_empty() { &[claim][..] } else { together };
        let describe = |&id: &ClaimId| {
            let described = self.prover.entries.get(id.index())?.claim.clone();
            let is_in_system = |&read: &PredicateId| self.system.describes(read);
            (id == claim || described.predicates().iter().all(is_in_system))
                .then_some((id, described))
        };
        claims.contains(&claim).then(|| claims.iter().map(describe).collect())?
    }
}

/// A proof in progress. Its `require_` methods return `None` if an obligation fails, and leave the
/// explanation in [`Induction::counterexample`].
struct Quiescence<'a, 'i, 'p> {
    induction: &'a mut Induction<'i, 'p>,
    program: &'p Program,
    rules: &'a ClausalProgram,
    system: &'a SymbolicSystem,
    order: Order,
    /// The predicates of nodes on which the claim depends, also through the guards of `must` rules.
    cone: BTreeSet<PredicateId>,
    late: LateSteps,
    /// The cache of `query_with_final_lemmas`.
    at_rest: Option<Obligation>,
    /// The name of the side condition that a test leaves out.
    omitted: Option<&'static str>,
}

impl<'p> Scheduled<'p> for Quiescence<'_, '_, 'p> {
    fn prover(&mut self) -> &mut Prover<'p> {
        self.induction.prover
    }
}

impl Quiescence<'_, '_, '_> {
    /// Requires that some claims hold at rest, and returns that in words.
    fn require_claims(&mut self, claims: &[(ClaimId, ProofClaim)]) -> Option<&'static str> {
        let mut conclusion = None;
        for (id, claim) in claims {
            self.induction.blamed = Some(*id);
            conclusion = Some(self.require_claim(claim)?);
        }
        self.induction.blamed = None;
        conclusion
    }

    fn require_claim(&mut self, claim: &ProofClaim) -> Option<&'static str> {
        let conclusion = match claim {
            ProofClaim::Snapshots(
                kind @ (PropertyKind::Finally | PropertyKind::FinallyNever),
                goal,
            ) => self.require_property(*kind, *goal).map(|()| "the property holds at rest"),
            ProofClaim::SameAtRest(outputs) => {
                let are_same = self.require_same_outputs(outputs);
                are_same.map(|()| "the inputs determine the outputs at rest")
            }
            _ => None,
        };
        if conclusion.is_none() && self.order == Order::GoalFirst {
            self.induction.counterexample = self.take_counterexample_at_rest();
        }
        conclusion
    }

    /// Takes the latest counterexample, and adds what the user should know about a state at rest.
    fn take_counterexample_at_rest(&mut self) -> Option<CandidateCounterexample> {
        let mut found = self.induction.counterexample.take()?;
        found.remedy = Remedy::LemmaAtRest;
        found.remarks.extend(self.canceled_timers().map(Remark::CanceledTimer));
        Some(found)
    }

    /// On the route, gives each query of an action a share of [`crate::ProofLimits::route`].
    fn with_share<T>(&mut self, share: Share, action: impl FnOnce(&mut Self) -> T) -> T {
        if self.order == Order::SettlingFirst {
            return action(self);
        }
        let prover = &self.induction.prover;
        let route = prover.limits.route;
        let allowance =
            Allowance { query: share.of(route), ..prover.allow(route.saturating_mul(2)) };
        self.within(allowance, action)
    }

    /// Requires that a late step is a function of the node's state and of what arrives.
    fn require_known_rules(&mut self) -> Option<()> {
        plant_bug!(self.omitted, "known rules", return Some(()));
        let is_unknown = |&predicate: &PredicateId| {
            let declaration = &self.rules.predicates[predicate];
            let lacks_guard =
                declaration.arrival == Some(ArrivalKind::Offer) && declaration.enabled.is_none();
            lacks_guard
                || matches!(declaration.kind, PredicateKind::Arbitrary | PredicateKind::Input)
        };
        let Some(unknown) = self.cone.difference(&self.late.ended).copied().find(is_unknown) else {
            return Some(());
        };
        let title = format!("{} stops changing", self.names([unknown]));
        self.induction.counterexample = Some(CandidateCounterexample::without_facts(&title));
        None
    }

    /// Lets the following obligations spend a fraction of the work on guesses, if these are
    /// allowed.
    fn allow_guesses(&mut self, share: Share) {
        let prover = &self.induction.prover;
        self.induction.work_for_guesses = prover.for_guesses(share, prover.allowance.work);
    }

    /// Returns the predicates of the cone that nodes store.
    fn stored(&self) -> BTreeSet<PredicateId> {
        self.cone.iter().copied().filter(|&predicate| self.rules.has_state(predicate)).collect()
    }

    fn names(&self, predicates: impl IntoIterator<Item = PredicateId>) -> String {
        relation_names(self.program, self.rules, predicates)
    }
}
