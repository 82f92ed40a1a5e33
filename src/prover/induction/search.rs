//! The search for an inductive invariant, which alternates between asking the solver and guessing
//! cubes. The check of a certificate needs none of it.
//!
//! A *cube* is a conjunction of literals that no reachable state should match. A *part* of the
//! proof is either this statement about one cube, or an obligation that the caller requires.

use super::cubes::{Column, CubeMatcher, NumericFacts};
use super::encoding::EncodedFacts;
use super::failure::Failure;
use super::generalize::{self, BadState, Generalizer};
use super::system::Version;
use super::{Induction, Obligation, PartProof, ProofPart};
use crate::instances::samples::SampleSet;
use crate::smt::instantiation::{PartialModel, PortfolioEntry, QueryLimits, QueryResult};
use crate::smt::terms::{AxiomSource, SmtTerm};
use crate::translate::rules::{ClausalProgram, ClauseLiteral, STAMP};
use dedalus::program::cube::{Aspect, Cube, RelationAspect};
use std::collections::{BTreeMap, BTreeSet};

/// A part is given up after this many counterexamples.
const MAX_COUNTEREXAMPLES: usize = 40;

/// The work that is enough for most queries.
const QUICK_WORK: u64 = 200_000;

/// The maximum work for a query about one step.
pub const MAX_WORK: u64 = 3_000_000;

/// The number of values of each class in a small counterexample, apart from constants.
const FEW_VALUES: usize = 3;

/// An obligation that the solver did not refute.
struct OpenObligation {
    obligation: Obligation,
    /// The counterexample, unless the solver ran out of work.
    model: Option<PartialModel>,
}

/// Which numbers a small counterexample may have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SmallNumbers {
    /// Only a few different ones, as for all other values.
    Few,
    /// Those from 0 to 9, which are easy to read.
    SingleDigit,
}

impl Induction<'_, '_> {
    /// Tries to prove a part, along with all cubes that it turns out to need, and returns whether
    /// that succeeded. If not, [`Self::counterexample`] gets the most helpful counterexample.
    pub(super) fn establish(&mut self, root: ProofPart) -> bool {
        let work_limit = self.prover.work_spent + self.work_for_guesses;
        let mut attempted = BTreeSet::new();
        let mut failure_counts = BTreeMap::<ProofPart, usize>::new();
        let mut failures = Vec::new();

        while !self.dropped.contains(&root) && !self.prover.is_out_of_budget() {
            let Some(part) = self.first_unproved(root) else { return true };
            attempted.insert(part);
            let Err(open) = self.prove_part(part) else { continue };
            let failure_count = failure_counts.entry(part).or_default();
            *failure_count += 1;

            let assumed = self.outline.parts.clone();
            let guess = if self.deserves_guess(part, *failure_count, work_limit) {
                self.strengthen_invariant(root, part, &open)
            } else {
                None
            };
            if self.is_worth_reporting(root, part, guess) {
                let model = open.model.unwrap_or_default();
                failures.push(Failure { obligation: open.obligation, model, assumed, guess });
            }

            if guess.is_none() {
                // A search that may not guess at all goes on, with fewer of its initial cubes.
                let is_out_of_guesses =
                    self.work_for_guesses > 0 && self.prover.work_spent >= work_limit;
                if is_out_of_guesses {
                    break;
                }
                self.drop_part(part);
            }
        }

        self.report_best_failure(failures, &attempted);
        false
    }

    /// Returns the nearest part without a proof among `root` and those that it rests on.
    pub(super) fn first_unproved(&self, root: ProofPart) -> Option<ProofPart> {
        self.with_dependencies(vec![root]).into_iter().find(|part| !self.proofs.contains_key(part))
    }

    /// Proves a part from the current invariant, or returns its first obligation that stays open.
    fn prove_part(&mut self, part: ProofPart) -> Result<(), Box<OpenObligation>> {
        let assumed: Vec<ProofPart> = self.outline.parts.iter().copied().collect();
        let mut proof = PartProof::default();
        if let ProofPart::Reordered(number) = part {
            // The base case: reordering starts from a reachable state.
            proof.needs.insert(ProofPart::Reached(number));
        }

        for obligation in self.obligations(part) {
            let mut refutation = match self.decide(&obligation) {
                QueryResult::Unsatisfiable(refutation) => refutation,
                QueryResult::Saturated(model) => {
                    return Err(Box::new(OpenObligation { obligation, model: Some(model) }));
                }
                QueryResult::Exhausted(_) => {
                    return Err(Box::new(OpenObligation { obligation, model: None }));
                }
            };

            // Only the cubes in the unsatisfiable core need proofs of their own.
            self.prover.work_spent += refutation.trim(MAX_WORK, self.prover.budget);
            for source in refutation.sources() {
                if let AxiomSource::Invariant(index) = source {
                    proof.needs.insert(assumed[index]);
                }
            }
            proof.queries.push((obligation.title, refutation));
        }
        self.proofs.insert(part, proof);
        Ok(())
    }

