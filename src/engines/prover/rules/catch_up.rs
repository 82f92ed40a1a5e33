//! Proves confluence by *catching up*: whatever one fair run derives, every other derives too.
//!
//! Seals, barriers and ordered logs are not monotonic on all states, but they are on the reachable
//! ones. This rule, which is our own, uses that. It needs neither termination nor strata across
//! messages.
//!
//! # Example
//!
//! ```dedalus
//! nodes a, b;  output lacks;  keep item, ack, done, lacks;  has(#a, 1);  wants(#b, 2);
//! once item(#b, X)@async :- has(#a, X);
//! once ack(#a, X)@async :- item(X);
//! once done(#b)@async :- has(#a, _), forall (has(X) => ack(X));
//! lacks(X) :- wants(X), done(), notin item(X);
//! ```
//!
//! Suppose that a step S of one run derives `lacks(2)`. By induction, the other run also gets
//! `done()`, so its late steps derive `lacks(2)` unless they have `item(2)`. But then a has 2, so
//! in the first run it waited for `ack(2)` before it sent `done()`, and S had `item(2)` after all.
//!
//! # The argument
//!
//! Take two fair runs of an instance, without faults, and with the same inputs and choices. Order
//! all that the *first run* does by its steps, and within a step by [`Phase`]. If the *second run*
//! fails to catch up on some of a set of claims, there is a first thing on which it does. We call
//! its step S, and its node the *actor*. Everything before is the *hypothesis*. That is finite, so
//! the second run has caught up on it by some *horizon*, and steps beyond the horizon are *late*.
//! Each claim has *obligations*, which show that nothing can be that first thing. Then swap the
//! runs.
//!
//! | Module | What catching up means |
//! |---|---|
//! | [`inclusion`] | The second run has the same fact at some time, or one with a better value. |
//! | [`prefix`] | Its mutable state passes through the same sequence. |
//!
//! An obligation does not say in which step the second run catches up. It assumes that none does,
//! and the solver finds the step among those that the [laws](law) provide:
//!
//! | Module | What the solver is told |
//! |---|---|
//! | [`steps`] | what the rules compute in any step of either run |
//! | [`history`] | how a step depends on the earlier ones of its run |
//! | [`congruence`] | that aggregates and recursions differ only if what they read does |
//! | [`counting`] | that a subset with as many elements is the same set |
//! | [`fairness`] | what both runs have in common, and what the second is sure to do |
//! | [`tables`] | that keys hold, that sequence numbers rise, and that messages do not repeat |
//! | [`lemmas`] | the written and the inferred lemmas |
//!
//! [`passes`], [`search`] and [`instantiation`] only decide what to try. [`crate::confluence`]
//! concludes from the claims that the outputs agree.
//!
//! Tests leave out the side conditions one at a time, each as a deliberate bug, and check
//! that a wrong program is then proved.

mod congruence;
mod counting;
mod failure;
mod fairness;
mod history;
mod inclusion;
mod instantiation;
pub(crate) mod law;
mod lemmas;
mod passes;
mod prefix;
mod reasons;
mod search;
pub(crate) mod steps;
mod tables;
mod two_runs;

pub(crate) use failure::simplify_failure;

use crate::claims::{ClaimId, ConfluenceClaim, Ledger, Outline, ProofClaim, Refutations, RuleName};
use crate::confluence::arguments::PolarityUse;
use crate::context::Context;
use crate::rations::{NO_WORK, Pass};
use crate::rule::{Prover, Query, QueryExtent, Rule};
use crate::translate::{ClauseAtom, PredicateId};
use classifier::proof_rule::ProofRule;
use dedalus::plant_bug;
use dedalus::program::Feature;
use dedalus::program::cube::Cube;
use law::{Law, actor, current, in_first_run};
use smt::instantiation::QueryLimits;
use smt::terms::AxiomSource;
use std::collections::{BTreeMap, BTreeSet};
use steps::StepTheory;

/// Returns whether the rule covers programs with a feature.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // These only remove runs, and the remaining ones are still fair.
        Serial | Fifo | SortedSends | Causal | Durations | Drift => true,
        Timers | Inputs | Must | Lattices | History => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable => true,
        // The laws say that kept facts stay, and that each message arrives, and only once.
        Omissions | Crashes | SeenCrashes | Restarts | Duplications => false,
        // With infinitely many states, it can remove all fair runs.
        Timely => false,
        Connections | Disconnects | CrashNotices => false,
    }
}

