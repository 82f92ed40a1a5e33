//! The prover's strategy: in which order the proof rules work, and how much each may spend.
//!
//! Nothing here can make a proof wrong, but proofs depend on these amounts, so run `make survey`
//! after a change. An attempt goes through this table, whose fractions are all in [`share`]:
//!
//! | Goals | Rules, in order | Paid from | File |
//! |---|---|---|---|
//! | lemmas about states | induction, on all threads | `route` | [`route`] |
//! | `never`, lemmas | induction, run axioms | `work` | [`safety`] |
//! | with lemmas about states or a stated outcome, all others | quiescence | `route` | [`route`] |
//! | `finally` | commuting updates, quiescence, run axioms | each its own | [`fair`] |
//! | confluence | catch-up, commuting updates, quiescence | each its own | [`confluence`] |
//! | whatever is open | guessed lemmas, then the last three rows again | `work` | [`safety`] |
//! | whatever is still open | the first obligation that fails | [`SIDE_TASK`] | [`explain`] |
//! | confluence, for a certificate | catch-up instead of polarity | its own | [`polarity`] |
//!
//! The [`ProofLimits`] of an attempt are fixed. A rule works within an [`Allowance`], and what
//! it spends there costs its caller nothing, so that a further goal takes no work from the others.
//! Only [`ProofLimits::route_total`] counts all work on the route, and [`ProofLimits::total`] all
//! other work. No share depends on them, so they cut an attempt short without changing its course.
//!
//! An attempt with guesses follows one that has taken the route in vain. So it leaves the third row
//! until the end, where it serves to explain a failure.

mod confluence;
mod explain;
mod fair;
mod polarity;
mod route;
mod safety;
pub(crate) mod share;

pub(crate) use route::Route;
pub use route::takes_route;

use crate::claims::{ClaimId, Prover};
use crate::confluence::Agreement;
use crate::induction::Induction;
use semantics::mechanism::{Mechanism, Mechanisms};
use share::Share;
use smt::instantiation::QueryLimits;
use std::sync::atomic::{AtomicU64, Ordering};

/// The work for an ordinary query about one step.
pub(crate) const STEP_QUERY: u64 = 3_000_000;

/// The work for a lemma about states outside the route, or for explaining a failure.
pub(crate) const SIDE_TASK: u64 = 2 * STEP_QUERY;

/// The work for making one counterexample small.
pub(crate) const SMALL_MODEL: u64 = STEP_QUERY / 2;

/// The maximum cost of an axiom instance in a query about a goal.
const MAX_COST_FOR_GOAL: u32 = 90;

/// This is global so that another thread can read it while the solver blocks this one.
static WORK_SO_FAR: AtomicU64 = AtomicU64::new(0);

/// Returns the work of all attempts and threads of this process, up to their latest queries. It is
/// only meant for showing progress.
pub fn work_so_far() -> u64 {
    WORK_SO_FAR.load(Ordering::Relaxed)
}

/// The limits and options of an *attempt*, which is one call of [`crate::prove`].
///
/// Work is counted instead of timed, so that results are deterministic. About two million units
/// take a second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProofLimits {
    /// The maximum work for all rules and goals together, apart from the route. Explaining
    /// failures can take [`Self::EXPLANATION`] more.
    pub total: u64,
    /// The maximum work for the route as a whole.
    pub route_total: u64,
    /// The maximum general work, which does not count the next two.
    pub work: u64,
    /// The maximum work for proofs from updates that commute.
    pub commuting: u64,
    /// The maximum work for each proof that the state settles and a goal holds at rest.
    pub quiescence: u64,
    /// The maximum work for one query about a goal. Other queries get a fraction of it.
    pub query: u64,
    /// The maximum work for one query about something that the user wrote for the route: a lemma, a
    /// stated outcome or a rank. With 0, the route is not taken.
    pub route: u64,
    /// Whether to guess lemmas and invariants.
    pub guesses: bool,
    /// Whether no attempt follows, so that this one must explain what it leaves open.
    pub is_last: bool,
    /// Whether to leave out claims that simulated runs refute. Tests turn this off, so that the
    /// solver sees false claims.
    pub simulates: bool,
    /// Whether to find out exactly what each proof rests on, and to write its certificate.
    pub certifies: bool,
    /// Whether to spend extra work on replacing temporal polarity by queries, which a solver can
    /// check again. This work does not count toward any of the limits above.
    pub prefers_queries: bool,
    /// Whether proofs may assume that the nodes exist which the protocol names. The solver often
    /// uses this although it could do without.
    pub assumes_nodes: bool,
    /// The proof rules and templates that are switched on.
    pub mechanisms: Mechanisms,
    /// A side condition that a test leaves out, to show that it is needed.
    /// Release builds ignore this.
    pub skipped_obligation: Option<&'static str>,
}