    /// Gives up a part, and withdraws the proofs that assumed it.
    fn drop_part(&mut self, part: ProofPart) {
        self.dropped.insert(part);
        self.outline.parts.remove(&part);
        self.proofs.retain(|_, proof| !proof.needs.contains(&part));
        if let ProofPart::Reached(number) = part {
            self.drop_part(ProofPart::Reordered(number));
        }
    }

    /// Whether to look for a further cube on behalf of a part that has failed this often.
    fn deserves_guess(&mut self, part: ProofPart, failure_count: usize, work_limit: u64) -> bool {
        if failure_count > MAX_COUNTEREXAMPLES || self.prover.work_spent >= work_limit {
            return false;
        }
        // The initial cubes were not fitted to the simulated states, which may well refute them.
        if failure_count == 1
            && let Some(cube) = self.cube_of(part).cloned()
        {
            return !self.is_sampled(&cube);
        }
        true
    }

    /// Whether a bounded search finds a simulated state that matches a cube.
    pub fn is_sampled(&mut self, cube: &Cube) -> bool {
        CubeMatcher::new(cube)
            .matches_any(&self.prover.sampled_states(SampleSet::Training), MAX_WORK)
    }

    /// Tries to add a cube that excludes the counterexample to `part`, which `root` rests on.
    /// Returns the number of that cube.
    fn strengthen_invariant(
        &mut self,
        root: ProofPart,
        part: ProofPart,
        open: &OpenObligation,
    ) -> Option<usize> {
        let is_near_root = part == root || self.proofs[&root].needs.contains(&part);
        let max_cost = match self.cube_of(part) {
            Some(cube) if !is_near_root => generalize::max_cost_to_support(cube),
            _ => generalize::MAX_COST_NEAR_GOAL,
        };
        if let Some(model) = &open.model
            && let Some(number) = self.guess_cube(&open.obligation, model, max_cost)
        {
            return Some(number);
        }

        if part.is_reached() && part != root {
            self.presume_reachable(open.obligation.clone());
        }
        None
    }

    /// Generalizes a counterexample to a new cube of the invariant, and returns its number.
    fn guess_cube(
        &mut self,
        obligation: &Obligation,
        model: &PartialModel,
        max_cost: usize,
    ) -> Option<usize> {
        // The first state is reachable, so no invariant excludes it.
        if obligation.is_about_first_state() {
            return None;
        }
        let simulated = self.prover.sampled_states(SampleSet::Training);
        let samples = self.presumed_reachable.iter().chain(&*simulated).collect();
        let bad_states = self.bad_states(obligation, model);

        let is_wanted = |cube: &Cube, state: &BadState<'_>| match state.reordered {
            None => self.is_new(cube, ProofPart::Reached),
            Some(state) => self.is_new(cube, ProofPart::Reordered) && self.is_local(cube, state),
        };
        let mut generalizer = Generalizer::new(&self.system.encoding.program, samples, &is_wanted);
        let cheapest = generalizer.cheapest_cube(&bad_states, max_cost, self.prover.budget);
        self.prover.work_spent += generalizer.work();
        let (cube, excluded) = cheapest?;

