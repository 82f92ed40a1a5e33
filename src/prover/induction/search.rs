//! The search for an invariant, which asks the solver and guesses cubes. The check of a certificate
//! needs none of it.

use super::{Induction, Obligation, Part, Proof};
use crate::counterexample;
use crate::induction::cubes::{Facts, Matcher, is_writable};
use crate::induction::encoding::State;
use crate::induction::generalize::{Model, generalize, max_cost};
use crate::induction::system::{AFTER, BEFORE, START};
use crate::instances::samples::Batch;
use crate::smt::instantiation::{Effort, Picture, Refutation, Refuted};
use crate::smt::terms::{Sort, Source, Term};
use crate::translate::rules::{Literal, STAMP};
use dedalus::program::cube::{Aspect, Cube, Table};
use std::collections::{BTreeMap, BTreeSet};

/// A part is given up after this many counterexamples.
const MAX_COUNTEREXAMPLES: usize = 40;

/// The work that most queries need at most, and the maximum for a query about one step.
const QUICK_WORK: u64 = 200_000;
pub const MAX_WORK: u64 = 3_000_000;

/// A counterexample to an obligation, the parts that it satisfies, and the number of a cube that
/// would exclude it.
struct Failure {
    obligation: Obligation,
    picture: Picture,
    assumed: BTreeSet<Part>,
    guess: Option<usize>,
}

impl Induction<'_, '_> {
    /// Returns whether a part is proved, along with all that it needs. If not, notes a
    /// counterexample in the story.
    pub(super) fn establish(&mut self, root: Part) -> bool {
        let limit = self.prover.work + self.allowance;
        let mut failures = BTreeMap::<Part, usize>::new();
        let mut stories = Vec::new();
        let mut needed = BTreeSet::<Part>::new();
        let goal = self.cube(root).and_then(|cube| Some((Aspect::Kept, cube.present.first()?.0.1)));
        while !self.dropped.contains(&root) && !self.prover.is_spent() {
            let Some(part) =
                self.support(vec![root]).into_iter().find(|part| !self.proofs.contains_key(part))
            else {
                return true;
            };
            needed.insert(part);
            let Some((obligation, picture)) = self.counterexample(part) else { continue };
            *failures.entry(part).or_default() += 1;
            let cube = self.cube(part);
            let may_guess = failures[&part] <= MAX_COUNTEREXAMPLES && self.prover.work < limit;
            // The first cubes were not guessed, so the simulation may well refute them.
            let may_guess = may_guess
                && !cube.as_ref().is_some_and(|cube| failures[&part] == 1 && self.is_sampled(cube));
            let is_deep = part != root && !self.proofs[&root].1.contains(&part);
            let max_cost = max_cost(cube.as_ref().filter(|_| is_deep));
            let assumed = self.outline.parts.clone();
            let guess = picture
                .as_ref()
                .filter(|_| may_guess)
                .and_then(|picture| self.guess(&obligation, picture, max_cost));
            if let (Part::Reached(_), None, true) = (part, guess, may_guess && part != root) {
                self.presume_reachable(obligation.clone());
            }
            // That the next idle step would violate the goal explains nothing, so that cube's
            // counterexample is shown instead.
            let is_next =
                |at: usize| self.outline.cubes[&at].atoms().map(|(table, _)| *table).eq(goal);
            if (part == root || matches!(part, Part::Reached(at) if is_next(at)))
                && !guess.is_some_and(is_next)
            {
                stories.push(Failure {
                    obligation,
                    picture: picture.unwrap_or_default(),
                    guess,
                    assumed,
                });
            }
            if guess.is_none() && self.allowance > 0 && self.prover.work >= limit {
                break;
            } else if guess.is_none() {
                self.drop_part(part);
            }
        }
        // The best guess to suggest is one that the proof has needed in vain, and of those the one
        // that says the most.
        let is_missing = |part: Part| {
            needed.contains(&part)
                && !self.support(vec![part]).iter().all(|part| self.proofs.contains_key(part))
        };
        let rank = |at: usize| {
            let missing = Some(&self.outline.cubes[&at]).filter(|_| is_missing(Part::Reached(at)));
            missing.map_or(0, |cube| 2 + cube.present.len().min(2))
        };
        stories.reverse();
        stories.sort_by_key(|failure| failure.guess.map_or(1, rank));
        let plausible = stories
            .iter()
            .rposition(|failure| failure.guess.is_none_or(|at| self.is_plausible(at)));
        if let Some(at) = plausible {
            self.tell(stories.swap_remove(at));
        } else if let Some(failure) = stories.pop() {
            self.tell(Failure { guess: None, ..failure });
        }
        false
    }

