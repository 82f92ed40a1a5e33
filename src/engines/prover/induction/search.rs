//! The search for an inductive invariant, which alternates between asking the solver and guessing
//! cubes. The check of a certificate needs none of it.
//!
//! A *cube* is a conjunction of literals that no reachable state should match. A *part* of the
//! proof is either this statement about one cube, or an obligation that the caller requires.

use super::failure::Failure;
use super::{Induction, Obligation};
use crate::claims::{PartProof, ProofPart};
use crate::cubes::{self, Aspect, Column, Cube, CubeMatcher, NumericFacts, RelationAspect};
use crate::encoding::EncodedFacts;
use crate::guess::{
    BadState, Generalizer, MAX_COST_NEAR_GOAL, SampleSet, Vocabulary, max_cost_to_support,
};
use crate::rations::{self, MAX_WORK_FOR_GOAL, QUICK_WORK, STEP_QUERY};
use crate::rule::Prover;
use crate::system::Version;
use crate::translate::{ClausalProgram, ClauseLiteral, PredicateId, nullary};
use smt::instantiation::{PartialModel, PortfolioEntry, QueryLimits, QueryResult, Stride};
use smt::terms::{Axiom, AxiomSource, SmtTerm};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A part is given up after this many counterexamples.
const MAX_COUNTEREXAMPLES: usize = 40;

/// The number of values of each class in a small counterexample, apart from constants.
const FEW_VALUES: usize = 3;

/// An obligation that the solver did not refute.
pub(super) struct OpenObligation {
    pub obligation: Obligation,
    /// The counterexample, unless the solver ran out of work.
    pub model: Option<PartialModel>,
}

impl Induction<'_, '_> {
    /// Tries to prove a part, along with all cubes that it turns out to need, and returns whether
    /// that succeeded. If not, [`Self::counterexample`] gets the most helpful counterexample.
    pub(crate) fn establish(&mut self, root: ProofPart) -> bool {
        let work_limit = self.prover.meter.work_spent + self.work_for_guesses;
        let mut attempted = BTreeSet::new();
        let mut failure_counts = BTreeMap::<ProofPart, usize>::new();
        let mut failures = Vec::new();
        if self.work_for_guesses > 0 {
            self.resume_suspended();
        }

        while !self.dropped.contains(&root) && !self.prover.meter.is_out_of_budget() {
            let Some(part) = self.first_unproved(root) else { return true };
            attempted.insert(part);
            let Err(open) = self.prove_part(part) else { continue };
            if self.add_routine_invariants() {
                continue;
            }
            let failure_count = failure_counts.entry(part).or_default();
            *failure_count += 1;
            if *failure_count == 1 && part != root && self.try_without(part) {
                continue;
            }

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
                    self.work_for_guesses > 0 && self.prover.meter.work_spent >= work_limit;
                if is_out_of_guesses {
                    break;
                }
                self.drop_part(part);
            }
        }

