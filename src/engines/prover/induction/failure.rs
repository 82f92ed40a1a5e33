//! Explains why no inductive invariant was found. The search meets many counterexamples, of which
//! the user sees one, if possible with a suggested lemma that would exclude it.

use super::solve::near_goal;
use super::{Induction, Obligation, story};
use crate::claims::ProofPart;
use crate::counterexample::{CandidateCounterexample, Remark};
use crate::cubes::{self, Aspect, Cube, NumericFacts};
use crate::meter::{Allowance, Metered as _};
use crate::rations::NEARBY_WORK;
use crate::rule::Prover;
use crate::system::Version;
use crate::translate::predicate_of;
use smt::instantiation::{PartialModel, QueryResult, SmallModel, Stride};
use std::collections::BTreeSet;

/// The horizons within which to look for the state on which the solver is stuck.
const STUCK_HORIZONS: [u32; 3] = [64, 40, 24];

/// A counterexample to an obligation.
pub(super) struct Failure {
    pub obligation: Obligation,
    /// The model of the solver, unless the work ran out.
    pub model: Option<PartialModel>,
    /// The invariant at that time, which the counterexample satisfies.
    pub assumed: BTreeSet<ProofPart>,
    /// A guess that would exclude it.
    pub guess: Option<ProofPart>,
}

/// How much a failure tells the user, in ascending order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Relevance {
    /// Its guess was proved, or was never needed.
    Resolved,
    /// No cube was found that excludes it.
    NoGuess,
    /// Its guess was needed, but could not be proved. One that relates several atoms says the most.
    UnprovedGuess { has_several_atoms: bool },
}

/// How convincing a counterexample is, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    ReachedBySimulation,
    HasFactsToShow,
    Empty,
}

impl Rank {
    fn of(candidate: &CandidateCounterexample) -> Rank {
        if candidate.lines.is_empty() {
            Rank::Empty
        } else if candidate.is_reached == Some(true) {
            Rank::ReachedBySimulation
        } else {
            Rank::HasFactsToShow
        }
    }
}

impl Induction<'_, '_> {
    /// Whether a counterexample to `part`, which the cube `guess` excludes, helps to explain why
    /// `root` has no proof.
    ///
    /// For the goal `never bad`, the search may guess the cube `kept bad()`, which only says that
    /// the next idle step would violate the goal. That explains nothing, so the counterexamples to
    /// this cube are reported instead.
    pub(super) fn is_worth_reporting(
        &self,
        root: ProofPart,
        part: ProofPart,
        guess: Option<usize>,
    ) -> bool {
        let goal_atom = self.cube_of(root).and_then(|cube| cube.present.first());
        let kept_goal = goal_atom.map(|&((_, predicate), _)| (Aspect::Kept, predicate));
        let restates_goal = |number| {
            let tables = Vec::from_iter(cubes::tables(&self.outline.cubes[&number]));
            tables == kept_goal.as_slice()
        };

        let is_about_goal =
            part == root || matches!(part, ProofPart::Reached(number) if restates_goal(number));
        is_about_goal && !guess.is_some_and(restates_goal)
    }

    /// Puts the most relevant failure into [`Self::counterexample`], which the user sees. Of
    /// equally relevant ones, it takes the earliest. `attempted` has the parts that the search has
    /// tried to prove.
    pub(super) fn report_best_failure(
        &mut self,
        mut failures: Vec<Failure>,
        attempted: &BTreeSet<ProofPart>,
    ) {
        failures.sort_by_key(|failure| std::cmp::Reverse(self.relevance(failure, attempted)));
        let first_plausible = failures
            .iter()
            .position(|failure| failure.guess.is_none_or(|guess| self.is_plausible(guess)));
        if let Some(index) = first_plausible {
            self.report(failures.swap_remove(index));
        } else if let Some(failure) = failures.into_iter().next() {
            // No guess is worth suggesting, so show the counterexample without a lemma.
            self.report(Failure { guess: None, ..failure });
        }
    }

    fn relevance(&self, failure: &Failure, attempted: &BTreeSet<ProofPart>) -> Relevance {
        let Some(part) = failure.guess else { return Relevance::NoGuess };
        if attempted.contains(&part) && self.first_unproved(part).is_some() {
            let has_several_atoms = self.cube_of(part).is_some_and(|cube| cube.present.len() > 1);
            Relevance::UnprovedGuess { has_several_atoms }
        } else {
            Relevance::Resolved
        }
    }

    /// Whether a guess is worth the user's time: a lemma can state it, the program has no similar
    /// lemma yet, and it also survives runs that it was not fitted to.
    fn is_plausible(&mut self, guess: ProofPart) -> bool {
        let ProofPart::Reached(number) = guess else { return false };
        let cube = &self.outline.cubes[&number];
        let tables = |cube: &Cube| BTreeSet::from_iter(cubes::tables(cube));
        let resembles_hint =
            self.context.rules.hints.iter().any(|hint| tables(&hint.cube) == tables(cube));
        if resembles_hint
            || !cubes::is_writable(cube, self.context.program, &self.system.encoding.program)
        {
            return false;
        }
        let Prover { guesser, meter, .. } = self.prover;
        let samples = guesser.samples(meter);
        samples.add_fresh_runs(meter);
        !samples.index.has_match(cube)
    }

