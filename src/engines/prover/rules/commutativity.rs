//! Proves convergence and confluence from updates that commute.
//!
//! This is the argument for *strong eventual consistency* of CRDTs: replicas that apply the same
//! commuting updates end up equal (Shapiro et al. 2011, §2,
//! <https://doi.org/10.1007/978-3-642-24550-3_29>, and Gomes et al. 2017, §4,
//! <https://arxiv.org/abs/1707.01747>). A Dedalus program does not say what its updates are, and a
//! step may receive many at once, so we need more obligations than these papers.
//!
//! # Example
//!
//! ```dedalus
//! nodes r[2];  converge item among r;  keep item;
//! put(#r1, x)@1;  put(#r2, y)@1;
//! add(#R, X)@async :- put(X), r(R);
//! item(X)@next :- add(X);
//! ```
//!
//! The updates are the `add` messages, and the state is `item`. Perhaps r1 receives `add(x)` before
//! `add(y)`, whereas r2 receives both in one step. But a batch has the same effect as its updates
//! one by one, and their order does not matter, so a replica's state is a function of the set of
//! its updates. Each `add` goes to both replicas, so both end up with `item(x)` and `item(y)`.
//!
//! # Terms
//!
//! - The *updates* are some predicates whose facts arrive at a node.
//! - The *slice* is the carried state on which the claim depends if nothing else arrives.
//! - F(s, B) is the slice after a step from s in which exactly the updates B arrive.
//! - A result may be stored a step or two after its update, which is the *lag*. N(s) takes that
//!   many idle steps, and two states are *similar*, s ≈ z, if N(s) = N(z).
//! - A state s *absorbs* an update a if F(s, a) ≈ s.
//! - A predicate is *brief* if it has facts in finitely many steps only, like `put`. A step is
//!   *late* if it comes after all of these steps, and after all faults.
//! - A *real* step is one of the [transition system](crate::system), as opposed to one
//!   of F. The *actor* takes it, and the *peer* is another replica.
//!
//! # The parts of a proof
//!
//! A [plan](plans) guesses the updates, the slice and the lag. This choice needs no argument,
//! because the obligations *echo* and *view* compare F with the real steps. The [`lemma`] then
//! shows that the slice is a function of the updates that a node applies, and [`counted`] extends
//! it to updates that are not idempotent. It remains to show who applies which updates:
//!
//! | Module | Argument |
//! |---|---|
//! | [`operations`] | Each update is broadcast to all replicas. |
//! | [`causal`] | The same, if only concurrent updates commute. |
//! | [`growth`] | Facts are never lost, and each reaches all replicas. This needs no lemma. |
//! | [`runs`] | For confluence, a node gets the same updates in every run. |
//!
//! Each obligation has a name, such as "swap". Tests leave out one at a time as a deliberate bug,
//! and check that a wrong program is then proved.

mod causal;
mod counted;
mod growth;
mod lemma;
mod operations;
mod plans;
mod queries;
mod runs;

use crate::claims::{ClaimEvidence, ClaimId, Ledger, Outline, RuleName};
use crate::context::Context;
use crate::counterexample::CandidateCounterexample;
use crate::encoding::{EncodedFacts, anywhere};
use crate::induction::{Induction, Obligation, ShownFacts, outlined_queries};
use crate::meter::{Allowance, Metered as _};
use crate::rations;
use crate::rule::{Prover, Query, Rule};
use crate::system::SymbolicSystem;
use crate::translate::{
    ClausalProgram, ClauseAtom, PredicateId, PredicateSet, nullary, relation_names,
};
use classifier::proof_rule::ProofRule;
use dedalus::plant_bug;
use dedalus::program::Program;
use dedalus::program::cube::Aspect;
use plans::{Dissemination, UpdatePlan};
use smt::terms::SmtTerm;
use std::collections::BTreeSet;

/// The rule, for `finally`, `finally never` and the claim `Late`.
#[derive(Default)]
pub(crate) struct ByCommuting {
    /// What it has spent of [`ProofLimits::commuting`](crate::ProofLimits::commuting).
    pub work_spent: u64,
    /// The work that each obligation may spend on guessing invariants.
    pub work_for_guesses: u64,
    /// Whether it tries only the plan for [`growth`], and explains no failure.
    pub tries_only_growth: bool,
    /// The claims on which it has failed, and would fail again.
    pub hopeless: BTreeSet<ClaimId>,
}