        if self.explains {
            self.report_best_failure(failures, &attempted);
        }
        false
    }

    /// Returns the nearest part without a proof among `root` and those that it rests on.
    pub(super) fn first_unproved(&self, root: ProofPart) -> Option<ProofPart> {
        self.with_dependencies(vec![root]).into_iter().find(|part| !self.proofs.contains_key(part))
    }

    /// Proves a part from the current invariant, or returns its first obligation that stays open.
    pub(super) fn prove_part(&mut self, part: ProofPart) -> Result<(), Box<OpenObligation>> {
        let for_goal = MAX_WORK_FOR_GOAL.max(self.context.limits.route);
        let max_work = if self.is_guess(part) { STEP_QUERY } else { for_goal };
        self.prove_part_by(part, |induction, obligation| induction.decide(obligation, max_work))
    }

    /// Like [`Self::prove_part`], with the work that is enough for most queries.
    pub(super) fn prove_quickly(&mut self, part: ProofPart) -> Result<(), Box<OpenObligation>> {
        self.prove_part_by(part, |induction, obligation| induction.solve(obligation, QUICK_WORK))
    }

    pub(super) fn is_guess(&self, part: ProofPart) -> bool {
        self.cube_of(part).is_some_and(|cube| !self.prover.ledger.stated_cubes().contains(cube))
    }

    /// The solver uses whichever guesses come first, and each may need many more. So before we
    /// support a guess, we try to repeat the proofs that use it without it. Returns whether that
    /// has worked.
    fn try_without(&mut self, part: ProofPart) -> bool {
        if self.work_for_guesses == 0 || !self.is_guess(part) {
            return false;
        }
        let users = self.proofs.iter().filter(|(_, proof)| proof.needs.contains(&part));
        let users = Vec::from_iter(users.map(|(&user, _)| user));
        // A cube about reordered states always needs its base case.
        let reordered = part.cube_number().map(ProofPart::Reordered);
        if part.is_reached() && reordered.is_some_and(|twin| self.outline.parts.contains(&twin)) {
            return false;
        }

        self.outline.parts.remove(&part);
        let is_needed = users.into_iter().any(|user| {
            self.prove_part_by(user, |induction, obligation| {
                induction.solve(obligation, rations::WITHOUT_GUESS.of(STEP_QUERY))
            })
            .is_err()
        });
        if is_needed {
            self.outline.parts.insert(part);
        }
        !is_needed
    }

    fn prove_part_by(
        &mut self,
        part: ProofPart,
        solve: impl Fn(&mut Self, &Obligation) -> QueryResult,
    ) -> Result<(), Box<OpenObligation>> {
        let assumed: Vec<ProofPart> = self.outline.parts.iter().copied().collect();
        let mut proof = PartProof::default();
        if let ProofPart::Reordered(number) = part {
            // The base case: reordering starts from a reachable state.
            proof.needs.insert(ProofPart::Reached(number));
        }

        for obligation in self.obligations(part) {
            let mut refutation = match solve(self, &obligation) {
                QueryResult::Unsatisfiable(refutation) => refutation,
                QueryResult::Saturated(model) => {
                    return Err(Box::new(OpenObligation { obligation, model: Some(model) }));
                }
                QueryResult::Exhausted(_) => {
                    return Err(Box::new(OpenObligation { obligation, model: None }));
                }
            };

            // Only the cubes in the unsatisfiable core need proofs of their own.
            self.prover.meter.trim(&mut refutation, STEP_QUERY);
            for source in refutation.sources() {
                if let AxiomSource::Invariant(index) = source {
                    proof.needs.insert(assumed[index]);
                }
            }
            proof.queries.push((obligation.title, Arc::new(refutation)));
        }
        self.proofs.insert(part, proof);
        Ok(())
    }

    /// Gives up a part, and withdraws the proofs that assumed it.
    pub(super) fn drop_part(&mut self, part: ProofPart) {
        self.dropped.insert(part);
        let was_assumed = self.outline.parts.remove(&part);
        if was_assumed && self.work_for_guesses == 0 {
            self.suspended.insert(part);
        }
        if was_assumed && part.is_reached() {
            tracing::trace!(cube = self.show_part(part), "dropped");
        }
        self.proofs.retain(|_, proof| !proof.needs.contains(&part));
        if let ProofPart::Reached(number) = part {
            self.drop_part(ProofPart::Reordered(number));
        }
    }

    /// Assumes those parts again that have failed only without guesses.
    pub(crate) fn resume_suspended(&mut self) {
        for part in std::mem::take(&mut self.suspended) {
            self.dropped.remove(&part);
            self.outline.parts.insert(part);
        }
    }

    /// Adds the routine invariants if they are wanted, and returns whether any of them is new.
    pub(super) fn add_routine_invariants(&mut self) -> bool {
        if !std::mem::take(&mut self.wants_routine) {
            return false;
        }
        let count = self.outline.parts.len();
        let mut cubes = self.prover.guesser.routine_invariants(&mut self.prover.meter).to_vec();
        let has_prophecy = self.outline.cubes.values().any(cubes::is_prophetic);
        if self.vocabulary == Vocabulary::History || has_prophecy {
            let events = self.ghost_events();
            let Prover { guesser, meter, .. } = self.prover;
            cubes.extend(guesser.history_invariants(&events, has_prophecy, meter));
        }
        for cube in &cubes {
            tracing::trace!(
                cube = cubes::show(cube, self.context.program, &self.context.rules),
                "from a template"
            );
            if let Some(number) = self.assume(cube.clone())
                && !self.after_updates.is_empty()
                && self.outline.parts.contains(&ProofPart::Reached(number))
                && self.is_new(cube, ProofPart::Reordered)
            {
                self.outline.parts.insert(ProofPart::Reordered(number));
            }
        }
        self.outline.parts.len() > count
    }

    /// Returns the cube of a part, for the log.
    fn show_part(&self, part: ProofPart) -> Option<String> {
        Some(cubes::show(self.cube_of(part)?, self.context.program, &self.system.encoding.program))
    }

    /// Whether to look for a further cube on behalf of a part that has failed this often.
    fn deserves_guess(&mut self, part: ProofPart, failure_count: usize, work_limit: u64) -> bool {
        if failure_count > MAX_COUNTEREXAMPLES || self.prover.meter.work_spent >= work_limit {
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
    pub(crate) fn is_sampled(&mut self, cube: &Cube) -> bool {
        CubeMatcher::new(cube).matches_any(
            &self.prover.guesser.sampled_states(SampleSet::Training, &mut self.prover.meter),
            STEP_QUERY,
        )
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
            Some(cube) if !is_near_root => max_cost_to_support(cube),
            _ => MAX_COST_NEAR_GOAL,
        };
        if let Some(model) = &open.model
            && let Some(number) = self.guess_cube(&open.obligation, model, max_cost)
        {
            return Some(number);
        }

        // The facts that matter may have drowned in a large counterexample.
        if is_near_root
            && open.model.is_some()
            && let QueryResult::Saturated(model) =
                self.solve_small(open.obligation.clone(), FEW_VALUES - 1)
            && let Some(number) = self.guess_cube(&open.obligation, &model, max_cost)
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
        let simulated =
            self.prover.guesser.sampled_states(SampleSet::Training, &mut self.prover.meter);
        let samples = self.presumed_reachable.iter().chain(&*simulated).collect();
        let bad_states = self.bad_states(obligation, model);

        let is_wanted = |cube: &Cube, state: &BadState<'_>| match state.reordered {
            None => self.is_new(cube, ProofPart::Reached),
            Some(state) => {
                // A reordered state lacks all facts of other nodes, which a cube must not take for
                // a flaw.
                let is_at_actor =
                    cube.present.iter().any(|((aspect, _), _)| *aspect == Aspect::Kept);
                is_at_actor && self.is_new(cube, ProofPart::Reordered) && self.is_local(cube, state)
            }
        };
        let mut generalizer = Generalizer::new(&self.system.encoding.program, samples, &is_wanted);
        let cheapest = generalizer.cheapest_cube(&bad_states, max_cost, self.context.budget);
        self.prover.meter.spend(generalizer.work());
        let (cube, excluded) = cheapest?;

        let number = self.assume(cube)?;
        tracing::trace!(
            cube = self.show_part(ProofPart::Reached(number)),
            work = self.prover.meter.work_spent,
            "guessed"
        );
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
        // The quorums of a lemma about runs make nearly every absence matter, so none is preferred.
        let negated = if obligation.is_prophetic {
            BTreeSet::new()
        } else {
            obligation.encoding.negatively_read()
        };
        let compares_stamps = self.vocabulary == Vocabulary::Free || self.context.rules.has_fifo();
        let read_state = |copies: BTreeMap<RelationAspect, PredicateId>,
                          reordered: Option<&'o EncodedFacts>| {
            let absence_matters = copies
                .iter()
                .filter(|((aspect, predicate), copy)| {
                    negated.contains(copy)
                        || (*aspect == Aspect::Ever
                            && self.system.encoding.program[*predicate].is_input())
                })
                .map(|(table, _)| *table)
                .collect();
            let facts = NumericFacts::in_model(&obligation.encoding.rules, &copies, model)
                .with_merged_constants();
            BadState {
                facts,
                absence_matters,
                reordered,
                vocabulary: self.vocabulary,
                compares_stamps,
            }
        };

        let mut states = vec![read_state(self.visible_tables(obligation.aspects, None), None)];
        if obligation.second.is_some() {
            states.push(read_state(self.second_tables(obligation), None));
        }
        if let Some(reordered) = &obligation.reordered {
            states.push(read_state(
                self.visible_tables(obligation.aspects, Some(reordered)),
                Some(reordered),
            ));
        }
        states
    }

    /// Makes later guesses treat the state that violates an obligation like a simulated one. No
    /// cube was found that excludes its predecessor, so the state is probably reachable.
    fn presume_reachable(&mut self, mut obligation: Obligation) {
        let version =
            if obligation.is_about_first_state() { Version::Start } else { Version::After };
        let copies = self.tables_in(version);

        obligation.encoding.also_reported.extend(copies.values());
        if let QueryResult::Saturated(model) = self.decide(&obligation, STEP_QUERY) {
            let state = NumericFacts::in_model(&obligation.encoding.rules, &copies, &model)
                .with_merged_constants();
            self.presumed_reachable.push(state);
        }
    }

    /// Refutes an obligation or finds a counterexample, unless the work runs out.
    pub(super) fn decide(&mut self, obligation: &Obligation, max_work: u64) -> QueryResult {
        let quick_answer = self.solve(obligation, QUICK_WORK);
        if !matches!(quick_answer, QueryResult::Exhausted(_)) {
            return quick_answer;
        }

        // The solver may be unfolding causes forever, so try a small model before it gets more
        // work. Queries about updates are expensive, so they get only one such try.
        let fewest = if self.after_updates.is_empty() { FEW_VALUES - 1 } else { FEW_VALUES };
        for count in (fewest..=FEW_VALUES).rev() {
            match self.solve_small(obligation.clone(), count) {
                QueryResult::Saturated(model) => return QueryResult::Saturated(model),
                QueryResult::Unsatisfiable(_) => break,
                QueryResult::Exhausted(_) => {}
            }
        }

        // If only the derivations of a view stand between the solver and a counterexample, it is
        // probably following them forever, and a lemma about that view would serve better.
        let mut max_work = max_work;
        if max_work > STEP_QUERY
            && let Some(cut) = self.with_cut_recursion(obligation)
            && let QueryResult::Saturated(_) = self.solve(&cut, QUICK_WORK)
        {
            max_work = rations::BEHIND_RECURSION.of(max_work);
        }

        // A query that reorders updates encodes several steps instead of one.
        let steps = if obligation.reordered.is_some() { 4 } else { 1 };
        self.solve(obligation, max_work.max(steps * STEP_QUERY))
    }

    /// On the route, returns the obligation in which recursive views may have any facts that the
    /// lemmas allow, if there are such views.
    pub(super) fn with_cut_recursion(&self, obligation: &Obligation) -> Option<Obligation> {
        let has_recursion = self.system.encoding.structure.is_recursive.contains(&true);
        (has_recursion && self.context.has_route())
            .then(|| Obligation { cuts_recursion: true, ..obligation.clone() })
    }

    /// Looks for a counterexample whose states have only `count` values of each class, apart from
    /// constants. Without this restriction, the solver invents a new value wherever it can.
    fn solve_small(&mut self, mut obligation: Obligation, count: usize) -> QueryResult {
        let mut reachable = self.visible_tables(self.aspects, None);
        let stored = self
            .system
            .kept(Version::Before)
            .into_iter()
            .filter(|&(predicate, _)| self.context.rules[predicate].is_part);
        reachable.extend(stored.map(|(predicate, copy)| ((Aspect::Kept, predicate), copy)));
        let reordered = self.visible_tables(self.aspects, obligation.reordered.as_ref());
        let second = self.second_tables(&obligation);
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

    pub(super) fn solve(&mut self, obligation: &Obligation, max_work: u64) -> QueryResult {
        let effort =
            QueryLimits { max_cost: None, work: self.prover.meter.allowance.query.min(max_work) };
        let work_before = self.prover.meter.work_spent;
        let axioms = self.axioms(obligation);
        let portfolio = if max_work < STEP_QUERY {
            vec![PortfolioEntry::only(axioms)]
        } else {
            // Queries about updates are large, so the breadth-first strategy gets less work.
            let first_share = if self.after_updates.is_empty() { 1 } else { 4 };
            two_strategies(axioms, first_share)
        };
        let result = self.prover.meter.refute(portfolio, effort);
        let answer = match result {
            QueryResult::Unsatisfiable(_) => "holds",
            QueryResult::Saturated(_) => "fails",
            QueryResult::Exhausted(_) => "unknown",
        };
        tracing::trace!(
            answer,
            work = self.prover.meter.work_spent - work_before,
            obligation.title,
            "asked"
        );
        result
    }
}

/// Returns the portfolio for a hard query. Its first entry does not look inside lattice values,
/// which many proofs only merge, and gets `first_share` times as much work as the second.
fn two_strategies(axioms: Vec<Axiom>, first_share: u64) -> Vec<PortfolioEntry> {
    let mut opaque = axioms.clone();
    opaque.retain(|axiom| {
        !axiom.name.starts_with("joins-add") && !axiom.name.starts_with("joins-lose")
    });
    vec![
        PortfolioEntry { share: first_share, ..PortfolioEntry::only(opaque) },
        PortfolioEntry { stride: Stride::BREADTH_FIRST, ..PortfolioEntry::only(axioms) },
    ]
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