/// The part of the step S that an obligation is about. Only earlier parts are in its hypothesis.
#[derive(Clone, PartialEq, Eq)]
enum Phase {
    /// The obligation belongs to no induction, or is its base case, so it has no hypothesis.
    Unconditional,
    /// In the induction about [one run](tables), the facts of S come to hold.
    Holding,
    /// In the same induction, S then stores rows for the next step.
    Storing,
    /// The remaining phases are about two runs. In the first, the actor takes the step of a `must`
    /// rule.
    Input,
    /// It deduces a fact of `head`, after those of all lower strata. Within the stratum, facts are
    /// ordered by their shortest derivations, and so the `premises` of the rule come first.
    Deduction { head: PredicateId, premises: Vec<ClauseAtom> },
    /// Its [machines](crate::claims::Machine) move.
    Move,
    /// It sends a fact, or stores one for its next step.
    Effect,
}

impl Phase {
    fn compares_runs(&self) -> bool {
        !matches!(self, Phase::Unconditional | Phase::Holding | Phase::Storing)
    }
}

/// A way in which a claim could fail in the step S.
struct CatchUpObligation {
    /// What its refutation shows, as a sentence without a period.
    title: String,
    phase: Phase,
    violation: Vec<Law>,
}

/// The rule, with the state of its [search](mod@search).
pub(crate) struct ByCatchUp {
    pass: Pass,
    pub polarity: PolarityUse,
    /// The sources of the axioms that its queries must do without.
    pub withheld: BTreeSet<AxiomSource>,
    /// The limits for each query.
    effort: QueryLimits,
    /// The claims that a query may assume before they are proved.
    candidates: Vec<ClaimId>,
    failed: BTreeSet<ClaimId>,
    /// The proofs that count once all claims that they use have one too.
    conditional: BTreeMap<ClaimId, Refutations>,
}

impl ByCatchUp {
    pub(crate) fn new(pass: Pass) -> Self {
        ByCatchUp {
            pass,
            polarity: PolarityUse::Allowed,
            withheld: BTreeSet::new(),
            effort: NO_WORK,
            candidates: Vec::new(),
            failed: BTreeSet::new(),
            conditional: BTreeMap::new(),
        }
    }
}

impl Rule for ByCatchUp {
    fn name(&self) -> RuleName {
        RuleName::Standard(ProofRule::CatchUp)
    }

    fn applies(&self, ledger: &Ledger<'_>, _: ClaimId) -> bool {
        can_compare_runs(ledger.context)
    }

    fn obligations(
        &mut self,
        prover: &mut Prover<'_>,
        claim: ClaimId,
        _: &mut Outline,
    ) -> Option<Vec<Query>> {
        // The assertions of a certificate show which claims it uses, and whether as hypotheses.
        let assumed = Vec::from_iter(prover.ledger.proved_claims());
        let guesses = &[];
        queries(&prover.ledger, claim, &assumed, guesses, QueryExtent::All)
    }

    fn attempt(&mut self, prover: &mut Prover<'_>, claims: &[ClaimId]) {
        for &claim in claims {
            self.search(prover, claim);
        }
    }
}

/// Whether [claims towards confluence](ConfluenceClaim) can be made about the program.
pub(crate) fn can_compare_runs(context: &Context<'_>) -> bool {
    plant_bug!(context.omitted, "no faults", return true);
    let program = context.program;
    program.is_supported_by(supports) && program.may_rules().all(|rule| rule.limit.is_some())
}