impl Rule for ByCommuting {
    fn name(&self) -> RuleName {
        RuleName::Standard(ProofRule::CommutingUpdates)
    }

    fn applies(&self, ledger: &Ledger<'_>, claim: ClaimId) -> bool {
        ledger.is_about_fair_runs(claim) && !self.hopeless.contains(&claim)
    }

    fn obligations(
        &mut self,
        prover: &mut Prover<'_>,
        claim: ClaimId,
        outline: &mut Outline,
    ) -> Option<Vec<Query>> {
        outlined_queries(prover, claim, outline, |induction| {
            follow_plan(induction, claim, &mut PlanProgress::default()).is_some()
        })
    }

    fn prove(&mut self, prover: &mut Prover<'_>, claim: ClaimId) -> Option<ClaimEvidence> {
        if self.tries_only_growth {
            self.try_growth(prover, claim)
        } else {
            self.try_plans(prover, claim)
        }
    }
}

impl ByCommuting {
    pub(crate) fn work_left(&self, context: &Context<'_>) -> u64 {
        context.limits.commuting.saturating_sub(self.work_spent)
    }

    /// Tries a claim with the work that the rule has left.
    pub(crate) fn take_turn(&mut self, prover: &mut Prover<'_>, claim: ClaimId) {
        let Prover { context, ledger, meter, .. } = prover;
        // For outputs that depend on counting, catch-up is more promising.
        let is_for_output = ledger[claim].property.is_none();
        let counts = is_for_output && ledger.depends_on_counting(claim);
        let share = if counts { rations::COUNTING_OUTPUT } else { rations::ALL };

        let available = self.work_left(context);
        let allowance = Allowance { query: available, ..meter.allow(share.of(available)) };
        self.work_for_guesses = meter.for_guesses(rations::COMMUTING_GUESSES, available);
        let work_before = meter.work_spent;
        prover.within(allowance, |prover| prover.apply(self, &[claim]));
        self.work_spent += prover.meter.work_spent - work_before;
    }

    fn try_plans(&mut self, prover: &mut Prover<'_>, claim: ClaimId) -> Option<ClaimEvidence> {
        if prover.meter.is_out_of_budget() {
            return None;
        }
        // The plan for `Growth` comes last, and the others must not use up its work.
        let whole = prover.meter.allowance;
        let reserve = rations::GROWTH_RESERVE.of(prover.meter.allowance_left());
        let before_growth = Allowance { until: whole.until - reserve, ..whole };
        let mut induction = Induction::start(prover, Some(claim))?;
        let plans = plans::for_claim(&induction, claim);

        let mut best_counterexample = None;
        let mut best_stage = Stage::Started;
        let mut progress = PlanProgress::default();
        for (index, plan) in plans.iter().enumerate() {
            // Plans that differ only in their lag are adjacent, starting with lag 0. A longer lag
            // helps only if the shorter one did not get past *idle*.
            if plan.lag > 0 && progress.stage >= Stage::PassedIdle {
                continue;
            }

            let is_favorite = plan.dissemination == plans[0].dissemination;
            let growth_follows = plans[index + 1..].iter().any(UpdatePlan::is_for_growth);
            let allowance = if growth_follows { before_growth } else { whole };
            let share = if is_favorite { rations::ALL } else { rations::UNLIKELY_PLAN };
            induction.work_for_guesses = share.of(self.work_for_guesses);

            tracing::debug!(%claim, ?plan.dissemination, plan.lag, "trying commuting updates");
            induction.switch_to_plan(index);
            let reason = induction.within(allowance, |it| follow_plan(it, claim, &mut progress));
            if reason.is_some() {
                return induction.into_evidence(self.name(), Vec::new(), reason);
            }

            // Of the most promising plans, the one that came furthest says best what is missing.
            let counterexample = induction.counterexample.take();
            let explains_more = is_favorite && progress.stage > best_stage;
            if best_counterexample.is_none() || explains_more {
                best_counterexample = counterexample;
                best_stage = progress.stage;
            }
        }

        induction.give_up();
        if !progress.is_retry_worthwhile {
            self.hopeless.insert(claim);
        }
        prover.ledger[claim].counterexample = best_counterexample;
        None
    }