        let unused_number = self.outline.cubes.keys().last().map_or(0, |last| last + 1);
        let number = self.number_of(&cube).unwrap_or(unused_number);
        self.outline.cubes.insert(number, cube);
        self.outline.parts.insert(ProofPart::Reached(number));
        if excluded.reordered.is_some() {
            self.outline.parts.insert(ProofPart::Reordered(number));
        }
        Some(number)
    }

    /// Whether this kind of part about a cube is neither assumed already nor given up.
    fn is_new(&self, cube: &Cube, kind: fn(usize) -> ProofPart) -> bool {
        let Some(number) = self.number_of(cube) else { return true };
        let part = kind(number);
        !self.outline.parts.contains(&part) && !self.dropped.contains(&part)
    }

    /// Returns the reachable state of a counterexample, and its reordered state if it has one.
    /// Excluding either of them excludes the counterexample.
    fn bad_states<'o>(
        &self,
        obligation: &'o Obligation,
        model: &PartialModel,
    ) -> Vec<BadState<'o>> {
        let negated = obligation.encoding.negatively_read();
        let read_state = |reordered: Option<&'o EncodedFacts>| {
            let copies = self.visible_tables(obligation.aspects, reordered);
            let absence_matters = copies
                .iter()
                .filter(|((aspect, _), copy)| negated.contains(copy) || *aspect == Aspect::Happened)
                .map(|(table, _)| *table)
                .collect();
            let facts = NumericFacts::in_model(&obligation.encoding.rules, &copies, model);
            BadState { facts, absence_matters, reordered }
        };

        let mut states = vec![read_state(None)];
        if let Some(reordered) = &obligation.reordered {
            states.push(read_state(Some(reordered)));
        }
        states
    }

    /// Makes later guesses treat the state that violates an obligation like a simulated one. No
    /// cube was found that excludes its predecessor, so the state is probably reachable.
    fn presume_reachable(&mut self, mut obligation: Obligation) {
        let version =
            if obligation.is_about_first_state() { Version::Start } else { Version::After };
        let copies: BTreeMap<RelationAspect, usize> = self
            .visible_tables(self.aspects, None)
            .into_keys()
            .filter_map(|table| Some((table, self.system.copy_of(table, version)?)))
            .collect();

        obligation.encoding.also_reported.extend(copies.values());
        if let QueryResult::Saturated(model) = self.decide(&obligation) {
            let state = NumericFacts::in_model(&obligation.encoding.rules, &copies, &model);
            self.presumed_reachable.push(state);
        }
    }

    /// Refutes an obligation or finds a counterexample, unless the work runs out.
    fn decide(&mut self, obligation: &Obligation) -> QueryResult {
        let quick_answer = self.solve(obligation, QUICK_WORK);
        if !matches!(quick_answer, QueryResult::Exhausted(_)) {
            return quick_answer;
        }

        // The solver may be unfolding causes forever, so try a small model before it gets more
        // work.
        if let Some(model) = self.small_counterexample(obligation.clone(), SmallNumbers::Few) {
            return QueryResult::Saturated(model);
        }

        // A query that reorders updates encodes several steps instead of one.
        let steps = if obligation.reordered.is_some() { 4 } else { 1 };
        self.solve(obligation, steps * MAX_WORK)
    }

    /// Looks for a counterexample whose states have only a few values of each class. Without this
    /// restriction, the solver invents a new value wherever it can.
    pub(super) fn small_counterexample(
        &mut self,
        mut obligation: Obligation,
        numbers: SmallNumbers,
    ) -> Option<PartialModel> {
        let reachable = self.visible_tables(self.aspects, None);
        let reordered = self.visible_tables(self.aspects, obligation.reordered.as_ref());
        let encoding = &mut obligation.encoding;
        let rules = encoding.program.clone();

        for ((aspect, predicate), copy) in reachable.into_iter().chain(reordered) {
            let is_view = aspect == Aspect::Kept && !rules.has_state(predicate);
            if is_view {
                continue;
            }
            let row = encoding.row(copy);
            let columns = row.iter().zip(rules.columns((aspect, predicate)));
            let bounds = columns.map(|(value, column)| is_small(&rules, value, column, numbers));
            let is_large = !ClauseLiteral::Test(SmtTerm::all(bounds));
            encoding.forbid(AxiomSource::Goal, vec![encoding.has(Some(&copy), &row), is_large]);
        }

        match self.solve(&obligation, MAX_WORK / 6) {
            QueryResult::Saturated(model) => Some(model),
            QueryResult::Unsatisfiable(_) | QueryResult::Exhausted(_) => None,
        }
    }

    fn solve(&mut self, obligation: &Obligation, max_work: u64) -> QueryResult {
        let effort = QueryLimits { max_cost: None, work: self.prover.limits.query.min(max_work) };
        self.prover.refute(vec![PortfolioEntry::only(self.axioms(obligation))], effort)
    }
}

/// Returns the formula that a value of a column may occur in a small counterexample.
fn is_small(
    rules: &ClausalProgram,
    value: &SmtTerm,
    (class, sort): Column,
    numbers: SmallNumbers,
) -> SmtTerm {
    let is_number = class == STAMP || rules.numbers.contains(&class);
    if is_number && numbers == SmallNumbers::SingleDigit {
        return SmtTerm::all([
            SmtTerm::integer(0).at_most(value.clone()),
            value.clone().at_most(SmtTerm::integer(9)),
        ]);
    }

    let mut allowed: Vec<SmtTerm> = (0..FEW_VALUES)
        .map(|index| SmtTerm::apply(format!("few!{class}!{index}"), Vec::new(), sort.clone()))
        .collect();
    let constants = rules.constants.iter().filter(|constant| constant.class == class);
    allowed.extend(constants.map(|constant| constant.term.clone()));
    SmtTerm::any(allowed.into_iter().map(|allowed| allowed.equals(value.clone())))
}