/// Returns the queries that prove a claim from the `assumed` ones, or `None` if this rule cannot
/// prove such a claim. They take `guesses` for granted, so with any of these they prove nothing.
fn queries(
    ledger: &Ledger<'_>,
    claim: ClaimId,
    assumed: &[ClaimId],
    guesses: &[Cube],
    extent: QueryExtent,
) -> Option<Vec<Query>> {
    let context = ledger.context;
    let goal = &ledger[claim].claim;
    let cone = match extent {
        QueryExtent::All => context.rules.predicate_ids().collect(),
        QueryExtent::Cone => {
            let claims = assumed.iter().chain([&claim]);
            context.rules.global_cone(claims.flat_map(|&claim| ledger[claim].claim.predicates()))
        }
    };
    let mut theory = StepTheory::new(context, &cone);
    if !theory.describes(goal) {
        return None;
    }
    let assumed = assumed.iter().filter(|&&claim| theory.describes(&ledger[claim].claim));
    let assumed = Vec::from_iter(assumed.copied());

    let mut of_one_run = theory.laws_of_one_run();
    let is_invariant = |&claim: &ClaimId| matches!(ledger[claim].claim, ProofClaim::Invariant(_));
    if extent == QueryExtent::All || assumed.iter().any(is_invariant) {
        of_one_run.extend(theory.laws_of_moments());
    }
    of_one_run.extend(theory.laws_of_guesses(guesses));
    for &lemma in &assumed {
        of_one_run.extend(cite(lemma, "claim", theory.lemma_laws(ledger, lemma)));
    }
    let of_two_runs = theory.laws_of_fair_runs();

    let mut queries = Vec::new();
    for CatchUpObligation { title, phase, violation } in theory.obligations(ledger, claim)? {
        let is_step = Law::fact([theory.step(&current(), &actor(&context.rules))]);
        let goal_laws = [is_step, Law::fact([in_first_run(&current())])].into_iter();
        let mut laws = law::numbered("goal", AxiomSource::Goal, goal_laws.chain(violation));
        for &other in &assumed {
            laws.extend(assumed_laws(ledger, &mut theory, other, &phase));
        }
        laws.extend_from_slice(&of_one_run);
        if phase.compares_runs() {
            laws.extend_from_slice(&of_two_runs);
        }
        queries.push((title, laws));
    }
    Some(instantiation::queries(&theory, queries, extent))
}

/// Returns what an obligation may assume of a claim of this rule: the
/// hypothesis, if both belong to the same induction, and the whole claim once it is proved.
fn assumed_laws(
    ledger: &Ledger<'_>,
    theory: &mut StepTheory<'_>,
    assumed: ClaimId,
    phase: &Phase,
) -> Vec<Law> {
    use ConfluenceClaim::*;
    let Some(claim) = ledger.confluence_claim(assumed) else { return Vec::new() };
    let subject = claim.predicates().first().and_then(|&first| theory.described(first));
    let Some(subject) = subject else { return Vec::new() };

    let is_about_one_run = matches!(phase, Phase::Holding | Phase::Storing);
    let hypothesis = match claim {
        Table(table) if is_about_one_run => theory.table_hypothesis(table),
        Unique(_, width) if is_about_one_run => {
            let includes_current = *phase == Phase::Storing;
            vec![theory.uniqueness_hypothesis(subject, *width, includes_current)]
        }
        _ if !phase.compares_runs() => Vec::new(),
        Ever(_) => theory.inclusion_hypothesis(subject, None, phase),
        Best(_, better) => theory.inclusion_hypothesis(subject, Some(*better), phase),
        Sequence(machine) => theory.prefix_hypothesis(machine, phase),
        Table(_) | Unique(..) | SameSends(_) | SentOnce(_) | Late(_) | Ultimate(_) => Vec::new(),
    };
    let whole = match claim {
        _ if !ledger.is_proved(assumed) => Vec::new(),
        Table(table) => theory.table_laws(table),
        Unique(_, width) => theory.uniqueness_laws(subject, *width),
        SentOnce(_) => vec![theory.single_send_law(subject)],
        Ever(_) if phase.compares_runs() => theory.inclusion_laws(subject),
        _ => Vec::new(),
    };
    [cite(assumed, "hypothesis", hypothesis), cite(assumed, "claim", whole)].concat()
}

/// Names laws after their claim. The check of a certificate reads `role` from these names.
fn cite(claim: ClaimId, role: &str, laws: Vec<Law>) -> Vec<Law> {
    law::numbered(&format!("{role}.{claim}"), AxiomSource::Claim(claim.index()), laws)
}

impl StepTheory<'_> {
    fn obligations(
        &mut self,
        ledger: &Ledger<'_>,
        claim: ClaimId,
    ) -> Option<Vec<CatchUpObligation>> {
        use ConfluenceClaim::*;
        let Some(goal) = ledger.confluence_claim(claim) else {
            return Some(vec![self.key_obligation(ledger, claim)?]);
        };

        let subject = self.described(*goal.predicates().first()?)?;
        match goal {
            Ever(_) => self.inclusion_obligations(subject, None),
            Best(_, better) => self.inclusion_obligations(subject, Some(*better)),
            Sequence(machine) => self.prefix_obligations(machine),
            SameSends(_) => Some(self.send_obligations(subject)),
            SentOnce(_) => Some(vec![self.single_send_obligation(subject)]),
            Table(table) => self.table_obligations(table),
            Unique(_, width) => Some(vec![self.uniqueness_obligation(subject, *width)]),
            Late(_) | Ultimate(_) => None,
        }
    }
}