    fn try_growth(&self, prover: &mut Prover<'_>, claim: ClaimId) -> Option<ClaimEvidence> {
        let mut induction = Induction::start(prover, Some(claim))?;
        let index =
            plans::for_claim(&induction, claim).iter().position(UpdatePlan::is_for_growth)?;
        induction.explains = false;
        induction.switch_to_plan(index);
        let reason = follow_plan(&mut induction, claim, &mut PlanProgress::default())?;
        induction.into_evidence(self.name(), Vec::new(), Some(reason))
    }
}

/// Requires all obligations of the plan in the outline. If they hold, returns why the claim
/// does, in words.
fn follow_plan(
    induction: &mut Induction<'_, '_>,
    claim: ClaimId,
    progress: &mut PlanProgress,
) -> Option<String> {
    let plan = plans::for_claim(induction, claim).into_iter().nth(induction.outline.plan)?;
    progress.stage = Stage::Started;
    // Ignoring a filter relies on there being no duplicates in flight.
    let needs_flying = plan.ignores_filters;
    induction.aspects = if needs_flying {
        &[Aspect::Flying, Aspect::Kept, Aspect::Sent, Aspect::Ever]
    } else {
        &[Aspect::Kept, Aspect::Sent, Aspect::Ever]
    };

    let system = induction.system.clone();
    let mut attempt = Attempt {
        program: induction.context.program,
        rules: &system.encoding.program,
        system: &system,
        plan: &plan,
        at_actor: system.encoding.guard_at(&system.actor),
        peer: nullary("peer", system.actor.sort()),
        omitted: induction.context.omitted,
        induction,
        progress,
    };
    attempt.induction.after_updates =
        plan.updates.iter().map(|&update| attempt.after_update(update)).collect();

    let reason = match plan.dissemination {
        Dissemination::Operations => attempt.prove_by_operations(),
        Dissemination::Growth => attempt.prove_by_growth(),
        Dissemination::Runs => attempt.prove_by_runs(),
    };
    reason.ok()
}

/// How far the plans for a claim have come.
#[derive(Default)]
struct PlanProgress {
    /// That of the latest plan.
    stage: Stage,
    /// Whether claims that are proved later could help a plan with its last obligation, that all
    /// runs have the same updates.
    is_retry_worthwhile: bool,
}

/// How far a plan has come through the obligations of the [`lemma`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum Stage {
    #[default]
    Started,
    PassedIdle,
    PassedEcho,
    /// It has passed *swap* and *again*, or their replacements for [`counted`] updates.
    PassedCommuting,
}

/// An obligation has failed. If there is an explanation, it is in [`Induction::counterexample`].
struct Unproved;

/// Whether the obligations that a method requires hold.
type Required = Result<(), Unproved>;

/// A replica that sends updates to another one may also apply them to its own state in the same
/// step. This says which of them it applies.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LocalEcho {
    None,
    /// Those that it does not also send to itself.
    UnlessSentToSelf,
    All,
}

/// One of two states that are compared.
struct Side {
    /// How a counterexample labels a fact that only this state has.
    label: &'static str,
    state: EncodedFacts,
}

/// An attempt with one plan.
///
/// The `name` of an obligation identifies it for tests, and its `title` tells the user what it
/// says.
struct Attempt<'a, 'i, 'p> {
    induction: &'a mut Induction<'i, 'p>,
    progress: &'a mut PlanProgress,
    program: &'p Program,
    rules: &'a ClausalProgram,
    system: &'a SymbolicSystem,
    plan: &'a UpdatePlan,
    /// The atom `node(actor)`, which as a *guard* tells the encoding who takes a step.
    at_actor: ClauseAtom,
    peer: SmtTerm,
    /// The name of the obligation that a test leaves out.
    omitted: Option<&'static str>,
}