    /// Whether a guess is worth the user's time: it is no variant of a lemma that the program has,
    /// and it also survives runs that it was not fitted to.
    fn is_plausible(&mut self, at: usize) -> bool {
        let cube = self.outline.cubes[&at].clone();
        let tables = |cube: &Cube| cube.atoms().map(|(table, _)| *table).collect::<BTreeSet<_>>();
        let is_variant = self.prover.rules.hints.iter().any(|hint| tables(hint) == tables(&cube));
        let mut matcher = Matcher::new(&cube);
        !is_variant
            && is_writable(&cube, &self.system.encoding.program)
            && !self
                .prover
                .sampled_states(Batch::HeldOut)
                .iter()
                .any(|state| matcher.visits < 8 * MAX_WORK && matcher.matches(state))
    }

    /// Notes a failure in the story, with a smaller counterexample if there is one that the same
    /// guess excludes.
    fn tell(&mut self, Failure { obligation, picture, guess, assumed }: Failure) {
        let mut shown = obligation.clone();
        if let Some(at) = guess {
            let state = obligation
                .reordered
                .as_ref()
                .filter(|state| self.is_local(&self.outline.cubes[&at], state));
            let body = self.body(&mut shown.encoding, at, BEFORE, state);
            shown.encoding.given.extend(body);
        }
        let current = std::mem::replace(&mut self.outline.parts, assumed);
        let small = (self.allowance > 0).then(|| self.small_counterexample(shown, true)).flatten();
        self.outline.parts = current;
        let candidate = guess.map(|at| self.outline.cubes[&at].clone());
        let pictures = small.into_iter().chain([picture]);
        let told = pictures.map(|picture| {
            counterexample::of_step(self, &obligation, &picture, candidate.as_ref())
        });
        self.story =
            told.min_by_key(|story| (story.is_reached != Some(true), story.lines.is_empty()));
    }

    /// Whether a simulated state is found that matches a cube.
    pub fn is_sampled(&mut self, cube: &Cube) -> bool {
        let mut matcher = Matcher::new(cube);
        self.prover
            .sampled_states(Batch::Training)
            .iter()
            .any(|state| matcher.visits < MAX_WORK && matcher.matches(state))
    }

    /// No cube excludes the counterexample to an obligation, so later guesses treat the state after
    /// its step like a simulated one.
    fn presume_reachable(&mut self, mut obligation: Obligation) {
        let version = if obligation.aspects.is_empty() { START } else { AFTER };
        let after = |table: Table| Some((table, self.system.tables[&table][version]?));
        let copies: BTreeMap<Table, usize> =
            self.readable(self.aspects, None).into_keys().filter_map(after).collect();
        obligation.encoding.shown.extend(copies.values());
        if let Err(Some(picture)) = self.decide(&obligation) {
            self.presumed.push(Facts::in_model(&obligation.encoding.rules, &copies, &picture));
        }
    }

    /// Returns a counterexample with only three values of each kind, if there is one. Otherwise the
    /// solver invents a new value wherever it can. With `is_shown`, numbers have a single digit.
    fn small_counterexample(
        &mut self,
        mut obligation: Obligation,
        is_shown: bool,
    ) -> Option<Picture> {
        let copies =
            [None, obligation.reordered.as_ref()].map(|state| self.readable(self.aspects, state));
        let encoding = &mut obligation.encoding;
        let rules = encoding.program.clone();
        let is_small = |(value, (class, sort)): (&Term, (usize, Sort))| {
            let named =
                rules.constants.iter().filter(|one| one.class == class).map(|one| one.term.clone());
            let few =
                (0..3).map(|at| Term::apply(format!("few!{class}!{at}"), Vec::new(), sort.clone()));
            match class == STAMP || rules.numbers.contains(&class) {
                true if is_shown => Term::all([
                    Term::integer(0).at_most(value.clone()),
                    value.clone().at_most(Term::integer(9)),
                ]),
                _ => Term::any(few.chain(named).map(|one| one.equals(value.clone()))),
            }
        };
        for (table, copy) in copies
            .iter()
            .flatten()
            .filter(|(table, _)| table.0 != Aspect::Kept || rules.has_state(table.1))
        {
            let row = encoding.row(*copy);
            let is_small =
                Literal::Test(Term::all(row.iter().zip(rules.columns(*table)).map(is_small)));
            encoding.forbid(Source::Goal, vec![encoding.has(Some(copy), &row), !is_small]);
        }
        if let Refuted::Saturated(picture) = self.solve(&obligation, MAX_WORK / 6) {
            Some(picture)
        } else {
            None
        }
    }