impl ProofLimits {
    /// The [total](Self::total) that all attempts of `prove` share, unless `--effort` scales it.
    pub const DEFAULT_TOTAL: u64 = 40_000_000;

    /// The same for [`Self::route_total`].
    pub const DEFAULT_ROUTE_TOTAL: u64 = 100_000_000;

    /// The work beyond the [total](Self::total) that is reserved for explaining failures.
    pub const EXPLANATION: u64 = 8_000_000;

    /// The limits for a first attempt of `prove`.
    pub const FIRST: ProofLimits = ProofLimits {
        total: u64::MAX,
        route_total: u64::MAX,
        work: 5_000_000,
        commuting: 10_000_000,
        quiescence: 10_000_000,
        is_last: false,
        query: 2_000_000,
        route: 15_000_000,
        guesses: false,
        simulates: true,
        certifies: true,
        prefers_queries: false,
        assumes_nodes: true,
        mechanisms: Mechanisms::ALL,
        skipped_obligation: None,
    };

    /// The limits for the only attempt of `prove --no-guess`.
    pub const WRITTEN: ProofLimits = ProofLimits {
        work: 24_000_000,
        commuting: 15_000_000,
        quiescence: 30_000_000,
        query: 24_000_000,
        is_last: true,
        ..Self::FIRST
    };

    /// The limits for the last attempt of `prove`.
    pub const LAST: ProofLimits = ProofLimits {
        work: 100_000_000,
        commuting: 60_000_000,
        quiescence: 100_000_000,
        is_last: true,
        query: 24_000_000,
        guesses: true,
        ..Self::FIRST
    };

    /// Whether the user sees the failures of this attempt, if only while the next one is working.
    /// That is so in `prove`, but not when a proof is tried in place of a search.
    pub(crate) fn shows_failures(&self) -> bool {
        self.simulates && self.certifies
    }
}

/// What the rule that is working may spend, in the units of [`ProofLimits`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct Allowance {
    /// The work that it was given.
    pub work: u64,
    /// The value of [`Prover::work_spent`] at which it must stop.
    pub until: u64,
    /// The [charged work](Prover::charged_work) at which all rules must stop. Inner allowances
    /// inherit it.
    pub total: u64,
    /// The same for explaining a failure.
    pub total_with_explanations: u64,
    /// The maximum work for one query.
    pub query: u64,
    /// Whether the user may see a failure of the rule, which must therefore explain it.
    pub must_explain: bool,
}

impl Allowance {
    /// Returns the allowance with which an attempt starts.
    pub(crate) fn initial(limits: ProofLimits) -> Allowance {
        let ProofLimits { total, work, query, is_last, .. } = limits;
        let total_with_explanations = total.saturating_add(ProofLimits::EXPLANATION);
        Allowance {
            work,
            until: work,
            total,
            total_with_explanations,
            query,
            must_explain: is_last,
        }
    }

    /// Returns an allowance that limits only the single queries, and the total.
    pub(crate) fn for_each_query(self, query: u64) -> Allowance {
        Allowance { work: u64::MAX, until: u64::MAX, query, must_explain: false, ..self }
    }

    /// Replaces the total. Explanations get no work beyond it.
    pub(crate) fn with_total(self, total: u64) -> Allowance {
        Allowance { total, total_with_explanations: total, ..self }
    }
}

/// A prover, or a proof in progress that has borrowed it.
pub(crate) trait Scheduled<'p>: Sized {
    fn prover(&mut self) -> &mut Prover<'p>;

    /// Runs an action within an allowance. Afterward, as much work is left as before.
    fn within<T>(&mut self, allowance: Allowance, action: impl FnOnce(&mut Self) -> T) -> T {
        let left = self.prover().allowance_left();
        let outer = std::mem::replace(&mut self.prover().allowance, allowance);
        let result = action(self);

        let prover = self.prover();
        prover.allowance = Allowance { until: prover.work_spent.saturating_add(left), ..outer };
        result
    }
}

impl<'p> Scheduled<'p> for Prover<'p> {
    fn prover(&mut self) -> &mut Prover<'p> {
        self
    }
}

