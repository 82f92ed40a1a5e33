//! Counts the work of an attempt, and stops each rule when it has spent what it was allowed.
//!
//! A rule works within an [`Allowance`], and what it spends there costs its caller nothing, so that
//! a further goal takes no work from the others. [`crate::rations`] has the amounts.

use crate::rations::{MAX_COST_FOR_GOAL, ProofLimits, SIDE_TASK, SMALL_MODEL, Share};
use semantics::budget::Budget;
use smt::instantiation::{
    PortfolioEntry, QueryLimits, QueryResult, Refutation, SmallModel, Stride, WarmStart, refute,
    small_model,
};
use smt::terms::{Axiom, FunctionSymbol};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};

/// This is global so that another thread can read it while the solver blocks this one.
static WORK_SO_FAR: AtomicU64 = AtomicU64::new(0);

/// Returns the work of all attempts and threads of this process, up to their latest queries. It is
/// only meant for showing progress.
pub fn work_so_far() -> u64 {
    WORK_SO_FAR.load(Ordering::Relaxed)
}

/// What the rule that is working may spend, in the units of [`ProofLimits`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct Allowance {
    /// The work that it was given.
    pub work: u64,
    /// The value of [`Meter::work_spent`] at which it must stop.
    pub until: u64,
    /// The [charged work](Meter::charged_work) at which all rules must stop. Inner allowances
    /// inherit it.
    pub total: u64,
    /// The same for explaining a failure.
    pub total_with_explanations: u64,
    /// The maximum work for one query.
    pub query: u64,
    /// Whether the user may see a failure of the rule, which must therefore explain it.
    pub must_explain: bool,
    /// Whether it may guess lemmas and invariants.
    pub guesses: bool,
}

impl Allowance {
    /// Returns the allowance with which an attempt starts.
    fn initial(limits: ProofLimits) -> Allowance {
        let ProofLimits { total, work, query, guesses, is_last, .. } = limits;
        let total_with_explanations = total.saturating_add(ProofLimits::EXPLANATION);
        Allowance {
            work,
            until: work,
            total,
            total_with_explanations,
            query,
            must_explain: is_last,
            guesses,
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

/// Whatever has a meter, such as a proof in progress.
pub(crate) trait Metered: Sized {
    fn meter(&mut self) -> &mut Meter;

    /// Runs an action within an allowance. Afterward, as much work is left as before.
    fn within<T>(&mut self, allowance: Allowance, action: impl FnOnce(&mut Self) -> T) -> T {
        let left = self.meter().allowance_left();
        let outer = std::mem::replace(&mut self.meter().allowance, allowance);
        let result = action(self);

        let meter = self.meter();
        meter.allowance = Allowance { until: meter.work_spent.saturating_add(left), ..outer };
        result
    }

    /// Lets an action use all work that is left, and then gives that work back.
    fn without_charge(&mut self, action: impl FnOnce(&mut Self)) {
        let meter = self.meter();
        let allowance = meter.allow(meter.allowance_left());
        self.within(allowance, action);
    }
}

/// The work so far, in the units of [`ProofLimits`]. All queries go through it.
pub(crate) struct Meter {
    /// What the rule that is working may spend. [`Metered::within`] sets this.
    pub allowance: Allowance,
    pub work_spent: u64,
    /// The part of it that counts toward [`ProofLimits::route_total`] instead of the other total.
    pub route_work: u64,
    /// The number of queries.
    pub queries: u64,
    budget: Budget,
}

impl Meter {
    pub(crate) fn new(limits: ProofLimits, budget: &Budget) -> Meter {
        Meter {
            allowance: Allowance::initial(limits),
            work_spent: 0,
            route_work: 0,
            queries: 0,
            budget: budget.clone(),
        }
    }

    pub(crate) fn may_guess(&self) -> bool {
        self.allowance.guesses
    }

    /// Notes work that has been done.
    pub(crate) fn spend(&mut self, work: u64) {
        self.work_spent += work;
        WORK_SO_FAR.fetch_add(work, Ordering::Relaxed);
    }

    /// Returns the work that counts toward [`ProofLimits::total`].
    pub(crate) fn charged_work(&self) -> u64 {
        self.work_spent - self.route_work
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
        if self.may_guess() { share.of(work) } else { 0 }
    }

    /// Tries to refute one entry of a portfolio. `effort` is cut down to the work that is left.
    pub(crate) fn refute(
        &mut self,
        portfolio: Vec<PortfolioEntry>,
        effort: QueryLimits,
    ) -> QueryResult {
        self.refute_from(None, portfolio, effort)
    }

    /// Like [`Self::refute`], perhaps with the instances of an earlier query.
    pub(crate) fn refute_from(
        &mut self,
        warm_start: Option<&mut WarmStart>,
        portfolio: Vec<PortfolioEntry>,
        effort: QueryLimits,
    ) -> QueryResult {
        let effort = QueryLimits { work: effort.work.min(self.work_left()), ..effort };
        let (result, work) = refute(portfolio, warm_start, effort, &self.budget);
        self.queries += 1;
        self.spend(work);
        result
    }

    /// Looks for a model of some axioms that is easy to read. `shown` has the names of the
    /// predicates that the user will see.
    pub(crate) fn small_model(
        &mut self,
        axioms: &[Axiom],
        shown: &BTreeSet<String>,
        max_cost: Option<u32>,
        stride: Stride,
    ) -> SmallModel {
        let is_shown = |function: &FunctionSymbol| {
            function.name.strip_prefix("r.").is_some_and(|name| shown.contains(name))
        };
        let limits = QueryLimits { work: SMALL_MODEL.min(self.work_left()), max_cost };
        let (result, work) = small_model(axioms, &is_shown, limits, stride, &self.budget);
        tracing::debug!(work, is_found = matches!(result, SmallModel::Found(_)), "small model");
        self.queries += 1;
        self.spend(work);
        result
    }

    /// Reduces a refutation to an unsatisfiable core, with at most this much work.
    pub(crate) fn trim(&mut self, refutation: &mut Refutation, max_work: u64) {
        let work = refutation.trim(max_work, &self.budget);
        self.spend(work);
    }
}