    /// If the solver has given up, returns a model of the instances near the goal.
    fn stuck_model(&mut self, failure: &Failure) -> Option<PartialModel> {
        let allowance = Allowance { query: NEARBY_WORK, ..self.prover.meter.allow_explanation() };
        let current = std::mem::replace(&mut self.outline.parts, failure.assumed.clone());
        let model = self.within(allowance, |induction| {
            STUCK_HORIZONS.into_iter().find_map(|horizon| {
                // The instances of the earlier tries are what has swamped the solver.
                induction.warm_starts.remove(&failure.obligation.title);
                match induction.solve_within(&failure.obligation, horizon, NEARBY_WORK) {
                    QueryResult::Saturated(model) => Some(model),
                    QueryResult::Unsatisfiable(_) | QueryResult::Exhausted(_) => None,
                }
            })
        });
        self.outline.parts = current;
        model
    }

    fn report(&mut self, mut failure: Failure) {
        let is_shown = self.work_for_guesses > 0 || self.prover.meter.allowance.must_explain;
        let mut complete = failure.obligation.clone();
        if complete.is_about_step {
            let effects = self
                .tables_in(Version::After)
                .into_values()
                .chain(self.system.step.sent.values().copied());
            complete.encoding.also_reported.extend(effects);
        }
        if is_shown && failure.model.is_none() && !self.has_large_queries() {
            failure.model = self.stuck_model(&failure);
        }
        let smaller = if is_shown && failure.model.is_some() {
            self.shrink(&failure, complete.clone())
        } else {
            None
        };

        let is_decided =
            smaller.is_some() || failure.model.as_ref().is_some_and(|model| !model.is_truncated);
        let model = failure.model.as_ref().map(near_goal).unwrap_or_default();
        let mut models = Vec::from_iter(smaller.iter().map(|model| (&complete, model)));
        if models.is_empty() || !model.is_truncated {
            models.push((&failure.obligation, &model));
        }
        let lemma = failure.guess.and_then(|guess| self.cube_of(guess)).cloned();
        let candidates = models.into_iter().map(|(obligation, model)| {
            story::from_obligation(self, obligation, model, lemma.as_ref())
        });
        // The smaller counterexample comes first, so it wins a tie.
        self.counterexample = candidates.min_by_key(Rank::of);

        let is_recursive = self.has_recursive_fact(&failure.obligation, &model);
        if let Some(found) = &mut self.counterexample
            && !is_decided
        {
            found.remarks.push(Remark::Undecided);
            if is_recursive {
                found.remarks.push(Remark::UnfinishedDerivation);
            }
        }
    }

    /// Whether a model shows a fact of a recursive view.
    fn has_recursive_fact(&self, obligation: &Obligation, model: &PartialModel) -> bool {
        let mut tables = self.visible_tables(obligation.aspects, None);
        tables.retain(|&(_, view), _| self.system.encoding.structure.is_recursive[view]);
        let facts = NumericFacts::in_model(&obligation.encoding.rules, &tables, model);
        facts.rows.values().any(|rows| !rows.is_empty())
    }

    /// Looks for a small counterexample to the same obligation that the same guess excludes.
    fn shrink(&mut self, failure: &Failure, mut query: Obligation) -> Option<PartialModel> {
        if let Some(number) = failure.guess.and_then(ProofPart::cube_number) {
            let reordered = self.reordered_state_for(number, &failure.obligation);
            let matches_guess =
                self.encode_cube(&mut query.encoding, number, Version::Before, reordered);
            query.encoding.given.extend(matches_guess);
        }

        let shown = self.shown_predicates(&query);

        // Queries assume `outline.parts`, so go back to the invariant at the time of the failure.
        let current = std::mem::replace(&mut self.outline.parts, failure.assumed.clone());
        let axioms = self.axioms(&query);
        self.outline.parts = current;

        let allowance = self.prover.meter.allow_explanation();
        match self
            .within(allowance, |it| it.meter().small_model(&axioms, &shown, None, Stride::SHORT))
        {
            SmallModel::Found(model) => Some(model),
            SmallModel::Unsatisfiable | SmallModel::Exhausted(_) => None,
        }
    }

    /// Returns the names of the predicates that should have few facts. Views of a state and the
    /// offers of `may` rules are left out, because with `notin` they shrink as a state grows.
    fn shown_predicates(&self, query: &Obligation) -> BTreeSet<String> {
        let mut tables =
            Vec::from_iter(self.visible_tables(query.aspects, query.reordered.as_ref()));
        tables.extend(self.second_tables(query));
        if query.is_about_step {
            tables.extend(self.tables_in(Version::After));
            let sent = self.system.step.sent.iter();
            tables.extend(sent.map(|(&message, &copy)| ((Aspect::Sent, message), copy)));
        }
        let inputs = &self.context.program.environment.inputs;
        tables.retain(|&((aspect, predicate), _)| {
            let is_view = aspect == Aspect::Kept && !query.encoding.program.has_state(predicate);
            !is_view && inputs.iter().all(|input| predicate_of(input.offer) != predicate)
        });

        let mut copies = Vec::from_iter(tables.into_iter().map(|(_, copy)| copy));
        copies.extend(query.shown.iter().flat_map(|facts| facts.copies.values()));
        copies.into_iter().map(|copy| query.encoding.rules[copy].name.clone()).collect()
    }
}