impl<'p> Scheduled<'p> for Induction<'_, 'p> {
    fn prover(&mut self) -> &mut Prover<'p> {
        self.prover
    }
}

impl Prover<'_> {
    /// Tries all goals. Returns the result for confluence, if the task asks for it.
    pub(crate) fn follow_schedule(&mut self) -> Option<Agreement> {
        let goals: Vec<ClaimId> = self.property_claims().chain(self.hint_claims()).collect();

        let total = self.allowance.total;
        self.start_route();
        self.shorten_after_failure();
        self.prove_safety(&goals);
        if !self.limits.guesses {
            self.finish_route(&goals, self.task.outcome);
            self.shorten_after_failure();
        }
        let agreement = self.try_other_rules(&goals);
        self.allowance.total = total;
        self.has_run_out = self.total_left() == 0;

        let is_confluence_open = matches!(agreement, Some(Agreement::Open(_)));
        if self.limits.guesses {
            self.finish_route(&goals, is_confluence_open);
        }
        self.has_run_out |= self.route.work >= self.limits.route_total;
        self.explain_failures(&goals, agreement)
    }

    /// Tries the rules for goals about fair runs, and then guesses for all open goals. Returns the
    /// result for confluence, if the task asks for it.
    fn try_other_rules(&mut self, goals: &[ClaimId]) -> Option<Agreement> {
        let agreement = self.prove_fair(goals);

        let is_confluence_open = matches!(agreement, Some(Agreement::Open(_)));
        let needs_lemmas =
            |&goal: &ClaimId| !self.is_proved(goal) && !self.is_convergence_of_mutable_state(goal);
        let may_guess = self.limits.guesses && self.total_left() > 0;
        if !may_guess || !(goals.iter().any(needs_lemmas) || is_confluence_open) {
            return agreement;
        }
        tracing::info!(
            work = self.work_spent,
            is_confluence_open,
            "guessing lemmas, because the stated ones leave goals open"
        );
        self.prove_with_guesses(goals, is_confluence_open);
        self.prove_fair(goals)
    }

    /// Notes work that has been done.
    pub(crate) fn spend(&mut self, work: u64) {
        self.work_spent += work;
        WORK_SO_FAR.fetch_add(work, Ordering::Relaxed);
    }

    /// Returns the work that counts toward [`ProofLimits::total`].
    pub(crate) fn charged_work(&self) -> u64 {
        self.work_spent - self.route.work
    }

    /// Whether a proof rule or a kind of template is switched on.
    pub(crate) fn uses(&self, mechanism: Mechanism) -> bool {
        self.limits.mechanisms.contains(mechanism)
    }

    /// Returns an allowance of this much work from now on.
    pub(crate) fn allow(&self, work: u64) -> Allowance {
        Allowance { work, until: self.work_spent.saturating_add(work), ..self.allowance }
    }

    /// Returns an allowance of [`SIDE_TASK`] for explaining a failure, even beyond the total.
    pub(crate) fn allow_explanation(&self) -> Allowance {
        Allowance { total: self.allowance.total_with_explanations, ..self.allow(SIDE_TASK) }
    }

    /// Whether the rule must stop, because its work or the caller's budget is used up.
    pub(crate) fn is_out_of_budget(&self) -> bool {
        self.work_left() == 0 || self.budget.check().is_err()
    }

    /// Returns how much the rule may still spend.
    pub(crate) fn work_left(&self) -> u64 {
        self.allowance_left().min(self.total_left())
    }

    /// Returns what is left of [`Allowance::total`].
    pub(crate) fn total_left(&self) -> u64 {
        self.allowance.total.saturating_sub(self.charged_work())
    }

    /// Returns what is left of the allowance, regardless of the total. Shares are taken from this.
    pub(crate) fn allowance_left(&self) -> u64 {
        self.allowance.until.saturating_sub(self.work_spent)
    }

    /// Returns the limits for a query that gets a share of [`Allowance::query`].
    pub(crate) fn effort(&self, share: Share) -> QueryLimits {
        QueryLimits { work: share.of(self.allowance.query), max_cost: Some(MAX_COST_FOR_GOAL) }
    }

    /// Returns a share of some work, or 0 if the attempt does not guess.
    pub(crate) fn for_guesses(&self, share: Share, work: u64) -> u64 {
        if self.limits.guesses { share.of(work) } else { 0 }
    }

    /// Lets an action use all work that is left, and then gives that work back.
    fn without_charge(&mut self, action: impl FnOnce(&mut Self)) {
        self.within(self.allow(self.allowance_left()), action);
    }
}
