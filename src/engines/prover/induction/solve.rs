//! Decides an obligation, by giving its axioms to the solver in several ways. None of this can make
//! a proof wrong, because each way only selects instances.
//!
//! A query often has infinitely many instances, for example if each fact of a recursive view needs
//! another. Its [cost](smt::instantiation) says how far an instance is from the goal, so a query
//! with a *horizon* on that cost always ends. Its model is then only a hint.

use super::selection::{LAWS_OF_SIZES, is_among, is_far_invariant};
use super::{Induction, Obligation};
use crate::context::Context;
use crate::cubes::{self, Aspect, Column};
use crate::rations::{self, NEARBY_WORK, QUICK_WORK, STEP_QUERY};
use crate::system::Version;
use crate::translate::{ClausalProgram, ClauseLiteral, Predicate, nullary};
use smt::instantiation::{PartialModel, PortfolioEntry, QueryLimits, QueryResult, Stride};
use smt::terms::{Axiom, SmtTerm};

/// The number of values of each class in a small counterexample, apart from constants.
pub(super) const FEW_VALUES: usize = 3;

/// The horizon of the first try, and what each failure adds to it.
const HORIZON: u32 = 64;
const HORIZON_PER_FAILURE: u32 = 2;

/// A query that has a model even up to this horizon probably has one beyond it too.
pub(super) const FAR_HORIZON: u32 = 112;

/// Up to this cost, the invariant has been applied to the facts of a truncated model.
const MAX_COST_NEAR_GOAL: u32 = 40;

/// Returns the part of a model that is sure to satisfy the invariant.
pub(super) fn near_goal(model: &PartialModel) -> PartialModel {
    let mut near = model.clone();
    if model.is_truncated {
        near.facts.retain(|fact| fact.cost <= MAX_COST_NEAR_GOAL || fact.arguments.is_empty());
    }
    near
}

/// Whether a model has the size of a set, which may not match the members that it shows.
pub(super) fn has_counts(model: &PartialModel) -> bool {
    model.facts.iter().any(|fact| fact.function.name.starts_with("size/"))
}

impl Induction<'_, '_> {
    /// Whether the queries encode several steps or states, and so need long chains of instances.
    pub(super) fn has_large_queries(&self) -> bool {
        !self.after_updates.is_empty() || self.outline.cubes.values().any(cubes::is_prophetic)
    }

    /// Whether the queries follow static views, as those for a stated outcome do. Their instances
    /// then rarely end, so it pays to try few, and to guess from the models near the goal.
    pub(super) fn looks_nearby(&self) -> bool {
        let Context { program, rules, structure, .. } = self.context;
        let mut views = rules.predicates_where(Predicate::is_static);
        let has_views = !program.outcomes.is_empty() || views.any(|it| structure.is_recursive[it]);
        has_views && !self.has_large_queries()
    }

    /// Refutes an obligation or finds an exact counterexample, unless the work runs out. A hard one
    /// gets no short try.
    pub(super) fn decide(
        &mut self,
        obligation: &Obligation,
        mut max_work: u64,
        is_hard: bool,
    ) -> QueryResult {
        let first = if is_hard {
            QueryResult::Exhausted(None)
        } else if !self.looks_nearby() {
            self.solve(obligation, QUICK_WORK)
        } else {
            self.solve_within(obligation, FAR_HORIZON, NEARBY_WORK)
        };
        let is_probably_false = match first {
            QueryResult::Saturated(PartialModel { is_truncated: true, .. }) => true,
            QueryResult::Exhausted(_) => false,
            decided => return decided,
        };

        // The solver may be unfolding causes forever, so try a small model before it gets more
        // work. Queries about updates are expensive, so they get only one such try.
        let fewest = if self.after_updates.is_empty() { FEW_VALUES - 1 } else { FEW_VALUES };
        if is_probably_false || !self.looks_nearby() || self.work_for_guesses > 0 {
            for count in (fewest..=FEW_VALUES).rev() {
                match self.solve_small(obligation.clone(), count) {
                    QueryResult::Saturated(model) => return QueryResult::Saturated(model),
                    QueryResult::Unsatisfiable(_) => break,
                    QueryResult::Exhausted(_) => {}
                }
            }
        }

        if is_probably_false && self.work_for_guesses > 0 {
            max_work = STEP_QUERY;
        }
        // A query that reorders updates encodes several steps instead of one.
        let steps = if obligation.reordered.is_some() { 4 } else { 1 };
        let portfolio = self.portfolio(self.axioms(obligation));
        self.ask(obligation, portfolio, max_work.max(steps * STEP_QUERY))
    }