    /// Refutes an obligation, or returns a counterexample if the solver finds one. A large model is
    /// a sign that it is unfolding causes forever, so a small one is tried before the query gets
    /// more work.
    fn decide(&mut self, obligation: &Obligation) -> Result<Refutation, Option<Picture>> {
        let mut outcome = self.solve(obligation, QUICK_WORK);
        if let Refuted::Exhausted(_) = outcome {
            let small = self.small_counterexample(obligation.clone(), false);
            // A query that reorders updates encodes several steps instead of one.
            let steps = if obligation.reordered.is_some() { 4 } else { 1 };
            outcome =
                small.map_or_else(|| self.solve(obligation, steps * MAX_WORK), Refuted::Saturated);
        }
        match outcome {
            Refuted::Unsatisfiable(refutation) => Ok(refutation),
            Refuted::Saturated(picture) => Err(Some(picture)),
            Refuted::Exhausted(_) => Err(None),
        }
    }

    fn solve(&mut self, obligation: &Obligation, work: u64) -> Refuted {
        let effort = Effort { depth: u32::MAX, work: self.prover.limits.query.min(work) };
        self.prover.refute(vec![(self.axioms(obligation), 1)], effort)
    }

    fn drop_part(&mut self, part: Part) {
        self.dropped.insert(part);
        self.outline.parts.remove(&part);
        self.proofs.retain(|_, (_, needs)| !needs.contains(&part));
        if let Part::Reached(at) = part {
            self.drop_part(Part::Reordered(at));
        }
    }

    /// Proves a part from the current invariant, or returns the obligation that fails, with a model
    /// if the solver has one.
    fn counterexample(&mut self, part: Part) -> Option<(Obligation, Option<Picture>)> {
        let assumed: Vec<Part> = self.outline.parts.iter().copied().collect();

        let (mut queries, mut needs) = Proof::default();
        if let Part::Reordered(at) = part {
            needs.insert(Part::Reached(at));
        }
        for obligation in self.obligations(part) {
            let mut refutation = match self.decide(&obligation) {
                Ok(refutation) => refutation,
                Err(picture) => return Some((obligation, picture)),
            };
            self.prover.work += refutation.trim(MAX_WORK, self.prover.budget);
            needs.extend(refutation.sources().into_iter().filter_map(|source| {
                if let Source::Invariant(at) = source { Some(assumed[at]) } else { None }
            }));
            queries.push((obligation.title, refutation));
        }
        self.proofs.insert(part, (queries, needs));
        None
    }

    /// Adds a cube that excludes a counterexample, and returns its number.
    fn guess(
        &mut self,
        obligation: &Obligation,
        picture: &Picture,
        max_cost: usize,
    ) -> Option<usize> {
        let samples = (!obligation.aspects.is_empty())
            .then(|| self.prover.sampled_states(Batch::Training))?;
        let states: Vec<Option<&State>> =
            [None].into_iter().chain(obligation.reordered.as_ref().map(Some)).collect();
        let negated = obligation.encoding.negated();
        let model = |&state: &Option<&State>| {
            let copies = self.readable(obligation.aspects, state);
            let missed = copies
                .iter()
                .filter(|(table, copy)| negated.contains(copy) || table.0 == Aspect::Happened)
                .map(|(table, _)| *table)
                .collect();
            Model { facts: Facts::in_model(&obligation.encoding.rules, &copies, picture), missed }
        };
        let models: Vec<Model> = states.iter().map(model).collect();
        let is_new = |model: usize, cube: &Cube| {
            let part = self.number(cube).map([Part::Reached, Part::Reordered][model]);
            part.is_none_or(|part| {
                !self.outline.parts.contains(&part) && !self.dropped.contains(&part)
            }) && states[model].is_none_or(|state| self.is_local(cube, state))
        };
        let (found, work) = generalize(
            &self.system.encoding.program,
            &models,
            self.presumed.iter().chain(&*samples).collect(),
            &is_new,
            max_cost,
            self.prover.budget,
        );
        self.prover.work += work;
        let (model, cube) = found?;
        let at = self
            .number(&cube)
            .unwrap_or_else(|| self.outline.cubes.keys().last().map_or(0, |last| last + 1));
        self.outline.cubes.insert(at, cube);
        self.outline.parts.extend(&[Part::Reached(at), Part::Reordered(at)][..=model]);
        Some(at)
    }
}
