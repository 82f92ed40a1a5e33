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

use crate::claims::{ClaimId, Ledger, Outline, ProofClaim, RuleName};
use crate::context::Context;
use crate::counterexample::{CandidateCounterexample, Remark, Remedy};
use crate::cubes::{self, Aspect};
use crate::induction::lemmas::HintStatus;
use crate::induction::{Induction, outlined_queries};
use crate::meter::{Allowance, Meter, Metered};
use crate::rations::{self, Share};
use crate::rule::{Prover, Query, Rule};
use crate::system::SymbolicSystem;
use crate::translate::{ClausalProgram, PredicateId, PredicateSet, predicate_of, relation_names};
use classifier::proof_rule::ProofRule;
use dedalus::plant_bug;
use dedalus::program::{Feature, HintKind, Program, PropertyKind};
use finite::is_untranslated;
use late::LateSteps;
use std::collections::{BTreeMap, BTreeSet};

/// What guesses are about.
const ASPECTS: &[Aspect] = &[Aspect::Kept, Aspect::Flying, Aspect::Ever];

/// Which half comes first.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Order {
    /// The goal may use all that the measures say about late steps.
    #[default]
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
        // Disconnects end as limited inputs do, but runs are not compared by them.
        Connections | Disconnects => true,
        CrashNotices => false,
    }
}

/// The rule, for `finally`, `finally never` and [`ProofClaim::SameAtRest`].
#[derive(Default)]
pub(crate) struct ByQuiescence {
    /// The most work that each claim has been allowed so far.
    pub allowed: BTreeMap<ClaimId, u64>,
    /// The results for the lemmas with `finally`, by their indices among the hints.
    pub final_lemmas: BTreeMap<usize, HintStatus>,
    /// The order of the current try.
    order: Order,
    /// Whether it starts from a [draft](crate::guess::Guesser::draft).
    drafts: bool,
    /// If the guesses of that try are about the history of some events, these events.
    events: Option<PredicateSet>,
    /// Among the claims that it shows [together](Outline::together), the one that has failed.
    blamed: Option<ClaimId>,
}

impl Rule for ByQuiescence {
    fn name(&self) -> RuleName {
        RuleName::Standard(ProofRule::Quiescence)
    }

    fn applies(&self, ledger: &Ledger<'_>, claim: ClaimId) -> bool {
        ledger.is_about_fair_runs(claim)
    }

    fn obligations(
        &mut self,
        prover: &mut Prover<'_>,
        claim: ClaimId,
        outline: &mut Outline,
    ) -> Option<Vec<Query>> {
        // Without its measures, the proof would search for them.
        outline.measures.as_ref()?;
        let is_goal_first = outline.measures_at_rest.is_some();
        self.order = if is_goal_first { Order::GoalFirst } else { Order::SettlingFirst };
        outlined_queries(prover, claim, outline, |induction| {
            self.follow(induction, claim).is_some()
        })
    }

    /// Several claims share one proof.
    fn attempt(&mut self, prover: &mut Prover<'_>, claims: &[ClaimId]) {
        let claim = claims[0];
        if prover.meter.is_out_of_budget() {
            return;
        }
        let Some(mut induction) = Induction::start(prover, Some(claim)) else { return };
        if let Some(events) = self.events.clone() {
            induction.guess_about_history(ASPECTS, events);
        }
        if claims.len() > 1 {
            induction.outline.together = claims.to_vec();
        }

        let reason = self.follow(&mut induction, claim);
        let blamed = self.blamed.take().unwrap_or(claim);
        let is_proved = reason.is_some();
        if is_proved {
            let evidence = induction.into_evidence(self.name(), Vec::new(), reason);
            for &claim in claims {
                prover.ledger[claim].is_conditional |= evidence.is_none();
                prover.ledger[claim].evidence = evidence.clone();
            }
            // What these lemmas assume is among the assumptions of the claims.
            if evidence.is_some() {
                for status in self.final_lemmas.values_mut() {
                    *status = HintStatus::Proved(BTreeSet::new());
                }
            }
        } else {
            if self.drafts {
                induction.confirm_guesses();
            }
            if let Some(counterexample) = induction.give_up() {
                prover.ledger[blamed].counterexample = Some(counterexample);
            }
        }
        tracing::debug!(%claim, is_proved, work = prover.meter.work_spent, "tried quiescence");
    }
}

impl ByQuiescence {
    /// Tries some claims together in the order of the route.
    pub(crate) fn take_route(&mut self, prover: &mut Prover<'_>, claims: &[ClaimId]) {
        self.order = Order::GoalFirst;
        if prover.meter.may_guess() {
            self.allowed.extend(claims.iter().map(|&claim| (claim, u64::MAX)));
            // A draft takes longer than the few guesses that a simple outcome needs.
            if !prover.context.program.outcomes.is_empty() && prover.guesser.drafted().is_empty() {
                let meter = &prover.meter;
                let work = rations::BEFORE_DRAFT.of(meter.work_left());
                let short = meter.allow(work).with_total(meter.charged_work() + work);
                let allowance = Allowance { must_explain: false, ..short };
                prover.within(allowance, |prover| prover.apply(self, claims));
            }
        }
        self.drafts = prover.meter.may_guess();
        prover.apply(self, claims);
        self.drafts = false;
    }

