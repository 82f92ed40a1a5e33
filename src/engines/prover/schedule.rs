//! The prover's strategy: in which order the proof rules work. Nothing here can make a proof wrong.
//! [`crate::rations`] lists that order, and says how much each rule may spend.
//!
//! | Module | Its part |
//! |---|---|
//! | [`route`] | the lemmas about states, and the goals at rest if the program asks for that |
//! | [`safety`] | `never` and lemmas, as they are stated and with guesses |
//! | [`fair`] | `finally` and `converge` |
//! | [`confluence`] | confluence |
//! | [`explain`] | the counterexamples to whatever is still open |
//! | [`polarity`] | queries instead of temporal polarity, for a certificate |

mod confluence;
mod explain;
mod fair;
pub(crate) mod polarity;
mod route;
mod safety;

pub use route::takes_route;

use crate::claims::{ClaimId, RuleName};
use crate::context::Context;
use crate::counterexample::CandidateCounterexample;
use crate::induction::lemmas::LemmaCheck;
use crate::meter::{Meter, Metered};
use crate::rule::Prover;
use crate::rules;
use crate::rules::commutativity::ByCommuting;
use crate::rules::quiescence::ByQuiescence;
use safety::SafetySearch;
use std::collections::BTreeMap;

/// The result of trying to prove that all fair runs agree on the outputs.
pub(crate) enum Agreement {
    /// It follows from these proved claims.
    Proved(Vec<ClaimId>),
    /// There is no proof. This failed claim says best what is missing.
    Open(ClaimId),
}

/// An attempt, with the rules that have a state from one of their turns to the next.
pub(crate) struct Schedule<'p> {
    pub prover: Prover<'p>,
    context: &'p Context<'p>,
    commuting: ByCommuting,
    pub quiescence: ByQuiescence,
    pub lemmas: LemmaCheck,
    /// The goals that the route has left open. They have no counterexample if a lemma is to blame.
    pub route_failures: BTreeMap<ClaimId, Option<CandidateCounterexample>>,
    /// Whether lemmas about runs have been guessed, so that no work needs to be saved for them.
    has_guessed: bool,
    /// Whether one of the totals in [`crate::ProofLimits`] has cut the attempt short.
    pub has_run_out: bool,
}

impl Metered for Schedule<'_> {
    fn meter(&mut self) -> &mut Meter {
        &mut self.prover.meter
    }
}

impl<'p> Schedule<'p> {
    pub(crate) fn new(context: &'p Context<'p>) -> Self {
        Schedule {
            prover: Prover::new(context),
            context,
            commuting: ByCommuting::default(),
            quiescence: ByQuiescence::default(),
            lemmas: LemmaCheck::default(),
            route_failures: BTreeMap::new(),
            has_guessed: false,
            has_run_out: false,
        }
    }

    /// Tries all goals. Returns the result for confluence, if the task asks for it.
    pub(crate) fn follow(&mut self) -> Option<Agreement> {
        let limits = self.context.limits;
        let ledger = &self.prover.ledger;
        let goals: Vec<ClaimId> = ledger.property_claims().chain(ledger.hint_claims()).collect();
        for mut rule in rules::all() {
            if let RuleName::Own { .. } = rule.name() {
                self.prover.without_charge(|prover| prover.apply(&mut *rule, &goals));
            }
        }

        self.start_route(&goals);
        self.shorten_after_failure();
        SafetySearch::new(&mut self.prover, &goals).prove_as_stated();
        self.finish_route(&goals);
        self.catch_up_after_failure();
        self.shorten_after_failure();
        let agreement = self.try_other_rules(&goals);
        self.meter().allowance.total = limits.total;
        self.has_run_out = self.meter().total_left() == 0;
        self.has_run_out |= self.meter().route_work >= limits.route_total;
        self.explain_failures(&goals, agreement)
    }

    /// Tries the rules for goals about fair runs, and then guesses for all open goals. Returns the
    /// result for confluence, if the task asks for it.
    fn try_other_rules(&mut self, goals: &[ClaimId]) -> Option<Agreement> {
        let agreement = self.prove_fair(goals);

        let Prover { ledger, meter, .. } = &self.prover;
        let is_confluence_open = matches!(agreement, Some(Agreement::Open(_)));
        let needs_lemmas = |&goal: &ClaimId| {
            !ledger.is_proved(goal) && !ledger.is_convergence_of_mutable_state(goal)
        };
        let may_guess = meter.may_guess() && meter.total_left() > 0;
        if !may_guess || !(goals.iter().any(needs_lemmas) || is_confluence_open) {
            return agreement;
        }
        tracing::info!(
            work = meter.work_spent,
            is_confluence_open,
            "guessing lemmas, because the stated ones leave goals open"
        );
        self.has_guessed =
            SafetySearch::new(&mut self.prover, goals).prove_with_guesses(is_confluence_open);
        self.prove_fair(goals)
    }
}
