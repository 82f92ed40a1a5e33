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

use crate::claims::{ClaimId, ProofClaim, Prover};
use crate::counterexample::{CandidateCounterexample, relation_names};
use crate::induction::system::SymbolicSystem;
use crate::induction::{Induction, missing_effect};
use crate::schedule::share::Share;
use crate::translate::rules::{
    ArrivalKind, ClausalProgram, Predicate, PredicateId, PredicateKind, predicate_of,
};
use dedalus::plant_bug;
use dedalus::program::cube::Aspect;
use dedalus::program::{Feature, Program, PropertyKind, RuleKind};
use late::LateSteps;
use semantics::mechanism::Mechanism;
use std::collections::BTreeSet;

/// What guesses are about.
const ASPECTS: &[Aspect] = &[Aspect::Kept, Aspect::Flying, Aspect::Ever];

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

    /// Tries to prove `finally`, `finally never` or [`ProofClaim::SameAtRest`]. With `events`, the
    /// guesses are about the history of these.
    pub(crate) fn prove_by_quiescence(
        &mut self,
        claim: ClaimId,
        events: Option<BTreeSet<PredicateId>>,
    ) {
        if self.is_proved(claim) || self.is_out_of_budget() || !self.uses(Mechanism::Quiescence) {
            return;
        }
        if let Some(mut induction) = self.start_induction(Some(claim)) {
            if let Some(events) = events {
                induction.guess_about_history(ASPECTS, events);
            }
            if let Some(reason) = induction.follow_quiescence(claim) {
                self.entries[claim].evidence = Some(induction.into_evidence(Vec::new()));
                self.entries[claim].reason = Some(reason);
            } else if let Some(counterexample) = induction.give_up() {
                self.entries[claim].counterexample = Some(counterexample);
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
    pub(crate) fn follow_quiescence(&mut self, claim: ClaimId) -> Option<String> {
        let program = self.prover.task.program;
        let omitted = self.prover.limits.skipped_obligation;
        let claim = self.prover.entries[claim].claim.clone();
        let is_supported = program.is_supported_by(supports);
        plant_bug!(omitted, "no crashes", is_supported = true);
        if !is_supported {
            return None;
        }

        let system = self.system.clone();
        let rules = &*system.encoding.program;
        let follows_arrivals = true;
        let cone = &rules.dependencies(claim.predicates(), &BTreeSet::new(), follows_arrivals)
            & &system.local;
        self.aspects = ASPECTS;
        self.wants_routine = true;
        self.ghosts.extend(program.may_rules().map(|rule| predicate_of(rule.relation)));

        let late = LateSteps::new(self);
        let mut proof =
            Quiescence { induction: self, program, rules, system: &system, cone, late, omitted };
        proof.require_known_rules()?;
        let reasons = proof.settle()?;
        let conclusion = match &claim {
            ProofClaim::Snapshots(
                kind @ (PropertyKind::Finally | PropertyKind::FinallyNever),
                goal,
            ) => {
                proof.require_property(*kind, *goal)?;
                "the property holds at rest"
            }
            ProofClaim::SameAtRest(outputs) => {
                proof.require_same_outputs(outputs)?;
                "the inputs determine the outputs at rest"
            }
            _ => return None,
        };
        Some(format!("the state settles{reasons}, and {conclusion}"))
    }
}

/// A proof in progress. Its `require_` methods return `None` if an obligation fails, and leave the
/// explanation in [`Induction::counterexample`].
struct Quiescence<'a, 'i, 'p> {
    induction: &'a mut Induction<'i, 'p>,
    program: &'p Program,
    rules: &'a ClausalProgram,
    system: &'a SymbolicSystem,
    /// The predicates of nodes on which the claim depends, also through the guards of `must` rules.
    cone: BTreeSet<PredicateId>,
    late: LateSteps,
    /// The name of the side condition that a test leaves out.
    omitted: Option<&'static str>,
}

impl Quiescence<'_, '_, '_> {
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