    /// Tries a claim with a share of the rule's limit, unless it has had as much before.
    pub(crate) fn take_turn(&mut self, prover: &mut Prover<'_>, claim: ClaimId, share: Share) {
        let limits = prover.context.limits;
        let work = share.of(limits.quiescence);
        let allowed = self.allowed.entry(claim).or_default();
        if work <= *allowed {
            return;
        }
        let is_first_turn = std::mem::replace(allowed, work) == 0;

        self.order = Order::SettlingFirst;
        if is_first_turn
            && prover.meter.may_guess()
            && let Some(events) = prover.guesser.operation_events()
        {
            let work = rations::QUIESCENCE_WITH_HISTORY.of(limits.quiescence);
            let allowance = Allowance { must_explain: false, ..prover.meter.allow(work) };
            self.events = Some(events);
            prover.within(allowance, |prover| prover.apply(self, &[claim]));
            self.events = None;
        }

        let is_explained = prover.context.has_route() && limits.route > 0;
        let is_shown = prover.meter.allowance.must_explain || limits.shows_failures();
        let must_explain = is_shown && work == limits.quiescence && !is_explained;
        let allowance = Allowance { must_explain, ..prover.meter.allow(work) };
        prover.within(allowance, |prover| prover.apply(self, &[claim]));
    }

    /// Requires all obligations of the rule, with the measures of the outline if it has any. If
    /// they hold, returns why the claim does, in words.
    fn follow(&mut self, induction: &mut Induction<'_, '_>, claim: ClaimId) -> Option<String> {
        let Context { program, omitted, .. } = *induction.context;
        let order = self.order;
        let claims = shown_with(induction, claim)?;
        let is_supported = program.is_supported_by(supports);
        plant_bug!(omitted, "no crashes", is_supported = true);
        if !is_supported {
            return None;
        }

        let system = induction.system.clone();
        let rules = &*system.encoding.program;
        let in_lemmas = rules.hints_of(HintKind::Rest).flat_map(cubes::tables);
        let in_claims = claims.iter().flat_map(|(_, claim)| claim.predicates());
        let roots = in_claims.chain(in_lemmas.map(|(_, read)| read));
        let cone = &rules.global_cone(roots) & &system.local;
        induction.aspects = ASPECTS;
        induction.wants_routine = true;
        induction.ghosts.extend(program.may_rules().map(|rule| predicate_of(rule.relation)));

        if self.drafts {
            induction.add_draft();
        }

        let late = LateSteps::new(induction);
        let system = &system;
        let mut proof = Quiescence {
            induction,
            rule: self,
            program,
            rules,
            system,
            order,
            cone,
            late,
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
}

/// Returns the claims that the outline shows together, or else just `claim`. The outline may
/// come from a certificate, so this returns `None` if they do not exist or lack that claim.
fn shown_with(induction: &Induction<'_, '_>, claim: ClaimId) -> Option<Vec<(ClaimId, ProofClaim)>> {
    let together = &induction.outline.together;
    let claims = if together.is_empty() { &[claim][..] } else { together };
    let describe = |&id: &ClaimId| {
        let described = induction.prover.ledger.entries.get(id.index())?.claim.clone();
        let is_in_system = |&read: &PredicateId| induction.system.describes(read);
        (id == claim || described.predicates().iter().all(is_in_system)).then_some((id, described))
    };
    claims.contains(&claim).then(|| claims.iter().map(describe).collect())?
}

/// A proof in progress. Its `require_` methods return `None` if an obligation fails, and leave the
/// explanation in [`Induction::counterexample`].
struct Quiescence<'a, 'i, 'p> {
    rule: &'a mut ByQuiescence,
    induction: &'a mut Induction<'i, 'p>,
    program: &'p Program,
    rules: &'a ClausalProgram,
    system: &'a SymbolicSystem,
    order: Order,
    /// The predicates of nodes on which the claim depends, also through the guards of `must` rules.
    cone: PredicateSet,
    late: LateSteps,
    /// The name of the side condition that a test leaves out.
    omitted: Option<&'static str>,
}

impl Metered for Quiescence<'_, '_, '_> {
    fn meter(&mut self) -> &mut Meter {
        self.induction.meter()
    }
}

impl Quiescence<'_, '_, '_> {
    /// Requires that some claims hold at rest, and returns that in words.
    fn require_claims(&mut self, claims: &[(ClaimId, ProofClaim)]) -> Option<&'static str> {
        let mut conclusion = None;
        for (id, claim) in claims {
            self.rule.blamed = Some(*id);
            conclusion = Some(self.require_claim(claim)?);
        }
        self.rule.blamed = None;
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
        let route = self.induction.context.limits.route;
        let meter = self.meter();
        let work = meter.allowance.work.max(route.saturating_mul(2));
        let allowance = Allowance { query: share.of(route), ..meter.allow(work) };
        self.within(allowance, action)
    }

    /// Requires that a late step is a function of the node's state and of what arrives.
    fn require_known_rules(&mut self) -> Option<()> {
        plant_bug!(self.omitted, "known rules", return Some(()));
        let is_unknown = |&predicate: &PredicateId| {
            let declaration = &self.rules[predicate];
            is_untranslated(declaration) || declaration.is_input()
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
        let meter = &self.induction.prover.meter;
        let mut work = meter.allowance.work;
        if self.order == Order::GoalFirst {
            work = work.min(meter.total_left().saturating_sub(rations::DRAFT_RESERVE.of(work)));
        }
        self.induction.work_for_guesses = meter.for_guesses(share, work);
    }

    /// Returns the predicates of the cone that nodes store.
    fn stored(&self) -> PredicateSet {
        self.cone.iter().copied().filter(|&predicate| self.rules.has_state(predicate)).collect()
    }

    fn names(&self, predicates: impl IntoIterator<Item = PredicateId>) -> String {
        relation_names(self.program, self.rules, predicates)
    }
}