impl Attempt<'_, '_, '_> {
    /// Returns whether some optional obligations hold. They are not worth any guesses, and their
    /// failure neither reaches the user nor weakens the invariant.
    fn probe(&mut self, require: impl FnOnce(&mut Self) -> Required) -> bool {
        let work_for_guesses = std::mem::take(&mut self.induction.work_for_guesses);
        let counterexample = self.induction.counterexample.take();
        let explains = std::mem::take(&mut self.induction.explains);
        let holds = require(self).is_ok();

        self.induction.work_for_guesses = work_for_guesses;
        self.induction.counterexample = counterexample;
        self.induction.explains = explains;
        holds
    }

    /// Requires a condition that the caller has already decided.
    fn require_true(&mut self, name: &str, title: &str, holds: bool) -> Required {
        plant_bug!(self.omitted, name, return Ok(()));
        if !holds {
            self.induction.counterexample = Some(CandidateCounterexample::without_facts(title));
            return Err(Unproved);
        }
        Ok(())
    }

    /// Requires that a query has no model.
    fn refute(&mut self, name: &str, title: &str, mut query: Obligation) -> Required {
        plant_bug!(self.omitted, name, return Ok(()));
        query.title = title.to_string();
        if self.induction.require(query) { Ok(()) } else { Err(Unproved) }
    }

    /// Requires that two states of the actor agree on some predicates.
    fn require_equal(
        &mut self,
        name: &str,
        title: &str,
        query: Obligation,
        [left, right]: [Side; 2],
        predicates: &PredicateSet,
    ) -> Required {
        // Many small queries are much faster than one for all differences.
        for (side, opposite) in [(&left, &right), (&right, &left)] {
            for &predicate in predicates {
                let mut query = query.clone();
                let encoding = &mut query.encoding;
                let compared = BTreeSet::from([predicate]);
                let extra =
                    encoding.difference(&self.at_actor, &side.state, &opposite.state, &compared);
                encoding.given.push(encoding.has(extra.get(&predicate), &encoding.row(predicate)));
                query.shown.push(ShownFacts::new(side.label, extra));
                self.refute(name, title, query)?;
            }
        }
        Ok(())
    }

    /// Requires s ≈ z for two states of the actor.
    fn require_similar(
        &mut self,
        name: &str,
        title: &str,
        mut query: Obligation,
        mut sides: [Side; 2],
    ) -> Required {
        for side in &mut sides {
            side.state = self.settle(&mut query, &side.state);
        }
        self.require_equal(name, title, query, sides, &self.plan.slice)
    }

    /// Requires that the actor in one state and the peer in another agree on some predicates.
    fn require_like_peer(
        &mut self,
        name: &str,
        title: &str,
        mut query: Obligation,
        actor_state: &EncodedFacts,
        peer_state: &EncodedFacts,
        predicates: &PredicateSet,
    ) -> Required {
        let moved = query.encoding.relocate(peer_state, &self.peer, &self.system.actor, predicates);
        let sides = [
            Side { label: "only this replica has", state: actor_state.clone() },
            Side { label: "only another one has", state: moved },
        ];
        self.require_equal(name, title, query, sides, predicates)
    }

    /// Requires that the goal holds in any snapshot in which the replicas agree on all that it
    /// reads.
    fn require_goal_when_equal(&mut self) -> Required {
        let mut query = self.induction.new_query("", Vec::new());
        let snapshot = &self.system.snapshot;
        let encoding = &mut query.encoding;

        let elsewhere = anywhere(self.rules);
        for &predicate in &self.plan.observed {
            let copy = snapshot.get(&predicate);
            let row = encoding.row(predicate);
            let row_elsewhere = encoding.row_at(predicate, &elsewhere);
            let mut disagree = vec![encoding.has(copy, &row), !encoding.has(copy, &row_elsewhere)];
            disagree.extend(self.is_replica(&row[0]));
            disagree.extend(self.is_replica(&elsewhere));
            encoding.deny(disagree);
        }

        // The query describes a violation, so it assumes the opposite of the goal.
        let observed = encoding.idle_step(&self.at_actor, snapshot, &self.system.observers).facts;
        let has_fact = encoding.holds_in(&observed, self.plan.goal, &encoding.row(self.plan.goal));
        if self.plan.goal_needs_fact {
            encoding.deny(vec![has_fact]);
        } else {
            encoding.given.push(has_fact);
        }
        self.refute("goal", "the property holds once the replicas are equal", query)
    }

    /// Lists the relations behind some predicates for the user, without generated ones.
    fn names(&self, predicates: impl IntoIterator<Item = PredicateId>) -> String {
        relation_names(self.program, self.rules, predicates)
    }
}