    /// Returns the ways to refute a hard query, which take turns. One has only the cubes about what
    /// the goal reads. Another does not look inside lattice values, which many proofs only merge. A
    /// third leaves counting to the lemmas.
    fn portfolio(&self, axioms: Vec<Axiom>) -> Vec<PortfolioEntry> {
        let mut opaque = axioms.clone();
        opaque.retain(|axiom| {
            !axiom.name.starts_with("joins-add") && !axiom.name.starts_with("joins-lose")
        });
        // Queries about updates are large, so the breadth-first strategy gets less work.
        let share = if self.after_updates.is_empty() { 1 } else { 4 };
        let mut portfolio = vec![
            PortfolioEntry { share, ..PortfolioEntry::only(opaque) },
            PortfolioEntry {
                stride: Stride::BREADTH_FIRST,
                ..PortfolioEntry::only(axioms.clone())
            },
        ];
        // Once a lemma has had to be split into cases, the two above are probably not enough.
        let has_split = !self.outline.split.is_empty() && !self.has_large_queries();
        if self.looks_nearby() || has_split {
            let few = Vec::from_iter(axioms.iter().filter(|it| !is_far_invariant(it)).cloned());
            let has_few = few.len() < axioms.len();
            let frugal = |axioms| PortfolioEntry { axioms, share: 2, stride: Stride::FRUGAL };
            portfolio.splice(..0, has_few.then(|| frugal(few)));
            let mut uncounted = axioms.clone();
            uncounted.retain(|axiom| !is_among(axiom, &LAWS_OF_SIZES));
            if uncounted.len() < axioms.len() {
                portfolio.insert(0, frugal(uncounted));
            }
            // The first entry may go on from a shorter try, and is then the likeliest to win.
            let share = if self.looks_nearby() { 4 } else { 2 };
            portfolio.insert(0, PortfolioEntry { share, ..frugal(axioms) });
        }
        portfolio
    }

    /// Looks only at the instances near the goal, for a part that has failed this often.
    pub(super) fn solve_nearby(&mut self, obligation: &Obligation, failures: usize) -> QueryResult {
        let horizon = HORIZON + HORIZON_PER_FAILURE * failures as u32;
        self.solve_within(obligation, horizon, NEARBY_WORK)
    }

    pub(super) fn solve_within(
        &mut self,
        obligation: &Obligation,
        horizon: u32,
        max_work: u64,
    ) -> QueryResult {
        let stride = Stride { horizon, ..Stride::FRUGAL };
        let entry = PortfolioEntry { stride, ..PortfolioEntry::only(self.axioms(obligation)) };
        self.ask(obligation, vec![entry], max_work)
    }

    pub(super) fn solve(&mut self, obligation: &Obligation, max_work: u64) -> QueryResult {
        if self.looks_nearby() {
            return self.solve_within(obligation, u32::MAX, max_work);
        }
        self.ask(obligation, vec![PortfolioEntry::only(self.axioms(obligation))], max_work)
    }

    /// Looks for a counterexample whose states have only `count` values of each class, apart from
    /// constants. Without this restriction, the solver invents a new value wherever it can.
    pub(super) fn solve_small(&mut self, mut obligation: Obligation, count: usize) -> QueryResult {
        let mut reachable = self.visible_tables(self.aspects, None);
        let stored = self
            .system
            .kept(Version::Before)
            .into_iter()
            .filter(|&(predicate, _)| self.context.rules[predicate].is_part);
        reachable.extend(stored.map(|(predicate, copy)| ((Aspect::Kept, predicate), copy)));
        let reordered = self.visible_tables(self.aspects, obligation.reordered.as_ref());
        let second = self.second_tables(&obligation);
        obligation.title.push_str(&format!(", with {count} values"));
        let encoding = &mut obligation.encoding;
        let rules = encoding.program.clone();

        for ((aspect, predicate), copy) in reachable.into_iter().chain(reordered).chain(second) {
            let is_view = aspect == Aspect::Kept && !rules.has_state(predicate);
            if is_view {
                continue;
            }
            let row = encoding.row(copy);
            let columns = row.iter().zip(rules.columns((aspect, predicate)));
            let bounds = columns.map(|(value, column)| is_small(&rules, value, column, count));
            let is_large = !ClauseLiteral::Test(SmtTerm::all(bounds));
            encoding.deny(vec![encoding.atom(copy, &row), is_large]);
        }

        self.solve(&obligation, rations::SMALL_STATE.of(STEP_QUERY))
    }

    fn ask(
        &mut self,
        obligation: &Obligation,
        portfolio: Vec<PortfolioEntry>,
        max_work: u64,
    ) -> QueryResult {
        let is_warm = portfolio[0].stride.reuses_witnesses && self.looks_nearby();
        let warm_start =
            is_warm.then(|| self.warm_starts.entry(obligation.title.clone()).or_default());
        let meter = &mut self.prover.meter;
        let effort = QueryLimits { max_cost: None, work: meter.allowance.query.min(max_work) };
        let work_before = meter.work_spent;
        let result = meter.refute_from(warm_start, portfolio, effort);
        let answer = match &result {
            QueryResult::Unsatisfiable(_) => "holds",
            QueryResult::Saturated(model) if model.is_truncated => "may fail",
            QueryResult::Saturated(_) => "fails",
            QueryResult::Exhausted(_) => "unknown",
        };
        tracing::trace!(answer, work = meter.work_spent - work_before, obligation.title, "asked");
        result
    }
}

/// Returns the formula that a value of a column may occur in a small counterexample.
fn is_small(
    rules: &ClausalProgram,
    value: &SmtTerm,
    (class, sort): Column,
    count: usize,
) -> SmtTerm {
    let mut allowed: Vec<SmtTerm> =
        (0..count).map(|index| nullary(format!("few!{class}!{index}"), sort.clone())).collect();
    let constants = rules.constants.iter().filter(|constant| constant.class == class);
    allowed.extend(constants.map(|constant| constant.term.clone()));
    SmtTerm::any(allowed.into_iter().map(|allowed| allowed.equals(value.clone())))
}
